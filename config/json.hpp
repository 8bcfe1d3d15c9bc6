// Braid, Apache-2.0.
//
// JSON as the admin API, the command line and log-in need it: a small tree that keeps the order of its members, behind
// which the library that reads and writes it stays in one source file.
#pragma once

#include <cstdint>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <variant>
#include <vector>

#include "model/logical_type.hpp"
#include "model/result.hpp"

namespace braid {

class Json {
 public:
  using Array = std::vector<Json>;
  using Member = std::pair<std::string, Json>;
  using Object = std::vector<Member>;  ///< in the order given; parse_json() refuses a name that comes twice
  /// A number of a message with its digits as they were written. parse_json() never makes one.
  struct Number {
    std::string text;
    friend bool operator==(const Number&, const Number&) = default;
  };
  using Value = std::variant<std::nullptr_t, bool, std::int64_t, double, std::string, Array, Object, Number>;

  // These are not inline, because each source file would compile the variant's code for them again.
  Json() noexcept;
  Json(Value value);
  Json(bool value);
  Json(std::int64_t value);
  Json(std::int32_t value);
  Json(std::string value);
  Json(std::string_view value);
  Json(const char* value);
  Json(Array value);
  Json(Object value);
  Json(const Json& other);
  Json(Json&& other) noexcept;
  Json& operator=(const Json& other);
  Json& operator=(Json&& other) noexcept;
  ~Json();

  const Value& value() const { return value_; }
  /// What the schema of a message says about this value. Equality ignores it.
  LogicalType logical_type() const { return logical_type_; }
  void set_logical_type(LogicalType type) { logical_type_ = type; }
  /// The value when it is one of that type, else nullptr.
  template <class T>
  const T* get() const {
    return std::get_if<T>(&value_);
  }
  /// The member of that name, or nullptr; also when this is no object.
  const Json* find(std::string_view name) const;
  /// That member if it is a text, else an empty one.
  std::string text(std::string_view name) const;
  /// That member's items; none unless it is a list.
  std::span<const Json> items(std::string_view name) const;
  friend bool operator==(const Json& left, const Json& right);
  /// "a text", "a number", ... for messages about what was found instead of what was expected.
  std::string_view type_name() const;

 private:
  Value value_;
  LogicalType logical_type_ = LogicalType::none;
};

/// Removes what devices put around JSON and every reader ignores: a byte order mark, and zero bytes at the end.
std::string_view without_json_padding(std::string_view text);

/// The error is part of a sentence: "line 1, column 5: ...". Deeper nesting is refused.
Result<Json, std::string> parse_json(std::string_view text, std::size_t max_depth = 32);

/// Whether the text is exactly one JSON value. It builds no tree, and has no limit on the depth.
bool is_valid_json(std::string_view text);

/// One line, or indented by two. Bytes that are not UTF-8 are replaced.
std::string to_json(const Json& value, bool indented = false);

/// One line. Adds the logical types to `type_marks`.
std::string to_typed_json(const Json& value, std::string& type_marks);
/// Block style; what YAML would read as something else is quoted.
std::string to_yaml(const Json& value);

}  // namespace braid

extern template class std::vector<braid::Json>;
extern template class std::vector<braid::Json::Member>;
