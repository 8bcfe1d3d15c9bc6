// Braid, Apache-2.0.
#include "actors/federation/requests.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <cassert>
#include <iterator>
#include <memory>

#include "actors/access/built_in_shards.hpp"
#include "config/federation_options.hpp"
#include "model/reserved_topics.hpp"

namespace braid::federation {

std::string JobRequest::encode() const {
  return to_json(Json::Object{{"kind", static_cast<std::int64_t>(kind)},
                              {"action", action},
                              {"name", name},
                              {"body", body},
                              {"others", others}});
}

JobRequest JobRequest::decode(const std::string& text) {
  const Json json = parse_json(text, 64).value_or({});
  const auto others = json.items("others");
  return {static_cast<JobKind>(integer_of(json, "kind")), json.text("action"), json.text("name"),
          member_of(json, "body"), Json::Array(others.begin(), others.end())};
}

ext::Response no_such_job(JobKind kind, const std::string& name) {
  return {404, fmt::format("there is no {} '{}'", facts_of(kind).name, name)};
}

std::string why_disabled(const Settings& settings, JobKind kind) {
  const FederationOptions options = read_federation_options(settings).value_or(FederationOptions());
  if (kind == JobKind::bridge || (kind == JobKind::link ? options.has_links : options.has_mirrors)) return {};
  return fmt::format("{0} are disabled by the setting extensions.{0}.enabled", facts_of(kind).plural);
}

Extension* find_service(LoopServices& services) {
  return find_built_in(services, kFederationService);
}

std::size_t count_shards(LogServices& services) {
  const Extension* const service = find_service(services);
  return service ? count_built_in_shards(services, *service) : 0;
}

void ask_shard(LogServices& services, std::uint32_t selector, std::string path, std::string body, Respond done) {
  const Extension* const service = find_service(services);
  if (!service) return services.loop.post([done = std::move(done)] { done({503, "this node runs without links"}); });
  ask_built_in_shard(services, *service, selector, {kInternalMethod, std::move(path), {}, std::move(body), {}},
                     std::move(done));
}

void gather(LogServices& services, const std::string& path, const std::string& body, const std::string& list,
            Respond done) {
  struct Gathering {
    std::size_t missing;
    Respond done;
    Json::Array items = {};
  };
  const auto shards = static_cast<std::uint32_t>(count_shards(services));
  assert(shards != 0);
  const auto all = std::make_shared<Gathering>(Gathering{shards, std::move(done)});
  for (std::uint32_t shard = 0; shard < shards; ++shard)
    ask_shard(services, shard, path, body, [all, list](const ext::Response& answer) {
      if (!all->done) return;
      if (answer.status != 200) return std::exchange(all->done, nullptr)(answer);
      const Json part = parse_json(answer.body, 64).value_or({});
      std::ranges::copy(part.items(list), std::back_inserter(all->items));
      if (--all->missing == 0) all->done(json_response(Json::Object{{list, std::move(all->items)}}));
    });
}

void ask_about_jobs(LogServices& services, const JobRequest& request, Respond done) {
  if (const std::string why = why_disabled(services.settings, request.kind); !why.empty() && request.may_add())
    return done({503, why});
  if (request.may_add() || count_shards(services) != 0)
    return ask_shard(services, 0, kDispatchPath, request.encode(), std::move(done));
  done(request.action == "list"
           ? json_response(Json::Object{{std::string(facts_of(request.kind).plural), Json::Array()}})
           : no_such_job(request.kind, request.name));
}

}  // namespace braid::federation
