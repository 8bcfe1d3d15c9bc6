// Braid, Apache-2.0.
//
// A node's end, in order. It serves until other nodes lead its shards, and until groups have had notice.
#include "actors/admin/admin_agent.hpp"
#include "actors/core/listener.hpp"
#include "actors/extensions/node_extensions.hpp"
#include "actors/log/calls/channel.hpp"
#include "actors/log/health/node_health.hpp"
#include "actors/node/node.hpp"
#include "actors/queues/host.hpp"
#include "actors/tls/acceptor.hpp"
#include "actors/topic_bridge/carrier.hpp"
#include "actors/transactions/dispatcher.hpp"
#include "cluster/catalog_service.hpp"
#include "cluster/shards/lane.hpp"

namespace braid {
namespace {

constexpr std::int64_t kDrainSessionsMs = 5000, kCloseCatalogMs = 10000, kDrainPartitionsMs = 10000,
                       kCloseJournalsMs = 30000;
constexpr std::int64_t kGiveUpLoansMs = 1500, kFinishOwnWorkMs = 2000;
constexpr std::int64_t kStandstillMs = 200, kNoticeMs = 500, kLastCallMs = 2000;
/// A session may wait for a shard whose other replicas have stopped. It has promised nothing that depends on that.
constexpr std::int64_t kStandstillOfFollowerMs = 3000;

/// Sessions that have answers to give, or a will to store, end behind their commits. When for a while no loop has had a
/// session end or anything to commit, those that are left wait for their peers.
struct SessionsEnding {
  std::atomic<std::size_t> loops_with_sessions;
  std::atomic<std::int64_t> moved_at_ms;
  std::atomic<bool> hurries = false;  ///< Shards have no leader until it has restarted, or it can commit nothing.
};

void await_standstill(Services& services, const std::shared_ptr<SessionsEnding>& ending,
                      const std::function<void()>& then) {
  const auto left_ms = [&services, ending] {
    return ending->moved_at_ms + (ending->hurries ? kStandstillMs : kStandstillOfFollowerMs) - services.loop.now_ms();
  };
  const auto is_over = [&services, ending, left_ms, before = services.sessions.all().size()]() mutable {
    // Without a lease the sessions answer nothing, whatever is committed.
    const bool commits = services.lane && services.lane->leads_any() && services.lane->tail_bytes > 0 &&
                         services.cluster_interest.leased_snapshot();
    const std::size_t sessions = services.sessions.all().size();
    if (sessions < std::exchange(before, sessions) || commits) ending->moved_at_ms = services.loop.now_ms();
    return ending->loops_with_sessions == 0 || left_ms() <= 0;
  };
  const auto go_on = [=, &services, check = is_over]() mutable {
    check() ? then() : await_standstill(services, ending, then);
  };
  services.loop.when(is_over, go_on, left_ms());
}

/// A request of the admin port may take a minute, or wait for the very node that comes behind this one. Its session
/// says so when it is told to end a second time.
void make_last_call(Services& services) {
  for (const auto& [id, entry] : services.sessions.all())
    if (!entry.client) caf::anon_send(entry.session, DrainSession{});
}

/// Whether some shard would have a majority without this node.
bool can_others_lead(const cluster::MemberStatus& status) {
  if (!status.default_set) return false;
  const std::set<NodeId>& voters = status.default_set->copies;
  const auto is_other = [&](NodeId node) { return status.replica.peers.contains(node); };
  return !status.loans->apart.empty() || 2 * std::ranges::count_if(voters, is_other) > std::ssize(voters);
}

/// Its member has told the balancer (MemberRequests::hurry), or has stopped, since the catalog has no leader. Who is
/// left behind takes them without being handed them.
bool awaits_hand_over(Services& services) {
  const auto status = services.member->status();
  const bool is_heard = status && status->replica.phase == cluster::Phase::member && status->reaches_majority() &&
                        status->follows_majority() && can_others_lead(*status);
  return is_heard && services.lane && !services.lane->has_ending() && services.lane->leads_any();
}

/// The member of a node that stops closes its links as soon as the catalog has no leader. Nothing can be committed from
/// then on, which the replicas would take seconds to notice.
void stop_replicas_without_links(Services& services, std::atomic<bool>& cannot_commit) {
  if (!services.lane || !services.lane->leads_any()) return;
  const auto has_no_links = [&services] {
    const auto status = services.member->status();
    return status && status->replica.phase == cluster::Phase::stopped && status->default_set &&
           status->default_set->copies.size() > 1;
  };
  services.loop.when(has_no_links, [&] {
    if (!services.lane->leads_any()) return;
    cannot_commit = true;
    services.lane->stop();
  });
}

/// Members of groups can only be told that their coordinator goes when they ask something (kafka::Access), as those do
/// that are reading, or whose partition has just moved. The node serves meanwhile, unless it can commit nothing.
void await_group_members(Services& services, const std::atomic<bool>& cannot_commit,
                         const std::function<void()>& then) {
  services.loop.when([&] { return cannot_commit || services.metrics.kafka_connections == 0; }, then, kNoticeMs);
}

/// A session that is ending makes one request after the other, so this goes on until the node has stopped.
void abandon_unserved_connections(Services& services) {
  if (services.proxies.empty() || !calls::find_own_shard(services)) return;
  amqp::abandon_sessions_unless_served(services.queue_proxy);
  mqtt::abandon_connections_unless_served(services.proxies[services.loop.index().value]);
  const auto has_more = [&services] {
    return amqp::has_unserved_requests(services.queue_proxy) ||
           mqtt::has_unserved_connections(services.proxies[services.loop.index().value]);
  };
  services.loop.when(has_more, [&services] { abandon_unserved_connections(services); });
}

/// The shards' leaders would publish the will of a client whose DISCONNECT it has not heard of, and deliver again what
/// an AMQP client has acknowledged.
void await_settled_connections(Services& services, std::int64_t limit_ms, const std::function<void()>& then) {
  const bool has_own = !services.proxies.empty() && calls::find_own_shard(services);
  if (!has_own) return then();
  const auto is_settled = [&services] {
    const bool are_queues_settled = amqp::await_settlements(services.queue_proxy);
    return mqtt::await_settlements(services.proxies[services.loop.index().value]) && are_queues_settled;
  };
  services.loop.when(is_settled, then, limit_ms);
}

}  // namespace

std::function<void(Terminator::Done)> Node::everywhere(std::function<void(Services&, std::function<void()>)> work) {
  return [this, &home = *loops_.front(), work = std::move(work)](Terminator::Done finished) {
    auto left = std::make_shared<std::size_t>(loops_.size());
    for (std::size_t i = 0; i < loops_.size(); ++i)
      loops_[i]->post([this, i, &home, work, left, finished] {
        work(*services_[i], [&home, left, finished] {
          home.post([left, finished] {
            if (--*left == 0) finished();
          });
        });
      });
  };
}

void Node::stop(std::function<void(bool)> done) {
  services_.front()->health->stops();
  Loop& home = *loops_.front();
  terminator_ = std::make_unique<Terminator>(home);
  terminator_->add("hand over partition leadership", 2 * kGiveUpLoansMs,
                   everywhere([this](Services& services, std::function<void()> finished) {
                     stop_replicas_without_links(services, cannot_commit_);
                     services.loop.when([&services] { return !awaits_hand_over(services); }, std::move(finished),
                                        kGiveUpLoansMs);
                   }));
  if (services_.front()->is_replicated())
    terminator_->add("notify groups", kDrainSessionsMs,
                     everywhere([this](Services& services, std::function<void()> finished) {
                       await_group_members(services, cannot_commit_, finished);
                     }));
  terminator_->add("stop accepting", 1000, everywhere([this](Services& services, std::function<void()> finished) {
                     for (auto& listener : listeners_[services.loop.index().value])
                       caf::anon_send(listener, StopListening{});
                     if (certificates_) acceptors_[services.loop.index().value]->stop_accepting();
                     has_stopped_accepting_ = true;
                     services.shard_life.drop_waiting_work();
                     if (extensions_) extensions_->stop(services.loop.index().value);
                     doors_[services.loop.index().value]->audit().flush();
                     finished();
                   }));
  const auto ending = std::make_shared<SessionsEnding>();
  ending->loops_with_sessions = loops_.size();
  terminator_->add("finish sessions", kDrainSessionsMs,
                   everywhere([this, ending](Services& services, std::function<void()> finished) {
                     services.loop.after(kLastCallMs, [&services] { make_last_call(services); });
                     services.loop.after(kLastCallMs, [&services] { abandon_unserved_connections(services); });
                     if (!services.is_replicated()) return services.sessions.drain(std::move(finished));
                     if (cannot_commit_ || (services.lane && services.lane->leads_any())) ending->hurries = true;
                     services.sessions.drain([ending] { --ending->loops_with_sessions; });
                     ending->moved_at_ms = services.loop.now_ms();
                     await_standstill(services, ending, [&services, finished] {
                       make_last_call(services);
                       finished();
                     });
                   }));
  terminator_->add(
      "settle connections", kDrainSessionsMs, everywhere([this](Services& services, std::function<void()> finished) {
        constexpr std::int64_t settle_ms = 1000;
        if (cannot_commit_ || services.cluster_interest.is_cut_off()) return finished();
        // The last releases may still be in the proxy's mailbox.
        services.loop.after(0, [&services, finished] { await_settled_connections(services, settle_ms, finished); });
      }));
  const bool is_alone = has_journals() && !services_.front()->is_replicated();
  if (is_alone) {
    terminator_->add(
        "finish markers", kDrainPartitionsMs, everywhere([](Services& services, const std::function<void()>& finished) {
          drain_transactions(services.loop, services.transaction_coordinators[services.loop.index().value], finished);
        }));
    terminator_->add("finish amq.topic and streams", kDrainPartitionsMs,
                     everywhere([this](Services& services, const std::function<void()>& finished) {
                       amqp::drain_topic_carrier(carriers_[services.loop.index().value], finished);
                     }));
  } else if (has_journals()) {
    terminator_->add("finish markers, dead letters and streams", 2 * kFinishOwnWorkMs,
                     everywhere([this](Services& services, const std::function<void()>& finished) {
                       runners_[services.loop.index().value].begin_draining(kFinishOwnWorkMs, finished);
                     }));
    terminator_->add("settle queues and groups", 2 * kFinishOwnWorkMs,
                     everywhere([this](Services& services, const std::function<void()>& finished) {
                       runners_[services.loop.index().value].refuse_requests(kFinishOwnWorkMs, finished);
                     }));
  }
  terminator_->add("close the catalog", kCloseCatalogMs, [this, &home](Terminator::Done finished) {
    start_.link->set_routing(nullptr);  // It applies no more changes, so nobody is to wait for it.
    const auto agent = spawn_on<AdminAgent>(home, std::vector<Services*>(), *services_.front());
    auto* const self = static_cast<AdminAgent*>(caf::actor_cast<caf::abstract_actor*>(agent));
    self->enter([&] {
      ask(
          self, services_.front()->catalog, CloseCatalog{}, [finished](const CatalogClosed&) { finished(); },
          [finished](const caf::error&) { finished(); });
    });
  });
  if (!has_journals()) return terminator_->run(std::move(done));
  if (is_alone)
    terminator_->add("settle queues", kDrainPartitionsMs,
                     everywhere([](Services& services, std::function<void()> finished) {
                       drain_queues(services, std::move(finished));
                     }));
  terminator_->add("finish appends", kDrainPartitionsMs,
                   everywhere([](Services& services, std::function<void()> finished) {
                     services.drain_partitions(std::move(finished));
                   }));
  terminator_->add("stop the replicas", kDrainPartitionsMs,
                   everywhere([](Services& services, std::function<void()> finished) {
                     if (services.lane) services.lane->stop();
                     finished();
                   }));
  terminator_->add("close journals", kCloseJournalsMs,
                   everywhere([](Services& services, std::function<void()> finished) {
                     auto left = std::make_shared<std::size_t>(1);
                     auto one_less = [left, finished] {
                       if (--*left == 0) finished();
                     };
                     for (auto* journal : services.journals) {
                       ++*left;
                       journal->close([one_less](Errc) { one_less(); });
                     }
                     one_less();
                   }));
  terminator_->run(std::move(done));
}

}  // namespace braid
