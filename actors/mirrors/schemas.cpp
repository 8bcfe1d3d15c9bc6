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

}  // namespace

std::optional<std::string> SchemaFollower::follow(JsonApi& source, JsonApi& local) {
  Schemas wanted = list_schemas(source, true);
  std::erase_if(wanted, [this](const auto& each) { return copied_.contains(each.first); });
  if (wanted.empty()) return std::nullopt;
  const Schemas alive = list_schemas(source, false), own = list_schemas(local, true);
  for (const auto& [key, schema] : wanted) {
    const auto& [id, subject, version] = key;
    if (const auto found = own.find(key); found == own.end() || !is_same(found->second, schema)) {
      if (const JsonApi::Answer answer = import_schema(local, schema); !answer.is_done())
        return fmt::format("the source's schema {} (version {} of '{}') conflicts with the registry here: {}", id,
                           version, subject, answer.reason());
      // Old records can still name a deleted schema.
      if (!alive.contains(key) && found == own.end())
        local.ask({"DELETE", {"subjects", subject, "versions", std::to_string(version)}});
    }
    copied_.insert(key);
  }
  return std::nullopt;
}

}  // namespace braid::mirrors
