// Braid, Apache-2.0.
//
// Keeps the definitions of a node's loops equal to the service host's, and tells a new service host those that only
// this node can know.
#include "actors/log/partition/interface.hpp"
#include "actors/vhosts/dead_letters/router.hpp"
#include "actors/vhosts/definitions/policy.hpp"
#include "actors/vhosts/definitions/stored.hpp"
#include "actors/vhosts/remote/frames.hpp"
#include "actors/vhosts/remote/spawn.hpp"
#include "model/portion.hpp"
#include "model/usage/ledger.hpp"

namespace braid::amqp {

namespace {

class DefinitionFollower final : public Pinned<WakeTarget::base> {
 public:
  DefinitionFollower(caf::actor_config& config, Loop& loop, VhostServices& services,
                     std::vector<DefinitionReplica> replicas, std::vector<QueueListener> listeners)
      : Pinned(config, loop),
        services_(services),
        replicas_(std::move(replicas)),
        listeners_(std::move(listeners)),
        memory_(services.budget, MemoryOf::queues) {}
  const char* name() const override { return "definition-follower"; }

 protected:
  behavior_type make_behavior() override {
    calls::receive(
        *this, services_, kDefinitionUpdates,
        [this](const calls::ChannelEnds& ends) { return channel_ && channel_->ends() == ends; },
        [this](const calls::ChannelEnds&, DefinitionUpdate& update) { return take(update); });
    listen_to(services_.local_queues, listeners_.front());
    services_.cluster_interest.watch(guard([this] { follow_cluster(); }));
    follow_cluster();
    return {[](const Wake&) {}};
  }
  void on_exit() override {
    channel_.reset();
    Pinned::on_exit();
  }

 private:
  void listen_to(const QueueHost& host, const QueueListener& listener) {
    ask(
        this, host, ListenToQueues{QueueOwner::amqp, listener}, [](const QueuesDescribed&) {},
        [](const caf::error&) {});
  }

  void follow_cluster() {
    // On a single node the store of definitions does this.
    if (services_.is_replicated() && !std::exchange(is_listening_, true))
      for (std::size_t i = 0; i < listeners_.size(); ++i) listen_to(services_.queues[i], listeners_[i]);
    const std::uint64_t own = services_.cluster_interest.own_life();
    // The other nodes have taken its local queues for gone.
    if (const std::uint64_t before = std::exchange(incarnation_, own); before != 0 && before != own)
      send(services_.local_queues, DeleteQueuesNamed{});
    if (services_.shard_life.is_here()) memory_.set(0);
    const auto ends = calls::find_ends_to_services(services_, kDefinitionShard);
    if (ends == (channel_ ? std::optional(channel_->ends()) : std::nullopt)) return;
    ++channel_number_;
    channel_.reset();
    updates_.clear();
    if (!ends) return;
    channel_.emplace(services_, kDefinitionReports, *ends);
    ask(
        this, services_.local_queues, DescribeQueues{},
        [this, channel = channel_number_](const QueuesDescribed& described) {
          if (channel == channel_number_) report(described);
        },
        [](const caf::error&) {});
  }

  void report(const QueuesDescribed& described) {
    constexpr std::size_t kReportedInFrame = 256;
    NodeReport whole{described.queues};
    reported_.clear();
    for (const QueueDescription& queue : whole.queues) reported_.emplace_back(queue.queue, queue.name);
    if (services_.follower->synced_incarnation == incarnation_)
      add_transient_definitions(services_.amqp, NodeId{services_.settings.node_id}, whole);
    const auto send_all = [&](auto member) {
      FollowerFrame frame;
      for (auto& each : whole.*member) {
        (frame.part.*member).push_back(std::move(each));
        if ((frame.part.*member).size() == portion(kReportedInFrame)) channel_->send(std::exchange(frame, {}));
      }
      if (!(frame.part.*member).empty()) channel_->send(frame);
    };
    send_all(&NodeReport::queues);
    send_all(&NodeReport::exchanges);
    send_all(&NodeReport::bindings);
    send_all(&NodeReport::bound_exchanges);
    channel_->send(FollowerFrame{.is_last_part = true});
  }

  bool take(DefinitionUpdate& update) {
    if (!std::ranges::all_of(update.changes, [this](DefinitionChange& each) { return adapt(each); })) return false;
    updates_.push_back(std::move(update));
    apply_next();
    return true;
  }

