// Braid, Apache-2.0.
#include "cluster/shards/outbox.hpp"

#include "model/portion.hpp"

namespace braid::cluster {
namespace {

/// Of a parcel, unless one message has more. Each shard may have another choice of the bodies of a turn: with room for
/// no more than one append has, every one would take its own along.
constexpr std::size_t most_own_bytes = 1 << 20, most_shared_bytes = 8 << 20;
/// Mostly a few shards have something to say, or all of a lane.
constexpr std::size_t few_messages = 8, many_messages = 128;

std::size_t own_bytes_of(const ShardMessage& message) {
  std::size_t bytes = 100;
  for (const raft::Entry& entry : message.entries()) bytes += entry.own_bytes();
  if (const auto* piece = std::get_if<CopyPiece>(&message.body)) bytes += piece->bytes();
  if (const auto* fetch = std::get_if<CopyFetch>(&message.body)) bytes += fetch->further.size() * sizeof(LogRange);
  if (const auto* patch = std::get_if<Patch>(&message.body)) bytes += patch->batch.size();
  if (const CallBody* body = message.call_body()) bytes += body->bytes();
  if (const auto* offer = std::get_if<CopyOffer>(&message.body)) bytes += offer->logs.size() * sizeof(LogRange);
  if (const auto* fetch = std::get_if<JointFetch>(&message.body)) bytes += fetch->logs.size() * sizeof(LogRange);
  return bytes;
}

}  // namespace

std::size_t bytes_of(const Parcel& parcel) {
  std::size_t bytes = 0;
  SharedBodies shared;
  for (const ShardMessage& message : parcel.messages) {
    bytes += own_bytes_of(message);
    for (const raft::Entry& entry : message.entries()) shared.add(entry);
  }
  return bytes + shared.bytes();
}

bool Outbox::Open::has_room_for(const ShardMessage& message, std::size_t its_own_bytes) const {
  if (own_bytes + its_own_bytes > portion(most_own_bytes, shared.all().empty() ? 256 : 1024)) return false;
  std::size_t more = 0;
  return std::ranges::all_of(message.entries(), [&](const raft::Entry& entry) {
    more += shared.cost_of(entry);
    return more == 0 || shared.bytes() + more <= portion(most_shared_bytes, 4096);
  });
}

void Outbox::add(ShardMessage message) {
  const std::size_t bytes = own_bytes_of(message);
  std::size_t at = parcels_.size();
  while (at > 0 && !parcels_[--at].shards[message.shard.value]) {
  }
  while (at < parcels_.size() && !parcels_[at].has_room_for(message, bytes)) ++at;
  Open& parcel = at < parcels_.size() ? parcels_[at] : parcels_.emplace_back();
  parcel.own_bytes += bytes;
  parcel.shards.set(message.shard.value);
  for (const raft::Entry& entry : message.entries()) parcel.shared.add(entry);
  if (parcel.messages.size() == few_messages) parcel.messages.reserve(many_messages);
  parcel.messages.push_back(std::move(message));
}

void Outbox::empty_into(const std::function<void(std::vector<ShardMessage>)>& send) {
  for (Open& parcel : std::exchange(parcels_, {})) send(std::move(parcel.messages));
}

}  // namespace braid::cluster
