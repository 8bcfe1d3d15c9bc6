// Braid, Apache-2.0.
#include "actors/tls/outbox.hpp"

#include <algorithm>
#include <array>

#include "codecs/tls/records.hpp"

namespace braid::tls {
namespace {
/// An empty outbox keeps room for so many.
constexpr std::size_t kIdleOutboxChunks = 16;
}  // namespace

void Outbox::add(Bytes chunk) {
  if (chunk.empty()) return;
  bytes_ += chunks_.emplace_back(std::move(chunk)).size();
}

void Outbox::seal(Engine& engine, std::size_t limit_bytes) {
  has_grown_ = has_grown_ || chunks_.size() > kIdleOutboxChunks;
  for (std::size_t left = std::min(limit_bytes, bytes_); left != 0;) {
    const std::size_t size = std::min(left, kMaxPlainBytes);
    left -= size;
    if (front().size() >= size) {
      engine.encrypt(front().substr(0, size));
      drop_from_front(size);
      continue;
    }
    std::array<char, kMaxPlainBytes> record;
    for (std::size_t filled = 0; filled < size;) {
      const std::size_t copied = front().copy(record.data() + filled, size - filled);
      drop_from_front(copied);
      filled += copied;
    }
    engine.encrypt({record.data(), size});
  }
  if (chunks_.empty() && std::exchange(has_grown_, false)) chunks_ = {};
}

void Outbox::drop_from_front(std::size_t bytes) {
  bytes_ -= bytes;
  sealed_bytes_ += bytes;
  front_sealed_ += bytes;
  if (!front().empty()) return;
  chunks_.pop_front();
  front_sealed_ = 0;
  if (compacted_ != 0) --compacted_;
}

void Outbox::compact() {
  for (; compacted_ < chunks_.size(); ++compacted_) chunks_[compacted_] = chunks_[compacted_].compact();
}

std::uint64_t Outbox::own_bytes() const {
  std::uint64_t own = 0;
  for (const Bytes& chunk : chunks_) own += chunk.size() / std::max<std::size_t>(chunk.sharers(), 1);
  return own;
}

}  // namespace braid::tls
