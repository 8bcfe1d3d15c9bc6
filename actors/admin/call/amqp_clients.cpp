// Braid, Apache-2.0.
#include "actors/admin/call/amqp_clients.hpp"

namespace braid {

namespace {

using VisitAmqpClient = std::function<void(AmqpClient&)>;

constexpr std::string_view kAmqp = "amqp", kAmqp091 = "0-9-1", kAmqp10 = "1.0";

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
  calls::call(
      &agent, agent.services, {ShardId{0}, std::nullopt, node}, request, kAskNodeOnce, [=, &agent](auto answer) {
        if (!answer) {
          agent.note_unanswered(node);
          return done();
        }
        for (calls::ListedClient& each : answer->clients) {
          AmqpClient client{std::move(each.facts), node, std::move(each.id)};
          client.protocol = kAmqp;
          client.version = each.version == kAmqp10 ? kAmqp10 : kAmqp091;
          visit(client);
        }
        answer->next ? walk_other_node(agent, node, {*answer->next, request.with_details}, visit, done) : done();
      });
}

}  // namespace

void serve_amqp_clients(const std::vector<Services*>& all, Services& services) {
  serve_with_agent<calls::ListAmqpClients>(all, services, list_own_amqp_clients);
}

void walk_amqp_clients(AdminAgent& agent, bool with_details, const VisitAmqpClient& visit, AdminAgent::Then done) {
  const std::vector<NodeId> nodes = find_nodes_to_ask(agent);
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

}  // namespace braid
