// Braid, Apache-2.0.
//
// What a message becomes where a target takes documents or rows: the option `value`, with `fields.*` added to it.
#pragma once

#include "connect/driver/pattern.hpp"

namespace braid::connect {

/// What Driver::check returns.
using Complaint = std::optional<std::pair<std::string, std::string>>;
/// The options of "prefix.*", compiled.
std::vector<std::pair<std::string, Pattern>> patterns_below(const Options& options, std::string_view prefix);

}  // namespace braid::connect

namespace braid::connect::formats {

inline constexpr Option kValueOption{"value", Option::Kind::pattern, "${payload}",
                                     "The value to write for each message. Empty: only `fields`."};
inline constexpr Option kFieldsOption{"fields.*", Option::Kind::pattern, "",
                                      "Fields to add to `value`, which must then be a JSON object."};

/// All three throw Refused.
class Record {
 public:
  explicit Record(const Options& options);

  /// As it is, unless there are fields.
  std::string text(const ItemView& item) const;
  /// JSON without a line break.
  std::string json_line(const ItemView& item) const;
  Json::Object object(const ItemView& item) const;

 private:
  const bool is_payload_, is_empty_;
  const Pattern value_;
  const std::vector<std::pair<std::string, Pattern>> fields_;
};

/// The JSON with blanks for its line breaks; nothing if it is none.
std::optional<std::string> as_json_line(std::string_view text);
/// A text as it is, null as nothing, all else as JSON.
std::string plain_text_of(const Json& value);
/// That member if it is a whole number, else -1.
std::int64_t number_in(const Json& object, std::string_view name);
/// What stands between any of the `separators`, but for empty parts.
std::vector<std::string_view> parts_of(std::string_view text, std::string_view separators);

}  // namespace braid::connect::formats
