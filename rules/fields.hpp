// Braid, Apache-2.0.
//
// The names that rules have for a message's fields, and the fields that follow from others.
#pragma once

#include "rules/evaluation.hpp"

namespace braid::rules {

struct NamedField {
  std::string_view name;
  std::int32_t number;  ///< a Field, or from `field_count` on one that follows from them
  bool is_in_all;       ///< `*` selects it
};
std::span<const NamedField> named_fields();

Value field_by_number(std::int32_t number, Evaluation& evaluation);
/// A map, without those that are missing.
Value all_fields(Evaluation& evaluation);

/// A message that is written down, as for a test: {"topic": "a/b", "payload": {"t": 31}, "qos": 1}. A payload that is
/// no text is taken as JSON.
class WrittenMessage final : public Message {
 public:
  explicit WrittenMessage(Json fields) : fields_(std::move(fields)) {}
  Value field(Field field, Evaluation& evaluation) const override;

 private:
  Json fields_;
};

}  // namespace braid::rules
