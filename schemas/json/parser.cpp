// Braid, Apache-2.0.
//
// Makes the graph of a schema, for comparing.
#include <algorithm>
#include <deque>

#include "schemas/json/documents.hpp"

namespace braid::schemas::json {
namespace {

double as_number(std::string_view keyword, const Json& value) {
  return value.get<double>() ? *value.get<double>() : static_cast<double>(as<std::int64_t>(keyword, value));
}

Names as_names(std::string_view keyword, const Json& value) {
  Names names;
  for (const Json& name : as<Json::Array>(keyword, value)) names.insert(as<std::string>(keyword, name));
  return names;
}

class JsonSchema final : public Schema {
 public:
  JsonSchema(std::string_view text, std::span<const Import> imports, Work& work)
      : work_(&work), documents_(text, imports, work) {
    root_ = node_of(documents_.own());
    // One after the other, since references may lead on and on.
    for (; !unread_.empty(); unread_.pop_front()) read(*unread_.front().first, *unread_.front().second);
    work_ = nullptr;
  }

  std::string text() const override { return to_json(documents_.own()); }
  std::string normalized(Work&) const override { return to_json(sorted(documents_.own())); }
  Breaks breaks_reading(const Schema& writer, Work& work) const override {
    return compare(*static_cast<const JsonSchema&>(writer).root_, *root_, work);
  }

 private:
  /// It is read later.
  const Node* node_of(const Json& value) {
    const auto [at, is_new] = node_by_value_.try_emplace(&value);
    if (is_new) unread_.emplace_back(&value, at->second = &nodes_.emplace_back());
    return at->second;
  }
  std::vector<const Node*> list_of(std::string_view keyword, const Json& value) {
    std::vector<const Node*> list;
    for (const Json& item : as<Json::Array>(keyword, value)) list.push_back(node_of(item));
    return list;
  }
  Nodes map_of(std::string_view keyword, const Json& value) {
    Nodes map;
    for (const auto& [name, member] : as<Json::Object>(keyword, value)) map[name] = node_of(member);
    return map;
  }
  const Node* combined(Node::Is is, std::vector<const Node*> parts) {
    return &nodes_.emplace_back(Node{.is = is, .parts = std::move(parts)});
  }

  void read(const Json& value, Node& node) {
    work_->spend(30);
    if (const bool* all = value.get<bool>()) {
      node.types = *all ? kAnyType : 0;
      return;
    }
    if (!value.get<Json::Object>()) invalid(std::string(value.type_name()) + " is not a schema");
    node.is = Node::Is::all_of;
    node.has_default = value.find("default") != nullptr;
    if (const Node* own = read_own(value)) node.parts.push_back(own);
    for (const auto& [keyword, member] : *value.get<Json::Object>()) {
      if (keyword == "$ref")
        node.parts.push_back(node_of(documents_.resolve(as<std::string>(keyword, member), value, *work_)));
      if (keyword == "anyOf") node.parts.push_back(combined(Node::Is::any_of, list_of(keyword, member)));
      if (keyword == "oneOf") node.parts.push_back(combined(Node::Is::one_of, list_of(keyword, member)));
      if (keyword == "not") node.parts.push_back(combined(Node::Is::negation, {node_of(member)}));
      if (keyword == "allOf")
        for (const Node* part : list_of(keyword, member)) node.parts.push_back(part);
    }
    if (node.parts.empty()) node.is = Node::Is::plain;
  }

  /// What an object says by itself; null: nothing. Several types are alternatives with the same keywords.
  const Node* read_own(const Json& value) {
    Keywords said;
    Types possible = kAnyType;
    for (const auto& [keyword, member] : *value.get<Json::Object>())
      if (read_of_values(keyword, member, said, possible) || read_of_arrays(keyword, member, value, said) ||
          read_of_objects(keyword, member, said))
        ++said.weight;
    // Draft 4 has a flag beside the bound.
    for (const std::size_t i : {0u, 2u})
      if (const Json* flag = value.find(kLimits[i + 1].keyword); flag && *flag == Json(true))
        said.limits[i + 1] = std::exchange(said.limits[i], std::nullopt);
    const Json* type = value.find("type");
    if (!type && said.weight == 0) return nullptr;
    if (said.weight != 0) work_->spend(80);  // they take more room than time
    const Keywords* keywords = said.weight == 0 ? nullptr : &keywords_.emplace_back(weighed(std::move(said)));
    const auto plain = [&](Types types) {
      work_->spend(10);
      return &nodes_.emplace_back(
          Node{.types = static_cast<Types>(types & possible), .keywords = keywords, .parts = {}});
    };
    if (!type || !type->get<Json::Array>()) return plain(type ? type_named(*type) : kAnyType);
    std::vector<const Node*> alternatives;
    for (const Json& name : *type->get<Json::Array>()) alternatives.push_back(plain(type_named(name)));
    return combined(Node::Is::any_of, std::move(alternatives));
  }