  /// Returns false if the change is malformed.
  bool adapt(DefinitionChange& change) {
    if (auto* added = std::get_if<AddQueue>(&change.what)) {
      if (shard_of(added->place.queue).value >= services_.shard_homes.size()) return false;
      added->place.loop = services_.host_number_of(added->place.queue);
      share(added->place.rules);
      if (auto& charge = added->place.charge)
        charge = std::make_shared<usage::Charge>(services_.usage->owner_of(charge->owner()->key),
                                                 usage::Resource::queues, 0);
    } else if (auto* changed = std::get_if<SetQueueRules>(&change.what)) {
      share(changed->rules);
    } else if (auto* policy = std::get_if<DefinePolicy>(&change.what)) {
      policy->definition = policy->definition.compact();
    }
    return true;
  }

  /// Most queues have the rules of a few policies.
  void share(std::shared_ptr<const PolicyRules>& rules) {
    constexpr std::size_t kMostSharedRules = 16;
    if (!rules) return;
    const auto equal = std::ranges::find_if(shared_rules_, [&](const auto& each) { return *each == *rules; });
    if (equal != shared_rules_.end()) return void(rules = *equal);
    if (shared_rules_.size() == kMostSharedRules) shared_rules_.pop_front();
    shared_rules_.push_back(rules);
  }

  void apply_next() {
    if (applying_ > 0 || updates_.empty()) return;
    DefinitionUpdate update = std::move(updates_.front());
    updates_.pop_front();
    const bool replaces =
        !update.changes.empty() && std::holds_alternative<FinishReplacement>(update.changes.back().what);
    const DefinitionsChanged changed{std::make_shared<const DefinitionChanges>(
        std::make_move_iterator(update.changes.begin()), std::make_move_iterator(update.changes.end()))};
    const auto applied = [this, replaces, batch = update.batch, channel = channel_number_](const DefinitionsSeen&) {
      if (--applying_ > 0) return;
      if (channel == channel_number_ && batch != 0) confirm(batch, replaces);
      apply_next();
    };
    applying_ = replicas_.size();
    for (const DefinitionReplica& replica : replicas_) ask(this, replica, changed, applied, [](const caf::error&) {});
  }

  void confirm(std::uint64_t batch, bool was_snapshot) {
    channel_->send(FollowerFrame{.applied = batch});
    std::size_t bytes = 0;
    services_.amqp.for_each([&](const VhostView& view) { bytes += view.memory_bytes(); });
    memory_.set(bytes * services_.loops);
    if (!was_snapshot) return;
    services_.follower->synced_incarnation = incarnation_;
    // A queue's virtual host may have gone, or its name may be another's.
    for (const auto& [queue, whole_name] : std::exchange(reported_, {})) {
      const auto name = parse_host_name(whole_name);
      const auto view = name ? services_.amqp.find(name->vhost) : nullptr;
      const QueuePlace* const place = view ? view->find_queue(name->queue) : nullptr;
      if (!place || place->queue != queue) tell_from_outside(services_.local_queues, DeleteQueue{queue});
    }
  }

  VhostServices& services_;
  const std::vector<DefinitionReplica> replicas_;  ///< By loop.
  const std::vector<QueueListener> listeners_;     ///< By loop.
  bool is_listening_ = false;
  std::uint64_t incarnation_ = 0;
  std::optional<calls::Channel<FollowerFrame>> channel_;
  std::uint64_t channel_number_ = 0;
  std::vector<std::pair<QueueId, std::string>> reported_;  ///< Local queues, until the snapshot has come.
  std::deque<DefinitionUpdate> updates_;
  std::size_t applying_ = 0;  ///< Loops that have yet to apply the current one.
  std::deque<std::shared_ptr<const PolicyRules>> shared_rules_;
  DefinedMemory memory_;
};

}  // namespace

caf::actor spawn_definition_follower(const std::vector<VhostServices*>& services) {
  std::vector<DefinitionReplica> replicas;
  std::vector<QueueListener> listeners;
  for (VhostServices* each : services) {
    replicas.push_back(spawn_definition_replica(each->loop, each->amqp, [each] { return each->shard_life.is_here(); }));
    listeners.push_back(spawn_dead_letter_router(*each));
  }
  VhostServices& own = *services[services.front()->loop_of(kDefinitionShard)];
  return caf::actor_cast<caf::actor>(
      spawn_on<DefinitionFollower>(own.loop, own, std::move(replicas), std::move(listeners)));
}

}  // namespace braid::amqp
