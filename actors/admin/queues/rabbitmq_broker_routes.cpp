// Braid, Apache-2.0.
//
// What RabbitMQ's management API says of the broker itself: overview, nodes, health, and AMQP's connections with their
// channels and consumers. What Braid does not know is left out, not said to be 0.
#include <unistd.h>

#include "actors/admin/node_admin.hpp"
#include "actors/admin/queues/connections.hpp"
#include "actors/admin/queues/listing.hpp"
#include "actors/admin/queues/queue_rows.hpp"
#include "actors/metrics/gather.hpp"
#include "config/version.hpp"

namespace braid {
namespace {

/// Whose API this is; tools choose their calls by it.
constexpr std::string_view kRabbitmqVersion = "4.1.0";

Json::Object queue_totals(const QueueRows& queues) {
  std::uint64_t ready = 0, unacknowledged = 0;
  for (const QueueRow& row : queues) {
    ready += row.ready;
    unacknowledged += row.unacknowledged;
  }
  return {{"messages", count_json(ready + unacknowledged)},
          {"messages_ready", count_json(ready)},
          {"messages_unacknowledged", count_json(unacknowledged)}};
}

void rabbitmq_overview(AdminCall& call) {
  gather_queues(call, std::nullopt, false, [&call](const std::shared_ptr<QueueRows>& queues) {
    call.node.gather_figures(call.guard([&call, queues](const NodeFigures& node) {
      const LoopMetrics all = node.counted();
      const ListenerSettings& listener = call.services.settings.amqp;
      std::uint64_t predeclared = 0;
      amqp::Vhost("", 0).each_exchange([&](const amqp::Vhost::ExchangeInfo&) { ++predeclared; });
      Json::Array listeners;
      if (listener.enabled && listener.port > 0)
        listeners.push_back(Json::Object{{"node", node_name(call.services)},
                                         {"protocol", "amqp"},
                                         {"ip_address", listener.bind},
                                         {"port", listener.port}});
      const auto overview = call.share<Json::Object>(Json::Object{
          {"product_name", "Braid"},
          {"product_version", version},
          {"rabbitmq_version", kRabbitmqVersion},
          {"management_version", kRabbitmqVersion},
          {"cluster_name", call.services.cluster_id},
          {"node", node_name(call.services)},
          {"rates_mode", "none"},
          {"listeners", std::move(listeners)},
          {"message_stats", Json::Object{{"publish", count_json(all.amqp_published)},
                                         {"deliver_get", count_json(all.amqp_delivered)},
                                         {"redeliver", count_json(all.amqp_redelivered)},
                                         {"ack", count_json(all.amqp_acknowledged)},
                                         {"drop_unroutable", count_json(all.amqp_unroutable)}}},
          {"object_totals", Json::Object{{"connections", count_json(all.amqp_connections)},
                                         {"channels", count_json(all.amqp_channels)},
                                         {"consumers", count_json(all.amqp_consumers)},
                                         {"queues", count_json(node.queues)},
                                         {"exchanges", count_json(node.exchanges + node.vhosts * predeclared)}}}});
      call.elsewhere([overview, queues] { overview->emplace_back("queue_totals", queue_totals(*queues)); },
                     [&call, overview] { answer_columns(call, *overview); });
    }));
  });
}

/// Of the others a node knows only whether they are there.
void rabbitmq_nodes(AdminCall& call) {
  call.node.gather_figures(call.guard([&call](const NodeFigures& figures) {
    const Services& services = call.services;
    const Json cluster = call.node.describe_cluster();
    const auto nodes = std::make_shared<Json::Array>();
    for (const Json& each : cluster.items("nodes")) {
      const std::string name = "braid@" + to_json(*each.find("id"));
      Json::Object node{{"name", name},
                        {"type", "disc"},
                        {"running", each.text("state") != "unreachable"},
                        {"being_drained", each.text("drain") != "no"},
                        {"rates_mode", "none"},
                        {"enabled_plugins", Json::Array()},
                        // Of Erlang's processes, of which it has none. Clients in typed languages need them.
                        {"run_queue", 0},
                        {"proc_total", 0},
                        {"partitions", Json::Array()}};
      if (name == node_name(services))
        node.insert(node.end(),
                    {{"mem_used", count_json(figures.memory_used_bytes)},
                     {"mem_limit", count_json(figures.memory_budget_bytes)},
                     {"mem_alarm", services.budget.exceeded()},
                     {"disk_free", count_json(figures.disk_free_bytes)},
                     {"disk_free_limit", count_json(services.disk_space->limit_bytes())},
                     {"disk_free_alarm", services.disk_space->low()},
                     {"os_pid", std::to_string(::getpid())},
                     {"fd_total", std::int64_t{::sysconf(_SC_OPEN_MAX)}},
                     {"sockets_used", count_json(figures.counted().connections)},
                     {"processors", count_json(services.loops)},
                     {"uptime", call.loop().wall_clock().value - static_cast<std::int64_t>(figures.started_s) * 1000}});
      if (!call.names.empty() && call.names[0] == name) return answer_columns(call, std::move(node));
      nodes->push_back(std::move(node));
    }
    if (!call.names.empty()) return call.fail(404, "not_found", {});
    answer_listing(call, {nodes->size(),
                          [nodes](std::size_t i) {
                            return std::pair<std::string_view, std::string_view>(
                                "", *(*nodes)[i].find("name")->get<std::string>());
                          },
                          [nodes](std::size_t i) { return (*nodes)[i]; }});
  }));
}

void cluster_name(AdminApi& api, const AdminRequest&, AdminAnswer reply) {
  reply({200, Json::Object{{"name", api.describe_cluster().text("cluster_id")}}, {}});
}

/// Of what RabbitMQ can be given and Braid cannot.
void none_of_these(AdminApi&, const AdminRequest&, AdminAnswer reply) {
  reply({200, Json::Array(), {}});
}

// -- health -----------------------------------------------------------------------------------------------------------

void answer_check(AdminCall& call, const std::string& problem) {
  if (problem.empty()) return call.answer(Json::Object{{"status", "ok"}});
  call.answer(Json::Object{{"status", "failed"}, {"reason", problem}}, 503);
}

void check_alarms(AdminCall& call) {
  answer_check(call, call.services.disk_space->low()   ? "low on disk"
                     : call.services.budget.exceeded() ? "low on memory"
                                                       : "");
}

void check_ready(AdminCall& call) {
  find_vhosts(call, vhost_named(call), [&call](const std::vector<VhostRef>&) {
    call.node.probe(Probe::ready, [&call](const HealthReport& report) {
      answer_check(call, report.is_well() ? "" : "the node is not ready");
    });
  });
}

// -- connections ------------------------------------------------------------------------------------------------------

enum class Part : std::uint8_t { connections, channels, consumers };

struct ConnectionRows {
  struct Row {
    const ClientFacts* client;
    std::size_t index;  ///< of its channel or consumer
    std::string name;
  };
  std::deque<ClientFacts> clients;
  std::deque<Row> rows;

