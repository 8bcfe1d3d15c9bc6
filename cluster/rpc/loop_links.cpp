// Braid, Apache-2.0.
#include "cluster/rpc/loop_links.hpp"

#include "cluster/rpc/frame_reader.hpp"
#include "cluster/rpc/link.hpp"
#include "cluster/rpc/overtaking.hpp"
#include "cluster/shards/outbox.hpp"
#include "runtime/log.hpp"

namespace braid::cluster {
namespace {

bool is_acceptance(const ShardMessage& message) {
  const auto* frame = std::get_if<RaftFrame>(&message.body);
  return frame && std::holds_alternative<raft::AppendAccepted>(frame->payload);
}

}  // namespace

class LoopLinks::Connection final : StreamHandler {
 public:
  Connection(LoopLinks& owner, NodeId peer, std::unique_ptr<Stream> stream, const std::shared_ptr<DataLinkState>& state)
      : owner_(owner),
        peer_(peer),
        stream_(std::move(stream)),
        state_(state),
        have_shards_written_(state->have_shards_written) {
    stream_->start(*this);
  }
  Connection(const Connection&) = delete;
  Connection& operator=(const Connection&) = delete;
  virtual ~Connection() { note_closed(); }

  bool is_open() const { return is_open_; }

  void send(Parcel parcel) {
    note_acceptances(parcel);
    if (stream_->unsent_bytes() <= max_unsent_bulk_bytes) stream_->write(encode_frame({0, std::move(parcel)}));
    awaits_answer_ = true;
    owes_answer_ = false;
  }

  /// Returns whether it needs another tick.
  bool tick() {
    if (std::exchange(owes_answer_, false)) stream_->write(encode_frame({0, Pulse{}}));
    if (awaits_answer_ && ++silent_ticks_ > kMostSilentTicks) note_closed();
    return awaits_answer_;
  }

 private:
  void on_read(ReceiveBuffer& received) override {
    awaits_answer_ = false;
    silent_ticks_ = 0;
    while (is_open_) {
      auto next = take_frame(received, max_bulk_frame_bytes);
      if (!next) return close(next.error());
      if (!*next) break;
      if (std::holds_alternative<Pulse>((*next)->body)) continue;
      auto* parcel = std::get_if<Parcel>(&(*next)->body);
      // The node that has dialled may refuse the link when this end has admitted it already.
      if (std::holds_alternative<Refusal>((*next)->body)) return close();
      if (!parcel) return close("it sent a frame out of turn");
      owes_answer_ = true;
      note_acceptances(*parcel);
      owner_.receive_(peer_, std::move(*parcel));
    }
    owes_answer_ |= !received.empty();  // A long frame takes its time.
    if (owes_answer_) owner_.tick_later();
  }

  void on_drained() override {}
  void on_closed(CloseReason) override { close(); }

  void close(const std::string& problem = {}) {
    if (!problem.empty())
      BRAID_LOG_LIMITED(warning, "cluster", {{"node", peer_.value}}, "a data link is closed: {}", problem);
    stream_->abort();
    note_closed();
    owner_.tick_later();
  }

  void note_closed() {
    is_open_ = false;
    if (const auto state = state_.lock()) state->is_closed = true;
  }

  void note_acceptances(const Parcel& parcel) const {
    if (!have_shards_written_->load(std::memory_order_relaxed) && std::ranges::any_of(parcel.messages, is_acceptance))
      *have_shards_written_ = true;
  }

  LoopLinks& owner_;
  const NodeId peer_;
  const std::unique_ptr<Stream> stream_;
  const std::weak_ptr<DataLinkState> state_;
  const std::shared_ptr<std::atomic<bool>> have_shards_written_;
  std::int64_t silent_ticks_ = 0;
  bool is_open_ = true, awaits_answer_ = false, owes_answer_ = false;
};

LoopLinks::LoopLinks(Loop& loop, std::size_t index, TakeParcel send_control, TakeParcel receive)
    : loop_(loop),
      index_(static_cast<std::uint16_t>(index)),
      send_control_(std::move(send_control)),
      receive_(std::move(receive)) {}

LoopLinks::~LoopLinks() = default;

void LoopLinks::send(NodeId to, Parcel parcel) {
  for (Parcel& ahead : take_overtaking(parcel)) send_control_(to, std::move(ahead));
  if (parcel.messages.empty()) return;
  tick_later();
  Peer& peer = peers_[to];
  if (const auto own = peer.connections.find(index_); own != peer.connections.end() && own->second->is_open())
    return own->second->send(std::move(parcel));
  drop_expired(peer);
  if (peer.waiting_bytes > max_unsent_bulk_bytes) return;
  const std::size_t bytes = bytes_of(parcel);
  peer.waiting.push_back({std::move(parcel), bytes, loop_.now_ms()});
  peer.waiting_bytes += bytes;
}

void LoopLinks::attach(NodeId peer, std::uint16_t number, const std::weak_ptr<DataLinkState>& state) {
  const auto held = state.lock();
  if (!held) return;
  auto stream = std::exchange(held->stream, nullptr)->attach(loop_);
  held->is_closed = !stream;
  if (!stream) return;
  Peer& known = peers_[peer];
  const auto& connection = known.connections[number] =
      std::make_unique<Connection>(*this, peer, std::move(stream), held);
  if (number != index_) return;
  drop_expired(known);
  for (Waiting& each : std::exchange(known.waiting, {})) connection->send(std::move(each.parcel));
  known.waiting_bytes = 0;
  tick_later();
}

void LoopLinks::forget(NodeId peer) {
  peers_.erase(peer);
}

void LoopLinks::drop_expired(Peer& peer) const {
  for (; !peer.waiting.empty() && loop_.now_ms() - peer.waiting.front().since_ms > kLongestWaitMs;
       peer.waiting.pop_front())
    peer.waiting_bytes -= peer.waiting.front().bytes;
}

void LoopLinks::tick_later() {
  if (!std::exchange(is_ticking_, true)) loop_.after(kTickMs, [this] { tick(); });
}

void LoopLinks::tick() {
  is_ticking_ = false;
  for (auto& [node, peer] : peers_) {
    drop_expired(peer);
    if (!peer.waiting.empty()) tick_later();
    for (const auto& [number, connection] : peer.connections)
      if (connection->tick()) tick_later();
    std::erase_if(peer.connections, [](const auto& each) { return !each.second->is_open(); });
  }
}

}  // namespace braid::cluster
