// Braid, Apache-2.0.
//
// The routes of links, sites, mirrors and bridges. They pass each request on to the runner (actors/federation/).
#include "actors/admin/paging.hpp"
#include "actors/admin/routes.hpp"
#include "actors/federation/requests.hpp"
#include "actors/links/site_table.hpp"

namespace braid {
namespace {

using federation::JobKind;

LogServices& services_for_jobs(const AdminRequest& request) {
  return static_cast<LogServices&>(request.caller->loop_services());
}

/// `subject` is what a 404 says is unknown.
AdminResponse runner_response(const ext::Response& answer, std::string_view subject) {
  if (answer.status < 300) return {answer.status, parse_json(answer.body).value_or({}), {}};
  const std::string code = answer.status == 400   ? "bad_request"
                           : answer.status == 404 ? "unknown_" + std::string(subject)
                           : answer.status == 409 ? "conflict"
                                                  : "unavailable";
  return error_response(answer.status, code, answer.body.substr(0, answer.body.find('\n')));
}

std::string action_of_route(const AdminRequest& request) {
  const std::string_view method = request.route->method, path = request.route->path;
  if (request.names.empty()) return method == "GET" ? "list" : "create";
  if (method == "POST") return std::string(path.substr(path.rfind('/') + 1));
  return method == "GET" ? "describe" : method == "PUT" ? "replace" : "delete";
}

template <JobKind kind>
void act_on_job(AdminApi&, const AdminRequest& request, AdminAnswer reply) {
  const std::string name = request.names.empty() ? request.body->text("name") : request.names.front();
  const federation::JobRequest asked{kind, action_of_route(request), name, *request.body};
  const std::string_view subject = federation::facts_of(kind).name;
  // The other requests have the name in their path, which is audited already.
  if (asked.action == "create")
    request.caller->note_change("create " + std::string(subject) + ' ' + name.substr(0, links::kMaxSiteBytes));
  federation::ask_about_jobs(
      services_for_jobs(request), asked,
      [subject, reply = std::move(reply)](const ext::Response& answer) { reply(runner_response(answer, subject)); });
}

AdminResponse page_of_sites(const PageWish& wish, std::string all, const std::string& only_tenant) {
  const auto offer_all = [all = std::move(all), only_tenant](Pager<Json>& pager) {
    const Json listed = parse_json(all).value_or({});
    for (const Json& site : listed.items("sites"))
      if (pager.wish.matches(site.text("site")) && (only_tenant.empty() || site.text("tenant") == only_tenant))
        pager.offer(site.text("site") + '\0' + site.text("tenant"), [&] { return site; });
  };
  return page_made_elsewhere<Json>("sites", wish, offer_all, [](const std::string&, const Json& site) { return site; });
}

void list_sites(AdminApi&, const AdminRequest& request, AdminAnswer reply) {
  const auto wish = page_wish_of(request);
  if (!wish) return reply(wish.error());
  LogServices& services = services_for_jobs(request);
  if (federation::count_shards(services) == 0) return reply(page_of_sites(*wish, {}, {}));
  federation::gather(services, links::kSiteListPath, {}, "sites",
                     [reply = std::move(reply), wish = *wish, tenant = request.own_tenant()](ext::Response answer) {
                       reply(answer.status == 200 ? page_of_sites(wish, std::move(answer.body), tenant)
                                                  : runner_response(answer, "site"));
                     });
}

void forget_site(AdminApi&, const AdminRequest& request, AdminAnswer reply) {
  LogServices& services = services_for_jobs(request);
  if (federation::count_shards(services) == 0) return reply(runner_response({404, "there is no such site"}, "site"));
  const auto named = request.query.find("tenant");
  const std::string tenant =
      !request.own_tenant().empty() || named == request.query.end() ? request.own_tenant() : named->second;
  const std::string scope = federation::scope_of_site(tenant, request.names.front());
  federation::ask_shard(
      services, federation::selector_of(scope), links::kSiteForgetPath, scope,
      [reply = std::move(reply)](const ext::Response& answer) { reply(runner_response(answer, "site")); });
}

constexpr auto act_on_link = act_on_job<JobKind::link>;
constexpr auto act_on_mirror = act_on_job<JobKind::mirror>;

constexpr AdminRoute kFederationRoutes[] = {
    {"GET", "/api/v1/links", kLookAtCluster, act_on_link},
    {"POST", "/api/v1/links", kAdminister, act_on_link, AdminRoute::Body::needed},
    {"GET", "/api/v1/links/*", kLookAtCluster, act_on_link},
    {"PUT", "/api/v1/links/*", kAdminister, act_on_link, AdminRoute::Body::needed},
    {"DELETE", "/api/v1/links/*", kAdminister, act_on_link},
    {"POST", "/api/v1/links/*/check", kAdminister, act_on_link, AdminRoute::Body::needed},
    {"POST", "/api/v1/links/*/pause", kAdminister, act_on_link},
    {"POST", "/api/v1/links/*/resume", kAdminister, act_on_link},
    {"GET", "/api/v1/sites", kLookAtTenant, list_sites},
    {"DELETE", "/api/v1/sites/*", kAdministerTenant, forget_site},
    {"GET", "/api/v1/bridges", kLookAtCluster, act_on_job<JobKind::bridge>},
    {"GET", "/api/v1/mirrors", kLookAtCluster, act_on_mirror},
    {"POST", "/api/v1/mirrors", kAdminister, act_on_mirror, AdminRoute::Body::needed},
    {"GET", "/api/v1/mirrors/*", kLookAtCluster, act_on_mirror},
    {"PUT", "/api/v1/mirrors/*", kAdminister, act_on_mirror, AdminRoute::Body::needed},
    {"DELETE", "/api/v1/mirrors/*", kAdminister, act_on_mirror},
    {"POST", "/api/v1/mirrors/*/promote", kAdminister, act_on_mirror, AdminRoute::Body::optional},
    {"POST", "/api/v1/mirrors/*/failover", kAdminister, act_on_mirror, AdminRoute::Body::optional},
    {"POST", "/api/v1/mirrors/*/verify", kAdminister, act_on_mirror},
    {"POST", "/api/v1/mirrors/*/reverse", kAdminister, act_on_mirror, AdminRoute::Body::needed},
};

}  // namespace

std::span<const AdminRoute> federation_routes() {
  return kFederationRoutes;
}

}  // namespace braid
