// Braid, Apache-2.0.
//
// The nodes of a cluster, as the one that is asked sees them, and the settings that they share.
#include "actors/admin/conditional.hpp"
#include "actors/door/caller.hpp"
#include "config/secrets.hpp"
#include "config/table.hpp"
#include "config/units.hpp"

namespace braid {
namespace {

constexpr std::int64_t kLongestTokenMs = 30 * 24 * 3600'000ll;

AdminReply<Json> as_json(AdminAnswer reply) {
  return [reply = std::move(reply)](Result<Json, AdminError> made) {
    reply(made ? AdminResponse{200, std::move(*made), {}} : error_response(made.error()));
  };
}

void cluster_status(AdminApi& api, const AdminRequest&, AdminAnswer reply) {
  reply({200, api.describe_cluster(), {}});
}

void list_nodes(AdminApi& api, const AdminRequest&, AdminAnswer reply) {
  const Json cluster = api.describe_cluster();
  const auto nodes = cluster.items("nodes");
  reply({200, Json::Object{{"nodes", Json::Array(nodes.begin(), nodes.end())}}, {}});
}

std::optional<Json> find_node(AdminApi& api, const std::string& name) {
  const Json cluster = api.describe_cluster();
  for (const Json& node : cluster.items("nodes"))
    if (name == "self" ? *node.find("id") == *cluster.find("asked") : to_json(*node.find("id")) == name) return node;
  return std::nullopt;
}

NodeId id_of(const Json& node) {
  return NodeId{static_cast<std::int32_t>(*node.find("id")->get<std::int64_t>())};
}

AdminResponse no_such_node(const std::string& name) {
  return error_response(404, "unknown_node", "the cluster has no node " + name);
}

void node_status(AdminApi& api, const AdminRequest& request, AdminAnswer reply) {
  const auto node = find_node(api, request.names.front());
  if (!node && api.describe_cluster().text("state") == "waiting")
    return reply(error_response(503, "unavailable", "this node is not ready yet, and may not know all other nodes"));
  reply(node ? AdminResponse{200, *node, {}} : no_such_node(request.names.front()));
}

void remove_node(AdminApi& api, const AdminRequest& request, AdminAnswer reply) {
  const auto node = find_node(api, request.names.front());
  if (!node) return reply(no_such_node(request.names.front()));
  const bool by_force = request.query.contains("force") && request.query.at("force") == "true";
  api.remove_node(id_of(*node), by_force, as_json(std::move(reply)));
}

template <bool kIsDrained>
void drain_node(AdminApi& api, const AdminRequest& request, AdminAnswer reply) {
  const auto node = find_node(api, request.names.front());
  if (!node) return reply(no_such_node(request.names.front()));
  api.drain_node(id_of(*node), kIsDrained, as_json(std::move(reply)));
}

void make_join_token(AdminApi& api, const AdminRequest& request, AdminAnswer reply) {
  const auto lifetime_ms = parse_duration_ms(request.body->text("valid_for"));
  if (!lifetime_ms || *lifetime_ms < 1000 || *lifetime_ms > kLongestTokenMs)
    return reply(error_response(400, "bad_request", "valid_for: expected a duration from 1s to 30d"));
  api.make_join_token(request.body->text("host"), *lifetime_ms, as_json(std::move(reply)));
}

void list_settings(AdminApi& api, const AdminRequest&, AdminAnswer reply) {
  reply(tagged(api.list_settings()));
}

/// {"settings": {NAME: TEXT, ...}}; null in place of a text takes back what was set.
void change_settings(AdminApi& api, const AdminRequest& request, AdminAnswer reply) {
  const auto malformed = [&] {
    reply(error_response(400, "bad_request", "expected \"settings\": names, each with a text or null"));
  };
  const Json* given = request.body->find("settings");
  if (!given || !given->get<Json::Object>()) return malformed();
  SettingEdits edits;
  for (const auto& [name, value] : *given->get<Json::Object>()) {
    const auto* text = value.get<std::string>();
    if (!text && value != Json()) return malformed();
    edits[name] = text ? std::optional(*text) : std::nullopt;
  }
  for (const auto& [name, text] : edits)
    if (const Setting* setting = find_setting(name))
      request.caller->note_change(
          "set " + name + " to " +
          (setting->is_secret ? "a secret" : with_secrets_hidden(text.value_or("its default")).substr(0, 200)));
  api.change_settings(edits, request.accounts->has_administrator(), as_json(std::move(reply)));
}

/// Lets `braid apply` find out whether a secret has changed, which no answer shows.
void compare_settings(AdminApi& api, const AdminRequest& request, AdminAnswer reply) {
  const Json* given = request.body->find("settings");
  if (!given || !given->get<Json::Object>())
    return reply(error_response(400, "bad_request", "expected \"settings\": names, each with a text"));
  Json::Array differing;
  for (const auto& [name, value] : *given->get<Json::Object>())
    if (!value.get<std::string>() || !api.has_setting(name, *value.get<std::string>())) differing.emplace_back(name);
  reply({200, Json::Object{{"differing", std::move(differing)}}, {}});
}

constexpr AdminRoute kMemberRoutes[] = {
    {"GET", "/api/v1/cluster", kLookAtCluster, cluster_status},
    {"GET", "/api/v1/nodes", kLookAtCluster, list_nodes},
    {"GET", "/api/v1/nodes/*", kLookAtCluster, node_status},
};
constexpr AdminRoute kClusterRoutes[] = {
    {"DELETE", "/api/v1/nodes/*", kAdminister, remove_node},
    {"PUT", "/api/v1/nodes/*/drain", kAdminister, drain_node<true>},
    {"DELETE", "/api/v1/nodes/*/drain", kAdminister, drain_node<false>},
    {"POST", "/api/v1/cluster/join-tokens", kAdminister, make_join_token, AdminRoute::Body::needed},
    {"GET", "/api/v1/settings", kLookAtCluster, list_settings},
    {"PATCH", "/api/v1/settings", kAdminister, change_settings, AdminRoute::Body::needed, 32 << 10},
    {"POST", "/api/v1/settings/compare", kAdminister, compare_settings, AdminRoute::Body::needed, 32 << 10},
};

}  // namespace

std::span<const AdminRoute> member_routes() {
  return kMemberRoutes;
}
std::span<const AdminRoute> cluster_routes() {
  return kClusterRoutes;
}

}  // namespace braid
