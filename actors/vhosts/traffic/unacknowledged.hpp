// Braid, Apache-2.0.
//
// What a channel has delivered and the client has not settled, by delivery tag. Kept as runs: messages that were
// delivered one after the other out of one queue have tags and offsets without gaps, so a thousand of them are one
// entry, and an acknowledgement of all of them is one range for the queue.
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <map>

#include "model/ids.hpp"
#include "persistence/queue/types.hpp"

namespace braid::amqp {

/// In place of a loop: no queue's host has the messages, they are of a stream.
inline constexpr std::uint32_t stream_loop = UINT32_MAX;

/// Of deliveries that are settled or given back wholesale: a few bytes of a client may mean a million.
inline constexpr std::size_t runs_in_turn = 4096;

/// A run of deliveries: tags and offsets count up together.
struct Held {
  std::uint64_t first_tag = 0;
  std::uint32_t count = 0;
  std::uint8_t priority = 0;
  std::uint32_t loop = 0;   ///< whose host has the queue
  bool by_consumer = true;  ///< not by basic.get: counts for the prefetch of a channel
  Offset first;
  QueueId queue;
  std::uint64_t consumer = 0;     ///< as the host knows who holds it
  std::int64_t delivered_ms = 0;  ///< of the first, to `join_within_ms`
  std::int64_t timeout_ms = 0;    ///< to be settled within; 0: whenever

  std::uint64_t last_tag() const { return first_tag + count - 1; }
};

class Unacknowledged {
 public:
  /// Deliveries are joined only when they came so close to each other, so that the age of a run is that of its
  /// messages.
  static constexpr std::int64_t join_within_ms = 1000;

  /// Behind all that are there, and joined with the last one where it goes on there.
  void add(const Held& held);
  /// Where its tags belong: what a transaction gives back.
  void put_back(const Held& held);

  bool has(std::uint64_t tag) const {
    const auto at = runs_.lower_bound(tag);
    return at != runs_.end() && at->second.first_tag <= tag;
  }
  /// Takes out the delivery `tag` and calls `each(const Held&)` with it. False when it is not there.
  template <class Each>
  bool take(std::uint64_t tag, Each&& each) {
    const auto at = runs_.lower_bound(tag);
    if (at == runs_.end() || at->second.first_tag > tag) return false;
    each(take_one(at, tag));
    return true;
  }
  /// The same for all up to `tag`, run by run, while there are `runs_left`, which it counts down. True when that was
  /// all.
  template <class Each>
  bool take_up_to(std::uint64_t tag, std::size_t& runs_left, Each&& each) {
    for (auto at = runs_.begin(); at != runs_.end() && at->second.first_tag <= tag; at = runs_.begin()) {
      if (runs_left == 0) return false;
      --runs_left;
      each(take_front(at, static_cast<std::uint32_t>(std::min(tag, at->first) - at->second.first_tag + 1)));
    }
    return true;
  }
  /// Likewise those that are there of the tags from `first` to `last`.
  template <class Each>
  bool take_between(std::uint64_t first, std::uint64_t last, std::size_t& runs_left, Each&& each) {
    for (auto at = runs_.lower_bound(first); at != runs_.end() && at->second.first_tag <= last;
         at = runs_.lower_bound(first)) {
      if (runs_left == 0) return false;
      --runs_left;
      if (at->second.first_tag < first)
        put_back(take_front(at, static_cast<std::uint32_t>(first - at->second.first_tag)));
      each(take_front(at, static_cast<std::uint32_t>(std::min(last, at->first) - at->second.first_tag + 1)));
    }
    return true;
  }
  template <class Each>
  void take_between(std::uint64_t first, std::uint64_t last, Each&& each) {
    std::size_t runs_left = SIZE_MAX;
    take_between(first, last, runs_left, each);
  }
  /// Likewise those of one consumer. Runs of others count too; `from_tag` moves behind those that were looked at.
  template <class Each>
  bool take_of(std::uint64_t consumer, std::uint64_t& from_tag, std::size_t& runs_left, Each&& each) {
    for (auto at = runs_.lower_bound(from_tag); at != runs_.end();) {
      if (runs_left == 0) return false;
      --runs_left;
      from_tag = at->first + 1;
      if (const auto run = at++; run->second.consumer == consumer) each(erase(run));
    }
    return true;
  }
  template <class Each>
  bool take_all(std::size_t& runs_left, Each&& each) {
    return take_up_to(UINT64_MAX, runs_left, each);
  }

  bool empty() const { return runs_.empty(); }
  /// Here, and at the hosts of the queues, which note who holds each message.
  std::uint64_t memory_bytes() const { return runs_.size() * kRunBytes + size_ * kMessageBytes; }
  std::size_t runs() const { return runs_.size(); }
  /// Messages.
  std::uint64_t size() const { return size_; }
  /// Of these, to consumers.
  std::uint64_t by_consumers() const { return by_consumers_; }
  /// In the order of their tags, while `more(const Held&)` says so.
  template <class More>
  void each_from_oldest(More&& more) const {
    for (auto at = runs_.begin(); at != runs_.end() && more(at->second);) ++at;
  }

 private:
  using Runs = std::map<std::uint64_t, Held>;  ///< by last tag
  static constexpr std::uint64_t kRunBytes = sizeof(Runs::value_type) + 48, kMessageBytes = 8;
  Held erase(Runs::iterator at);
  Held take_front(Runs::iterator at, std::uint32_t count);
  Held take_one(Runs::iterator at, std::uint64_t tag);
  void count_out(const Held& part);

  Runs runs_;
  std::uint64_t size_ = 0;
  std::uint64_t by_consumers_ = 0;
};

}  // namespace braid::amqp
