// Braid, Apache-2.0.
//
// The memory that messages keep alive beyond what they show. A message is a slice of the record batch that it came in:
// one byte of it, kept until a client acknowledges it, keeps all of the batch. Messages of one batch come one behind
// the other, so a block is counted once for each run of them.
#pragma once

#include <algorithm>
#include <cstdint>
#include <memory>

#include "actors/routing/interface.hpp"
#include "model/fifo.hpp"

namespace braid::mqtt {

class PinnedBlocks {
 public:
  /// Names a run. Numbers come again after four billion, when the first are long gone.
  using Run = std::uint32_t;

  /// `sharers` share the block evenly.
  Run add(const Publication& publication, std::uint64_t sharers = 1) {
    const Bytes& slice = publication.payload.empty() ? publication.topic : publication.payload;
    if (runs_.empty() || runs_.back().block != slice.block()) {
      runs_.push_back({slice.block(), slice.pinned() / sharers, 0});
      bytes_ += runs_.back().bytes;
    }
    ++runs_.back().messages;
    return first_ + static_cast<Run>(runs_.size()) - 1;
  }
  void release(Run number) {
    Open& run = runs_[static_cast<Run>(number - first_)];
    if (--run.messages != 0) return;
    bytes_ -= run.bytes;
    run = {};
    for (; !runs_.empty() && runs_.front().messages == 0; ++first_) runs_.pop_front();
  }
  /// Of all runs that have messages.
  std::uint64_t bytes() const { return bytes_; }

  /// Whether so much is pinned for messages of `shown_bytes` that the next one is better copied.
  bool out_of_proportion(std::uint64_t shown_bytes) const { return bytes_ > 4 * shown_bytes + kFew; }

 private:
  static constexpr std::uint64_t kFew = 128 << 10;  ///< two reads of a socket
  struct Open {
    const void* block = nullptr;
    std::uint64_t bytes = 0;
    std::uint32_t messages = 0;
  };
  Fifo<Open> runs_;
  Run first_ = 1;
  std::uint64_t bytes_ = 0;
};

/// How many keep a message. One to a thousand clients lies in memory once.
inline std::uint64_t keepers_of(const Delivery& delivery) {
  return static_cast<std::uint64_t>(std::max<long>(delivery.publication.use_count(), 1));
}

/// The same message in blocks of its own, if it pins much more than it shows.
inline std::shared_ptr<const Publication> compact(std::shared_ptr<const Publication> publication) {
  const Bytes topic = publication->topic.compact(), payload = publication->payload.compact();
  if (topic.block() == publication->topic.block() && payload.block() == publication->payload.block())
    return publication;
  auto copy = std::make_shared<Publication>(*publication);
  copy->topic = topic;
  copy->record_key.reset();
  copy->payload = payload;
  copy->properties = copy->properties.compact();
  return copy;
}

}  // namespace braid::mqtt
