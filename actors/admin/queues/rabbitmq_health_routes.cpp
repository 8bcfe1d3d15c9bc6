// Braid, Apache-2.0.
//
// The health checks of RabbitMQ's management API.
#include <map>

#include "actors/admin/call/node_totals.hpp"
#include "actors/admin/node_admin.hpp"
#include "actors/admin/queues/vhosts.hpp"
#include "actors/metrics/gather.hpp"
#include "config/ports.hpp"
#include "config/units.hpp"

namespace braid {
namespace {

void answer_check(AdminCall& call, const std::string& problem) {
  if (problem.empty()) return call.answer(Json::Object{{"status", "ok"}});
  call.answer(Json::Object{{"status", "failed"}, {"reason", problem}}, 503);
}

std::string alarm_of(bool is_disk_low, bool is_memory_short) {
  return is_disk_low ? "low on disk" : is_memory_short ? "low on memory" : "";
}

void check_local_alarms(AdminCall& call) {
  answer_check(call, alarm_of(call.services.disk_space->low(), call.services.budget.exceeded()));
}

void check_alarms(AdminCall& call) {
  measure_all_nodes(call, [&call](const ClusterTotals& totals) {
    for (const auto& [id, node] : totals.nodes)
      if (const std::string alarm = alarm_of(node.is_disk_low, node.is_memory_short); !alarm.empty())
        return answer_check(call, totals.nodes.size() == 1 ? alarm : node_name(id) + " is " + alarm);
    answer_check(call, "");
  });
}

void check_ready(AdminCall& call) {
  find_vhosts(call, vhost_named(call), [&call](const std::vector<VhostRef>&) {
    call.node.probe(Probe::ready, [&call](const HealthReport& report) {
      answer_check(call, report.is_well() ? "" : "the node is not ready");
    });
  });
}

/// The open ports, with RabbitMQ's names for their protocols.
std::multimap<std::string, std::int64_t> open_ports(const AdminCall& call) {
  static const std::map<std::string, std::string> kNames{{"amqp_tls", "amqp/ssl"},
                                                         {"mqtt_tls", "mqtt/ssl"},
                                                         {"kafka_tls", "kafka/ssl"},
                                                         {"http_tls", "https"},
                                                         {"mqtt_websocket", "http/web-mqtt"},
                                                         {"mqtt_websocket_tls", "https/web-mqtt"}};
  std::multimap<std::string, std::int64_t> ports;
  for (const auto& [name, port] : call.node.ports())
    ports.emplace(kNames.contains(name) ? kNames.at(name) : name, *port.get<std::int64_t>());
  for (const NamedListener& each : call.services.settings.more_listeners) {
    const std::string name = std::string(to_string(each.protocol)) + (each.tls ? "_tls" : "");
    if (each.port > 0) ports.emplace(kNames.contains(name) ? kNames.at(name) : name, each.port);
  }
  return ports;
}

void check_port(AdminCall& call) {
  const auto wanted = parse_integer(call.names[0]);
  if (!wanted) return call.invalid("the port must be a number");
  Json::Array all;
  for (const auto& [protocol, port] : open_ports(call)) {
    if (port == *wanted) return call.answer(Json::Object{{"status", "ok"}, {"port", port}});
    all.emplace_back(port);
  }
  call.answer(
      Json::Object{
          {"status", "failed"}, {"reason", "No active listener"}, {"missing", *wanted}, {"ports", std::move(all)}},
      503);
}

void check_protocol(AdminCall& call) {
  static const std::map<std::string, std::string> kAliases{
      {"amqp091", "amqp"},           {"amqp10", "amqp"},     {"amqps", "amqp/ssl"},      {"mqtts", "mqtt/ssl"},
      {"web-mqtt", "http/web-mqtt"}, {"prometheus", "http"}, {"http/prometheus", "http"}};
  const std::string& said = call.names[0];
  const std::string wanted = kAliases.contains(said) ? kAliases.at(said) : said;
  const auto ports = open_ports(call);
  if (ports.contains(wanted)) return call.answer(Json::Object{{"status", "ok"}, {"protocol", wanted}});
  Json::Array all;
  for (auto at = ports.begin(); at != ports.end(); at = ports.upper_bound(at->first)) all.emplace_back(at->first);
  call.answer(
      Json::Object{
          {"status", "failed"}, {"reason", "No active listener"}, {"missing", wanted}, {"protocols", std::move(all)}},
      503);
}

void check_certificates(AdminCall& call) {
  constexpr std::int64_t day_s = 24 * 3600, most_units = 1'000'000;
  static const std::map<std::string, std::int64_t> kUnits{
      {"days", day_s}, {"weeks", 7 * day_s}, {"months", 30 * day_s}, {"years", 365 * day_s}};
  const std::int64_t count = parse_integer(call.names[0]).value_or(0);
  if (count < 1 || count > most_units || !kUnits.contains(call.names[1]))
    return call.invalid("expected a positive number, and days, weeks, months or years");
  const std::int64_t deadline_s = call.loop().wall_clock().value / 1000 + count * kUnits.at(call.names[1]);
  call.node.gather_figures(call.guard([&call, deadline_s](const NodeFigures& figures) {
    const auto expiry_s = static_cast<std::int64_t>(figures.counted().tls_expiry_s);
    answer_check(call, expiry_s != 0 && expiry_s < deadline_s ? "Certificates expiring" : "");
  }));
}

/// Whether the catalog or the shards would lose their majority without this node. A node alone has nothing to wait for.
void check_quorum(AdminCall& call) {
  const Json cluster = call.node.describe_cluster();
  const auto is_needed = [&](const auto& is_member, const auto& is_working) {
    std::size_t members = 0, others = 0;
    bool has_own = false;
    for (const Json& node : cluster.items("nodes")) {
      if (!is_member(node)) continue;
      const bool is_own = *node.find("id") == *cluster.find("asked");
      ++members;
      has_own = has_own || is_own;
      others += !is_own && node.text("state") == "up" && is_working(node);
    }
    return has_own && cluster.items("nodes").size() > 1 && 2 * others <= members;
  };
  const bool is_critical =
      is_needed([](const Json& node) { return node.text("role") == "leader" || node.text("role") == "voter"; },
                [](const Json&) { return true; }) ||
      is_needed([](const Json& node) { return *node.find("has_messages") == Json(true); },
                [](const Json& node) {
                  return node.text("shards") == "leader" || node.text("shards") == "in sync" ||
                         node.text("shards") == "share";
                });
  answer_check(call, is_critical ? "the cluster would lose its majority if this node stopped" : "");
}

void check_in_service(AdminCall& call) {
  const Json cluster = call.node.describe_cluster();
  for (const Json& node : cluster.items("nodes"))
    if (*node.find("id") == *cluster.find("asked") && node.text("drain") != "no")
      return answer_check(call, "the node is drained");
  call.node.probe(Probe::ready, [&call](const HealthReport& report) {
    answer_check(call, report.is_well() ? "" : "the node is not ready");
  });
}

/// These describe the node that is asked.
constexpr AdminRoute kNodeCheckRoutes[] = {
    {"GET", "/api/health/checks/local-alarms", kLogIn, task_of_any_node<check_local_alarms>},
    {"GET", "/api/health/checks/port-listener/*", kLogIn, task_of_any_node<check_port>},
    {"GET", "/api/health/checks/protocol-listener/*", kLogIn, task_of_any_node<check_protocol>},
    {"GET", "/api/health/checks/certificate-expiration/*/*", kLogIn, task_of_any_node<check_certificates>},
    {"GET", "/api/health/checks/node-is-quorum-critical", kLogIn, task_of_any_node<check_quorum>},
    {"GET", "/api/health/checks/is-in-service", kLogIn, task_of_any_node<check_in_service>},
    {"GET", "/api/health/checks/ready-to-serve-clients", kLogIn, task_of_any_node<check_in_service>},
};

constexpr AdminRoute kDataCheckRoutes[] = {
    {"GET", "/api/health/checks/alarms", kLogIn, task_of_any_node<check_alarms>},
    {"GET", "/api/health/checks/virtual-hosts", kLogIn, task<check_ready>},
    {"GET", "/api/healthchecks/node", kLogIn, task<check_ready>},
    {"GET", "/api/aliveness-test/*", kLogIn, task<check_ready>},
};

}  // namespace

std::span<const AdminRoute> rabbitmq_node_health_routes() {
  return kNodeCheckRoutes;
}

std::span<const AdminRoute> rabbitmq_data_health_routes() {
  return kDataCheckRoutes;
}

}  // namespace braid
