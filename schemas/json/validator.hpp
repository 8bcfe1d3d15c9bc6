// Braid, Apache-2.0.
//
// A JSON Schema of any draft from 4 to 2020-12 as documents are validated by it. The graph for comparing will not do:
// it leaves out what cannot be compared.
#pragma once

#include "schemas/json/json_schema.hpp"
#include "schemas/payload.hpp"

namespace re2 {
class RE2;
}

namespace braid::schemas::json {

struct Rule;
using Rules = std::vector<const Rule*>;
using NamedRules = std::map<std::string_view, const Rule*>;

/// One schema object. Names and values show its document. What is null or empty is not said.
struct Rule {
  struct Bound {
    const Limit* limit;
    const Json* number;
  };

  Types types = kAnyType;     ///< none: it is `false`
  std::vector<Names> values;  ///< of `enum` and of `const`, in their canonical texts
  std::vector<Bound> bounds;
  const Json* multiple_of = nullptr;
  const re2::RE2* pattern = nullptr;

  Rules first_items;
  const Rule *other_items = nullptr, *contains = nullptr;
  double least_contained = 1, most_contained = 1e18;
  bool unique_items = false;

  NamedRules properties, dependent_rules;
  std::vector<std::pair<const re2::RE2*, const Rule*>> pattern_properties;
  const Rule *other_properties = nullptr, *property_names = nullptr;
  std::vector<std::string_view> required;
  std::vector<std::pair<std::string_view, std::string_view>> dependent_names;  ///< with the first the second is needed

  Rules all_of, any_of, one_of;  ///< a `$ref` is one of the first
  const Rule *negation = nullptr, *condition = nullptr, *then = nullptr, *otherwise = nullptr;
  const Rule *unevaluated_items = nullptr, *unevaluated_properties = nullptr;

  /// Stands for the anchor of this name in the outermost resource that has been entered and has one.
  std::optional<std::string_view> dynamic_name;
  const Rule* dynamic_default = nullptr;
  const NamedRules* dynamic_anchors = nullptr;  ///< of its resource
};

std::unique_ptr<PayloadReader> compile(std::string_view text, std::span<const Import> imports, Work& work);
void validate(const Rule& rule, const Json& document, Work& work);

/// The same text for values that JSON Schema calls equal: 1 and 1.0, members in any order.
std::string canonical(const Json& value, Work& work);

}  // namespace braid::schemas::json
