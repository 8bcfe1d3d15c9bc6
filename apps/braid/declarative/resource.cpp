// Braid, Apache-2.0.
#include "apps/braid/declarative/resource.hpp"

#include <algorithm>

#include "apps/braid/declarative/kinds.hpp"
#include "apps/braid/declarative/target.hpp"
#include "config/suggest.hpp"
#include "config/yaml.hpp"
#include "schemas/schema.hpp"

namespace braid::cli::declarative {
namespace {

std::string required_text(const std::string& path, const Json& value) {
  auto text = scalar_text(value);
  if (!text) throw Invalid{path, "expected a text, not " + std::string(value.type_name())};
  return std::move(*text);
}

Json typed_value(const Field& field, const Json& value) {
  const std::string name(field.name);
  const auto expect = [&](bool holds, const std::string& what) {
    if (!holds) throw Invalid{name, "expected " + what};
  };
  switch (field.type) {
    case FieldType::text:
      return required_text(name, value);
    case FieldType::integer: {
      const auto* number = value.get<std::int64_t>();
      expect(number && *number >= INT32_MIN && *number <= INT32_MAX, "a whole number of at most 32 bits");
      return value;
    }
    case FieldType::boolean:
      expect(value.get<bool>(), "true or false");
      return value;
    case FieldType::text_list: {
      expect(value.get<Json::Array>(), "a list");
      std::set<std::string> texts;
      for (const Json& item : *value.get<Json::Array>()) texts.insert(required_text(name, item));
      return Json::Array(texts.begin(), texts.end());
    }
    case FieldType::text_map: {
      expect(value.get<Json::Object>(), "a mapping");
      Json::Object texts;
      for (const auto& [key, item] : members_of(value))
        texts.emplace_back(key, required_text(std::string(name).append(".").append(key), item));
      return texts;
    }
    case FieldType::mapping:
      expect(value.get<Json::Object>(), "a mapping");
      return value;
    case FieldType::list:
      expect(value.get<Json::Array>(), "a list");
      return value;
  }
  return value;
}

}  // namespace

Problem Source::problem(const Invalid& invalid) const {
  auto found = lines.find(invalid.field);
  if (found == lines.end()) found = lines.find("");
  return {file, found == lines.end() ? 0 : found->second,
          invalid.field.empty() ? invalid.text : invalid.field + ": " + invalid.text};
}

const Json& Resource::get(std::string_view field) const {
  const auto known = std::ranges::find(kind->fields, field, &Field::name);
  return spec.find(field) || known == kind->fields.end() ? member_of(spec, field) : known->fallback;
}

std::string Resource::text(std::string_view field) const {
  return scalar_text(get(field)).value_or("");
}

void Resource::set(std::string_view field, const Json& value) {
  spec = kind->make(with_member(spec, field, value)).spec;
}

const Resource* Outlook::find(const std::string& id) const {
  const auto found = wanted.find(id);
  return found == wanted.end() ? target.find(id) : &found->second;
}

Json Kind::typed(const Json& given) const {
  if (!given.get<Json::Object>()) throw Invalid{"", "expected a mapping with the fields of one " + std::string(name)};
  Json::Object object;
  for (const auto& [field_name, value] : members_of(given)) {
    const auto field = std::ranges::find(fields, field_name, &Field::name);
    if (field == fields.end()) {
      std::vector<std::string_view> known;
      known.reserve(fields.size());
      for (const Field& each : fields) known.push_back(each.name);
      const std::string near(nearest_name(field_name, known));
      throw Invalid{field_name, "unknown field; " + (near.empty() ? "expected one of " +
                                                                        text_of(Json::Array(known.begin(), known.end()))
                                                                  : "did you mean '" + near + "'?")};
    }
    // It would be the default, which for a part of the id names another resource.
    if (value == Json() && field->type == FieldType::text && std::ranges::count(key, field->name) != 0)
      throw Invalid{field_name, "it has no value; write \"\" for an empty one, and put one with '#' in quotes"};
    if (value != Json()) object.emplace_back(field_name, typed_value(*field, value));
  }
  Json result = std::move(object);
  for (const Field& field : fields)
    if (field.is_required && (!result.find(field.name) || *result.find(field.name) == Json("")))
      throw Invalid{"", "the field '" + std::string(field.name) + "' is required"};
  return result;
}

Resource Kind::make(const Json& object) const {
  Json::Object spec;
  for (const Field& field : fields)
    if (const Json& value = member_of(object, field.name); value != Json() && value != field.fallback)
      spec.emplace_back(field.name, canonical(value));
  Resource resource{this, {}, std::move(spec)};
  std::vector<Json> parts;
  parts.reserve(key.size());
  for (const std::string_view field : key) parts.push_back(resource.get(field));
  resource.id = id_of(name, parts);
  return resource;
}

std::vector<Resource> Kind::declare(const Json& given, const ReadReference& read) const {
  Resource resource = make(typed(given));
  validate(resource, read);
  for (const Field& field : fields)
    if (field.is_kept && member_of(given, field.name) == Json()) resource.left_open.push_back(field.name);
  return {std::move(resource)};
}

void Kind::put_all(Target& target, std::span<Change> changes) const {
  for (Change& change : changes) {
    put(target, change);
    change.is_done = true;
  }
}

std::span<const Kind* const> kinds() {
  static const std::vector<const Kind*> all{&setting_kind(), &vhost_kind(),  &user_kind(),     &quota_kind(),
                                            &topic_kind(),   &schema_kind(), &exchange_kind(), &queue_kind(),
                                            &binding_kind(), &policy_kind(), &acl_kind(),      &connector_kind(),
                                            &rule_kind(),    &link_kind()};
  return all;
}

const Kind* kind_of(std::string_view id) {
  for (const Kind* kind : kinds())
    if (kind->name == id.substr(0, id.find(' '))) return kind;
  return nullptr;
}

std::string id_of(std::string_view kind, const std::vector<Json>& key) {
  std::size_t count = key.size();
  while (count > 1 && (key[count - 1] == Json("") || key[count - 1] == Json(Json::Object()))) --count;
  std::string id(kind);
  for (std::size_t i = 0; i < count; ++i) {
    const auto* text = key[i].get<std::string>();
    const auto is_plain = [](unsigned char c) { return c > ' ' && c != '"' && c != '{' && c != 0x7f; };
    id += ' ' + (text && !text->empty() && std::ranges::all_of(*text, is_plain) ? *text : to_json(key[i]));
  }
  return id;
}

std::optional<std::string> scalar_text(const Json& value) {
  if (const auto* text = value.get<std::string>()) return *text;
  if (value == Json() || value.get<Json::Array>() || value.get<Json::Object>()) return std::nullopt;
  return to_json(value);
}

const Json::Object& members_of(const Json& object) {
  static const Json::Object none;
  return object.get<Json::Object>() ? *object.get<Json::Object>() : none;
}

Json with_member(const Json& object, std::string_view name, const Json& value) {
  Json::Object members = members_of(object);
  std::erase_if(members, [&](const Json::Member& member) { return member.first == name; });
  if (value != Json()) members.emplace_back(name, value);
  return members;
}

Json canonical(const Json& value) {
  if (value.get<std::string>()) return value;
  return schemas::sorted(parse_json(to_json(value)).value_or(value));
}

}  // namespace braid::cli::declarative
