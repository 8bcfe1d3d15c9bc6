// Braid, Apache-2.0.
//
// AMQP 1.0's types (part 1), read in place: a value shows the bytes it came in, and what is inside of it is found when
// somebody asks. Reading is safe on any bytes; what makes no sense is `Type::invalid`.
#pragma once

#include <cstdint>
#include <optional>
#include <string_view>

#include "codecs/amqp10/descriptors.hpp"

namespace braid::amqp10 {

enum class Type : std::uint8_t {
  invalid,
  null,
  boolean,
  unsigned_integer,
  signed_integer,
  real,
  decimal,
  character,
  timestamp,  ///< milliseconds since 1970
  uuid,
  binary,
  string,
  symbol,
  list,
  map,
  array,
  described,
};

class Value {
 public:
  /// Null, as a field that was left out.
  Value() = default;
  /// Takes one from the front of `bytes`. Behind an invalid one they are empty.
  static Value take(std::string_view& bytes);
  static Value of(std::string_view bytes) { return take(bytes); }

  Type type() const { return type_; }
  /// The format code, which says the width of a number too.
  std::uint8_t code() const { return code_; }
  bool is_null() const { return type_ == Type::null; }
  bool is_integer() const { return type_ == Type::unsigned_integer || type_ == Type::signed_integer; }
  bool is_text() const { return type_ == Type::string || type_ == Type::symbol; }

  bool as_bool() const { return code_ == 0x41 || (code_ == 0x56 && data_[0] != 0); }
  std::uint64_t as_unsigned() const;
  /// Of integers and timestamps; an unsigned one beyond 63 bits wraps.
  std::int64_t as_integer() const;
  double as_real() const;
  /// Of binary, strings, symbols and UUIDs.
  std::string_view bytes() const { return data_; }
  /// Empty unless it is a string or a symbol.
  std::string_view text() const { return is_text() ? data_ : std::string_view(); }
  /// As it came, to be handed on. Empty for an element of an array, and for what was left out.
  std::string_view encoded() const { return encoded_; }

  /// `Descriptor::none` unless it is described.
  Descriptor descriptor() const;
  /// What stands behind the descriptor; itself when there is none.
  Value described() const;

  /// Of a map, by a string or a symbol; null when it is not there.
  Value find(std::string_view key) const;
  /// Of a field with `multiple`: this text, or an array with it.
  bool has_text(std::string_view text) const;
  /// Whether all that is in it is valid, and nested no deeper than this.
  bool is_well_formed(int depth = 16) const;

 private:
  friend class Items;
  static Value invalid(std::string_view& bytes);
  static Value take_data(std::uint8_t code, std::string_view& bytes);
  static Value take_described(std::string_view& bytes);

  Type type_ = Type::null;
  std::uint8_t code_ = 0x40;
  std::uint32_t count_ = 0;
  std::string_view data_, encoded_;
};

/// Walks a list, an array, or the keys and values of a map in turn. Any other value has none.
class Items {
 public:
  explicit Items(const Value& compound);
  bool empty() const { return left_ == 0; }
  /// Null behind the last.
  Value next();
  /// All were taken, and there was nothing else.
  bool is_used_up() const { return left_ == 0 && bytes_.empty(); }

 private:
  std::string_view bytes_;
  std::uint32_t left_ = 0;
  std::optional<std::uint8_t> element_code_;
};

/// The fields of a composite type in their order. One of another type than it must have is remembered, so a decoder
/// reads all and asks once.
class Fields {
 public:
  explicit Fields(const Value& composite);
  bool failed() const { return failed_; }

  Value any();
  void skip(int count = 1);
  bool flag(bool otherwise = false);
  std::optional<std::uint32_t> optional_number();
  std::uint32_t number(std::uint32_t otherwise) { return optional_number().value_or(otherwise); }
  std::uint32_t required_number();
  /// That type, or null.
  Value typed(Type type);

 private:
  Fields(const Value& list, int) : items_(list), failed_(list.type() != Type::list && !list.is_null()) {}
  Items items_;
  bool failed_;
};

}  // namespace braid::amqp10
