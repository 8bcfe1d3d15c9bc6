// Braid, Apache-2.0.
#include "actors/mirrors/schemas.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <cstddef>
#include <map>
#include <utility>

namespace braid::mirrors {
namespace {

using Key = std::tuple<std::int64_t, std::string, std::int64_t>;
/// The order of ids puts a schema after those that it refers to.
using Schemas = std::map<Key, Json>;

constexpr std::size_t kPageSize = 200, kMaxSchemas = 100'000;

Schemas list_schemas(JsonApi& registry, bool with_deleted) {
  Schemas all;
  for (std::size_t offset = 0;; offset += kPageSize) {
    const Json page = registry.ask({"GET",
                                    {"schemas"},
                                    {{"deleted", with_deleted ? "true" : "false"},
                                     {"offset", std::to_string(offset)},
                                     {"limit", std::to_string(kPageSize)}}});
    const auto* const schemas = page.get<Json::Array>();
    if (!schemas || offset > kMaxSchemas) throw Failure("the registry's answer is not a list of up to 100,000 schemas");
    for (const Json& each : *schemas)
      all[{integer_of(each, "id"), each.text("subject"), integer_of(each, "version")}] = each;
    if (schemas->size() != kPageSize) return all;
  }
}

Json member_of(const Json& object, std::string_view name) {
  return object.find(name) ? *object.find(name) : Json();
}

bool is_same(const Json& left, const Json& right) {
  return left.text("schema") == right.text("schema") &&
         std::ranges::equal(left.items("references"), right.items("references"));
}

/// The registry refuses an id or a version that means another schema here.
JsonApi::Answer import_schema(JsonApi& local, const Json& schema) {
  const std::string subject = schema.text("subject");
  Json body;
  for (const char* name : {"id", "version", "schema", "schemaType", "references", "metadata", "ruleSet"})
    body = with_member(body, name, member_of(schema, name));
  const JsonApi::Answer former = local.exchange({"GET", {"mode", subject}});
  if (!former.is_done() && former.status != 404) throw Failure("the registry here: " + former.reason());
  local.ask({"PUT", {"mode", subject}, {{"force", "true"}}, Json::Object{{"mode", "IMPORT"}}});
  JsonApi::Answer answer = local.exchange({"POST", {"subjects", subject, "versions"}, {}, body});
  if (former.is_done() && former.body.text("mode") != "IMPORT")
    local.ask({"PUT", {"mode", subject}, {}, former.body});
  else
    local.ask({"DELETE", {"mode", subject}});
  if (answer.status >= 500) throw Failure("the registry here: " + answer.reason());
  return answer;
}

/// Its version may differ.
const Json* find_by_id(const Schemas& schemas, const Key& key) {
  const auto& [id, subject, version] = key;
  const auto found = schemas.lower_bound({id, subject, 0});
  const bool is_it = found != schemas.end() && std::get<0>(found->first) == id && std::get<1>(found->first) == subject;
  return is_it ? &found->second : nullptr;
}

}  // namespace

SourceRegistry::SourceRegistry(const Definition& definition, const std::atomic<bool>& is_ending) {
  if (!definition.registry.empty())
    named_.emplace(definition, definition.registry, definition.registry_user, definition.registry_password, is_ending);
}

JsonApi& SourceRegistry::of(Source& source) {
  JsonApi* const api = named_ ? &*named_ : source.api();
  if (!api) throw Failure("the source has no schema registry");
  return *api;
}

std::set<std::string> compare_schemas(JsonApi& source, JsonApi& local) {
  const Schemas wanted = list_schemas(source, true), own = list_schemas(local, true);
  std::set<std::string> differences;
  for (const auto& [key, schema] : wanted)
    if (const Json* const found = find_by_id(own, key); !found || !is_same(*found, schema))
      differences.insert(
          fmt::format("the schema {} of '{}' is missing or different here", std::get<0>(key), std::get<1>(key)));
  return differences;
}

std::map<std::string, std::string> SchemaFollower::follow(JsonApi& source, JsonApi& local) {
  Schemas wanted = list_schemas(source, true);
  std::erase_if(wanted, [this](const auto& each) { return copied_.contains(each.first); });
  if (wanted.empty()) return {};
  const Schemas alive = list_schemas(source, false), own = list_schemas(local, true);
  std::map<std::string, std::string> conflicts;
  for (const auto& [key, schema] : wanted) {
    const auto& [id, subject, version] = key;
    const Json* const found = find_by_id(own, key);
    const bool has_id = found != nullptr;
    if (!found || !is_same(*found, schema)) {
      JsonApi::Answer answer = import_schema(local, schema);
      // Old records still name the schemas of a subject that the source has deleted and registered again. So those
      // stay, and the new one gets the next version. Records find it by its id.
      const bool is_renumbered = !answer.is_done() && !has_id && alive.contains(key);
      if (is_renumbered) answer = import_schema(local, with_member(schema, "version", {}));
      if (!answer.is_done()) {
        conflicts.emplace(
            subject, fmt::format("the source's schema {} (version {} of '{}') conflicts with the registry here: {}", id,
                                 version, subject, answer.reason()));
        continue;
      }
      // Old records can still name a deleted schema.
      if (!alive.contains(key) && !has_id)
        local.ask({"DELETE", {"subjects", subject, "versions", std::to_string(version)}});
    }
    copied_.insert(key);
  }
  return conflicts;
}

}  // namespace braid::mirrors
