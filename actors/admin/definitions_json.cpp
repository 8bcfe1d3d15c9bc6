// Braid, Apache-2.0.
#include "actors/admin/definitions_json.hpp"

#include <algorithm>
#include <limits>
#include <optional>

namespace braid {
namespace {

std::string expected(std::string_view name, std::string_view what, const Json& found) {
  return "'" + std::string(name) + "': expected " + std::string(what) + ", not " + std::string(found.type_name());
}

bool is_nothing(const Json& value) {
  const auto* text = value.get<std::string>();
  const auto* flag = value.get<bool>();
  const auto* list = value.get<Json::Array>();
  const auto* members = value.get<Json::Object>();
  return value.get<std::nullptr_t>() || (text && text->empty()) || (flag && !*flag) || (list && list->empty()) ||
         (members && members->empty());
}

/// A list, or a text with commas.
std::optional<std::vector<std::string>> read_tags(const Json& value) {
  std::vector<std::string> tags;
  if (const auto* list = value.get<Json::Array>()) {
    for (const Json& each : *list) {
      const auto* tag = each.get<std::string>();
      if (!tag) return std::nullopt;
      tags.push_back(*tag);
    }
    return tags;
  }
  const auto* text = value.get<std::string>();
  if (!text) return std::nullopt;
  for (std::string_view rest = *text; !rest.empty();) {
    const auto tag = rest.substr(0, rest.find(','));
    if (!tag.empty()) tags.emplace_back(tag);
    rest.remove_prefix(std::min(rest.size(), tag.size() + 1));
  }
  return tags;
}

/// Old exports name the type as Erlang does, or say "undefined".
std::string plain_type(const std::string& name) {
  for (const auto* plain : {"classic", "quorum", "stream"})
    if (name == "rabbit_" + std::string(plain) + "_queue") return plain;
  return name == "undefined" ? "classic" : name;
}

}  // namespace

Json to_json_object(const VhostInfo& vhost) {
  return Json(Json::Object{{"name", Json(vhost.name)},
                           {"description", Json(vhost.description)},
                           {"tags", Json(Json::Array(vhost.tags.begin(), vhost.tags.end()))},
                           {"default_queue_type", Json(vhost.default_queue_type)}});
}

Json to_json_object(const PolicyInfo& policy) {
  Json::Object definition(policy.definition.begin(), policy.definition.end());
  return Json(Json::Object{{"vhost", Json(policy.vhost)},
                           {"name", Json(policy.name)},
                           {"pattern", Json(policy.pattern)},
                           {"apply-to", Json(policy.apply_to)},
                           {"definition", Json(std::move(definition))},
                           {"priority", Json(policy.priority)}});
}

/// Exports have the fields under "metadata", and some repeat them outside. rabbitmqadmin adds its own "vhost" to
/// everything.
Result<VhostInfo, std::string> read_vhost(const Json& body, const std::string& name) {
  VhostInfo vhost{name};
  if (body.get<std::nullptr_t>()) return vhost;
  const auto* members = body.get<Json::Object>();
  if (!members) return Unexpected{"expected an object, not " + std::string(body.type_name())};
  Json::Object fields;
  if (const Json* metadata = body.find("metadata"))
    for (const char* key : {"description", "tags", "default_queue_type"})
      if (const Json* value = metadata->find(key)) fields.emplace_back(key, *value);
  fields.insert(fields.end(), members->begin(), members->end());
  for (const auto& [key, value] : fields) {
    if (is_nothing(value) || key == "name" || key == "vhost" || key == "metadata" || key == "cluster_state") continue;
    const auto* text = value.get<std::string>();
    if (key == "tags") {
      auto tags = read_tags(value);
      if (!tags) return Unexpected{expected(key, "a list of texts", value)};
      vhost.tags = std::move(*tags);
    } else if (key == "description" || key == "default_queue_type") {
      if (!text) return Unexpected{expected(key, "a text", value)};
      (key == "description" ? vhost.description : vhost.default_queue_type) = *text;
    } else {
      return Unexpected{"'" + key + "' of a virtual host is not supported"};
    }
  }
  vhost.default_queue_type = plain_type(vhost.default_queue_type);
  return vhost;
}

Result<PolicyInfo, std::string> read_policy(const Json& body, const std::string& vhost, const std::string& name,
                                            bool of_operator) {
  const auto* members = body.get<Json::Object>();
  if (!members) return Unexpected{"expected an object, not " + std::string(body.type_name())};
  PolicyInfo policy;
  policy.vhost = vhost;
  policy.name = name;
  policy.of_operator = of_operator;
  bool has_pattern = false, has_definition = false;
  for (const auto& [key, value] : *members) {
    if (key == "definition") {
      const auto* rules = value.get<Json::Object>();
      if (!rules) return Unexpected{expected("definition", "an object", value)};
      policy.definition = {rules->begin(), rules->end()};
      has_definition = true;
    } else if (key == "priority") {
      const auto* number = value.get<std::int64_t>();
      if (!number || *number < std::numeric_limits<std::int32_t>::min() ||
          *number > std::numeric_limits<std::int32_t>::max())
        return Unexpected{expected(key, "a whole number of 32 bits", value)};
      policy.priority = static_cast<std::int32_t>(*number);
    } else if (key == "pattern" || key == "apply-to" || key == "vhost" || key == "name") {
      const auto* text = value.get<std::string>();
      if (!text) return Unexpected{expected(key, "a text", value)};
      if (text->empty() && key != "pattern") continue;  // Clients in Go send what is not set.
      if ((key == "vhost" && *text != vhost) || (key == "name" && *text != name))
        return Unexpected{"'" + key + "' is not the one in the path"};
      if (key == "pattern") policy.pattern = *text;
      if (key == "apply-to") policy.apply_to = *text;
      has_pattern = has_pattern || key == "pattern";
    } else {
      return Unexpected{"unknown field '" + key + "'; there are pattern, definition, priority and apply-to"};
    }
  }
  if (!has_pattern) return Unexpected{std::string("the field 'pattern' is missing")};
  if (!has_definition) return Unexpected{std::string("the field 'definition' is missing")};
  return policy;
}

}  // namespace braid
