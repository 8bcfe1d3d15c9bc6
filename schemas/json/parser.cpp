// Braid, Apache-2.0.
//
// Makes the graph of a schema. A `$ref` leads into the schema itself or into one that it names as a reference; nothing
// is ever fetched.
#include <algorithm>
#include <charconv>
#include <cmath>
#include <deque>

#include "schemas/json/json_schema.hpp"
#include "security/text.hpp"

namespace braid::schemas::json {
namespace {

[[noreturn]] void wrong(std::string_view keyword, const Json& value) {
  invalid(in_quotes(keyword) + " cannot be " + in_quotes(to_json(value)));
}

template <class T>
const T& as(std::string_view keyword, const Json& value) {
  if (!value.get<T>()) wrong(keyword, value);
  return *value.get<T>();
}

double as_number(std::string_view keyword, const Json& value) {
  return value.get<double>() ? *value.get<double>() : static_cast<double>(as<std::int64_t>(keyword, value));
}

Names as_names(std::string_view keyword, const Json& value) {
  Names names;
  for (const Json& name : as<Json::Array>(keyword, value)) names.insert(as<std::string>(keyword, name));
  return names;
}

Types type_named(const Json& name) {
  for (const auto& [known, types] : kTypeNames)
    if (known == as<std::string>("type", name)) return types;
  wrong("type", name);
}

Types type_of(const Json& value) {
  constexpr Types kByIndex[] = {kNull, kBoolean, kInteger, kFraction, kString, kArray, kObject};
  const double* number = value.get<double>();
  return number && *number == std::floor(*number) ? kInteger : kByIndex[value.value().index()];
}

/// A step of a JSON pointer in a URI (RFC 6901, section 6).
std::string unescaped(std::string_view step) {
  std::string name;
  for (std::size_t i = 0; i < step.size(); ++i) {
    unsigned char byte = 0;
    const char* digits = step.data() + i + 1;
    if (step[i] == '%' && i + 2 < step.size() && std::from_chars(digits, digits + 2, byte, 16).ptr == digits + 2) {
      name += static_cast<char>(byte);
      i += 2;
    } else if (step[i] == '~' && i + 1 < step.size()) {
      name += step[++i] == '1' ? '/' : '~';
    } else {
      name += step[i];
    }
  }
  return name;
}

/// What `relative` names when it stands in `base` (RFC 3986, as far as schemas use it).
std::string joined(std::string_view base, std::string_view relative) {
  if (relative.empty()) return std::string(base);
  if (relative.find(':') < relative.find('/')) return std::string(relative);
  if (relative.starts_with('/')) {
    const auto host = base.find("//");
    return std::string(host == std::string_view::npos ? "" : base.substr(0, base.find('/', host + 2))).append(relative);
  }
  base = base.substr(0, base.rfind('/') + 1);
  while (relative.starts_with("./") || relative.starts_with("../"))
    if (security::take_until(relative, '/') == ".." && base.size() > 1)
      base = base.substr(0, base.rfind('/', base.size() - 2) + 1);
  return std::string(base).append(relative);
}

class JsonSchema final : public Schema {
 public:
  JsonSchema(std::string_view text, std::span<const Import> imports, Work& work) : work_(&work) {
    for (const Import& import : imports) add_document(import.name, import.text);
    root_ = node_of(add_document("", text));
    // One after the other, since references may lead on and on.
    for (; !unread_.empty(); unread_.pop_front()) read(*unread_.front().first, *unread_.front().second);
    work_ = nullptr;
  }

  std::string text() const override { return to_json(documents_.back()); }
  std::string normalized(Work&) const override { return to_json(sorted(documents_.back())); }
  Breaks breaks_reading(const Schema& writer, Work& work) const override {
    return compare(*static_cast<const JsonSchema&>(writer).root_, *root_, work);
  }

 private:
  /// A document, or a part of one that has an `$id`.
  struct Resource {
    std::string uri;
    const Json* root;
    const Json* document;
  };

  const Json& add_document(std::string_view name, std::string_view text) {
    const Json& document = documents_.emplace_back(parse_schema_json(text));
    addresses_[std::string(name)] = &document;
    find_addresses(document, resources_.emplace_back(Resource{std::string(name), &document, &document}));
    return document;
  }

  void find_addresses(const Json& value, const Resource& around) {
    work_->spend(8);
    if (const auto* items = value.get<Json::Array>())
      for (const Json& item : *items) find_addresses(item, around);
    const auto* members = value.get<Json::Object>();
    if (!members) return;
    const Resource* resource = &around;
    const auto add = [&](std::string address) {
      work_->spend(address.size());
      addresses_.emplace(std::move(address), &value);
    };
    const std::string id = value.text(value.find("$id") ? "$id" : "id");
    if (id.starts_with('#')) {
      add(around.uri + id);
    } else if (!id.empty()) {
      resource =
          &resources_.emplace_back(Resource{joined(around.uri, id.substr(0, id.find('#'))), &value, around.document});
      add(resource->uri);
    }
    for (const char* keyword : {"$anchor", "$dynamicAnchor"})
      if (value.find(keyword)) add(resource->uri + '#' + value.text(keyword));
    if (value.find("$ref")) homes_[&value] = resource;
    for (const auto& [name, member] : *members) find_addresses(member, *resource);
  }

  const Json* follow(const Json* at, std::string_view pointer) {
    security::take_until(pointer, '/');
    while (at && !pointer.empty()) {
      const std::string step = unescaped(security::take_until(pointer, '/'));
      if (const auto* items = at->get<Json::Array>()) {
        std::size_t index = items->size();
        std::from_chars(step.data(), step.data() + step.size(), index);
        at = index < items->size() ? &(*items)[index] : nullptr;
      } else {
        if (const auto* members = at->get<Json::Object>()) work_->spend(members->size() / 8);
        at = at->find(step);
      }
    }
    return at;
  }

  const Json& resolve(const std::string& reference, const Resource& home) {
    work_->spend(home.uri.size());
    std::string_view fragment = reference;
    const std::string_view address = security::take_until(fragment, '#');
    const auto known = [&](const std::string& name) {
      const auto at = addresses_.find(name);
      return at == addresses_.end() ? nullptr : at->second;
    };
    const Json* found = nullptr;
    if (!fragment.empty() && !fragment.starts_with('/')) {
      found = known(joined(home.uri, address).append("#").append(fragment));
    } else if (address.empty()) {
      // Generators put an `$id` on everything, and still point from the top.
      found = follow(home.root, fragment);
      if (!found) found = follow(home.document, fragment);
    } else {
      const Json* root = known(joined(home.uri, address));
      found = follow(root ? root : known(std::string(address)), fragment);
    }
    if (!found)
      invalid("the $ref " + in_quotes(reference) + " leads neither into the schema nor to one of its references");
    return *found;
  }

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
    if (!value.get<Json::Object>()) invalid(std::string(value.type_name()) + " is no schema");
    node.is = Node::Is::all_of;
    node.has_default = value.find("default") != nullptr;
    if (const Node* own = read_own(value)) node.parts.push_back(own);
    for (const auto& [keyword, member] : *value.get<Json::Object>()) {
      if (keyword == "$ref")
        node.parts.push_back(node_of(resolve(as<std::string>(keyword, member), *homes_.at(&value))));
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

  Work* work_;                  ///< while it is made
  std::deque<Json> documents_;  ///< its own is the last
  std::deque<Resource> resources_;
  std::map<std::string, const Json*> addresses_;
  std::map<const Json*, const Resource*> homes_;  ///< of the objects that have a `$ref`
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
