// Braid, Apache-2.0.
#include "actors/admin/route_runner.hpp"

#include <fmt/format.h>

#include "actors/admin/conditional.hpp"
#include "actors/admin/live_list.hpp"
#include "actors/admin/openapi/calls.hpp"
#include "actors/core/work_elsewhere.hpp"

namespace braid {
namespace {

/// A longer body is parsed on another thread.
constexpr std::size_t kParsedHereBytes = 16 << 10;

}  // namespace

bool RouteRunner::allows(Verb verb, const Resource& resource) {
  if (caller_.allow(verb, resource)) return true;
  respond(denied(verb, resource));
  return false;
}

AdminResponse RouteRunner::denied(Verb verb, const Resource& resource) const {
  const std::string& user = caller_.principal().name;
  return denial_at(path_, user, fmt::format("{} may not {} {}", user, to_string(verb), to_string(resource)));
}

void RouteRunner::run_route(std::string body) {
  auto text = std::make_shared<std::string>(std::move(body));
  const auto wanted = route_.route->body;
  if (wanted == AdminRoute::Body::none || (wanted == AdminRoute::Body::optional && text->empty()))
    return run_parsed(Json());
  if (is_extension_path(path_)) return run_parsed(Json(std::move(*text)));
  if (text->size() <= kParsedHereBytes) return run_parsed(parse_json(*text));
  auto json = std::make_shared<Result<Json, std::string>>(Json());
  work_elsewhere(
      &actor_, [text, json] { *json = parse_json(*text); },
      [this, json, number = answers_] {
        if (number == answers_) run_parsed(std::move(*json));
      });
}

void RouteRunner::run_parsed(Result<Json, std::string> body) {
  if (!body) return respond(error_at(path_, 400, "bad_request", "the body is not JSON: " + body.error()));
  // The permission on the cluster is checked again, because the body may have taken long to arrive.
  const Need need = route_.route->need;
  if (!meets(need, route_.names.empty() ? body->text("name") : route_.names.front())) return;
  if (need.of >= Need::Of::cluster &&
      (need.verb == Verb::alter ||
       (need.of == Need::Of::subject && need.verb != Verb::describe && need.verb != Verb::write)))
    caller_.note_change(request_head().method + ' ' + path_);
  watch_rights();
  const AdminAnswer reply = actor_.guard([this, number = answers_](AdminResponse response) {
    // The request may have timed out meanwhile.
    if (number != answers_) return;
    const auto& denial = response.denial;
    if (!denial || allows(denial->verb, denial->topic ? Resource{Kind::topic, *denial->topic} : kCluster))
      respond(std::move(response));
  });
  auto given = std::make_shared<const Json>(std::move(*body));
  if (is_conditional()) return run_if_matches(given, reply);
  if (wants_live_list())
    return answer_live(actor_.loop(), actor_.guard([this, given](AdminAnswer to) {
      call_route(route_, query_values_, given, std::move(to));
    }),
                       reply);
  call_route(route_, std::move(query_values_), std::move(given), reply);
}

bool RouteRunner::is_conditional() const {
  const auto& head = request_head();
  return route_.route->method != "GET" &&
         (!head.field("if-match").empty() || (!head.field("if-none-match").empty() && !is_extension_path(path_)));
}

bool RouteRunner::wants_live_list() const {
  return request_head().field("accept").starts_with("text/event-stream") &&
         is_paged(route_.route->method, route_.route->path);
}

void RouteRunner::watch_rights() {
  rights_changed_ = false;
  caller_.watch(&actor_, [this] {
    rights_changed_ = true;
    on_rights_changed();
  });
}

bool RouteRunner::has_tag_for(Need need) const {
  const security::Rights& rights = caller_.rights();
  if (!need.admits_tags || rights.is_revoked()) return false;
  const security::Roles roles = rights.roles();
  // A deny for the cluster overrides the tag. A tenant has no permission on the cluster anyway.
  if (rights.principal().tenant.empty() && rights.decide(need.verb, kCluster).is_forbidden()) return false;
  return roles.contains(security::kPolicymaker) ||
         (need.verb == Verb::describe && roles.contains(security::kManagement));
}

bool RouteRunner::is_within_tenant(Need need) const {
  return need.admits_tenant_administrator && caller_.rights().administers_tenant();
}

bool RouteRunner::meets(Need need, const std::string& name) {
  if (need.of < Need::Of::cluster || is_within_tenant(need) || has_tag_for(need)) return true;
  const std::string_view topic = need.of == Need::Of::subject ? schemas::topic_of(name) : std::string_view(name);
  return allows(need.verb, need.of == Need::Of::cluster ? kCluster : Resource{Kind::topic, topic});
}

void RouteRunner::call_route(const FoundRoute& found, std::map<std::string, std::string> query,
                             std::shared_ptr<const Json> body, AdminAnswer reply) {
  const bool is_of_cluster = found.route->need.of == Need::Of::cluster && !has_tag_for(found.route->need);
  const AdminRequest request{
      .names = found.names,
      .query = std::move(query),
      .body = std::move(body),
      .rights = caller_.rights(),
      .accounts = is_of_cluster ? caller_.read_accounts(found.route->need.admits_tenant_administrator) : nullptr,
      .change_accounts =
          actor_.guard([this](const AccountsRoute& edit, const AdminAnswer& to) { change_accounts(edit, to); }),
      .iterations = caller_.loop_services().settings.security.scram_iterations,
      .caller = &caller_,
      .session = session_,
      .body_bytes = body_bytes_,
      .route = found.route,
      .head = &request_head()};
  if (is_of_cluster && !request.accounts) return reply(denied(Verb::describe, kCluster));
  found.route->answer(api_, request, std::move(reply));
}

void RouteRunner::run_if_matches(const std::shared_ptr<const Json>& body, const AdminAnswer& reply) {
  const std::string_view if_match = request_head().field("if-match"), if_none = request_head().field("if-none-match");
  if (!if_none.empty() &&
      (if_none != "*" || !if_match.empty() || !can_require_new(route_.route->method, route_.route->path)))
    return respond(error_at(path_, 412, "no_tag", "this request does not take that If-None-Match", "omit it"));
  if (if_none.empty() && !has_entity_tag(route_.route->path))
    return respond(error_at(path_, 412, "no_tag", "this path has no ETag", "omit If-Match"));
  const FoundRoute getter = find_route("GET", path_);
  if (!meets(getter.route->need, getter.names.empty() ? "" : getter.names.front())) return;
  const auto look = actor_.guard([this, getter, number = answers_](AdminAnswer to) {
    if (number == answers_) call_route(getter, {}, std::make_shared<const Json>(), std::move(to));
  });
  const auto change = actor_.guard([this, body, number = answers_](AdminAnswer to) {
    if (number != answers_) return;
    // The rights may have changed while the request waited for its turn.
    if (rights_changed_ && !meets(route_.route->need, route_.names.empty() ? "" : route_.names.front())) return;
    call_route(route_, std::move(query_values_), body, std::move(to));
  });
  change_if_matches(actor_.loop(), {path_, std::string(if_match), look, change, reply});
}

void RouteRunner::change_accounts(const AccountsRoute& edit, const AdminAnswer& reply) {
  const auto response = std::make_shared<AdminResponse>();
  const bool allowed = caller_.change_accounts(
      [edit, response](security::Accounts& accounts) -> Outcome<std::string> {
        *response = edit(accounts);
        if (response->status >= 400) return Unexpected{"refused"};
        return ok;
      },
      [reply, response, path = path_](Errc error, const std::string& reason) {
        if (error == Errc::not_allowed) return reply(error_at(path, 403, "denied", reason));
        const bool is_its_own = error == Errc::none || response->status >= 400;
        reply(is_its_own ? std::move(*response) : error_at(path, status_of(error), "not_changed", reason));
      },
      route_.route->need.admits_tenant_administrator);
  if (!allowed) reply(denied(Verb::alter, kCluster));
}

}  // namespace braid
