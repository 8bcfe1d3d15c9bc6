// Braid, Apache-2.0.
#include "actors/admin/call/clients.hpp"

namespace braid {
namespace {

bool describe_entry(caf::actor_id id, const SessionRegistry::Entry& entry, bool with_details, ClientFacts& facts) {
  facts.id = id;
  facts.source = entry.client;
  facts.connected_ms = entry.since_ms;
  return entry.client && entry.client->describe_client(facts, with_details);
}

}  // namespace

void walk_clients(AdminAgent& call, bool with_details, std::function<void(ClientFacts&)> visit, AdminAgent::Then done) {
  walk_clients_from(
      call, {}, with_details, [visit = std::move(visit)](ClientFacts& facts) { return visit(facts), true; },
      [done = std::move(done)](std::optional<ClientCursor>) { done(); });
}

void walk_clients_from(AdminAgent& call, ClientCursor from, bool with_details, std::function<bool(ClientFacts&)> visit,
                       std::function<void(std::optional<ClientCursor>)> done) {
  const auto rest = std::make_shared<std::optional<ClientCursor>>();
  call.on_every_loop(
      [with_details, visit = std::move(visit), next = from, rest](Services& there) mutable {
        if (*rest || there.loop.index().value != next.loop) return false;
        const auto& all = there.sessions.all();
        std::size_t steps = 0;
        for (auto at = all.lower_bound(next.actor); at != all.end(); ++at) {
          if (steps >= AdminAgent::kPerStep) return true;
          next.actor = at->first + 1;
          ClientFacts facts;
          const bool is_in = describe_entry(at->first, at->second, with_details, facts);
          steps += 2 + facts.filters.size() + facts.channels.size() + facts.consumers.size() + facts.senders.size();
          if (!is_in || visit(facts)) continue;
          *rest = next;
          return false;
        }
        next = {next.loop + 1, 0};
        return false;
      },
      [rest, done = std::move(done)] { done(*rest); });
}

void find_client(AdminAgent& call, std::uint64_t id, bool kicks,
                 std::function<void(std::shared_ptr<ClientFacts>)> then) {
  const auto found = std::make_shared<std::shared_ptr<ClientFacts>>();
  call.on_every_loop(
      [id, kicks, found](Services& there) {
        const auto at = there.sessions.all().find(id);
        ClientFacts facts;
        if (at == there.sessions.all().end() || !describe_entry(id, at->second, true, facts)) return false;
        *found = std::make_shared<ClientFacts>(std::move(facts));
        if (!kicks) return false;
        ++there.metrics.connections_kicked;
        at->second.client->kick("an operator closed the connection");
        return false;
      },
      [found, then = std::move(then)] { then(*found); });
}

std::string client_id_prefix(const Services& services) {
  return client_id_prefix(NodeId{services.settings.node_id}, services.first_epoch);
}

std::string client_id_prefix(NodeId node, LeaderEpoch first_epoch) {
  return std::to_string(node.value) + '-' + std::to_string(first_epoch.value) + '-';
}

std::string peer_of(const ClientFacts& client) {
  return Address{client.peer_ip, client.peer_port}.text();
}

}  // namespace braid
