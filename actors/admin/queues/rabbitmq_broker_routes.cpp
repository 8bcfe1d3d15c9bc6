// Braid, Apache-2.0.
//
// What RabbitMQ's management API says of the broker itself: overview, nodes, feature flags, and AMQP's connections with
// their channels and consumers. What Braid does not know is left out, not said to be 0.
#include "actors/admin/call/amqp_clients.hpp"
#include "actors/admin/call/node_totals.hpp"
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

QueueTraffic::Figures total_traffic(const QueueRows& queues) {
  QueueTraffic::Figures sum{};
  for (const QueueRow& row : queues)
    for (std::size_t i = 0; i < (row.place.type == amqp::QueueType::stream ? 1 : sum.size()); ++i)
      sum[i] = {sum[i].count + row.traffic[i].count, sum[i].per_second + row.traffic[i].per_second};
  return sum;
}

Json::Object queue_totals(const QueueRows& queues) {
  std::uint64_t ready = 0, unacknowledged = 0;
  for (const QueueRow& row : queues) {
    ready += row.ready;
    unacknowledged += row.unacknowledged;
  }
  return message_counts_json(ready, unacknowledged, total_traffic(queues));
}

Json::Array exchange_types() {
  Json::Array types;
  for (int type = 0; type <= static_cast<int>(amqp::ExchangeType::delayed); ++type) {
    const std::string name(amqp::name_of(static_cast<amqp::ExchangeType>(type)));
    types.push_back(Json::Object{{"name", name}, {"description", "AMQP " + name + " exchange"}, {"enabled", true}});
  }
  return types;
}

/// Rates are sums over the queues. So are the counters, unless the caller may see those of all nodes.
Json::Object overall_stats(const QueueRows& queues, const LoopMetrics* nodes) {
  QueueTraffic::Figures sum = total_traffic(queues);
  if (!nodes) return message_stats_json(sum);
  const std::array counts{nodes->amqp_published, nodes->amqp_delivered, nodes->amqp_redelivered,
                          nodes->amqp_acknowledged};
  for (std::size_t i = 0; i < sum.size(); ++i) sum[i].count = counts[i];
  Json::Object stats = message_stats_json(sum);
  stats.emplace_back("drop_unroutable", count_json(nodes->amqp_unroutable));
  return stats;
}

void show_overview(AdminCall& call, const LoopMetrics& all) {
  gather_queues(call, std::nullopt, false, [&call, all](const std::shared_ptr<QueueRows>& queues) {
    call.node.gather_figures(call.guard([&call, queues, all](const NodeFigures& node) {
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
          {"rates_mode", "basic"},
          {"exchange_types", exchange_types()},
          {"listeners", std::move(listeners)},
          {"object_totals", Json::Object{{"connections", count_json(all.amqp_connections)},
                                         {"channels", count_json(all.amqp_channels)},
                                         {"consumers", count_json(all.amqp_consumers)},
                                         {"queues", count_json(node.queues)},
                                         {"exchanges", count_json(node.exchanges + node.vhosts * predeclared)}}}});
      const bool sees_all = call.caller.may(Verb::describe, kCluster);
      if (!sees_all)
        std::erase_if(*overview,
                      [](const auto& each) { return each.first == "listeners" || each.first == "object_totals"; });
      call.elsewhere(
          [overview, queues, all, sees_all] {
            overview->emplace_back("message_stats", overall_stats(*queues, sees_all ? &all : nullptr));
            overview->emplace_back("queue_totals", queue_totals(*queues));
          },
          [&call, overview] { answer_columns(call, *overview); });
    }));
  });
}

void rabbitmq_overview(AdminCall& call) {
  measure_all_nodes(call, [&call](const ClusterTotals& totals) { show_overview(call, totals.counted); });
}

Json::Object statistics_of(const calls::NodeMeasured& node) {
  return {{"mem_used", count_json(node.memory_used_bytes)},
          {"mem_limit", count_json(node.memory_budget_bytes)},
          {"mem_alarm", node.is_memory_short},
          {"disk_free", count_json(node.disk_free_bytes)},
          {"disk_free_limit", count_json(node.disk_limit_bytes)},
          {"disk_free_alarm", node.is_disk_low},
          {"os_pid", std::to_string(node.process_id)},
          {"fd_total", node.most_open_files},
          {"sockets_used", count_json(node.counted.connections)},
          {"processors", count_json(node.loops)},
          {"uptime", node.uptime_ms}};
}

