// Braid, Apache-2.0.
//
// The hosts of the shard services, which every node has, and the cluster's services (cluster/service_host.hpp).
#include "actors/access/coordinator_calls.hpp"
#include "actors/admin/admin_agent.hpp"
#include "actors/admin/node_admin.hpp"
#include "actors/groups/dispatcher.hpp"
#include "actors/log/calls/channel.hpp"
#include "actors/log/calls/reattachment.hpp"
#include "actors/log/spill/partition_pool.hpp"
#include "actors/member/tenure_mark.hpp"
#include "actors/node/node.hpp"
#include "actors/queues/host.hpp"
#include "actors/routing/retained_front.hpp"
#include "actors/sessions/delay_release.hpp"
#include "actors/streams/server.hpp"
#include "actors/tier/start.hpp"
#include "actors/topic_bridge/bridge.hpp"
#include "actors/topic_bridge/carrier.hpp"
#include "actors/transactions/dispatcher.hpp"
#include "actors/vhosts/definitions/definitions.hpp"
#include "actors/vhosts/remote/spawn.hpp"

namespace braid {
namespace {

/// Those of exclusive queues are not in the catalog. One binding is the bridge's own.
bool has_bridged_bindings(const amqp::VhostDirectory& directory) {
  const amqp::Vhost& topology = directory.find(amqp::default_vhost)->topology();
  return topology.info(*topology.find_exchange(amqp::bridge_exchange)).bindings > 1;
}

/// Queues that are bound to amq.topic are subscribers, like stored sessions. Clients are admitted when both are loaded.
void await_bindings(Services& services, bool has_any, const Lifetime& epoch) {
  const auto tell = [&services, epoch] {
    if (epoch.expired()) return;
    for (const auto& registry : services.clients)
      tell_from_outside(registry, mqtt::SessionsRestored{services.service_host.epoch, {}});
  };
  if (!has_any || epoch.expired()) return tell();
  const auto agent = spawn_on<AdminAgent>(services.loop, std::vector<Services*>(), services);
  auto* const self = static_cast<AdminAgent*>(caf::actor_cast<caf::abstract_actor*>(agent));
  self->enter([&] {
    ask(
        self, services.amqp_definitions, amqp::OpenVhost{std::string(amqp::default_vhost)},
        [tell](const amqp::Defined&) { tell(); }, [](const caf::error&) {});  // The store has ended with its epoch.
  });
}

}  // namespace

template <class Handle>
void Node::add_shard_service(std::string name, const Handle& actor) {
  const auto& pinned = dynamic_cast<PinnedBase&>(*caf::actor_cast<caf::abstract_actor*>(actor));
  services_[pinned.loop().index().value]->shard_life.add_service(actor);
  guard_against_failure(std::move(name), actor);
}

void Node::spawn_shard_hosts() {
  std::vector<GroupCoordinator> groups;
  std::vector<TransactionCoordinator> transactions;
  std::vector<QueueHost> queues;
  std::vector<amqp::QueueServer> servers;
  for (auto& services : services_) {
    streams::serve_streams(*services);
    guard_against_failure("the queue host", queues.emplace_back(spawn_queue_host(*services)));
    guard_against_failure("the group coordinator", groups.emplace_back(spawn_group_dispatcher(*services)));
    guard_against_failure("the coordinator of transactions",
                          transactions.emplace_back(spawn_transaction_dispatcher(*services, services->coordinators)));
    guard_against_failure("the server of calls to coordinators", calls::spawn_coordinator_server(*services));
    services->delays = spawn_delays(*services);
    guard_against_failure("the queues of delayed messages", services->delays);
    guard_against_failure("the release of delayed messages", spawn_delay_release(*services));
    const caf::actor carrier = amqp::spawn_topic_carrier(*services);
    guard_against_failure("the carrier of amq.topic and streams", carrier);
    carriers_.push_back(carrier.address());
    if (calls::find_own_shard(*services))
      guard_against_failure("the server of queues", servers.emplace_back(amqp::spawn_queue_server(*services)));
  }
  for (auto& services : services_) {
    services->coordinators = groups;
    services->transaction_coordinators = transactions;
    services->queues = queues;
    if (calls::find_own_shard(*services))
      guard_against_failure("the opener of shards", amqp::spawn_shard_opener(*services, servers));
  }
  std::vector<LogServices*> all;
  for (auto& services : services_) all.push_back(services.get());
  tier::start_tiers(tier_environment_ ? *tier_environment_ : tier::real_environment(), all, groups,
                    [this](const caf::actor& tier) { guard_against_failure("the tier", tier); });
}

void Node::spawn_session_hosts() {
  std::vector<RetainedActor> fronts;
  std::vector<mqtt::ClientRegistry> clients;
  std::vector<mqtt::SessionProxy> proxies;
  for (auto& services : services_) {
    guard_against_failure("the store of retained messages", fronts.emplace_back(spawn_retained_front(*services)));
    services->share_link = mqtt::spawn_share_link(*services);
    guard_against_failure("the link to shared subscriptions", services->share_link);
    guard_against_failure("the registry of MQTT clients", clients.emplace_back(mqtt::spawn_client_registry(*services)));
    guard_against_failure("the server of remote MQTT sessions", mqtt::spawn_session_server(*services));
    guard_against_failure("the proxy for MQTT sessions", proxies.emplace_back(mqtt::spawn_session_proxy(*services)));
  }
  for (auto& services : services_) {
    const auto shard = find_retained_shard(*services);
    services->set_routing(services->routers, fronts[shard ? services->loop_of(*shard) : services->loop.index().value]);
    services->retained_fronts = fronts;
    services->clients = clients;
    services->proxies = proxies;
  }
}

void Node::spawn_cluster_services(std::optional<NodeId> former_host) {
  const auto unready_homes = std::make_shared<std::atomic<std::size_t>>(loops_.size());
  std::vector<OfferTaker> homes;
  for (auto& services : services_) {
    add_shard_service("the home of shared subscriptions",
                      homes.emplace_back(mqtt::spawn_share_home(*services, unready_homes)));
  }
  const auto pool = spawn_partition_pool(*services_.front());

  std::vector<Services*> all;
  for (auto& services : services_) all.push_back(services.get());
  const bool has_bindings =
      has_bridged_bindings(all.front()->amqp) ||
      std::ranges::count(start_.contents.amqp, DefinitionKind::amqp_binding, &Definition::kind) > 0;
  const auto amqp_reattachment = former_host ? std::make_shared<calls::Reattachment>(*former_host) : nullptr;
  const auto feed = amqp::spawn_definition_feed({all.begin(), all.end()}, amqp_reattachment);
  add_shard_service("the feed of AMQP definitions", feed);
  const auto bridge = amqp::spawn_topic_bridge(*all.front());
  all.front()->shard_life.add_service(bridge);
  const auto definitions = amqp::spawn_definitions({all.begin(), all.end()}, bridge, std::move(start_.contents.amqp),
                                                   {member::tenure_mark_in(start_.contents.whole)}, feed);
  add_shard_service("the store of AMQP definitions", definitions);
  add_shard_service("the pool of partitions for queues", pool);
  for (auto& services : services_) {
    services->partition_pool = pool;
    services->share_homes = homes;
    add_shard_service("the server of AMQP definitions", amqp::spawn_definition_server(*services));
  }
  all.front()->loop.post([&first = *all.front(), has_bindings, epoch = all.front()->shard_life.epoch()] {
    await_bindings(first, has_bindings, epoch);
  });

  for (auto& admin : admins_) admin->set_registry(caf::actor_cast<SchemaRegistry>(schema_registry_));
}

}  // namespace braid
