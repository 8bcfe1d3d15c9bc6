// Braid, Apache-2.0.
#include "actors/log/calls/channel.hpp"

#include "actors/log/calls/multiplexer.hpp"

namespace braid::calls {

std::optional<ShardId> find_own_shard(const LogServices& services) {
  for (ShardId shard{0}; shard.value < services.shard_logs.size(); ++shard.value)
    if (services.has(shard)) return shard;
  return std::nullopt;
}

std::optional<ChannelEnds> find_ends_to_services(LogServices& services, ShardId shard) {
  const std::uint64_t own = services.cluster_interest.own_life();
  const cluster::ServiceHost& host = services.service_host;
  if (own == 0 || host.epoch.value <= 0) return std::nullopt;
  return ChannelEnds{host.node, shard, own, static_cast<std::uint64_t>(host.epoch.value)};
}

bool is_peer_over(LogServices& services, const ChannelEnds& ends) {
  const interest::Membership* const lives = services.cluster_interest.lives();
  return lives && lives->all.is_over({ends.peer, ends.peer_life});
}

bool are_both_alive(LogServices& services, const ChannelEnds& ends) {
  return ends.own_life != 0 && services.cluster_interest.own_life() == ends.own_life && !is_peer_over(services, ends);
}

UntypedChannel::UntypedChannel(LogServices& services, Traffic traffic, ChannelEnds ends)
    : multiplexer_(*services.multiplexer),
      ends_(ends),
      passes_structs_(ends.peer.value == services.settings.node_id && !encodes_local_calls()),
      state_(std::make_shared<ChannelState>(ChannelAddress{traffic, ends}, services.budget)) {
  if (!passes_structs_) multiplexer_.add(state_);
}

/// The multiplexer may refer to the state for a little longer, and then finds nothing to send.
UntypedChannel::~UntypedChannel() {
  state_->close();
}

std::uint64_t UntypedChannel::sent() const {
  return state_->sent();
}

std::uint64_t UntypedChannel::confirmed() const {
  return state_->confirmed;
}

std::uint64_t UntypedChannel::unconfirmed_bytes() const {
  return state_->memory.bytes();
}

bool UntypedChannel::await_confirmation(std::uint64_t frames) const {
  if (state_->confirmed >= frames) return true;
  if (!passes_structs_) multiplexer_.hurry(state_, frames);
  return false;
}

void UntypedChannel::send_struct(LocalFrame frame) {
  multiplexer_.send(state_, std::move(frame));
}

void UntypedChannel::send_encoded(cluster::CallBody frame) {
  multiplexer_.send(state_, std::move(frame));
}

void receive_untyped(PinnedBase& owner, LogServices& services, Traffic traffic, UntypedReceiver receiver) {
  services.multiplexer->set_receiver(traffic, std::move(receiver),
                                     owner.guard([](const std::function<void()>& work) { work(); }));
}

}  // namespace braid::calls
