// Braid, Apache-2.0.
//
// The properties that AMQP sees in a record of another protocol: exchanges route by the same that consumers get.
#pragma once

#include <string_view>

#include "codecs/amqp/properties.hpp"
#include "model/batch_builder.hpp"
#include "model/record_format.hpp"

namespace braid::amqp {

/// In a queue, where a record's time is its arrival: the time that its writer gave it, in milliseconds, decimal.
inline constexpr std::string_view written_at_header = "braid.written-at";

class ForeignProperties {
 public:
  explicit ForeignProperties(Timestamp time) : time_(time) {}
  void add(const HeaderView& one);
  /// Views show this, and what was added.
  const BasicProperties& finish();

 private:
  void put(std::string_view name, const HeaderView& from);
  void set_text(std::string_view BasicProperties::*field, PropertyFlag flag, std::string_view text);
  Timestamp time_;
  BasicProperties properties_;
  TableWriter table_;
};

}  // namespace braid::amqp
