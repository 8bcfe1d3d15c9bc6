// Braid, Apache-2.0.
//
// A node without a majority keeps the connections of MQTT and AMQP, and promises nothing. The data node puts off the
// start that ends its term (actors/member/member.cpp), and is until then to all who come an entrance without a data
// node. Its residents are not ended: their writes are refused, also by lanes that still lead
// (ShardReplica::takes_changes), nobody new reaches them, and those that work outside the cluster are stopped.
//
// A node whose disk hangs cannot start anew either, nor one that is no member any more. It does the same, but that it
// keeps nobody.
#include "actors/core/connected_client.hpp"
#include "actors/extensions/node_extensions.hpp"
#include "actors/node/node.hpp"
#include "actors/node/read_lease.hpp"
#include "actors/tier/archive.hpp"
#include "cluster/lacks_keepers.hpp"
#include "model/portion.hpp"
#include "runtime/log.hpp"
#include "runtime/post_ahead.hpp"

namespace braid {
namespace {

constexpr std::int64_t kLookForMajorityMs = 100;
constexpr std::size_t kStrandedAtOnce = 100;

/// Those with ids up to `last`: what they leave behind has later ones.
void strand_sessions(Services& services, caf::actor_id from, caf::actor_id last, const std::function<void()>& done) {
  const auto& all = services.sessions.all();
  for (std::size_t i = 0; i < portion(kStrandedAtOnce); ++i) {
    const auto next = all.lower_bound(from);  // anew each time, since the one before may have left the registry
    if (next == all.end() || next->first > last) return services.loop.post(done);
    from = next->first + 1;
    if (const SessionRegistry::Entry entry = next->second; !entry.client || !entry.client->strand())
      tell_from_outside(entry.session, DrainSession{});
  }
  services.loop.post([&services, from, last, done] { strand_sessions(services, from, last, done); });
}

}  // namespace

/// The member starts the node anew as soon as it reaches a majority, and may have missed that by a moment. Where it
/// cannot, the clients are better off at another node.
void Node::await_new_start(Services& services) {
  const auto status = start_.link->status();
  const bool keeps_clients = !status->cannot_start;
  if (!keeps_clients || (services.has_residents && !cluster::reaches_both_majorities(*status))) {
    log::warning(
        "cluster", "{}",
        keeps_clients
            ? "no quorum is reachable: this node is no longer the leader, and acknowledges nothing to its clients"
        : status->replica.phase == cluster::Phase::member
            ? "reading the catalog is taking too long: disconnecting clients"
            : "this node is currently not a cluster member: disconnecting clients");
    give_up_residents(services);
    for (const auto& each : services_)
      post_ahead(each->loop, [this, &its = *each, keeps_clients] {  // not within the lane's report
        give_up_residents(its);
        if (extensions_) extensions_->stop(its.loop.index().value);
        // What the lease has held back is not for a session that would still answer it.
        const auto read_on = [&view = views_[its.loop.index().value]] { view.strands_sessions = false; };
        if (const auto& all = its.sessions.all(); keeps_clients && !all.empty())
          return strand_sessions(its, 0, all.rbegin()->first, read_on);
        its.sessions.end_all();
        its.loop.post(read_on);
      });
  }
  if (keeps_clients) services.loop.after(kLookForMajorityMs, [this, &services] { await_new_start(services); });
}

void Node::open_read_leases() {
  for (const auto& each : services_) {
    auto& network = dynamic_cast<HoldingNetwork&>(each->loop.network());
    const auto promises = [&its = *each, &view = views_[each->loop.index().value]] {
      return its.has_residents || view.strands_sessions;
    };
    // A lane has heard of a successor before the catalog's answer comes.
    const auto is_deposed = [this, promises] { return promises() && has_lost_term_; };
    const auto followed_at_ms = [this, promises] {
      const std::int64_t at_ms = followed_at_ms_;
      return promises() && at_ms != INT64_MIN ? std::optional(at_ms) : std::nullopt;
    };
    read_leases_.push_back(std::make_unique<ReadLease>(each->loop, network, *start_.link, *each->read_barrier,
                                                       is_deposed, followed_at_ms));
  }
  review_read_leases();
}

void Node::review_read_leases() {
  for (std::size_t i = 0; i < read_leases_.size(); ++i) post_ahead(*loops_[i], [this, i] { read_leases_[i]->look(); });
}

/// The other loops are not woken for it: each looks before its lease ends.
void Node::renew_read_leases(std::size_t loop, std::int64_t followed_at_ms) {
  for (auto before = followed_at_ms_.load();
       !followed_at_ms_.compare_exchange_weak(before, std::max(before, followed_at_ms));) {
  }
  post_ahead(*loops_[loop], [this, loop] { read_leases_[loop]->look(); });
}

void Node::give_up_residents(Services& services) {
  if (!std::exchange(services.has_residents, false)) return;
  services.deposed_epoch = services.start_epoch;
  services.is_deposed = true;
  services.loop.post([&services] { services.cluster_interest.tell_watchers(); });
  views_[services.loop.index().value].strands_sessions = true;
  services.duty = cluster::Duty::catalog;
  services.data_elsewhere = views_[services.loop.index().value].facts.kafka().value_or(cluster::KafkaEndpoints{});
  services.clients_may_come.clear();
  if (services.archive) services.archive->stopping = true;
}

}  // namespace braid