  static Keywords weighed(Keywords said) {
    const auto add = [&](const std::string& name) { said.weight += 3 + name.size() / 32; };
    for (const Nodes* nodes : {&said.properties, &said.pattern_properties, &said.dependent_schemas})
      for (const auto& [name, node] : *nodes) add(name);
    for (const auto& [name, names] : said.dependent_names) {
      add(name);
      std::for_each(names.begin(), names.end(), add);
    }
    std::for_each(said.required.begin(), said.required.end(), add);
    if (said.values) std::for_each(said.values->begin(), said.values->end(), add);
    if (said.pattern) add(*said.pattern);
    return said;
  }

  /// These three say whether the keyword is theirs.
  bool read_of_values(const std::string& keyword, const Json& member, Keywords& said, Types& possible) {
    const auto limit =
        std::find_if(kLimits.begin(), kLimits.end(), [&](const Limit& l) { return l.keyword == keyword; });
    if (limit != kLimits.end()) {
      if (!member.get<bool>() || !keyword.starts_with("exclusive"))
        said.limits[static_cast<std::size_t>(limit - kLimits.begin())] = as_number(keyword, member);
    } else if (keyword == "multipleOf") {
      said.multiple_of = as_number(keyword, member);
      if (*said.multiple_of <= 0) wrong(keyword, member);
    } else if (keyword == "pattern") {
      said.pattern = as<std::string>(keyword, member);
    } else if (keyword == "enum" || keyword == "const") {
      said.values.emplace();
      possible = 0;
      for (const Json& one : keyword == "enum" ? std::span(as<Json::Array>(keyword, member)) : std::span(&member, 1)) {
        work_->spend(2 * said.values->insert(to_json(sorted(one))).first->size());
        possible |= type_of(one);
      }
    } else {
      return false;
    }
    return true;
  }

  bool read_of_arrays(const std::string& keyword, const Json& member, const Json& value, Keywords& said) {
    if (keyword == "uniqueItems")
      said.unique_items = as<bool>(keyword, member);
    else if (keyword == "prefixItems" || (keyword == "items" && member.get<Json::Array>()))
      said.first_items = list_of(keyword, member);
    else if (keyword == "items" || (keyword == "unevaluatedItems" && !said.other_items))
      said.other_items = node_of(member);
    else if (keyword == "additionalItems" && (!value.find("items") || value.find("items")->get<Json::Array>()))
      said.other_items = node_of(member);
    else
      return false;
    return true;
  }

  bool read_of_objects(const std::string& keyword, const Json& member, Keywords& said) {
    if (keyword == "properties") {
      said.properties = map_of(keyword, member);
    } else if (keyword == "patternProperties") {
      said.pattern_properties = map_of(keyword, member);
    } else if (keyword == "additionalProperties" || (keyword == "unevaluatedProperties" && !said.other_properties)) {
      said.other_properties = node_of(member);
    } else if (keyword == "required" && !member.get<bool>()) {
      said.required = as_names(keyword, member);
    } else if (keyword == "dependencies" || keyword == "dependentRequired" || keyword == "dependentSchemas") {
      for (const auto& [name, needs] : as<Json::Object>(keyword, member))
        if (needs.get<Json::Array>())
          said.dependent_names[name] = as_names(keyword, needs);
        else
          said.dependent_schemas[name] = node_of(needs);
    } else {
      return false;
    }
    return true;
  }

  Work* work_;  ///< while it is made
  const Documents documents_;
  std::map<const Json*, Node*> node_by_value_;
  std::deque<std::pair<const Json*, Node*>> unread_;
  std::deque<Node> nodes_;
  std::deque<Keywords> keywords_;
  const Node* root_ = nullptr;
};

}  // namespace

std::unique_ptr<Schema> parse(std::string_view text, std::span<const Import> imports, Work& work) {
  return std::make_unique<JsonSchema>(text, imports, work);
}

}  // namespace braid::schemas::json
