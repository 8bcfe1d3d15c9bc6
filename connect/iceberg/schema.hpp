// Braid, Apache-2.0.
//
// The schema of an Iceberg table: a tree of fields with IDs. Its leaves are the columns of a Parquet file.
#pragma once

#include <memory>
#include <optional>

#include "config/json.hpp"

namespace braid::connect::iceberg {

inline constexpr std::size_t kMostColumns = 1000;
/// An inferred value that is nested more deeply is stored as JSON text.
inline constexpr int kMostNesting = 12;
/// For parsing table metadata, in which each level of a schema takes three.
inline constexpr std::size_t kMostJsonDepth = 128;

enum class Kind : std::uint8_t {
  boolean,
  int32,
  int64,
  float32,
  float64,
  date,
  time,
  timestamp,
  timestamptz,
  string,
  binary,
  decimal,
  structure,
  list,
  map,
};

/// What only plain Parquet files have.
enum class Annotation : std::uint8_t { none, milliseconds, nanoseconds, json };

struct Field {
  std::string name = {};
  Kind kind = Kind::structure;
  std::int32_t precision = 0, scale = 0;
  /// The fields of a struct, the element of a list, or the key and the value of a map.
  std::vector<Field> children = {};
  std::int32_t id = 0;  ///< 0 until a Schema assigns one.
  bool is_required = false;
  std::int32_t former_id = 0;  ///< Of the long that this double replaces. This is not stored.
  std::string doc = {};
  Annotation annotation = Annotation::none;

  // A Schema computes the rest.
  std::string path = {};
  /// Parquet's definition level of a value that is not null, and the number of lists and maps around the field.
  std::uint8_t definition = 0, repetition = 0;
  std::size_t first_leaf = 0, end_leaf = 0;

  bool is_leaf() const { return kind < Kind::structure; }
  /// Finds a struct's field as SQL does, ignoring case.
  const Field* find(std::string_view wanted) const;
  Field* find(std::string_view wanted);
};

/// Ignores the case of ASCII letters, and takes a dot for an underscore.
bool is_same_name(std::string_view left, std::string_view right);

class Schema {
 public:
  /// Gives IDs after `last_id` to the fields that have none. Throws Refused if there are too many columns.
  Schema(Field root, std::int32_t last_id);
  Schema(const Schema&) = delete;

  const Field& root() const { return root_; }
  std::span<const Field* const> leaves() const { return leaves_; }
  std::int32_t last_id() const { return last_id_; }
  /// Null if no leaf has that ID.
  const Field* find_leaf(std::int32_t id) const;
  Json json(std::int64_t schema_id) const;

 private:
  void index(Field& field);

  Field root_;
  std::vector<const Field*> leaves_;
  std::int32_t last_id_;
};
using SchemaRef = std::shared_ptr<const Schema>;

/// Reads a type of table metadata. Throws Unavailable for one that cannot be written.
Field parse_stored_type(const Json& type);
/// Reads a type of schemas/row_type.hpp, leaving out the fields whose type is open. Nothing if none is left.
std::optional<Field> parse_row_type(const Json& type);
/// Reads "id long, tags list<string>, at struct<x double, y double>". Throws std::invalid_argument.
Field parse_declared_columns(std::string_view text);
/// "long", "decimal(12, 2)" or "struct".
std::string type_name(const Field& field);

}  // namespace braid::connect::iceberg