void rabbitmq_nodes(AdminCall& call) {
  measure_all_nodes(call, [&call](const ClusterTotals& totals) {
    const Json cluster = call.node.describe_cluster();
    const auto nodes = std::make_shared<Json::Array>();
    for (const Json& each : cluster.items("nodes")) {
      const std::string name = "braid@" + to_json(*each.find("id"));
      Json::Object node{{"name", name},
                        {"type", "disc"},
                        {"running", each.text("state") != "unreachable"},
                        {"being_drained", each.text("drain") != "no"},
                        {"rates_mode", "basic"},
                        {"enabled_plugins", Json::Array()},
                        // Of Erlang's processes, of which it has none. Clients in typed languages need them.
                        {"run_queue", 0},
                        {"proc_total", 0},
                        {"partitions", Json::Array()}};
      for (const auto& [id, measured] : totals.nodes)
        if (name == node_name(id)) std::ranges::move(statistics_of(measured), std::back_inserter(node));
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
  });
}

void cluster_name(AdminApi& api, const AdminRequest&, AdminAnswer reply) {
  reply({200, Json::Object{{"name", api.describe_cluster().text("cluster_id")}}, {}});
}

/// Of what RabbitMQ can be given and Braid cannot.
void none_of_these(AdminApi&, const AdminRequest&, AdminAnswer reply) {
  reply({200, Json::Array(), {}});
}

/// Those of RabbitMQ's flags whose features Braid has. Tools look for them before they use a feature.
constexpr std::string_view kFeatureFlags[] = {"implicit_default_bindings", "quorum_queue", "stream_queue",
                                              "user_limits", "virtual_host_metadata"};

void list_feature_flags(AdminApi&, const AdminRequest&, AdminAnswer reply) {
  Json::Array flags;
  for (const std::string_view name : kFeatureFlags)
    flags.push_back(
        Json::Object{{"name", name}, {"state", "enabled"}, {"stability", "required"}, {"provided_by", "braid"}});
  reply({200, std::move(flags), {}});
}

/// All that exist are enabled already.
void enable_feature_flag(AdminApi&, const AdminRequest& request, AdminAnswer reply) {
  const bool exists = std::ranges::count(kFeatureFlags, request.names[0]) != 0;
  reply(exists ? AdminResponse{204, Json(), {}} : rabbitmq_error(400, "bad_request", "unsupported"));
}

void global_parameters(AdminApi& api, const AdminRequest& request, AdminAnswer reply) {
  Json::Array found;
  for (const char* name : {"cluster_name", "internal_cluster_id"})
    if (request.names.empty() || request.names[0] == name)
      found.push_back(Json::Object{{"name", name}, {"value", api.describe_cluster().text("cluster_id")}});
  if (found.empty()) return reply(rabbitmq_error(404, "Object Not Found", "Not Found"));
  reply({200, request.names.empty() ? Json(found) : found.front(), {}});
}

// -- connections ------------------------------------------------------------------------------------------------------

enum class Part : std::uint8_t { connections, channels, consumers };

struct ConnectionRows {
  struct Row {
    const AmqpClient* client;
    std::size_t index;  ///< of its channel or consumer
    std::string name;
  };
  std::deque<AmqpClient> clients;
  std::deque<Row> rows;

  Json json(Part part, std::size_t i) const {
    const auto& [client, index, name] = rows[i];
    const std::string node = node_name(client->node);
    return part == Part::connections ? connection_json(*client, node)
           : part == Part::channels  ? channel_json(*client, client->channels[index], node)
                                     : consumer_json(*client, client->consumers[index], node);
  }
};

/// Of the path's virtual host, user, connection or channel.
void gather_connections(AdminCall& call, Part part, const std::function<void(std::shared_ptr<ConnectionRows>)>& then) {
  const auto found = call.share<ConnectionRows>();
  const bool of_vhost = !call.names.empty() && (call.path.starts_with("/api/vhosts") || part == Part::consumers);
  const bool of_user = call.path.starts_with("/api/connections/username/");
  const bool sees_all = call.caller.may(Verb::describe, kCluster);
  const auto add = [=, rights = call.caller.rights(),
                    wanted = call.names.empty() ? std::nullopt : std::optional(call.names[0])](AmqpClient& facts) {
    if ((of_vhost && facts.vhost != wanted) || (of_user && facts.user != wanted)) return;
    // RabbitMQ's tags show a user its own connections, and the consumers of its queues.
    const bool is_own = facts.user == rights.principal().name && facts.tenant == rights.principal().tenant;
    if (!sees_all && (part == Part::consumers ? !may_manage(rights, Verb::describe, facts.vhost) : !is_own)) return;
    if (!sees_all && part == Part::consumers)
      std::erase_if(facts.consumers, [&](const auto& each) {
        return !rights.decide(Verb::describe, {Kind::queue, each.queue, facts.vhost});
      });
    const std::string name = connection_name(facts);
    if (!of_vhost && !of_user && wanted && wanted != name && !wanted->starts_with(name + " (")) return;
    const AmqpClient& client = found->clients.emplace_back(std::move(facts));
    if (part == Part::connections) found->rows.push_back({&client, 0, name});
    for (std::size_t i = 0; part == Part::channels && i < client.channels.size(); ++i)
      found->rows.push_back({&client, i, name + " (" + std::to_string(client.channels[i].number) + ")"});
    for (std::size_t i = 0; part == Part::consumers && i < client.consumers.size(); ++i)
      found->rows.push_back({&client, i, client.consumers[i].queue});
  };
  find_vhosts(call, of_vhost ? vhost_named(call) : std::nullopt, [=, &call](const std::vector<VhostRef>&) {
    walk_amqp_clients(call, part != Part::connections, add, [=, &call] {
      if (!of_vhost && !of_user && !call.names.empty() && found->clients.empty())
        return call.fail(404, "not_found", {});
      if (call.count_memory(found->clients.size() * sizeof(AmqpClient) + found->rows.size() * 256)) then(found);
    });
  });
}

template <Part part>
void list_parts(AdminCall& call) {
  gather_connections(call, part, [&call](const std::shared_ptr<ConnectionRows>& found) {
    answer_listing(call, {found->rows.size(),
                          [found](std::size_t i) {
                            return std::pair<std::string_view, std::string_view>(found->rows[i].client->vhost,
                                                                                 found->rows[i].name);
                          },
                          [found](std::size_t i) { return found->json(part, i); }});
  });
}

template <Part part>
void show_part(AdminCall& call) {
  gather_connections(call, part, [&call](const std::shared_ptr<ConnectionRows>& found) {
    for (std::size_t i = 0; i < found->rows.size(); ++i)
      if (found->rows[i].name == call.names[0]) return answer_columns(call, found->json(part, i));
    call.fail(404, "not_found", {});
  });
}

void close_all(AdminCall& call, const std::shared_ptr<ConnectionRows>& found) {
  const auto close_one = [&call, found](std::size_t i, const AdminAgent::Then& next) {
    const AmqpClient& client = found->clients[i];
    list_clients(call, {client.node}, {.id = client.id_in_cluster, .kicks = true},
                 [&call, next, node = client.node](calls::ClientsListed&) {
                   if (!call.unanswered.contains(node)) return next();
                   call.fail(503, "unavailable", "the node that has the connection does not answer", "try again");
                 });
  };
  call.one_by_one(found->clients.size(), close_one, [&call] { call.answer(Json(), 204); });
}

void close_connection(AdminCall& call) {
  gather_connections(call, Part::connections, [&call](const std::shared_ptr<ConnectionRows>& found) {
    found->rows[0].name == call.names[0] ? close_all(call, found) : call.fail(404, "not_found", {});
  });
}

void close_connections_of_user(AdminCall& call) {
  gather_connections(call, Part::connections,
                     [&call](const std::shared_ptr<ConnectionRows>& found) { close_all(call, found); });
}

constexpr AdminRoute kRabbitmqBrokerRoutes[] = {
    {"GET", "/api/overview", kLookAtVhosts, task<rabbitmq_overview>},
    {"GET", "/api/cluster-name", kLogIn, cluster_name},
    {"GET", "/api/nodes", kLookAtCluster, task_of_any_node<rabbitmq_nodes>},
    {"GET", "/api/nodes/*", kLookAtCluster, task_of_any_node<rabbitmq_nodes>},
    {"GET", "/api/feature-flags", kLookAtCluster, list_feature_flags},
    {"PUT", "/api/feature-flags/*/enable", kAdminister, enable_feature_flag, AdminRoute::Body::optional},
    {"GET", "/api/global-parameters", kLookAtCluster, global_parameters},
    {"GET", "/api/global-parameters/*", kLookAtCluster, global_parameters},
    {"GET", "/api/parameters", kLookAtCluster, none_of_these},
    {"GET", "/api/connections", kLookAtVhosts, task<list_parts<Part::connections>>},
    {"GET", "/api/vhosts/*/connections", kLookAtVhosts, task<list_parts<Part::connections>>},
    {"GET", "/api/connections/*", kLookAtVhosts, task<show_part<Part::connections>>},
    {"DELETE", "/api/connections/*", kAdminister, task<close_connection>},
    {"GET", "/api/connections/username/*", kLookAtVhosts, task<list_parts<Part::connections>>},
    {"DELETE", "/api/connections/username/*", kAdminister, task<close_connections_of_user>},
    {"GET", "/api/channels", kLookAtVhosts, task<list_parts<Part::channels>>},
    {"GET", "/api/vhosts/*/channels", kLookAtVhosts, task<list_parts<Part::channels>>},
    {"GET", "/api/connections/*/channels", kLookAtVhosts, task<list_parts<Part::channels>>},
    {"GET", "/api/channels/*", kLookAtVhosts, task<show_part<Part::channels>>},
    {"GET", "/api/consumers", kLookAtVhosts, task<list_parts<Part::consumers>>},
    {"GET", "/api/consumers/*", kLookAtVhosts, task<list_parts<Part::consumers>>},
};

}  // namespace

std::span<const AdminRoute> rabbitmq_broker_routes() {
  return kRabbitmqBrokerRoutes;
}

}  // namespace braid
