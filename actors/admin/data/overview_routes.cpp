// Braid, Apache-2.0.
//
// The node at a glance, and the description of all calls.
#include "actors/admin/call/call.hpp"
#include "actors/admin/call/node_totals.hpp"
#include "actors/admin/node_admin.hpp"
#include "actors/admin/openapi/document.hpp"
#include "actors/log/health/node_health.hpp"
#include "actors/metrics/gather.hpp"
#include "config/ports.hpp"
#include "config/version.hpp"

namespace braid {
namespace {

Json counts_json(std::initializer_list<std::pair<const char*, std::uint64_t>> counts) {
  Json::Object object;
  for (const auto& [name, count] : counts) object.emplace_back(name, count_json(count));
  return object;
}

/// Returns all listeners of a protocol. One on a Unix socket has no port.
Json::Array listeners_json(const AdminCall& call, ListenerProtocol protocol) {
  const Json ports = call.node.ports();
  Json::Array all;
  for (const NamedListener& it : all_listeners(call.services.settings)) {
    if (it.protocol != protocol &&
        (protocol != ListenerProtocol::mqtt || it.protocol != ListenerProtocol::mqtt_websocket))
      continue;
    const Json* bound = ports.find(it.name);
    const Json port = !it.path.empty() ? Json() : bound ? *bound : Json(it.port);
    all.push_back(Json::Object{{"name", it.name}, {"port", port}, {"tls", it.tls}});
  }
  return all;
}

Json protocol_json(const ListenerSettings& listener, Json::Array listeners, std::uint64_t connections,
                   std::uint64_t messages_in, std::uint64_t messages_out, std::uint64_t bytes_in,
                   std::uint64_t bytes_out) {
  Json::Object object = *counts_json({{"connections", connections},
                                      {"messages_in", messages_in},
                                      {"messages_out", messages_out},
                                      {"bytes_in", bytes_in},
                                      {"bytes_out", bytes_out}})
                             .get<Json::Object>();
  object.emplace_back("listeners", std::move(listeners));
  object.emplace_back("port", Json());
  if (listener.enabled && listener.port > 0) object.back().second = listener.port;
  return object;
}

Json protocols_json(const AdminCall& call, const LoopMetrics& all) {
  using enum ListenerProtocol;
  const Settings& settings = call.services.settings;
  Json::Object protocols{
      {"mqtt", protocol_json(settings.mqtt, listeners_json(call, mqtt), all.mqtt_connections, all.mqtt_published,
                             all.mqtt_delivered, all.mqtt_bytes_received, all.mqtt_bytes_sent)},
      {"kafka", protocol_json(settings.kafka, listeners_json(call, kafka), all.kafka_connections, all.kafka_produced,
                              all.kafka_fetched, all.kafka_bytes_received, all.kafka_bytes_sent)},
      {"amqp", protocol_json(settings.amqp, listeners_json(call, amqp), all.amqp_connections, all.amqp_published,
                             all.amqp_delivered, all.amqp_bytes_received, all.amqp_bytes_sent)}};
  if (std::ranges::count(all_listeners(settings), ListenerProtocol::rocketmq, &NamedListener::protocol) != 0)
    protocols.emplace_back("rocketmq",
                           protocol_json(settings.rocketmq, listeners_json(call, rocketmq), all.rocketmq_connections,
                                         all.rocketmq_produced, all.rocketmq_pulled, all.rocketmq_bytes_received,
                                         all.rocketmq_bytes_sent));
  return protocols;
}

void answer_overview(AdminCall& call, const LoopMetrics& all) {
  call.node.gather_figures(call.guard([&call, all](const NodeFigures& node) {
    const Settings& settings = call.services.settings;
    const std::int64_t now_ms = call.loop().wall_clock().value;
    Json::Array problems;
    call.node.probe(Probe::healthy, [&](const HealthReport& report) {
      for (const HealthCheck& check : report.checks)
        problems.insert(problems.end(), check.problems.begin(), check.problems.end());
    });
    std::uint64_t stored_bytes = 0;
    for (const LoopFigures& loop : node.loops) stored_bytes += loop.journal.disk_bytes;
    Json::Object disk{{"stored_bytes", count_json(stored_bytes)},
                      {"free_bytes", settings.limits.disk_free_bytes != 0 ? count_json(node.disk_free_bytes) : Json()},
                      {"size_bytes", node.disk_size_bytes != 0 ? count_json(node.disk_size_bytes) : Json()}};
    call.answer(Json::Object{
        {"version", version},
        {"cluster_id", call.services.cluster_id},
        {"node", settings.node_id},
        {"time", now_ms},
        {"uptime_seconds", now_ms / 1000 - static_cast<std::int64_t>(node.started_s)},
        {"healthy", problems.empty()},
        {"problems", problems},
        {"damaged_ranges", count_json(call.services.health->damage.open(0).damages)},
        {"memory", counts_json({{"used_bytes", node.memory_used_bytes}, {"budget_bytes", node.memory_budget_bytes}})},
        {"disk", disk},
        {"counts", counts_json({{"topics", node.user_topics},
                                {"queues", node.queues},
                                {"exchanges", node.exchanges},
                                {"vhosts", node.vhosts},
                                {"sessions", all.mqtt_sessions},
                                {"subscriptions", all.mqtt_subscriptions},
                                {"retained", all.mqtt_retained - all.mqtt_retained_own}})},
        {"protocols", protocols_json(call, all)}});
  }));
}

void show_overview(AdminCall& call) {
  measure_all_nodes(call, [&call](const ClusterTotals& totals) { answer_overview(call, totals.counted); });
}

void show_openapi(AdminApi&, const AdminRequest&, AdminAnswer reply) {
  reply(made_elsewhere(openapi_document));
}

constexpr AdminRoute kOverviewRoutes[] = {
    {"GET", "/api/v1/overview", kLookAtCluster, task_of_any_node<show_overview>},
    {"GET", "/api/openapi.json", kLogIn, show_openapi},
};

}  // namespace

std::span<const AdminRoute> overview_routes() {
  return kOverviewRoutes;
}

}  // namespace braid
