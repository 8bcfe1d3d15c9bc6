// Braid, Apache-2.0.
#include "actors/links/link_manager.hpp"

#include <fmt/format.h>

#include <algorithm>

#include "actors/access/topic_creation.hpp"
#include "actors/links/edge_link.hpp"
#include "actors/links/path_claims.hpp"
#include "actors/links/site_table.hpp"
#include "config/secrets.hpp"

namespace braid::links {
namespace {

using federation::JobKind;
using federation::JobRequest;
using federation::member_of;
using federation::Respond;
using federation::with_member;
using EarlyAnswer = std::optional<ext::Response>;

/// A replacement keeps each secret that it omits, unless the field that the secret belongs to has changed.
constexpr std::pair<const char*, const char*> kSecretsAndOwners[] = {
    {"password", "user"}, {"key", "certificate"}, {"proxy_password", "proxy_user"}};

ext::Response invalid_link(const InvalidField& invalid) {
  return {400, invalid.field.empty() ? invalid.reason : invalid.field + ": " + invalid.reason};
}

EarlyAnswer find_conflict(const Definition& link, const Json::Array& others) {
  for (const Json& other : others) {
    if (!link.free_forwarded && !federation::is_set(other, "free_forwarded")) continue;
    for (const Flow& flow : link.push)
      if (std::ranges::count(other.items("push"), Json(flow.source)) != 0)
        return {{409, fmt::format("the link '{}' also pushes '{}', so free_forwarded would delete records that one of "
                                  "the two has not sent",
                                  other.text("name"), flow.source)}};
  }
  return std::nullopt;
}

/// Returns whether the change may lead to a receiver that has no position, for which the earlier records are history.
bool may_begin_anew(const Json& before, const Json& after) {
  constexpr const char* kFields[] = {"to", "user", "site", "push", "pull", "prefix", "rename", "start"};
  return std::ranges::any_of(kFields,
                             [&](const char* field) { return member_of(before, field) != member_of(after, field); });
}

class LinkManager final : public federation::JobManager {
 public:
  explicit LinkManager(federation::JobTable& table)
      : table_(table),
        host_(table.host()),
        positions_(host_.shard, host_.instance.services.directory),
        sites_(host_.shard, host_.instance.extension, positions_),
        claims_(host_) {}

  std::unique_ptr<federation::Job> make_job(const std::string& name) override {
    return std::make_unique<EdgeLink>(host_, name);
  }

  void act(const JobRequest& request, const Respond& respond) override {
    if (request.may_add()) return validate(request, respond);
    if (request.action == "delete") return remove(request.name, respond);
    const Json paused = request.action == "pause" ? Json(true) : Json();
    put(
        request.name,
        [paused](const Json& stored) { return stored == Json() ? stored : with_member(stored, "paused", paused); },
        respond);
  }

  bool serve(const ext::Request& request, const Respond& respond) override {
    if (request.path == kStorePath)
      positions_.take_request(request.body, respond);
    else if (request.path == kSiteReportPath)
      respond(sites_.take_report(parse_json(request.body).value_or({})));
    else if (request.path == kSiteListPath)
      respond(sites_.list());
    else if (request.path == kSiteForgetPath)
      sites_.forget(request.body, respond);
    else if (request.path == kClaimPath)
      claims_.take_request(request.body, respond);
    else if (request.path == kFlowsPath)
      respond(describe_flows(request.body));
    else
      return false;
    return true;
  }

 private:
  ext::Response describe_flows(const std::string& scope) const {
    if (scope.starts_with('S')) return sites_.describe_flows(scope);
    const std::string name = scope.substr(1, scope.size() - 2);
    const auto* const link = static_cast<const EdgeLink*>(table_.find(JobKind::link, name));
    return link ? federation::json_response(link->incoming_flows()) : federation::no_such_job(JobKind::link, name);
  }

  /// Returns `given` with its name, and with the stored secrets where it omits them.
  Json completed(const std::string& name, const Json& given) const {
    if (!given.get<Json::Object>()) return given;
    const Json stored = table_.definition(JobKind::link, name);
    Json all = with_member(given, "name", name);
    for (const auto& [secret, owner] : kSecretsAndOwners)
      if (!given.find(secret) && given.text(owner) == stored.text(owner))
        all = with_member(all, secret, member_of(stored, secret));
    return all;
  }

