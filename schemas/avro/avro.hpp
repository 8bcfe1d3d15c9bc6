// Braid, Apache-2.0.
//
// Avro's types, as far as it matters to payloads and to who can read whom (Avro 1.12, "Schema Declaration", "Schema
// Resolution").
#pragma once

#include <array>
#include <map>
#include <set>

#include "schemas/payload.hpp"

namespace braid::schemas::avro {

enum class Sort : std::uint8_t {
  null,
  boolean,
  int32,
  int64,
  float32,
  float64,
  bytes,
  string,
  record,
  enumeration,
  fixed,
  array,
  map,
  choice,
};
inline constexpr std::array<std::string_view, 14> kSortNames{"null",   "boolean", "int",    "long",   "float",
                                                             "double", "bytes",   "string", "record", "enum",
                                                             "fixed",  "array",   "map",    "union"};

struct Type;

struct Field {
  std::string name;
  std::set<std::string> aliases;
  const Type* type = nullptr;
  bool has_default = false;
};

struct Type {
  Sort sort = Sort::null;
  std::string name;  ///< with its namespace; of a type without a name, that of its sort
  std::set<std::string> aliases;
  std::vector<Field> fields;
  std::map<std::string, std::size_t> field_numbers;
  std::set<std::string> symbols;
  std::vector<std::string_view> symbols_in_order;
  std::optional<std::int64_t> scale;             ///< of bytes or a fixed that is a decimal
  LogicalType logical_type = LogicalType::none;  ///< of an int or a long that is a date or a time
  bool has_default = false;                      ///< of an enum
  std::int64_t size = 0;                         ///< of a fixed
  std::vector<const Type*> parts;  ///< the branches of a union; the items of an array, the values of a map

  bool is_named() const { return sort == Sort::record || sort == Sort::enumeration || sort == Sort::fixed; }
  std::string_view short_name() const { return std::string_view(name).substr(name.rfind('.') + 1); }
};

std::unique_ptr<Schema> parse(std::string_view text, std::span<const Import> imports, Work& work);
/// Of what `parse` has made.
const Type& root_of(const Schema& schema);
std::unique_ptr<PayloadReader> compile(std::string_view text, std::span<const Import> imports, Work& work);
Breaks compare(const Type& writer, const Type& reader, Work& work);

}  // namespace braid::schemas::avro
