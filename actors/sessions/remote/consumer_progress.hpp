// Braid, Apache-2.0.
//
// Both halves of resuming a queue's consumer in mid-connection. The stand-in records what passes between the session
// and its queue. The next leader's queue may know less, and is brought to the same point without the session.
#pragma once

#include <algorithm>
#include <set>
#include <vector>

#include "actors/sessions/remote/frames.hpp"
#include "model/portion.hpp"

namespace braid::mqtt {

class ConsumerRecord {
 public:
  ConsumerRecord(std::uint64_t window_bytes, const std::vector<Offset>& received)
      : window_bytes_(window_bytes), received_(received.begin(), received.end()) {}

  void note(const DeliverMessages& delivered) {
    credit_ -= std::min(credit_, delivered.messages);
    for (const MessageRun& run : delivered.runs) {
      for (std::uint32_t i = 0; i < run.count; ++i) held_.emplace_hint(held_.end(), run.first.value + i);
      delivered_end_ = std::max(delivered_end_, Offset(run.first.value + run.count));
    }
  }
  void note(const GrantCredit& grant) { credit_ += grant.messages; }
  void note(const Settle& settle) {
    for (const Settle::Range& range : settle.ranges)
      for (Offset at = range.first; at.value < range.first.value + range.count; ++at.value) {
        held_.erase(at);
        range.settlement == Settlement::receive ? void(received_.insert(at)) : void(received_.erase(at));
      }
  }

  ConsumerPosition position() const {
    return {window_bytes_, delivered_end_, {held_.begin(), held_.end()}, {received_.begin(), received_.end()}, credit_};
  }

 private:
  const std::uint64_t window_bytes_;
  Offset delivered_end_{0};
  std::set<Offset> held_, received_;
  std::uint32_t credit_ = 0;
};

/// Takes from the queue, in rounds, what the connection has had already, and settles it as the connection has. A round
/// is one grant of credit that drains.
class ConsumerCatchUp {
 public:
  static constexpr std::uint32_t kRoundMessages = 1000;

  explicit ConsumerCatchUp(ConsumerPosition position) : position_(std::move(position)) {}
  const ConsumerPosition& position() const { return position_; }

  /// `received` is what the queue has as received. Returns the settlements that the queue lacks.
  std::vector<Settle::Range> start(const std::vector<Offset>& received) const {
    std::vector<Settle::Range> ranges;
    for (const Offset offset : received)
      if (!std::ranges::binary_search(position_.received, offset)) add(ranges, offset, Settlement::finish);
    return ranges;
  }

  /// Returns the credit to grant, or 0 if the queue has caught up.
  std::uint32_t begin_round() {
    return open_credit_ = is_past_ || position_.delivered_end.value == 0 ? 0 : portion(kRoundMessages);
  }
  bool is_in_round() const { return open_credit_ != 0; }

  /// Returns the settlements that the queue lacks.
  std::vector<Settle::Range> take(const DeliverMessages& delivered) {
    std::vector<Settle::Range> ranges;
    for (const MessageRun& run : delivered.runs)
      for (Offset at = run.first; at.value < run.first.value + run.count; ++at.value) {
        is_past_ |= at.value + 1 >= position_.delivered_end.value;
        if (at >= position_.delivered_end)
          add(unseen_, at, Settlement::requeue_uncounted);
        else if (std::ranges::binary_search(position_.received, at))
          add(ranges, at, Settlement::receive);
        else if (!std::ranges::binary_search(position_.held, at))
          add(ranges, at, Settlement::acknowledge);
      }
    is_past_ |= delivered.unused != 0;
    open_credit_ -= std::min(open_credit_, delivered.messages + delivered.unused);
    // With credit left, the queue would deliver them again at once.
    if (open_credit_ == 0) ranges.insert(ranges.end(), unseen_.begin(), unseen_.end());
    return ranges;
  }

 private:
  static void add(std::vector<Settle::Range>& ranges, Offset offset, Settlement settlement) {
    if (!ranges.empty() && ranges.back().settlement == settlement &&
        ranges.back().first.value + ranges.back().count == offset.value)
      ++ranges.back().count;
    else
      ranges.push_back({{}, 0, offset, 1, 0, settlement});
  }

  const ConsumerPosition position_;
  std::vector<Settle::Range> unseen_;  ///< The last round has taken these too, which the connection has not had.
  std::uint32_t open_credit_ = 0;
  bool is_past_ = false;
};

}  // namespace braid::mqtt