  void validate(const JobRequest& request, const Respond& respond) {
    for (const auto& [secret, owner] : kSecretsAndOwners)
      if (std::string problem = secret_problem(request.body.text(secret)); !problem.empty())
        return respond(invalid_link({secret, std::move(problem)}));
    const Json definition = completed(request.name, request.body);
    const auto link = read_definition(definition);
    if (!link) return respond(invalid_link(link.error()));
    if (const auto conflict = find_conflict(*link, request.others)) return respond(*conflict);
    const auto error = std::make_shared<std::string>();
    const auto check_certificates = [error, link = *link] {
      if (const auto context = make_tls_context(link); !context) *error = context.error();
    };
    host_.shard.offload(check_certificates, [=, this, link = *link, only_checks = request.action == "check"] {
      if (!error->empty()) return respond({400, *error});
      if (only_checks) return respond(compare_secrets(link.name, definition));
      create_sources(link, 0, [=, this](const std::string& failure) {
        if (!failure.empty()) return respond({400, "push: " + failure});
        put(
            link.name, [definition](const Json&) { return Json(definition); }, respond);
      });
    });
  }

  ext::Response compare_secrets(const std::string& name, const Json& definition) const {
    const Json stored = table_.definition(JobKind::link, name);
    const bool differ = std::ranges::any_of(
        kSecretsAndOwners, [&](const auto& each) { return stored.text(each.first) != definition.text(each.first); });
    return federation::json_response(Json::Object{{"secrets_differ", differ}});
  }

  /// MQTT messages are stored only if their topic exists, so a missing source would lose them without an error.
  void create_sources(const Definition& link, std::size_t next, const std::function<void(const std::string&)>& done) {
    while (next < link.push.size() && host_.access.open_topic(Verb::describe, link.push[next].source)) ++next;
    if (next == link.push.size()) return done({});
    create_topic(
        host_.instance, host_.access, link.push[next].source,
        host_.instance.services.settings.kafka_protocol.default_partitions, false,
        [=, this](const std::string& error) { error.empty() ? create_sources(link, next + 1, done) : done(error); });
  }

  /// `revise` turns the stored definition, which is null for a new link, into the wanted one.
  void put(const std::string& name, const std::function<Json(const Json&)>& revise, const Respond& respond) {
    const auto edit = [this, name, revise](ext::Transaction& transaction) -> EarlyAnswer {
      const Json whole = table_.definition(JobKind::link, name);
      const Json stored = whole == Json() ? whole : with_member(whole, EdgeLink::kDefinedField, {});
      const Json wanted = revise(stored);
      if (wanted == Json()) return federation::no_such_job(JobKind::link, name);
      if (wanted == stored) return table_.describe(JobKind::link, name);
      const Json defined =
          may_begin_anew(stored, wanted) ? Json(host_.shard.time_ms()) : member_of(whole, EdgeLink::kDefinedField);
      transaction.put(definition_key(JobKind::link, name),
                      to_json(with_member(wanted, EdgeLink::kDefinedField, defined)));
      return std::nullopt;
    };
    table_.change(JobKind::link, name, edit, respond);
  }

  /// The positions of the pulled topics stay, so that a link of the same name continues where this one has stopped.
  void remove(const std::string& name, const Respond& respond) {
    const auto edit = [name](ext::Transaction& transaction) -> EarlyAnswer {
      if (!transaction.get(definition_key(JobKind::link, name))) return federation::no_such_job(JobKind::link, name);
      transaction.put(definition_key(JobKind::link, name), std::nullopt);
      transaction.put(EdgeLink::progress_key(name), std::nullopt);
      return std::nullopt;
    };
    table_.change(JobKind::link, name, edit, respond);
  }

  federation::JobTable& table_;
  const federation::JobHost& host_;
  PositionStore positions_;
  SiteTable sites_;
  PathClaims claims_;
};

}  // namespace

std::unique_ptr<federation::JobManager> make_link_manager(federation::JobTable& table) {
  return std::make_unique<LinkManager>(table);
}

}  // namespace braid::links
