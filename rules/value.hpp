// Braid, Apache-2.0.
//
// What expressions compute with: JSON's kinds, and "missing". A value owns nothing. It shows bytes of the message, of
// the expression or of its Evaluation, so a part of a payload is had without a copy.
#pragma once

#include <cstdint>
#include <span>
#include <string_view>

#include "model/logical_type.hpp"

namespace braid::rules {

struct Member;

/// A double may not keep all digits of a number that is written with more characters.
inline constexpr std::size_t max_digits_of_real = 16;

/// A number that is not a 64-bit integer, with the digits that it was written with.
struct WrittenNumber {
  std::string_view text;
  double nearest;
};

class Value {
 public:
  /// A text need not be UTF-8. Only selectors know `bytes`, which are equal to no text.
  enum class Kind : std::uint8_t { missing, null, boolean, integer, real, text, bytes, list, map };

  Value() = default;  ///< missing: EMQX's `undefined`, SQL's unknown
  static Value null() { return {Kind::null, 0, {}}; }
  static Value of_boolean(bool it) { return {Kind::boolean, 0, {.integer = it}}; }
  static Value of_integer(std::int64_t it) { return {Kind::integer, 0, {.integer = it}}; }
  static Value of_real(double it) { return {Kind::real, 0, {.real = it}}; }
  /// A `real` that keeps its digits until something computes with it.
  static Value of_written(const WrittenNumber& it) { return {Kind::real, 1, {.written = &it}}; }
  static Value of_text(std::string_view it) { return {Kind::text, it.size(), {.text = it.data()}}; }
  static Value of_bytes(std::string_view it) { return {Kind::bytes, it.size(), {.text = it.data()}}; }
  static Value of_list(std::span<const Value> it) { return {Kind::list, it.size(), {.items = it.data()}}; }
  static Value of_map(std::span<const Member> it);

  /// Passing a value on keeps its logical type, and computing with it does not.
  LogicalType logical_type() const { return logical_type_; }
  Value with_type(LogicalType type) const {
    Value typed = *this;
    typed.logical_type_ = type;
    return typed;
  }

  Kind kind() const { return kind_; }
  bool is(Kind kind) const { return kind_ == kind; }
  bool is_missing() const { return kind_ == Kind::missing; }
  bool is_number() const { return kind_ == Kind::integer || kind_ == Kind::real; }
  bool is_true() const { return kind_ == Kind::boolean && as_.integer != 0; }
  bool is_false() const { return kind_ == Kind::boolean && as_.integer == 0; }

  /// Of another kind: 0, or empty. An integer has a `real` too.
  std::int64_t integer() const { return is(Kind::integer) ? as_.integer : 0; }
  double real() const {
    if (!is(Kind::real)) return static_cast<double>(integer());
    return size_ == 0 ? as_.real : as_.written->nearest;
  }
  /// Empty unless it was made by `of_written`.
  std::string_view digits() const { return is(Kind::real) && size_ != 0 ? as_.written->text : std::string_view(); }
  std::string_view text() const {
    return is(Kind::text) || is(Kind::bytes) ? std::string_view(as_.text, size_) : std::string_view();
  }
  std::span<const Value> items() const;
  std::span<const Member> members() const;

 private:
  union As {
    std::int64_t integer;
    double real;
    const WrittenNumber* written;
    const char* text;
    const Value* items;
    const Member* members;
  };
  Value(Kind kind, std::size_t size, As as) : kind_(kind), size_(static_cast<std::uint32_t>(size)), as_(as) {}

  Kind kind_ = Kind::missing;
  LogicalType logical_type_ = LogicalType::none;
  std::uint32_t size_ = 0;
  As as_ = {};
};

/// Of two with one name the last one counts.
struct Member {
  std::string_view name;
  Value value;
};

inline Value Value::of_map(std::span<const Member> it) {
  return {Kind::map, it.size(), {.members = it.data()}};
}
inline std::span<const Value> Value::items() const {
  return is(Kind::list) ? std::span(as_.items, size_) : std::span<const Value>();
}
inline std::span<const Member> Value::members() const {
  return is(Kind::map) ? std::span(as_.members, size_) : std::span<const Member>();
}

}  // namespace braid::rules
