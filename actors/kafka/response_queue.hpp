// Braid, Apache-2.0.
//
// Requests of a connection are worked on side by side and must be answered in their order: clients match answers to
// requests by position. An answer that is ready waits here until all before it are. What waits, requests and answers,
// is counted in bytes, so that the session can stop reading. Pure: no sockets and no clock.
#pragma once

#include <algorithm>
#include <cstdint>
#include <deque>
#include <functional>
#include <limits>
#include <list>
#include <utility>
#include <vector>

#include "model/bytes.hpp"

namespace braid::kafka {

/// The receive blocks that requests keep alive, each counted once.
class RequestBlocks {
 public:
  struct Pin {
    const void* block = nullptr;
    std::size_t bytes = 0, users = 0;
    std::list<Pin>::iterator place = {};
  };
  /// Frames come in the order of their blocks.
  Pin* use(const Bytes& frame) {
    if (pins_.empty() || pins_.back().block != frame.block()) {
      const auto place = pins_.insert(pins_.end(), Pin{frame.block(), frame.pinned()});
      place->place = place;
      bytes_ += place->bytes;
    }
    return use_again(&pins_.back());
  }
  Pin* use_again(Pin* pin) {
    if (pin) ++pin->users;
    return pin;
  }
  void release(Pin* pin) {
    if (!pin || --pin->users > 0) return;
    bytes_ -= pin->bytes;
    pins_.erase(pin->place);
  }
  std::size_t bytes() const { return bytes_; }

 private:
  std::list<Pin> pins_;
  std::size_t bytes_ = 0;
};

class ResponseQueue {
 public:
  static constexpr std::int64_t kNever = std::numeric_limits<std::int64_t>::max();
  /// What a request costs beside its bytes: a client that sends tiny ones without reading answers is stopped too.
  static constexpr std::size_t kRequestOverheadBytes = 512;

  /// Takes a request's place; returns its number. A slice of it keeps its whole block alive, which counts where that is
  /// much more.
  std::uint64_t open(std::size_t request_bytes, const Bytes& slice = {}) {
    places_.emplace_back();
    if (slice.pinned() > 2 * request_bytes + 4 * kRequestOverheadBytes) places_.back().pin = blocks_.use(slice);
    places_.back().charged_bytes = request_bytes + kRequestOverheadBytes;
    bytes_ += places_.back().charged_bytes;
    return first_ + places_.size() - 1;
  }
  bool is_open(std::uint64_t number) const {
    return number >= first_ && number - first_ < places_.size() && !places_[number - first_].answered;
  }
  /// It turns out to take so much more.
  void add(std::uint64_t number, std::size_t bytes) {
    if (is_open(number)) charge(places_[number - first_], places_[number - first_].charged_bytes + bytes);
  }
  /// What a request that is about to be answered was counted as: it counts once more, until it is released.
  struct Held {
    std::size_t bytes = 0;
    RequestBlocks::Pin* pin = nullptr;
  };
  Held hold(std::uint64_t number) {
    if (!is_open(number)) return {};
    const Place& place = places_[number - first_];
    bytes_ += place.charged_bytes;
    return {place.charged_bytes, blocks_.use_again(place.pin)};
  }
  void release(Held held) {
    bytes_ -= held.bytes;
    blocks_.release(held.pin);
  }
  /// At `deadline_ms` the session calls `expired`, unless the request has been answered.
  void set_deadline(std::uint64_t number, std::int64_t deadline_ms, std::function<void()> expired) {
    if (!is_open(number)) return;
    places_[number - first_].deadline_ms = deadline_ms;
    places_[number - first_].expired = std::move(expired);
  }
  /// This one waits for other clients and may do so for long (joining a group): nobody waits for it at the end.
  void set_patient(std::uint64_t number) {
    if (!is_open(number)) return;
    places_[number - first_].patient = true;
    set_waiting(number);
  }
  /// Nothing is done for it as yet, and what it has to keep is counted by whom it waits for.
  void set_waiting(std::uint64_t number) {
    if (!is_open(number)) return;
    Place& place = places_[number - first_];
    charge(place, kRequestOverheadBytes);
    blocks_.release(std::exchange(place.pin, nullptr));
  }
  /// It is not begun before another one is answered.
  void set_standing(std::uint64_t number) {
    if (is_open(number)) stand(places_[number - first_]);
  }
  /// The answer; nothing for a request that has none (Produce with acks=0). Ignored for one that was answered.
  void answer(std::uint64_t number, std::vector<Bytes> chunks) {
    if (!is_open(number)) return;
    Place& place = places_[number - first_];
    std::size_t bytes = 0;
    for (const Bytes& chunk : chunks) bytes += chunk.size();
    charge(place, bytes);
    stand(place);
    place.answered = true;
    place.expired = nullptr;
    place.deadline_ms = kNever;
    place.chunks = std::move(chunks);
  }
  /// Hands over the answers whose turn it is.
  template <class Write>
  void flush(Write&& write) {
    while (!places_.empty() && places_.front().answered) {
      std::vector<Bytes> chunks = std::move(places_.front().chunks);
      charge(places_.front(), 0);
      places_.pop_front();
      ++first_;
      if (!chunks.empty()) write(std::move(chunks));
    }
  }

  /// What has to be done for the next request that is due at `now_ms`; null when there is none.
  std::function<void()> take_expired(std::int64_t now_ms) {
    for (Place& place : places_) {
      if (place.deadline_ms > now_ms) continue;
      place.deadline_ms = kNever;
      return std::exchange(place.expired, nullptr);
    }
    return nullptr;
  }
  std::int64_t next_deadline_ms() const {
    std::int64_t next_ms = kNever;
    for (const Place& place : places_) next_ms = std::min(next_ms, place.deadline_ms);
    return next_ms;
  }

  bool empty() const { return places_.empty(); }
  std::size_t size() const { return places_.size(); }
  /// Everything that is not answered is patient.
  bool only_patient() const {
    return std::all_of(places_.begin(), places_.end(),
                       [](const Place& place) { return place.answered || place.patient; });
  }
  /// Requests that are worked on, and answers that wait for their turn. What is counted lies in the blocks, mostly.
  std::size_t bytes() const { return standing_bytes_ + std::max(bytes_ - standing_bytes_, blocks_.bytes()); }
  /// Those of them that only wait for their turn, behind a request that may wait for as long as its client likes.
  std::size_t standing_bytes() const { return standing_bytes_; }

 private:
  struct Place {
    bool answered = false;
    bool patient = false;
    bool stands = false;
    std::size_t charged_bytes = 0;
    RequestBlocks::Pin* pin = nullptr;
    std::int64_t deadline_ms = kNever;
    std::function<void()> expired;
    std::vector<Bytes> chunks;
  };
  void charge(Place& place, std::size_t bytes) {
    const std::size_t change = bytes - std::exchange(place.charged_bytes, bytes);
    bytes_ += change;
    if (place.stands) standing_bytes_ += change;
  }
  void stand(Place& place) {
    if (!std::exchange(place.stands, true)) standing_bytes_ += place.charged_bytes;
    blocks_.release(std::exchange(place.pin, nullptr));
  }

  std::deque<Place> places_;
  RequestBlocks blocks_;
  std::uint64_t first_ = 0;  ///< number of the first place
  std::size_t bytes_ = 0, standing_bytes_ = 0;
};

}  // namespace braid::kafka
