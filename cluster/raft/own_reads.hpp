// Braid, Apache-2.0.
//
// The reads of one replica, leader or not (§6.4). A read waits twice: for the leader to name an index, then for the
// state to reach it. It is asked for again at each tick, so it outlasts lost messages and changes of leader.
#pragma once

#include <utility>

#include "cluster/raft/messages.hpp"

namespace braid::raft {

class OwnReads {
 public:
  explicit OwnReads(std::uint64_t node_start) : drawn_{node_start}, asked_(drawn_), answered_(drawn_) {}

  ReadTicket draw_ticket() {
    ++drawn_.number;
    return drawn_;
  }
  void ask_again() { asked_ = answered_; }
  std::optional<ReadRequest> take_request() {
    if (std::exchange(asked_, drawn_) == drawn_) return std::nullopt;
    return ReadRequest{drawn_};
  }

  void index_named(const ReadIndex& answer) {
    if (answer.ticket <= answered_ || answer.ticket > drawn_) return;
    answered_ = answer.ticket;
    (oldest_ ? newest_ : oldest_) = answer;
  }
  std::optional<ReadTicket> take_readable(RaftIndex applied) {
    std::optional<ReadTicket> readable;
    for (; oldest_ && oldest_->index <= applied; oldest_ = std::exchange(newest_, std::nullopt))
      readable = oldest_->ticket;
    return readable;
  }

 private:
  ReadTicket drawn_, asked_, answered_;
  /// Answers that wait for the state. Were only the newest kept, a state that always lags a little would serve nobody.
  std::optional<ReadIndex> oldest_, newest_;
};

}  // namespace braid::raft
