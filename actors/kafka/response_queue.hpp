// Braid, Apache-2.0.
//
// Requests of a connection are worked on side by side and must be answered in their order: clients match answers to
// requests by position. An answer that is ready waits here until all before it are. What waits, requests and answers,
// is counted in bytes, so that the session can stop reading. Pure: no sockets and no clock.
//
// Bytes are of two kinds. Those of work end without the client's help. Standing ones are those of a request that may
// wait for as long as its client likes, and of all that only waits for its turn behind one.
#pragma once

#include <algorithm>
#include <cstdint>
#include <deque>
#include <functional>
#include <limits>
#include <map>
#include <utility>
#include <vector>

#include "actors/kafka/request_blocks.hpp"
#include "model/bytes.hpp"

namespace braid::kafka {

class ResponseQueue {
 public:
  static constexpr std::int64_t kNever = std::numeric_limits<std::int64_t>::max();
  /// What a place costs beside the bytes of request or answer: who sends tiny ones, or wants no answer, is stopped too.
  static constexpr std::size_t kRequestOverheadBytes = 512;

  /// What some work is counted as, from `hold` to `release`.
  struct Held {
    std::size_t bytes = 0;
    RequestBlocks::Block block = {};
  };
  Held hold(Held held) {
    working_bytes_ += held.bytes;
    blocks_.use(held.block);
    return held;
  }
  void release(Held held) {
    working_bytes_ -= held.bytes;
    blocks_.release(held.block);
  }

  /// Takes a request's place; returns its number. A slice of it keeps its whole block alive, which counts where that is
  /// much more.
  std::uint64_t open(std::size_t request_bytes, const Bytes& slice = {}) {
    Held work{request_bytes + kRequestOverheadBytes};
    if (slice.pinned() > 2 * request_bytes + 4 * kRequestOverheadBytes) work.block = {slice.block(), slice.pinned()};
    count_as(places_.emplace_back(), work, 0);
    return first_ + places_.size() - 1;
  }
  bool is_open(std::uint64_t number) const {
    return number >= first_ && number - first_ < places_.size() && !places_[number - first_].answered;
  }
  /// It turns out to take so much more.
  void add(std::uint64_t number, std::size_t bytes) {
    if (!is_open(number)) return;
    places_[number - first_].work.bytes += bytes;
    working_bytes_ += bytes;
  }
  /// Of a request that is about to be answered while its work goes on: holds what it is counted as.
  Held hold_beyond_answer(std::uint64_t number) {
    return is_open(number) ? hold(places_[number - first_].work) : Held{};
  }
  /// At `deadline_ms` the session calls `expired`, unless the request has been answered.
  void set_deadline(std::uint64_t number, std::int64_t deadline_ms, std::function<void()> expired) {
    if (!is_open(number)) return;
    drop_deadline(number);
    places_[number - first_].deadline_ms = deadline_ms;
    deadlines_.emplace_hint(deadlines_.end(), std::pair(deadline_ms, number), std::move(expired));
  }
  void drop_deadline(std::uint64_t number) {
    if (is_open(number)) deadlines_.erase({places_[number - first_].deadline_ms, number});
  }
  /// This one waits for other clients and may do so for long (joining a group): nobody waits for it at the end.
  void set_patient(std::uint64_t number, std::size_t kept_bytes = 0) {
    if (!is_open(number)) return;
    places_[number - first_].patient = true;
    set_waiting(number, kept_bytes);
  }
  /// Nothing is done for it as yet. What it has to keep is counted by whom it waits for, but for `kept_bytes`, which
  /// stand.
  void set_waiting(std::uint64_t number, std::size_t kept_bytes = 0) {
    if (is_open(number)) count_as(places_[number - first_], Held{kRequestOverheadBytes}, kept_bytes);
  }
  /// It is not begun before another one is answered.
  void set_standing(std::uint64_t number) {
    if (!is_open(number)) return;
    Place& place = places_[number - first_];
    count_as(place, Held{}, place.standing_bytes + place.work.bytes);
  }
  /// The answer; nothing for a request that has none (Produce with acks=0). Ignored for one that was answered.
  void answer(std::uint64_t number, std::vector<Bytes> chunks) {
    if (!is_open(number)) return;
    Place& place = places_[number - first_];
    std::size_t bytes = kRequestOverheadBytes;
    for (const Bytes& chunk : chunks) bytes += chunk.size();
    count_as(place, Held{}, bytes);
    drop_deadline(number);
    place.answered = true;
    place.chunks = std::move(chunks);
  }
  /// Hands over the answers whose turn it is.
  template <class Write>
  void flush(Write&& write) {
    while (!places_.empty() && places_.front().answered) {
      std::vector<Bytes> chunks = std::move(places_.front().chunks);
      count_as(places_.front(), Held{}, 0);
      places_.pop_front();
      ++first_;
      if (!chunks.empty()) write(std::move(chunks));
    }
  }

  /// What has to be done for the next request that is due at `now_ms`; null when there is none.
  std::function<void()> take_expired(std::int64_t now_ms) {
    if (deadlines_.empty() || next_deadline_ms() > now_ms) return nullptr;
    return std::move(deadlines_.extract(deadlines_.begin()).mapped());
  }
  std::int64_t next_deadline_ms() const { return deadlines_.empty() ? kNever : deadlines_.begin()->first.first; }

  bool empty() const { return places_.empty(); }
  std::size_t size() const { return places_.size(); }
  /// Everything that is not answered is patient.
  bool only_patient() const {
    return std::all_of(places_.begin(), places_.end(),
                       [](const Place& place) { return place.answered || place.patient; });
  }
  /// Of both kinds. What work is counted as lies in its blocks, mostly.
  std::size_t bytes() const { return standing_bytes_ + std::max(working_bytes_, blocks_.bytes()); }
  std::size_t standing_bytes() const { return standing_bytes_; }

 private:
  struct Place {
    bool answered = false;
    bool patient = false;
    Held work;
    std::size_t standing_bytes = 0;
    std::int64_t deadline_ms = kNever;
    std::vector<Bytes> chunks;
  };
  void count_as(Place& place, Held work, std::size_t standing) {
    release(std::exchange(place.work, hold(work)));
    standing_bytes_ -= std::exchange(place.standing_bytes, standing);
    standing_bytes_ += standing;
  }

  std::deque<Place> places_;
  std::map<std::pair<std::int64_t, std::uint64_t>, std::function<void()>> deadlines_;  ///< by time and number
  RequestBlocks blocks_;
  std::uint64_t first_ = 0;  ///< number of the first place
  std::size_t working_bytes_ = 0, standing_bytes_ = 0;
};

}  // namespace braid::kafka
