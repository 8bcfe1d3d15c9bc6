// Braid, Apache-2.0.
#include "codecs/amqp10/value.hpp"

#include <array>
#include <bit>
#include <initializer_list>

namespace braid::amqp10 {

namespace {

/// By format code, 1.6.
constexpr std::array<Type, 256> kTypes = [] {
  std::array<Type, 256> types{};
  const auto are = [&types](Type type, std::initializer_list<std::size_t> codes) {
    for (const std::size_t code : codes) types[code] = type;
  };
  are(Type::null, {0x40});
  are(Type::boolean, {0x41, 0x42, 0x56});
  are(Type::unsigned_integer, {0x43, 0x44, 0x50, 0x52, 0x53, 0x60, 0x70, 0x80});
  are(Type::signed_integer, {0x51, 0x54, 0x55, 0x61, 0x71, 0x81});
  are(Type::real, {0x72, 0x82});
  are(Type::decimal, {0x74, 0x84, 0x94});
  are(Type::character, {0x73});
  are(Type::timestamp, {0x83});
  are(Type::uuid, {0x98});
  are(Type::binary, {0xa0, 0xb0});
  are(Type::string, {0xa1, 0xb1});
  are(Type::symbol, {0xa3, 0xb3});
  are(Type::list, {0x45, 0xc0, 0xd0});
  are(Type::map, {0xc1, 0xd1});
  are(Type::array, {0xe0, 0xf0});
  return types;
}();
/// By the upper half of a code: the bytes of the value, or from 0xa on those of its size.
constexpr std::array<std::uint8_t, 16> kWidths{0, 0, 0, 0, 0, 1, 2, 4, 8, 16, 1, 4, 1, 4, 1, 4};
constexpr std::uint8_t kFirstSized = 0xa0, kFirstCounted = 0xc0;
/// Elements such as `true` take no bytes in an array; ten bytes must not be four billion of them.
constexpr std::uint32_t kMostEmptyElements = 32;
/// Nor must arrays of such arrays swell a hundredfold when they are converted.
constexpr std::uint32_t kMostEmptyElementsInAll = 1024;
/// In front of one value. They have no size to skip them by, and a body may have room for millions.
constexpr std::size_t kMostDescriptors = 16;

std::uint64_t big_endian(std::string_view bytes) {
  std::uint64_t number = 0;
  for (const char byte : bytes) number = number << 8 | static_cast<std::uint8_t>(byte);
  return number;
}

std::string_view take_front(std::string_view& bytes, std::size_t count) {
  const std::string_view front(bytes.data(), count);
  bytes.remove_prefix(count);
  return front;
}

std::uint8_t take_code(std::string_view& bytes) {
  constexpr std::uint8_t no_code = 0xff;
  return bytes.empty() ? no_code : static_cast<std::uint8_t>(take_front(bytes, 1)[0]);
}

}  // namespace

Value Value::invalid(std::string_view& bytes) {
  bytes = {};
  Value value;
  value.type_ = Type::invalid;
  return value;
}

Value Value::take(std::string_view& bytes) {
  const char* const begin = bytes.data();
  const std::uint8_t code = take_code(bytes);
  Value value = code == 0 ? take_described(bytes) : take_data(code, bytes);
  if (value.type_ != Type::invalid) value.encoded_ = {begin, bytes.data()};
  return value;
}

Value Value::take_data(std::uint8_t code, std::string_view& bytes) {
  Value value;
  value.code_ = code;
  value.type_ = kTypes[code];
  const std::size_t width = kWidths[code >> 4];
  if (value.type_ == Type::invalid || bytes.size() < width) return invalid(bytes);
  value.data_ = take_front(bytes, width);
  if (code < kFirstSized) return value;
  const std::uint64_t size = big_endian(value.data_);
  if (bytes.size() < size) return invalid(bytes);
  value.data_ = take_front(bytes, size);
  if (code < kFirstCounted) return value;
  if (size < width) return invalid(bytes);
  value.count_ = static_cast<std::uint32_t>(big_endian(take_front(value.data_, width)));
  return value.count_ > size + kMostEmptyElements ? invalid(bytes) : value;
}

/// A descriptor and a value, each of which may be described in turn: counted, so that a peer cannot use up the stack.
Value Value::take_described(std::string_view& bytes) {
  const char* const begin = bytes.data();
  for (std::size_t missing = 2, descriptors = 1; missing > 0;) {
    if (const std::uint8_t code = take_code(bytes); code == 0 && ++descriptors <= kMostDescriptors)
      ++missing;
    else if (take_data(code, bytes).type_ == Type::invalid)
      return invalid(bytes);
    else
      --missing;
  }
  Value value;
  value.code_ = 0;
  value.type_ = Type::described;
  value.data_ = {begin, bytes.data()};
  return value;
}

std::uint64_t Value::as_unsigned() const {
  return big_endian(data_.substr(0, 8));
}

std::int64_t Value::as_integer() const {
  const std::size_t spare_bits = type_ == Type::signed_integer ? 64 - 8 * data_.size() : 0;
  return static_cast<std::int64_t>(as_unsigned() << spare_bits) >> spare_bits;
}

double Value::as_real() const {
  if (data_.size() == 8) return std::bit_cast<double>(as_unsigned());
  return std::bit_cast<float>(static_cast<std::uint32_t>(as_unsigned()));
}

Descriptor Value::descriptor() const {
  if (type_ != Type::described) return Descriptor::none;
  const Value name = of(data_);
  if (name.type_ == Type::symbol) return descriptor_named(name.data_);
  const auto code = static_cast<Descriptor>(name.as_unsigned());
  return name.type_ == Type::unsigned_integer && code < Descriptor::stream_offset ? code : Descriptor::unknown;
}

Value Value::described() const {
  if (type_ != Type::described) return *this;
  std::string_view rest = data_;
  take(rest);
  return take(rest);
}

Value Value::find(std::string_view key) const {
  if (type_ != Type::map) return {};
  for (Items items(*this); !items.empty();) {
    const Value name = items.next(), value = items.next();
    if (name.is_text() && name.data_ == key) return value;
  }
  return {};
}

bool Value::has_text(std::string_view wanted) const {
  for (Items items(*this); !items.empty();)
    if (items.next().text() == wanted) return true;
  return text() == wanted;
}

bool Value::is_well_formed(int depth) const {
  std::size_t values_left = data_.size() + kMostEmptyElementsInAll;
  const auto check = [&values_left](const auto& again, const Value& value, int levels) -> bool {
    if (value.type_ == Type::invalid || levels == 0 || values_left-- == 0) return false;
    if (value.type_ == Type::described)
      return again(again, of(value.data_), 1) && again(again, value.described(), levels - 1);
    if (value.code_ < kFirstCounted) return true;
    Items items(value);
    while (!items.empty())
      if (!again(again, items.next(), levels - 1)) return false;
    return items.is_used_up() && (value.type_ != Type::map || value.count_ % 2 == 0);
  };
  return check(check, *this, depth);
}

Items::Items(const Value& compound) {
  if (compound.code_ < kFirstCounted) return;
  bytes_ = compound.data_;
  left_ = compound.count_;
  if (compound.type_ != Type::array) return;
  // Elements are seen without the descriptor that they may have in common.
  while (*(element_code_ = take_code(bytes_)) == 0) Value::take(bytes_);
}

Value Items::next() {
  if (left_ == 0) return {};
  const Value item = element_code_ ? Value::take_data(*element_code_, bytes_) : Value::take(bytes_);
  left_ = item.type_ == Type::invalid ? 0 : left_ - 1;
  return item;
}

Fields::Fields(const Value& composite) : Fields(composite.described(), 0) {}

Value Fields::any() {
  const Value value = items_.next();
  failed_ |= value.type() == Type::invalid;
  return value;
}

void Fields::skip(int count) {
  while (count-- > 0) any();
}

Value Fields::typed(Type type) {
  const Value value = items_.next();
  if (value.type() == type || value.is_null()) return value;
  failed_ = true;
  return {};
}

bool Fields::flag(bool otherwise) {
  const Value value = typed(Type::boolean);
  return value.is_null() ? otherwise : value.as_bool();
}

std::optional<std::uint32_t> Fields::optional_number() {
  const Value value = typed(Type::unsigned_integer);
  if (value.is_null()) return {};
  const std::uint64_t number = value.as_unsigned();
  failed_ |= number > UINT32_MAX;
  return static_cast<std::uint32_t>(number);
}

std::uint32_t Fields::required_number() {
  const auto number = optional_number();
  failed_ |= !number;
  return number.value_or(0);
}

}  // namespace braid::amqp10
