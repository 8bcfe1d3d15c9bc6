// Braid, Apache-2.0.
#include "actors/node/read_lease.hpp"

#include <algorithm>

#include "cluster/may_be_replaced.hpp"
#include "cluster/shards/replica.hpp"
#include "runtime/rounds.hpp"

namespace braid {
namespace {

/// A data node that lives is missed after 1.6 s at the soonest (`is_lease_over` in actors/member/appointment.hpp).
constexpr std::int64_t kReadLeaseMs = 1500;
static_assert(kReadLeaseMs > kRoundEveryMs && kReadLeaseMs > cluster::rest_tick_ms);
/// Without a majority it has found out by then what it leads no more, and its clients and probes are owed an answer.
constexpr std::int64_t kLongestDoubtMs = 4000, kLookInDoubtMs = 20;

}  // namespace

void ReadLease::look() {
  const std::int64_t now_ms = loop_.now_ms();
  const auto status = link_.status();
  const bool is_in_cluster = status != nullptr;
  const auto followed_at_ms = is_in_cluster ? followed_at_ms_() : std::nullopt;
  const bool has_served = std::exchange(serves_, followed_at_ms.has_value());
  const bool was_warned = std::exchange(is_warned_, serves_ && cluster::may_be_replaced(*status));
  if ((is_in_cluster && now_ms >= late_at_ms_) || (is_warned_ && !was_warned)) {
    only_begins_ = late_at_ms_ == INT64_MIN && !is_warned_;
    looks_left_ = std::make_shared<int>(static_cast<int>(kLongestDoubtMs / kLookInDoubtMs));
    barrier_.wait([left = looks_left_](const cluster::MemberAnswer&) { *left = 0; });
  }
  if (has_served && !serves_) *looks_left_ = 0;  // it promises nothing any more
  if (only_begins_ && !cluster::reaches_leader(status->replica)) *looks_left_ = 0;
  late_at_ms_ = is_in_cluster ? now_ms + kReadLeaseMs : INT64_MAX;
  const bool holds = is_in_cluster && (is_deposed_() || *looks_left_ > 0);
  const std::int64_t until_ms = holds     ? 0
                                : serves_ ? std::min(*followed_at_ms + kReadLeaseMs, late_at_ms_)
                                          : late_at_ms_;
  network_.read_until(until_ms);
  const std::int64_t before_end_ms = std::max(until_ms - now_ms - kLookInDoubtMs, kLookInDoubtMs);
  loop_.cancel(next_look_);
  next_look_ = loop_.after(std::min(before_end_ms, until_next_round(loop_, kRoundEveryMs)), [this] {
    if (*looks_left_ > 0) --*looks_left_;
    look();
  });
}

}  // namespace braid
