// Braid, Apache-2.0.
//
// How the messages and the state of actors are stored. An author declares plain structs and writes no code for this.
//
// A value is a number, a bool, an enum, a std::string, a std::optional, a std::pair, a standard container or a struct
// of up to 16 such fields. Fields are stored by position, so a struct may gain fields at its end and lose its last
// ones. A field that is not stored keeps its default.
#pragma once

#include <bit>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <stdexcept>
#include <string>
#include <string_view>
#include <type_traits>
#include <utility>

namespace braid::ext::encoding {

inline void write_number(std::string& out, std::uint64_t number) {
  for (; number >= 0x80; number >>= 7) out.push_back(static_cast<char>(number | 0x80));
  out.push_back(static_cast<char>(number));
}

inline void write_signed(std::string& out, std::int64_t number) {
  write_number(out, static_cast<std::uint64_t>(number) << 1 ^ static_cast<std::uint64_t>(number >> 63));
}

inline void write_text(std::string& out, std::string_view text) {
  write_number(out, text.size());
  out.append(text);
}

[[noreturn]] inline void fail_as_malformed() {
  throw std::runtime_error("the stored bytes do not match the type that they are read as");
}

/// The functions that read remove what they have read from `in`, and throw if it is malformed.
inline std::uint64_t read_number(std::string_view& in) {
  std::uint64_t number = 0;
  for (int shift = 0; shift < 64 && !in.empty(); shift += 7) {
    const auto byte = static_cast<unsigned char>(in.front());
    in.remove_prefix(1);
    number |= std::uint64_t{byte & 0x7Fu} << shift;
    if (byte < 0x80) return number;
  }
  fail_as_malformed();
}

inline std::int64_t read_signed(std::string_view& in) {
  const std::uint64_t number = read_number(in);
  return static_cast<std::int64_t>(number >> 1 ^ (0 - (number & 1)));
}

inline std::string_view read_text(std::string_view& in) {
  const std::uint64_t size = read_number(in);
  if (size > in.size()) fail_as_malformed();
  const std::string_view text = in.substr(0, size);
  in.remove_prefix(size);
  return text;
}

struct AnyField {
  template <class Field>
  operator Field() const;  // NOLINT(google-explicit-constructor): it stands in for a field of any type.
};

template <class Struct, class... Fields>
constexpr std::size_t count_fields() {
  if constexpr (requires { Struct{Fields()..., AnyField()}; })
    return count_fields<Struct, Fields..., AnyField>();
  else
    return sizeof...(Fields);
}

template <class Struct, class Visit>
void visit_fields(Struct& value, const Visit& visit) {
  constexpr std::size_t count = count_fields<std::remove_const_t<Struct>>();
  static_assert(count <= 16, "A struct can have at most 16 fields. Move some of them into a nested struct.");
#define BRAID_VISIT_FIELDS(COUNT, ...) \
  if constexpr (count == (COUNT)) {    \
    auto& [__VA_ARGS__] = value;       \
    visit(__VA_ARGS__);                \
  }
  BRAID_VISIT_FIELDS(1, a)
  BRAID_VISIT_FIELDS(2, a, b)
  BRAID_VISIT_FIELDS(3, a, b, c)
  BRAID_VISIT_FIELDS(4, a, b, c, d)
  BRAID_VISIT_FIELDS(5, a, b, c, d, e)
  BRAID_VISIT_FIELDS(6, a, b, c, d, e, f)
  BRAID_VISIT_FIELDS(7, a, b, c, d, e, f, g)
  BRAID_VISIT_FIELDS(8, a, b, c, d, e, f, g, h)
  BRAID_VISIT_FIELDS(9, a, b, c, d, e, f, g, h, i)
  BRAID_VISIT_FIELDS(10, a, b, c, d, e, f, g, h, i, j)
  BRAID_VISIT_FIELDS(11, a, b, c, d, e, f, g, h, i, j, k)
  BRAID_VISIT_FIELDS(12, a, b, c, d, e, f, g, h, i, j, k, l)
  BRAID_VISIT_FIELDS(13, a, b, c, d, e, f, g, h, i, j, k, l, m)
  BRAID_VISIT_FIELDS(14, a, b, c, d, e, f, g, h, i, j, k, l, m, n)
  BRAID_VISIT_FIELDS(15, a, b, c, d, e, f, g, h, i, j, k, l, m, n, o)
  BRAID_VISIT_FIELDS(16, a, b, c, d, e, f, g, h, i, j, k, l, m, n, o, p)
#undef BRAID_VISIT_FIELDS
}

template <class Value>
concept Optional = std::is_same_v<Value, std::optional<typename Value::value_type>>;
template <class Value>
concept Pair = std::is_same_v<Value, std::pair<typename Value::first_type, typename Value::second_type>>;
template <class Value>
concept Container = requires(Value& all, typename Value::value_type item) {
  all.insert(all.end(), item);
};
template <class Value>
concept Map = Container<Value> && requires {
  typename Value::mapped_type;
};

template <class Value>
void write(std::string& out, const Value& value) {
  if constexpr (std::is_integral_v<Value> || std::is_enum_v<Value>) {
    write_signed(out, static_cast<std::int64_t>(value));
  } else if constexpr (std::is_floating_point_v<Value>) {
    write_number(out, std::bit_cast<std::uint64_t>(static_cast<double>(value)));
  } else if constexpr (std::is_same_v<Value, std::string>) {
    write_text(out, value);
  } else if constexpr (Optional<Value>) {
    write_number(out, value ? 1 : 0);
    if (value) encoding::write(out, *value);
  } else if constexpr (Pair<Value>) {
    encoding::write(out, value.first);
    encoding::write(out, value.second);
  } else if constexpr (Container<Value>) {
    write_number(out, value.size());
    for (const auto& item : value) encoding::write<typename Value::value_type>(out, item);
  } else {
    static_assert(std::is_aggregate_v<Value> && std::is_class_v<Value>,
                  "Messages and state consist of numbers, strings, optionals, containers and plain structs.");
    const std::size_t begin = out.size();
    visit_fields(value, [&out](const auto&... fields) { (encoding::write(out, fields), ...); });
    std::string length;
    write_number(length, out.size() - begin);
    out.insert(begin, length);
  }
}

template <class Value>
void read(std::string_view& in, Value& value) {
  if constexpr (std::is_integral_v<Value> || std::is_enum_v<Value>) {
    value = static_cast<Value>(read_signed(in));
  } else if constexpr (std::is_floating_point_v<Value>) {
    value = static_cast<Value>(std::bit_cast<double>(read_number(in)));
  } else if constexpr (std::is_same_v<Value, std::string>) {
    value = read_text(in);
  } else if constexpr (Optional<Value>) {
    value.reset();
    if (read_number(in) != 0) encoding::read(in, value.emplace());
  } else if constexpr (Pair<Value>) {
    encoding::read(in, value.first);
    encoding::read(in, value.second);
  } else if constexpr (Map<Value>) {
    value.clear();
    for (std::uint64_t left = read_number(in); left > 0; --left) {
      std::pair<typename Value::key_type, typename Value::mapped_type> item{};
      encoding::read(in, item);
      value.insert(value.end(), std::move(item));
    }
  } else if constexpr (Container<Value>) {
    value.clear();
    for (std::uint64_t left = read_number(in); left > 0; --left) {
      typename Value::value_type item{};
      encoding::read(in, item);
      value.insert(value.end(), std::move(item));
    }
  } else {
    std::string_view stored = read_text(in);
    visit_fields(value,
                 [&stored](auto&... fields) { ((stored.empty() ? void() : encoding::read(stored, fields)), ...); });
  }
}

template <class Value>
std::string encode(const Value& value) {
  std::string out;
  encoding::write(out, value);
  return out;
}

template <class Value>
Value decode(std::string_view in) {
  Value value{};
  encoding::read(in, value);
  return value;
}

/// The name of a type without its namespaces. Actors and messages are stored under it.
template <class Type>
constexpr std::string_view name_of() {
  std::string_view name = __PRETTY_FUNCTION__;
  name.remove_prefix(name.find("Type = ") + 7);
  name = name.substr(0, name.find_first_of(";]"));
  const std::size_t scope = name.substr(0, name.find('<')).rfind("::");
  return scope == std::string_view::npos ? name : name.substr(scope + 2);
}

}  // namespace braid::ext::encoding