  Json json(Part part, std::size_t i, const std::string& node) const {
    const auto& [client, index, name] = rows[i];
    return part == Part::connections ? connection_json(*client, node)
           : part == Part::channels  ? channel_json(*client, client->channels[index], node)
                                     : consumer_json(*client, client->consumers[index], node);
  }
};

/// Of the path's virtual host, connection or channel.
void gather_connections(AdminCall& call, Part part, const std::function<void(std::shared_ptr<ConnectionRows>)>& then) {
  const auto found = call.share<ConnectionRows>();
  const bool of_vhost = !call.names.empty() && (call.path.starts_with("/api/vhosts") || part == Part::consumers);
  const auto add = [=, wanted = call.names.empty() ? std::nullopt : std::optional(call.names[0])](ClientFacts& facts) {
    if (facts.protocol != "amqp" || (of_vhost && facts.vhost != wanted)) return;
    const std::string name = connection_name(facts);
    if (!of_vhost && wanted && wanted != name && !wanted->starts_with(name + " (")) return;
    const ClientFacts& client = found->clients.emplace_back(std::move(facts));
    if (part == Part::connections) found->rows.push_back({&client, 0, name});
    for (std::size_t i = 0; part == Part::channels && i < client.channels.size(); ++i)
      found->rows.push_back({&client, i, name + " (" + std::to_string(client.channels[i].number) + ")"});
    for (std::size_t i = 0; part == Part::consumers && i < client.consumers.size(); ++i)
      found->rows.push_back({&client, i, client.consumers[i].queue});
  };
  find_vhosts(call, of_vhost ? vhost_named(call) : std::nullopt, [=, &call](const std::vector<VhostRef>&) {
    walk_clients(call, part != Part::connections, add, [=, &call] {
      if (!of_vhost && !call.names.empty() && found->clients.empty()) return call.fail(404, "not_found", {});
      if (call.count_memory(found->clients.size() * sizeof(ClientFacts) + found->rows.size() * 256)) then(found);
    });
  });
}

template <Part part>
void list_parts(AdminCall& call) {
  gather_connections(call, part, [&call](const std::shared_ptr<ConnectionRows>& found) {
    answer_listing(call,
                   {found->rows.size(),
                    [found](std::size_t i) {
                      return std::pair<std::string_view, std::string_view>(found->rows[i].client->vhost,
                                                                           found->rows[i].name);
                    },
                    [found, node = node_name(call.services)](std::size_t i) { return found->json(part, i, node); }});
  });
}

template <Part part>
void show_part(AdminCall& call) {
  gather_connections(call, part, [&call](const std::shared_ptr<ConnectionRows>& found) {
    for (std::size_t i = 0; i < found->rows.size(); ++i)
      if (found->rows[i].name == call.names[0])
        return answer_columns(call, found->json(part, i, node_name(call.services)));
    call.fail(404, "not_found", {});
  });
}

void close_connection(AdminCall& call) {
  gather_connections(call, Part::connections, [&call](const std::shared_ptr<ConnectionRows>& found) {
    if (found->rows[0].name != call.names[0]) return call.fail(404, "not_found", {});
    find_client(call, found->clients[0].id, true,
                [&call](const std::shared_ptr<ClientFacts>&) { call.answer(Json(), 204); });
  });
}

constexpr AdminRoute kRabbitmqBrokerRoutes[] = {
    {"GET", "/api/overview", kLookAtCluster, task<rabbitmq_overview>},
    {"GET", "/api/cluster-name", kLogIn, cluster_name},
    {"GET", "/api/nodes", kLookAtCluster, task_of_any_node<rabbitmq_nodes>},
    {"GET", "/api/nodes/*", kLookAtCluster, task_of_any_node<rabbitmq_nodes>},
    {"GET", "/api/parameters", kLookAtCluster, none_of_these},
    {"GET", "/api/health/checks/alarms", kLogIn, task_of_any_node<check_alarms>},
    {"GET", "/api/health/checks/local-alarms", kLogIn, task_of_any_node<check_alarms>},
    {"GET", "/api/health/checks/virtual-hosts", kLogIn, task<check_ready>},
    {"GET", "/api/healthchecks/node", kLogIn, task<check_ready>},
    {"GET", "/api/aliveness-test/*", kLogIn, task<check_ready>},
    {"GET", "/api/connections", kLookAtCluster, task<list_parts<Part::connections>>},
    {"GET", "/api/vhosts/*/connections", kLookAtCluster, task<list_parts<Part::connections>>},
    {"GET", "/api/connections/*", kLookAtCluster, task<show_part<Part::connections>>},
    {"DELETE", "/api/connections/*", kAdminister, task<close_connection>},
    {"GET", "/api/channels", kLookAtCluster, task<list_parts<Part::channels>>},
    {"GET", "/api/vhosts/*/channels", kLookAtCluster, task<list_parts<Part::channels>>},
    {"GET", "/api/connections/*/channels", kLookAtCluster, task<list_parts<Part::channels>>},
    {"GET", "/api/channels/*", kLookAtCluster, task<show_part<Part::channels>>},
    {"GET", "/api/consumers", kLookAtCluster, task<list_parts<Part::consumers>>},
    {"GET", "/api/consumers/*", kLookAtCluster, task<list_parts<Part::consumers>>},
};

}  // namespace

std::span<const AdminRoute> rabbitmq_broker_routes() {
  return kRabbitmqBrokerRoutes;
}

}  // namespace braid
