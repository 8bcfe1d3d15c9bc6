// Braid, Apache-2.0.
#include "actors/admin/upkeep/subscribers.hpp"

#include <set>

#include "actors/admin/call/clients.hpp"
#include "actors/sessions/clients.hpp"
#include "model/tenant.hpp"

namespace braid {
namespace {

void append(SubscribersListed& all, const SubscribersListed& more) {
  all.matches.insert(all.matches.end(), more.matches.begin(), more.matches.end());
  all.more |= more.more;
}

void match_here(AdminAgent& agent, const calls::MatchSubscribers& request,
                const TakeReply<calls::MatchSubscribers>& done) {
  const auto all = std::make_shared<SubscribersListed>();
  const auto ask_router = [&agent, all, request](std::size_t loop, const AdminAgent::Then& next) {
    const auto add = [all, next](const SubscribersListed& listed) {
      append(*all, listed);
      next();
    };
    ask(&agent, agent.services.routers[loop], ListSubscribers{Bytes::copy(request.topic), request.limit}, add,
        [add](const caf::error&) {
          add({{}, true});
        });
  };
  agent.one_by_one(agent.services.routers.size(), ask_router, [all, done] { done(*all); });
}

/// A registry looks through some of its shards in each turn.
void ask_registry(AdminAgent& agent, std::size_t loop, const mqtt::NameClients& request,
                  const std::shared_ptr<calls::ClientsIdentified>& found, const AdminAgent::Then& done) {
  const auto add = [=, &agent](const mqtt::ClientsNamed& named) {
    found->client_ids.insert(found->client_ids.end(), named.client_ids.begin(), named.client_ids.end());
    if (named.next_shard == 0 || found->client_ids.size() == request.numbers.size()) return done();
    agent.later([=, &agent, rest = mqtt::NameClients{request.numbers, named.next_shard}] {
      ask_registry(agent, loop, rest, found, done);
    });
  };
  ask(&agent, agent.services.clients[loop], request, add, [done](const caf::error&) { done(); });
}

void identify_here(AdminAgent& agent, const calls::IdentifyClients& request,
                   const TakeReply<calls::IdentifyClients>& done) {
  const auto found = std::make_shared<calls::ClientsIdentified>();
  const auto ask_connection = [request, found](const ClientFacts& client) {
    const std::uint64_t number = client_number(whole_client_id(client.tenant, client.client_id));
    if (!std::ranges::binary_search(request.numbers, number)) return;
    if (std::string why = client.source->why_denied(request.topic); !why.empty())
      found->denials[number] = std::move(why);
  };
  agent.one_by_one(
      agent.services.clients.size(),
      [&agent, request, found](std::size_t loop, const AdminAgent::Then& next) {
        ask_registry(agent, loop, {request.numbers, 0}, found, next);
      },
      [=, &agent] { walk_clients(agent, false, ask_connection, [found, done] { done(*found); }); });
}

void identify_clients(AdminAgent& agent, const std::string& topic, const std::shared_ptr<Subscribers>& found,
                      const AdminAgent::Then& done) {
  std::set<std::uint64_t> numbers;
  for (const auto& match : found->listed.matches)
    if (match.shared.empty()) numbers.insert(match.client);
  if (numbers.empty()) return done();
  const auto add = [found](NodeId, const calls::ClientsIdentified& identified) {
    for (const std::string& id : identified.client_ids) found->client_ids[client_number(id)] = id;
    found->denials.insert(identified.denials.begin(), identified.denials.end());
  };
  ask_all_nodes(agent, calls::IdentifyClients{{numbers.begin(), numbers.end()}, topic}, identify_here, add, done);
}

}  // namespace

void serve_subscribers(const std::vector<Services*>& all, Services& services) {
  serve_with_agent<calls::MatchSubscribers>(all, services, match_here);
  serve_with_agent<calls::IdentifyClients>(all, services, identify_here);
}

void find_subscribers(AdminAgent& agent, const calls::MatchSubscribers& request,
                      const std::function<void(const Subscribers&)>& done) {
  const auto by_node = std::make_shared<std::map<NodeId, SubscribersListed>>();
  ask_all_nodes(
      agent, request, match_here, [by_node](NodeId node, const SubscribersListed& its) { (*by_node)[node] = its; },
      [&agent, by_node, done, topic = request.topic] {
        const auto found = std::make_shared<Subscribers>();
        for (const auto& [node, its] : *by_node) append(found->listed, its);
        identify_clients(agent, topic, found, [found, done] { done(*found); });
      });
}

}  // namespace braid
