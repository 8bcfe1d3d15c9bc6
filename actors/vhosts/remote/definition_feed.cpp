// Braid, Apache-2.0.
//
// Brings each batch of definitions to the other nodes, and answers when all that are not fenced have applied it.
#include <cassert>
#include <map>

#include "actors/log/calls/channel.hpp"
#include "actors/vhosts/remote/frames.hpp"
#include "actors/vhosts/remote/spawn.hpp"
#include "model/portion.hpp"

namespace braid::amqp {

namespace {

class Feed final : public Pinned<DefinitionFeed::base> {
 public:
  Feed(caf::actor_config& config, Loop& loop, VhostServices& services,
       std::shared_ptr<calls::Reattachment> reattachment)
      : Pinned(config, loop), services_(services), reattachment_(std::move(reattachment)) {}
  const char* name() const override { return "definition-feed"; }

 protected:
  behavior_type make_behavior() override {
    calls::receive(*this, services_, kDefinitionReports, std::bind_front(&Feed::accepts, this),
                   std::bind_front(&Feed::take, this));
    services_.cluster_interest.watch(guard([this] { end_fenced(); }), services_.shard_life.epoch());
    return {[this](const AwaitReports& request) {
              leader_ = request.leader;
              reported_ = Promise<NodeReport>(this);
              auto later = reported_.later();
              await_reports();
              return later;
            },
            [this](const DefinitionsChanged& changed) {
              assert(!seen_.pending() && "a change is spread when every node has the one before");
              seen_ = Promise<DefinitionsSeen>(this);
              auto later = seen_.later();
              spread(changed);
              return later;
            }};
  }
  void on_exit() override {
    leader_ = nullptr;
    followers_.clear();
    Pinned::on_exit();
  }

 private:
  struct Follower {
    NodeReport report;
    std::optional<calls::Channel<DefinitionUpdate>>
        updates;  ///< From the end of its report on, unless it is this node's.
    bool has_snapshot = false;
    std::uint64_t awaited = 0;  ///< The batch that it has yet to confirm.
  };
  using Changes = std::shared_ptr<const DefinitionChanges>;

  bool is_over(const calls::ChannelEnds& ends) const { return calls::is_peer_over(services_, ends); }
  bool accepts(const calls::ChannelEnds& ends) const {
    return leader_ && services_.runs_services() && services_.cluster_interest.lives() &&
           ends.own_life == static_cast<std::uint64_t>(services_.service_host.epoch.value) && !is_over(ends);
  }

  static void append(NodeReport& whole, NodeReport& part) {
    const auto move_over = [](auto& to, auto& from) {
      std::ranges::move(std::exchange(from, {}), std::back_inserter(to));
    };
    move_over(whole.queues, part.queues);
    move_over(whole.exchanges, part.exchanges);
    move_over(whole.bindings, part.bindings);
    move_over(whole.bound_exchanges, part.bound_exchanges);
  }

  bool take(const calls::ChannelEnds& from, FollowerFrame& frame) {
    if (!followers_.contains(from)) end_fenced();  // The queues of its former incarnation go first.
    Follower& follower = followers_[from];
    if (reported_.pending()) append(follower.report, frame.part);
    if (frame.is_last_part) {
      if (reattachment_) reattachment_->note_report({from.peer, from.peer_life}, 1);
      if (from.peer.value == services_.settings.node_id) return true;
      follower.updates.emplace(services_, kDefinitionUpdates, from);
      // Those that report in time get the snapshot with which the store begins.
      if (!reported_.pending()) send(leader_, FollowerJoined{});
    }
    if (frame.applied == follower.awaited) follower.awaited = 0;
    answer_if_seen();
    return true;
  }

  void await_reports() {
    if (!reattachment_) return deliver_reports();
    wait_until([this] { return reattachment_->look(services_) == calls::Reattachment::Progress::all; },
               [this] { deliver_reports(); });
  }

  void deliver_reports() {
    end_fenced();
    NodeReport whole;
    for (auto& [ends, follower] : followers_) append(whole, follower.report);
    reported_.deliver(std::move(whole));
  }

  void spread(const DefinitionsChanged& changed) {
    assert(!reported_.pending() && "nothing is decided before the followers have reported");
    has_changes_ = ++batch_ > 1 && changed.changes && !changed.changes->empty();
    std::vector<calls::ChannelEnds> following, joining;
    for (auto& [ends, follower] : followers_) {
      if (!follower.updates || (!follower.has_snapshot && !changed.snapshot)) continue;
      (std::exchange(follower.has_snapshot, true) ? following : joining).push_back(ends);
      follower.awaited = batch_;
    }
    if (!following.empty()) send_from(0, changed.changes, following, batch_);
    if (!joining.empty()) send_from(0, changed.snapshot, joining, batch_);
    answer_if_seen();
  }

  void send_from(std::size_t first, const Changes& changes, const std::vector<calls::ChannelEnds>& to,
                 std::uint64_t batch) {
    constexpr std::size_t kChangesInFrame = 256;
    const std::size_t end = std::min(changes->size(), first + portion(kChangesInFrame));
    const DefinitionUpdate frame{
        {changes->begin() + static_cast<std::ptrdiff_t>(first), changes->begin() + static_cast<std::ptrdiff_t>(end)},
        end == changes->size() ? batch : 0};
    for (const calls::ChannelEnds& ends : to)
      if (const auto follower = followers_.find(ends); follower != followers_.end())
        follower->second.updates->send(frame);
    if (end < changes->size()) loop().post(guard([=, this] { send_from(end, changes, to, batch); }));
  }

  void answer_if_seen() {
    if (has_changes_ && reattachment_ && reattachment_->may_former_serve(services_)) return;
    if (std::ranges::none_of(followers_, [](const auto& each) { return each.second.awaited != 0; })) seen_.deliver({});
  }

  void end_fenced() {
    std::erase_if(followers_, [this](const auto& each) {
      if (!is_over(each.first)) return false;
      if (!reported_.pending()) send(leader_, FollowerFenced{each.first.peer});
      return true;
    });
    answer_if_seen();
  }

  VhostServices& services_;
  const std::shared_ptr<calls::Reattachment> reattachment_;
  DefinitionsLeader leader_;
  std::map<calls::ChannelEnds, Follower> followers_;
  Promise<NodeReport> reported_;
  std::uint64_t batch_ = 0;
  bool has_changes_ = false;       ///< The last batch has, and is not the one with which the store begins.
  Promise<DefinitionsSeen> seen_;  ///< The store has one batch under way at a time.
};

}  // namespace

DefinitionFeed spawn_definition_feed(const std::vector<VhostServices*>& services,
                                     std::shared_ptr<calls::Reattachment> reattachment) {
  VhostServices& own = *services[services.front()->loop_of(kDefinitionShard)];
  return spawn_on<Feed>(own.loop, own, std::move(reattachment));
}

}  // namespace braid::amqp
