// Braid, Apache-2.0.
//
// The routes of links and sites. They pass each request on to the shard that has the state (actors/links/).
#include "actors/admin/paging.hpp"
#include "actors/admin/routes.hpp"
#include "actors/links/link_table.hpp"
#include "actors/links/site_table.hpp"
#include "actors/links/state_client.hpp"

namespace braid {
namespace {

using links::LinkAction;

LogServices& services_for_links(const AdminRequest& request) {
  return static_cast<LogServices&>(request.caller->loop_services());
}

AdminResponse link_response(const ext::Response& answer, const char* unknown = "unknown_link") {
  if (answer.status < 300) return {answer.status, parse_json(answer.body).value_or({}), {}};
  const char* const code = answer.status == 400   ? "bad_request"
                           : answer.status == 404 ? unknown
                           : answer.status == 409 ? "conflict"
                                                  : "unavailable";
  return error_response(answer.status, code, answer.body.substr(0, answer.body.find('\n')));
}

/// Reading and deleting do not create the state of links.
template <LinkAction action>
void act_on_link(AdminApi&, const AdminRequest& request, AdminAnswer reply) {
  LogServices& services = services_for_links(request);
  const std::string name = request.names.empty() ? request.body->text("name") : request.names.front();
  const bool may_create = action == LinkAction::create || action == LinkAction::replace || action == LinkAction::check;
  if (!may_create && links::count_shards(services) == 0)
    return reply(link_response({404, "there is no link '" + name + "'"}));
  // The other requests have the name in their path, which is audited already.
  if (action == LinkAction::create) request.caller->note_change("create link " + name.substr(0, links::kMaxSiteBytes));
  links::ask_state(services, 0, links::kLinksPath, links::link_request(action, name, *request.body),
                   [reply = std::move(reply)](const ext::Response& answer) { reply(link_response(answer)); });
}

void list_links(AdminApi&, const AdminRequest& request, AdminAnswer reply) {
  LogServices& services = services_for_links(request);
  if (links::count_shards(services) == 0) return reply({200, Json::Object{{"links", Json::Array()}}, {}});
  links::ask_state(services, 0, links::kLinksPath, links::link_request(LinkAction::list, {}),
                   [reply = std::move(reply)](const ext::Response& answer) { reply(link_response(answer)); });
}

AdminResponse page_of_sites(const PageWish& wish, std::vector<std::string> parts, const std::string& only_tenant) {
  const auto offer_all = [parts = std::move(parts), only_tenant](Pager<Json>& pager) {
    for (const std::string& part : parts) {
      const Json listed = parse_json(part).value_or({});
      for (const Json& site : listed.items("sites"))
        if (pager.wish.matches(site.text("site")) && (only_tenant.empty() || site.text("tenant") == only_tenant))
          pager.offer(site.text("site") + '\0' + site.text("tenant"), [&] { return site; });
    }
  };
  return page_made_elsewhere<Json>("sites", wish, offer_all, [](const std::string&, const Json& site) { return site; });
}

void list_sites(AdminApi&, const AdminRequest& request, AdminAnswer reply) {
  const auto wish = page_wish_of(request);
  if (!wish) return reply(wish.error());
  LogServices& services = services_for_links(request);
  const auto shards = static_cast<std::uint32_t>(links::count_shards(services));
  if (shards == 0) return reply(page_of_sites(*wish, {}, {}));
  const auto answers = std::make_shared<std::vector<ext::Response>>();
  const auto collect = [=, reply = std::move(reply), wish = *wish,
                        tenant = request.own_tenant()](ext::Response answer) {
    answers->push_back(std::move(answer));
    if (answers->size() < shards) return;
    std::vector<std::string> parts;
    for (ext::Response& each : *answers) {
      if (each.status != 200) return reply(link_response(each));
      parts.push_back(std::move(each.body));
    }
    reply(page_of_sites(wish, std::move(parts), tenant));
  };
  for (std::uint32_t shard = 0; shard < shards; ++shard)
    links::ask_state(services, shard, links::kSiteListPath, {}, collect);
}

void forget_site(AdminApi&, const AdminRequest& request, AdminAnswer reply) {
  LogServices& services = services_for_links(request);
  if (links::count_shards(services) == 0) return reply(link_response({404, "there is no such site"}, "unknown_site"));
  const auto named = request.query.find("tenant");
  const std::string tenant =
      !request.own_tenant().empty() || named == request.query.end() ? request.own_tenant() : named->second;
  const std::string scope = links::scope_of_site(tenant, request.names.front());
  links::ask_state(
      services, links::selector_of(scope), links::kSiteForgetPath, scope,
      [reply = std::move(reply)](const ext::Response& answer) { reply(link_response(answer, "unknown_site")); });
}

constexpr AdminRoute kLinkRoutes[] = {
    {"GET", "/api/v1/links", kLookAtCluster, list_links},
    {"POST", "/api/v1/links", kAdminister, act_on_link<LinkAction::create>, AdminRoute::Body::needed},
    {"GET", "/api/v1/links/*", kLookAtCluster, act_on_link<LinkAction::describe>},
    {"PUT", "/api/v1/links/*", kAdminister, act_on_link<LinkAction::replace>, AdminRoute::Body::needed},
    {"DELETE", "/api/v1/links/*", kAdminister, act_on_link<LinkAction::remove>},
    {"POST", "/api/v1/links/*/check", kAdminister, act_on_link<LinkAction::check>, AdminRoute::Body::needed},
    {"POST", "/api/v1/links/*/pause", kAdminister, act_on_link<LinkAction::pause>},
    {"POST", "/api/v1/links/*/resume", kAdminister, act_on_link<LinkAction::resume>},
    {"GET", "/api/v1/sites", kLookAtTenant, list_sites},
    {"DELETE", "/api/v1/sites/*", kAdministerTenant, forget_site},
};

}  // namespace

std::span<const AdminRoute> link_routes() {
  return kLinkRoutes;
}

}  // namespace braid
