// Braid, Apache-2.0.
#include "actors/node/stall_guard.hpp"

#include "runtime/rounds.hpp"

namespace braid {
namespace {

constexpr std::int64_t kLateAfterMs = 1500;
static_assert(kLateAfterMs > kRoundEveryMs);
/// Without a majority the node has found out by then what it no longer leads, and its clients are owed an answer.
constexpr std::int64_t kLongestDoubtMs = 4000;

bool reaches_catalog_leader(const cluster::ReplicaStatus& own) {
  return own.leader && own.is_in_reach(own.leader->node);
}

}  // namespace

void StallGuard::look() {
  const std::int64_t now_ms = loop_.now_ms();
  const auto status = link_.status();
  if (status && now_ms >= late_at_ms_) {
    only_begins_ = late_at_ms_ == INT64_MIN;
    looks_left_ = std::make_shared<int>(static_cast<int>(kLongestDoubtMs / kRoundEveryMs));
    barrier_.wait([left = looks_left_](const cluster::MemberAnswer&) { *left = 0; });
  }
  if (only_begins_ && !reaches_catalog_leader(status->replica)) *looks_left_ = 0;
  late_at_ms_ = status ? now_ms + kLateAfterMs : INT64_MAX;
  const bool holds = *looks_left_ > 0;
  network_.read_until(holds ? 0 : late_at_ms_);
  if (!holds) return void(loop_.after(until_next_round(loop_, kRoundEveryMs), [this] { look(); }));
  const auto is_sure = [this] {
    return *looks_left_ == 0 || (only_begins_ && !reaches_catalog_leader(link_.status()->replica));
  };
  const auto look_again = [this] {
    if (*looks_left_ > 0) --*looks_left_;
    look();
  };
  loop_.when(is_sure, look_again, kRoundEveryMs);
}

}  // namespace braid
