// Braid, Apache-2.0.
#include "actors/member/succession.hpp"

#include <algorithm>

namespace braid::member {
namespace {

constexpr std::int64_t kOutlastsLeaseMs = 1600;
/// An older one may be from before that node began to serve.
constexpr std::int64_t kPulseHoldsMs = 1500;

bool keeps_residents(const Situation& now) {
  return now.serves && !now.makes_way && now.noted.replica == now.catalog.replica &&
         (!now.lanes || (now.lanes->ending.empty() && now.lanes->lost_lead.empty()));
}

}  // namespace

std::optional<NodeId> Succession::look(const Situation& now, std::optional<NodeId> former,
                                       const cluster::LastPulses& pulses, std::int64_t now_ms,
                                       bool may_another_have_begun) {
  const NodeId own = now.catalog.replica.node;
  const bool has_won = now.noted.replica == now.catalog.replica && now.lanes && now.lanes->leads_all;
  won_at_ms_ = has_won ? std::optional(won_at_ms_.value_or(now_ms)) : std::nullopt;
  const bool has_outlasted = has_won && now_ms >= *won_at_ms_ + kOutlastsLeaseMs;
  may_begin_ = may_another_have_begun ? has_outlasted : has_won;
  if (!former || *former == own) return keeps_residents(now) ? std::nullopt : former;

  const bool is_over_here = is_lease_over(now.catalog, *former, cluster::pulsed_at_ms(pulses, *former), now_ms);
  const auto says_so = [&](NodeId node) {
    if (node == own) return is_over_here;
    const auto last = pulses.find(node);
    return last != pulses.end() && last->second.ended_lease == former && now_ms < last->second.at_ms + kPulseHoldsMs;
  };
  may_begin_ = may_begin_ &&
               (says_so(*former) || does_port_refuse(now.catalog, *former) || has_outlasted ||
                std::ranges::all_of(now.noted.copies, [&](NodeId node) { return node == *former || says_so(node); }));
  return is_over_here ? former : std::nullopt;
}

}  // namespace braid::member
