// Braid, Apache-2.0.
//
// A change is committed before every node has applied it, and an MQTT publish or a log-in asks no majority whether it
// is up to date. So who made a change is answered when each node in reach has it in force. One that takes too long is
// not waited for again until it has caught up: a hung disk delays one change, not all.
#pragma once

#include <algorithm>
#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <optional>
#include <utility>

#include "model/types.hpp"

namespace braid::cluster {

/// Of the peers in reach: the last entry that each has in force.
using PeerIndexes = std::map<NodeId, std::uint64_t>;

class Spreading {
 public:
  static constexpr std::int64_t longest_wait_ms = 1000;
  using Done = std::function<void()>;

  bool is_empty() const { return waiting_.empty(); }
  void add(std::uint64_t index, std::int64_t now_ms, Done done) {
    waiting_.push_back({index, now_ms, std::move(done)});
  }

  void answer_due(const PeerIndexes& peers, std::int64_t now_ms) {
    while (!waiting_.empty()) {
      const std::uint64_t index = waiting_.front().index;
      const std::int64_t since_ms = waiting_.front().since_ms;
      const auto is_awaited = [&](const auto& peer) { return given_up_ <= peer.second && peer.second < index; };
      if (std::any_of(peers.begin(), peers.end(), is_awaited)) {
        if (now_ms < since_ms + longest_wait_ms) return;
        given_up_ = index;
      }
      const auto done = std::move(waiting_.front().done);
      waiting_.pop_front();
      done();
    }
  }

 private:
  struct Waiting {
    std::uint64_t index;
    std::int64_t since_ms;
    Done done;
  };
  std::deque<Waiting> waiting_;
  std::uint64_t given_up_ = 1;  ///< who has no catalog yet serves nobody
};

}  // namespace braid::cluster
