// Braid, Apache-2.0.
#include "actors/admin/call/amqp_clients.hpp"

namespace braid {

namespace {

using VisitAmqpClient = std::function<void(AmqpClient&)>;

constexpr std::string_view kAmqp = "amqp", kAmqp091 = "0-9-1", kAmqp10 = "1.0";
constexpr calls::Patience kAskOnce{3000, 0};

void list_own_amqp_clients(AdminAgent& agent, const calls::ListAmqpClients& request,
                           const std::function<void(const calls::AmqpClientsListed&)>& done) {
  const auto listed = std::make_shared<calls::AmqpClientsListed>();
  auto add = [listed, prefix = client_id_prefix(agent.services), rows = std::size_t{0}](ClientFacts& facts) mutable {
    if (facts.protocol != kAmqp) return true;
    rows += 1 + facts.channels.size() + facts.consumers.size() + facts.senders.size();
    listed->clients.push_back(
        {{}, prefix + std::to_string(facts.id), {}, std::string(facts.version), std::move(facts)});
    return rows < AdminAgent::kPerStep;
  };
  walk_clients_from(agent, request.from, request.with_details, add, [listed, done](std::optional<ClientCursor> next) {
    listed->next = next;
    done(*listed);
  });
}

void walk_other_node(AdminAgent& agent, NodeId node, const calls::ListAmqpClients& request,
                     const VisitAmqpClient& visit, const AdminAgent::Then& done) {
  calls::call(&agent, agent.services, {ShardId{0}, std::nullopt, node}, request, kAskOnce, [=, &agent](auto answer) {
    if (!answer) return done();
    for (calls::ListedClient& each : answer->clients) {
      AmqpClient client{std::move(each.facts), node, std::move(each.id)};
      client.protocol = kAmqp;
      client.version = each.version == kAmqp10 ? kAmqp10 : kAmqp091;
      visit(client);
    }
    answer->next ? walk_other_node(agent, node, {*answer->next, request.with_details}, visit, done) : done();
  });
}

void add_counts(calls::AmqpCounts& sum, const calls::AmqpCounts& more) {
  sum.connections += more.connections;
  sum.channels += more.channels;
  sum.consumers += more.consumers;
  sum.published += more.published;
  sum.delivered += more.delivered;
  sum.redelivered += more.redelivered;
  sum.acknowledged += more.acknowledged;
  sum.unroutable += more.unroutable;
  sum.mqtt_sessions += more.mqtt_sessions;
  sum.mqtt_subscriptions += more.mqtt_subscriptions;
  sum.mqtt_retained += more.mqtt_retained;
}

void count_own_amqp_clients(AdminAgent& agent, const std::function<void(const calls::AmqpCounts&)>& done) {
  const auto sum = std::make_shared<calls::AmqpCounts>();
  agent.on_every_loop(
      [sum](Services& there) {
        const LoopMetrics& it = there.metrics;
        add_counts(*sum, {it.amqp_connections, it.amqp_channels, it.amqp_consumers, it.amqp_published,
                          it.amqp_delivered, it.amqp_redelivered, it.amqp_acknowledged, it.amqp_unroutable,
                          it.mqtt_sessions, it.mqtt_subscriptions, it.mqtt_retained});
        return false;
      },
      [sum, done] { done(*sum); });
}

}  // namespace

void serve_amqp_clients(const std::vector<Services*>& all, Services& services) {
  serve_with_agent<calls::ListAmqpClients>(all, services, list_own_amqp_clients);
  serve_with_agent<calls::CountAmqpClients>(
      all, services,
      [](AdminAgent& agent, const calls::CountAmqpClients&, const auto& done) { count_own_amqp_clients(agent, done); });
}

void walk_amqp_clients(AdminAgent& agent, bool with_details, const VisitAmqpClient& visit, AdminAgent::Then done) {
  const std::vector<NodeId> nodes = find_live_nodes(agent.services);
  const auto visit_own = [visit, node = nodes.front(), prefix = client_id_prefix(agent.services)](ClientFacts& facts) {
    if (facts.protocol != kAmqp) return;
    std::string id = prefix + std::to_string(facts.id);
    AmqpClient client{std::move(facts), node, std::move(id)};
    visit(client);
  };
  agent.one_by_one(
      nodes.size(),
      [=, &agent](std::size_t i, const AdminAgent::Then& next) {
        i == 0 ? walk_clients(agent, with_details, visit_own, next)
               : walk_other_node(agent, nodes[i], {{}, with_details}, visit, next);
      },
      std::move(done));
}

void count_amqp_clients(AdminAgent& agent, const std::function<void(const calls::AmqpCounts&)>& done) {
  const std::vector<NodeId> nodes = find_live_nodes(agent.services);
  const auto all = std::make_shared<std::pair<std::size_t, calls::AmqpCounts>>(nodes.size(), calls::AmqpCounts{});
  const auto take = [all, done](const calls::AmqpCounts& counts) {
    add_counts(all->second, counts);
    if (--all->first == 0) done(all->second);
  };
  count_own_amqp_clients(agent, take);
  for (const NodeId node : std::span(nodes).subspan(1))
    calls::call(&agent, agent.services, {ShardId{0}, std::nullopt, node}, calls::CountAmqpClients{}, kAskOnce,
                [take](auto answer) { take(answer ? *answer : calls::AmqpCounts{}); });
}

}  // namespace braid
