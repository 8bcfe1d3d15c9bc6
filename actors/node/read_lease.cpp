// Braid, Apache-2.0.
#include "actors/node/read_lease.hpp"

#include "runtime/rounds.hpp"

namespace braid {
namespace {

/// A silent data node is missed after 1.6 s at the soonest (cluster/rpc/link.hpp, actors/member/member.cpp).
constexpr std::int64_t kReadLeaseMs = 1500;
static_assert(kReadLeaseMs > kRoundEveryMs);
/// Without a majority it has found out by then what it leads no more, and its clients and probes are owed an answer.
constexpr std::int64_t kLongestDoubtMs = 4000, kLookInDoubtMs = 20;

}  // namespace

void ReadLease::look() {
  const std::int64_t now_ms = loop_.now_ms();
  if (now_ms >= until_ms_) {
    looks_left_ = std::make_shared<int>(static_cast<int>(kLongestDoubtMs / kLookInDoubtMs));
    barrier_.wait([left = looks_left_](const cluster::MemberAnswer&) { *left = 0; });
  }
  const auto status = link_.status();
  const bool is_in_cluster = status != nullptr;
  // Only a member starts anew. Where the catalog's disk has failed that may be hours away, and probes are to tell why.
  const bool starts_anew = is_in_cluster && status->replica.phase == cluster::Phase::member && is_deposed_();
  const bool holds = starts_anew || (is_in_cluster && *looks_left_ > 0);
  if (*looks_left_ > 0) --*looks_left_;
  until_ms_ = is_in_cluster ? now_ms + kReadLeaseMs : INT64_MAX;
  network_.read_until(holds ? 0 : until_ms_);
  loop_.cancel(next_look_);
  next_look_ = loop_.after(holds ? kLookInDoubtMs : until_next_round(loop_, kRoundEveryMs), [this] { look(); });
}

}  // namespace braid
