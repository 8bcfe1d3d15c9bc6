// Braid, Apache-2.0.
#include "actors/admin/call/client_lists.hpp"

#include "actors/admin/call/clients.hpp"
#include "config/units.hpp"

namespace braid {

namespace {

using TakeListed = std::function<void(calls::ClientsListed&)>;

calls::ListedClient to_listed(const Services& services, std::string key, ClientFacts facts) {
  return {std::move(key), client_id_prefix(services) + std::to_string(facts.id), std::string(facts.protocol),
          std::string(facts.version), std::move(facts)};
}

void find_own_client(AdminAgent& agent, const calls::ListClients& request, const TakeListed& done) {
  const std::string prefix = client_id_prefix(agent.services);
  const std::int64_t id =
      request.id.starts_with(prefix) ? parse_integer(request.id.substr(prefix.size())).value_or(0) : 0;
  find_client(agent, static_cast<std::uint64_t>(id), request.kicks,
              [&agent, done](const std::shared_ptr<ClientFacts>& found) {
                calls::ClientsListed listed;
                if (found) listed.clients.push_back(to_listed(agent.services, {}, std::move(*found)));
                done(listed);
              });
}

void list_own_clients(AdminAgent& agent, const calls::ListClients& request, const TakeListed& done) {
  if (!request.id.empty()) return find_own_client(agent, request, done);
  if (request.page.limit == 0) {
    calls::ClientsListed none;
    return done(none);
  }
  const auto pager = std::make_shared<Pager<ClientFacts>>(request.page);
  const std::string node = rising_key(static_cast<std::uint64_t>(agent.services.settings.node_id));
  const auto offer = [pager, request, node](ClientFacts& client) {
    const PageWish& wanted = pager->wish;
    if ((!request.protocol.empty() && client.protocol != request.protocol) || (request.only_slow && !client.late_ms) ||
        !(wanted.matches(client.client_id) || wanted.matches(client.user) || wanted.matches(peer_of(client))))
      return;
    const std::string rank =
        request.slow_first ? falling_key(client.unsent_bytes) + falling_key(client.waiting.value_or(0)) : "";
    pager->offer(rank + rising_key(static_cast<std::uint64_t>(client.connected_ms)) + node + rising_key(client.id),
                 [&] { return std::move(client); });
  };
  walk_clients(agent, false, offer, [&agent, pager, done] {
    calls::ClientsListed listed{{}, pager->total, pager->next().has_value()};
    for (auto& [key, facts] : pager->things) listed.clients.push_back(to_listed(agent.services, key, std::move(facts)));
    done(listed);
  });
}

}  // namespace

void serve_client_lists(const std::vector<Services*>& all, Services& services) {
  serve_with_agent<calls::ListClients>(all, services, list_own_clients);
}

void list_clients(AdminAgent& agent, const std::vector<NodeId>& nodes, const calls::ListClients& request,
                  std::function<void(calls::ClientsListed&)> done) {
  struct Merging {
    calls::ClientsListed all;
    std::size_t missing = 0;
  };
  const auto merging = std::make_shared<Merging>(Merging{{}, nodes.size()});
  const TakeListed take = [merging, limit = request.page.limit, done = std::move(done)](calls::ClientsListed& listed) {
    calls::ClientsListed& all = merging->all;
    const auto known = std::ssize(all.clients);
    std::ranges::move(listed.clients, std::back_inserter(all.clients));
    std::ranges::inplace_merge(all.clients, all.clients.begin() + known, {}, &calls::ListedClient::key);
    all.total += listed.total;
    all.has_more |= listed.has_more || all.clients.size() > limit;
    all.clients.resize(std::min(all.clients.size(), limit));
    if (--merging->missing == 0) done(all);
  };
  for (const NodeId node : nodes) {
    if (node.value == agent.services.settings.node_id) {
      list_own_clients(agent, request, take);
      continue;
    }
    calls::call(&agent, agent.services, {ShardId{0}, std::nullopt, node}, request, kAskNodeOnce,
                [=, &agent](auto answer) {
                  if (!answer) agent.note_unanswered(node);
                  calls::ClientsListed listed = answer ? *std::move(answer) : calls::ClientsListed();
                  take(listed);
                });
  }
}

}  // namespace braid
