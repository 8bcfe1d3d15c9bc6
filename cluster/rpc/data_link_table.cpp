// Braid, Apache-2.0.
#include "cluster/rpc/data_link_table.hpp"

#include <algorithm>

namespace braid::cluster {
namespace {

/// A pulse that misses a younger link may have been sent before the peer had it.
constexpr std::uint64_t kSettledAfterTicks = 5;

}  // namespace

bool DataLinkTable::follow_own_loops() {
  const auto count = static_cast<std::uint16_t>(is_stopped_ ? 0 : loops_.count());
  if (count == own_loops_) return false;
  for (auto& [node, peer] : peers_) close_links(node, peer);
  own_loops_ = count;
  return true;
}

void DataLinkTable::hear_pulse(const NodeCard& peer, const Pulse& pulse) {
  Peer& known = peers_[peer.replica.node];
  if (known.start_nonce != peer.mark.nonce || pulse.loops == 0) close_links(peer.replica.node, known);
  known.start_nonce = peer.mark.nonce;
  known.loops = pulse.loops;
  // The peer has lost its end, and this one may not notice before it sends something.
  for (const std::uint16_t number : pulse.missing_data_links)
    if (const auto link = known.links.find(number);
        link != known.links.end() && ticks_ >= link->second.at_tick + kSettledAfterTicks)
      link->second.state->is_closed = true;
}

void DataLinkTable::tick(const std::vector<NodeId>& connected) {
  ++ticks_;
  for (auto& [node, peer] : peers_) {
    if (std::ranges::count(connected, node) == 0)
      close_links(node, peer);
    else
      peer.ticks_without_progress = missing(node).empty() ? 0 : peer.ticks_without_progress + 1;
  }
}

std::vector<std::uint16_t> DataLinkTable::missing(NodeId peer) const {
  std::vector<std::uint16_t> numbers;
  const auto known = peers_.find(peer);
  if (known == peers_.end() || known->second.loops == 0 || own_loops_ == 0) return numbers;
  const auto& links = known->second.links;
  for (std::uint16_t number = 0; number < std::max(own_loops_, known->second.loops); ++number)
    if (const auto link = links.find(number); link == links.end() || link->second.state->is_closed)
      numbers.push_back(number);
  return numbers;
}

bool DataLinkTable::is_stuck(NodeId peer) const {
  const auto known = peers_.find(peer);
  return known != peers_.end() && known->second.ticks_without_progress >= kStuckAfterTicks;
}

bool DataLinkTable::admits(const NodeCard& peer) const {
  const auto known = peers_.find(peer.replica.node);
  return own_loops_ != 0 && known != peers_.end() && known->second.start_nonce == peer.mark.nonce;
}

void DataLinkTable::hand_over(const NodeCard& peer, std::uint16_t number, std::unique_ptr<DetachedStream> stream) {
  if (!stream || !admits(peer)) return;
  const NodeId node = peer.replica.node;
  const auto state = std::make_shared<DataLinkState>();
  state->stream = std::move(stream);
  state->have_shards_written = have_shards_written_;
  Peer& known = peers_.at(node);
  known.links[number] = {state, ticks_};
  known.ticks_without_progress = 0;
  loops_.post(number % own_loops_,
              [node, number, weak = std::weak_ptr(state)](LoopLinks& links) { links.attach(node, number, weak); });
}

void DataLinkTable::forget(NodeId peer) {
  if (const auto known = peers_.find(peer); known != peers_.end()) close_links(peer, known->second);
}

void DataLinkTable::stop() {
  is_stopped_ = true;
  follow_own_loops();
}

void DataLinkTable::close_links(NodeId node, Peer& peer) {
  peer.ticks_without_progress = 0;
  if (std::exchange(peer.links, {}).empty()) return;
  for (std::size_t loop = 0; loop < own_loops_; ++loop)
    loops_.post(loop, [node](LoopLinks& links) { links.forget(node); });
}

}  // namespace braid::cluster
