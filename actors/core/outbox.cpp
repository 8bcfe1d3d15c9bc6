// Braid, Apache-2.0.
#include "actors/core/outbox.hpp"

#include <algorithm>

namespace braid {
namespace {
/// An empty outbox keeps room for so many.
constexpr std::size_t kIdleOutboxChunks = 16;
/// Neighbours that are so short together become one. The limits are in bytes, which would allow millions of chunks, and
/// those stop the loop whenever they are moved or counted.
constexpr std::size_t kJoinedOutboxBytes = 512;
}  // namespace

void Outbox::add(Bytes chunk) {
  if (chunk.empty()) return;
  bytes_ += chunks_.emplace_back(std::move(chunk)).size();
  has_grown_ = has_grown_ || chunks_.size() > kIdleOutboxChunks;
}

void Outbox::drop(std::size_t bytes) {
  bytes_ -= bytes;
  taken_bytes_ += bytes;
  front_taken_ += bytes;
  if (!front().empty()) return;
  chunks_.pop_front();
  front_taken_ = 0;
  if (compacted_ != 0) --compacted_;
  if (chunks_.empty() && std::exchange(has_grown_, false)) chunks_ = {};
}

Bytes Outbox::take(std::size_t bytes) {
  Bytes taken = chunks_.front().slice(front_taken_, bytes);
  drop(bytes);
  return taken;
}

void Outbox::move_to(std::span<char> room) {
  while (!room.empty()) {
    const std::size_t copied = front().copy(room.data(), room.size());
    drop(copied);
    room = room.subspan(copied);
  }
}

void Outbox::compact() {
  for (std::size_t next = compacted_; next < chunks_.size(); ++next) {
    if (compacted_ > 0 && chunks_[compacted_ - 1].size() + chunks_[next].size() <= kJoinedOutboxBytes)
      chunks_[compacted_ - 1] = Bytes::copy(chunks_[compacted_ - 1].str().append(chunks_[next].view()));
    else
      chunks_[compacted_++] = chunks_[next].compact();
  }
  while (chunks_.size() > compacted_) chunks_.pop_back();
}

std::uint64_t Outbox::own_bytes() const {
  std::uint64_t own = 0;
  for (const Bytes& chunk : chunks_) own += chunk.size() / std::max<std::size_t>(chunk.sharers(), 1);
  return own;
}

}  // namespace braid
