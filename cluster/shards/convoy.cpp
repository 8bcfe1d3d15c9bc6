// Braid, Apache-2.0.
#include "cluster/shards/convoy.hpp"

#include "cluster/shards/lane.hpp"
#include "model/portion.hpp"

namespace braid::cluster {
namespace {

constexpr std::size_t step_bytes = 1 << 20;
/// For a shard whose window is full.
constexpr std::uint32_t most_waited_ticks = 3;
/// However many shards come and go, it moves for half of the time beyond that.
constexpr std::uint32_t most_held_ticks = 6;
/// Shards that fetch the rest of their logs, each with a megabyte on its way at most.
constexpr std::ptrdiff_t most_finishing = 16;

}  // namespace

Convoy::Convoy(Lane& lane, NodeId node) : lane_(lane), node_(node), merge_(lane.loop()) {}

void Convoy::load_later(ShardReplica& replica, const raft::LoadRequest& request, std::uint64_t number) {
  std::erase(expected_, &replica);
  loads_.push_back({&replica, request, number});
}

void Convoy::copy(ShardReplica& replica, const std::shared_ptr<JointOffer>& offer, std::span<const LogRange> logs) {
  offer->part = merge_.add(replica.log().journal(), logs);
  copies_.push_back({&replica, offer});
}

void Convoy::tick() {
  if (++waited_ticks_ >= most_waited_ticks) expected_.clear();
  held_ticks_ = is_held_ ? held_ticks_ + 1 : held_ticks_ - (held_ticks_ > 0);
}

void Convoy::end_turn() {
  std::erase_if(copies_, [](const Copy& it) { return it.offer.expired(); });
  const bool may_merge = !is_merging_ && send_pieces() && merge_.has_more();
  send_a_last_piece();
  is_held_ = (may_merge || !loads_.empty()) && held_ticks_ < most_held_ticks && lane_.is_any_about_to_join(node_);
  if (is_held_) return;
  step_through_history();
  if (may_merge) step_through_queues();
}

void Convoy::step_through_history() {
  std::erase_if(expected_, [this](const ShardReplica* it) { return !it->has_history_for(node_); });
  if (loads_.empty() || !expected_.empty()) return;
  waited_ticks_ = 0;
  const std::uint64_t first = std::ranges::min(loads_, {}, &Load::number).number;
  const auto is_in_step = [first](const raft::SharedBody& body) {
    return body.number == first ||
           (body.number > first && body.number - first + body.bytes.size() <= portion(step_bytes, 4096));
  };
  for (const Load& load : std::exchange(loads_, {})) {
    expected_.push_back(load.replica);
    load.replica->load(load.request, is_in_step);
  }
  lane_.loop().post([this] { lane_.schedule(); });
}

bool Convoy::send_pieces() {
  const auto has_piece = [](const JointOffer& it) { return it.part && !it.part->entries.empty(); };
  for (const Copy& each : copies_)
    if (const auto offer = each.offer.lock(); has_piece(*offer) && !offer->is_next_wanted) return false;
  for (const Copy& each : copies_) {
    const auto offer = each.offer.lock();
    if (has_piece(*offer)) each.replica->send_joint_piece(*offer);
    if (offer->part && offer->part->open_logs == 0) offer->part.reset();
  }
  return true;
}

/// One in a parcel: the follower looks at all logs of the shard then.
void Convoy::send_a_last_piece() {
  if (std::ranges::count_if(copies_, [](const Copy& it) { return it.offer.lock()->sent.is_last; }) >= most_finishing)
    return;
  for (const Copy& each : copies_)
    if (const auto offer = each.offer.lock(); !offer->part && offer->is_next_wanted) {
      each.replica->send_joint_piece(*offer);
      return lane_.loop().post([this] { lane_.schedule(); });
    }
}

void Convoy::step_through_queues() {
  is_merging_ = true;
  // Of other copies eight pieces are on their way at once.
  const std::size_t most_bytes =
      std::min<std::size_t>(8 * lane_.copy_pace.piece_bytes(lane_.loop().now_us()), 4 * step_bytes);
  merge_.step(most_bytes, [this](std::size_t bytes) {
    const auto go_on = [this] {
      is_merging_ = false;
      lane_.schedule();
    };
    if (std::ranges::any_of(copies_, [this](const Copy& it) { return it.replica->waits_for_copy_at(node_); }))
      return go_on();
    const std::int64_t delay_ms =
        lane_.copy_pace.delay_ms(bytes, lane_.order().copy_bytes_per_second, lane_.loop().now_us());
    delay_ms == 0 ? go_on() : void(lane_.loop().after(delay_ms, go_on));
  });
}

}  // namespace braid::cluster
