// Braid, Apache-2.0.
#include "cluster/leases/lease_holder.hpp"

#include <algorithm>
#include <cassert>
#include <utility>

namespace braid::leases {
namespace {

constexpr std::int64_t kShortestBackOffMs = 1000, kLongestBackOffMs = 16'000;
/// An incarnation that has lasted this long ends the back-off.
constexpr std::int64_t kSteadyAfterMs = 300'000;

}  // namespace

LeaseHolder::Output LeaseHolder::tick(const Surroundings& around, std::int64_t now_ms) {
  const CatalogView& catalog = around.catalog;
  follow(catalog.incarnations, now_ms);
  Output output;
  if (!around.is_running) {
    is_joined_ = was_fenced_ = false;
    next_output_ms_ = INT64_MIN;
    if (incarnation_ && catalog.incarnations.find_unfenced(*incarnation_)) output.proposal = Leave{*incarnation_};
    return output;
  }
  const bool is_cut_off = options_.close_after_ms && now_ms - held_until_ms_ >= *options_.close_after_ms;
  output.closes_connections = around.has_connections && (!is_joined_ || is_cut_off);
  if (now_ms < next_output_ms_) return output;
  next_output_ms_ = now_ms + kRenewEveryMs;
  if (is_joined_ && gives_up(catalog, now_ms))
    output.proposal = Leave{*incarnation_};
  else if (is_joined_)
    output.request = LeaseRequest{*incarnation_, catalog.voters.version, now_ms};
  else if (may_join(around, now_ms))
    output.proposal = Join{catalog.incarnations.current(options_.node), options_.start};
  return output;
}

void LeaseHolder::follow(const Incarnations& incarnations, std::int64_t now_ms) {
  const Incarnation current = incarnations.current(options_.node);
  const Incarnations::Life* life = incarnations.find_unfenced(current);
  if (is_joined_ && (!life || current != incarnation_)) {
    assert(now_ms >= held_until_ms_ && "a fenced incarnation holds no lease");
    is_joined_ = false;
    was_fenced_ = true;
    const bool was_steady = now_ms - joined_at_ms_ >= kSteadyAfterMs;
    back_off_ms_ =
        was_steady ? kShortestBackOffMs : std::clamp(2 * back_off_ms_, kShortestBackOffMs, kLongestBackOffMs);
    rejoin_at_ms_ = now_ms + back_off_ms_;
  }
  if (is_joined_ || !life || life->start != options_.start || current == incarnation_) return;
  assert(current.node == options_.node && incarnation_ < current && "a node begins and ends only its own incarnations");
  incarnation_ = current;
  is_joined_ = true;
  is_giving_up_ = was_fenced_ = false;
  joined_at_ms_ = held_until_ms_ = hopeful_at_ms_ = now_ms;
  next_output_ms_ = INT64_MIN;
  newest_grants_.clear();
}

/// Some voters will never renew it and are too few to fence it, while the others are too few for a lease.
bool LeaseHolder::gives_up(const CatalogView& catalog, std::int64_t now_ms) {
  const bool is_reported = !catalog.incarnations.find_unfenced(*incarnation_)->reports.empty();
  if (!is_reported || !catalog.has_leader || now_ms < held_until_ms_) hopeful_at_ms_ = now_ms;
  assert((!is_giving_up_ || now_ms >= held_until_ms_) && "a node gives up only a lease that has run out");
  is_giving_up_ |= now_ms - hopeful_at_ms_ >= kGraceAfterOutageMs;
  return is_giving_up_;
}

bool LeaseHolder::may_join(const Surroundings& around, std::int64_t now_ms) const {
  if (around.has_connections || !around.catalog.has_leader) return false;
  // A node that has just started may be the first after an outage, and the voters grant nothing before they join.
  if (!was_fenced_ || around.is_needed) return true;
  if (now_ms < rejoin_at_ms_ || around.is_stalled) return false;
  return std::ranges::all_of(around.catalog.incarnations.unfenced(), [&](Incarnation other) {
    return other.node == options_.node || around.in_contact.contains(other.node);
  });
}

void LeaseHolder::take_grant(NodeId voter, const LeaseRequest& request, const Voters& voters) {
  if (!is_joined_ || is_giving_up_) return;
  if (request.incarnation != incarnation_ || request.voters_version != voters.version) return;
  const auto [newest, is_first] = newest_grants_.try_emplace(voter, request);
  if (!is_first && request.sent_at_ms > newest->second.sent_at_ms) newest->second = request;
  for (const auto& [any_voter, candidate] : newest_grants_) {
    std::set<NodeId> granted;
    for (const auto& [each, grant] : newest_grants_)
      if (grant.voters_version == voters.version && grant.sent_at_ms >= candidate.sent_at_ms) granted.insert(each);
    if (voters.is_majority(granted)) held_until_ms_ = std::max(held_until_ms_, candidate.sent_at_ms + kLeaseMs);
  }
}

}  // namespace braid::leases
