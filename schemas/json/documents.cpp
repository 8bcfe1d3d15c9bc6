// Braid, Apache-2.0.
#include "schemas/json/documents.hpp"

#include <charconv>
#include <cmath>

#include "security/text.hpp"

namespace braid::schemas::json {
namespace {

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

const Json* follow(const Json* at, std::string_view pointer, Work& work) {
  while (at && !pointer.empty()) {
    const std::size_t end = std::min(pointer.find('/', 1), pointer.size());
    const std::string step = unescaped(pointer.substr(1, end - 1));
    pointer.remove_prefix(end);
    if (step.empty() && pointer.empty() && !at->find("")) break;  // people write "#/" for the top
    if (const auto* items = at->get<Json::Array>()) {
      std::size_t index = items->size();
      std::from_chars(step.data(), step.data() + step.size(), index);
      at = index < items->size() ? &(*items)[index] : nullptr;
    } else {
      if (const auto* members = at->get<Json::Object>()) work.spend(members->size() / 8);
      at = at->find(step);
    }
  }
  return at;
}

}  // namespace

void wrong(std::string_view keyword, const Json& value) {
  invalid(in_quotes(keyword) + " cannot be " + in_quotes(to_json(value)));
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

Documents::Documents(std::string_view text, std::span<const Import> imports, Work& work) {
  for (const Import& import : imports) add_document(import.name, import.text, work);
  add_document("", text, work);
}

void Documents::add_document(std::string_view name, std::string_view text, Work& work) {
  const Json& document = documents_.emplace_back(parse_schema_json(text));
  addresses_[std::string(name)] = &document;
  const bool is_old = document.text("$schema").find("/draft-0") != std::string::npos;
  find_addresses(document, Role::schema,
                 resources_.emplace_back(Resource{std::string(name), &document, &document, is_old}), work);
}

void Documents::find_addresses(const Json& value, Role role, Resource& around, Work& work) {
  work.spend(8);
  if (const auto* items = value.get<Json::Array>())
    for (const Json& item : *items) find_addresses(item, role, around, work);
  const auto* members = value.get<Json::Object>();
  if (!members) return;
  Resource& resource = role == Role::schema ? note_addresses(value, around, work) : around;
  homes_[&value] = &resource;
  for (const auto& [name, member] : *members) {
    const bool is_data = name == "enum" || name == "const" || name == "default" || name == "examples";
    const bool has_names = name == "properties" || name == "patternProperties" || name == "definitions" ||
                           name == "$defs" || name == "dependencies" || name == "dependentSchemas";
    const Role below = role == Role::names             ? Role::schema
                       : role == Role::data || is_data ? Role::data
                       : has_names                     ? Role::names
                                                       : Role::schema;
    find_addresses(member, below, resource, work);
  }
}

Documents::Resource& Documents::note_addresses(const Json& schema, Resource& around, Work& work) {
  Resource* resource = &around;
  const auto add = [&](std::string address) {
    work.spend(address.size());
    addresses_.emplace(std::move(address), &schema);
  };
  // Generators write a document as its `$id`, its definitions and a `$ref` to one of them.
  if (around.refs_stand_alone && schema.find("$ref") && &schema != around.document) return around;
  const std::string id = schema.text(schema.find("$id") ? "$id" : "id");
  if (id.starts_with('#')) {
    add(around.uri + id);
  } else if (!id.empty()) {
    resource = &resources_.emplace_back(
        Resource{joined(around.uri, id.substr(0, id.find('#'))), &schema, around.document, around.refs_stand_alone});
    add(resource->uri);
  }
  for (const char* keyword : {"$anchor", "$dynamicAnchor"})
    if (schema.find(keyword)) add(resource->uri + '#' + schema.text(keyword));
  if (schema.find("$dynamicAnchor")) resource->dynamic_anchors[schema.text("$dynamicAnchor")] = &schema;
  if (const Json* flag = schema.find("$recursiveAnchor"); flag && *flag == Json(true) && resource->root == &schema)
    resource->dynamic_anchors[""] = &schema;
  return *resource;
}

const Json& Documents::resolve(const std::string& reference, const Json& in, Work& work) const {
  const Resource& home = home_of(in);
  work.spend(home.uri.size());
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
    found = follow(home.root, fragment, work);
    if (!found) found = follow(home.document, fragment, work);
  } else {
    const Json* root = known(joined(home.uri, address));
    found = follow(root ? root : known(std::string(address)), fragment, work);
  }
  if (!found)
    invalid("the $ref " + in_quotes(reference) + " leads neither into the schema nor to one of its references");
  return *found;
}

}  // namespace braid::schemas::json
