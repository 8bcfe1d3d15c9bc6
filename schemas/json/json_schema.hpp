// Braid, Apache-2.0.
//
// A JSON Schema of any draft from 4 to 2020-12 as a graph in which each node does one thing: an object that has
// keywords, a `$ref` and a `oneOf` is "all of" three nodes.
#pragma once

#include <array>
#include <map>
#include <set>

#include "schemas/schema.hpp"

namespace braid::schemas::json {

/// A set of types. "number" is two of them.
using Types = std::uint8_t;
inline constexpr Types kNull = 1, kBoolean = 2, kInteger = 4, kFraction = 8, kString = 16, kArray = 32, kObject = 64;
inline constexpr Types kNumber = kInteger | kFraction, kAnyType = 127;
inline constexpr std::pair<std::string_view, Types> kTypeNames[] = {
    {"null", kNull},     {"boolean", kBoolean}, {"number", kNumber}, {"integer", kInteger},
    {"string", kString}, {"array", kArray},     {"object", kObject}};

/// A keyword that bounds a number, a length or a count.
struct Limit {
  std::string_view keyword, kind;
  Types of;
  bool is_upper;
};
/// An exclusive one stands behind its inclusive one.
inline constexpr std::array<Limit, 12> kLimits{{{"maximum", "MAXIMUM", kNumber, true},
                                                {"exclusiveMaximum", "EXCLUSIVE_MAXIMUM", kNumber, true},
                                                {"minimum", "MINIMUM", kNumber, false},
                                                {"exclusiveMinimum", "EXCLUSIVE_MINIMUM", kNumber, false},
                                                {"maxLength", "MAX_LENGTH", kString, true},
                                                {"minLength", "MIN_LENGTH", kString, false},
                                                {"maxItems", "MAX_ITEMS", kArray, true},
                                                {"minItems", "MIN_ITEMS", kArray, false},
                                                {"maxContains", "MAX_CONTAINS", kArray, true},
                                                {"minContains", "MIN_CONTAINS", kArray, false},
                                                {"maxProperties", "MAX_PROPERTIES", kObject, true},
                                                {"minProperties", "MIN_PROPERTIES", kObject, false}}};

struct Node;
using Nodes = std::map<std::string, const Node*>;
using Names = std::set<std::string>;

struct Keywords {
  std::array<std::optional<double>, kLimits.size()> limits;
  std::optional<double> multiple_of;
  std::optional<std::string> pattern;
  std::optional<Names> values;  ///< of `enum` or `const`, as texts of JSON
  bool unique_items = false;
  std::vector<const Node*> first_items;
  const Node* other_items = nullptr;  ///< null: any
  Nodes properties, pattern_properties;
  const Node* other_properties = nullptr;  ///< null: any
  Names required;
  std::map<std::string, Names> dependent_names;
  Nodes dependent_schemas;
  std::size_t weight = 0;  ///< steps of work that it takes to go through these
};

struct Node {
  enum class Is : std::uint8_t { plain, all_of, any_of, one_of, negation };
  Is is = Is::plain;
  Types types = kAnyType;              ///< of a plain one; none: it is `false`
  const Keywords* keywords = nullptr;  ///< likewise; null: it has none
  std::vector<const Node*> parts;
  bool has_default = false;
};

std::unique_ptr<Schema> parse(std::string_view text, std::span<const Import> imports, Work& work);
Breaks compare(const Node& writer, const Node& reader, Work& work);

}  // namespace braid::schemas::json
