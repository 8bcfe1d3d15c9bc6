// Braid, Apache-2.0.
#include "actors/member/guests.hpp"

namespace braid::member {
namespace {

using cluster::guest_of;
using cluster::Guests;

constexpr std::int64_t kTrustedAfterMs = 3000;
/// A guest that does not lead what it has borrowed loses all its loans, and for long: each try stops their clients.
constexpr std::int64_t kLeadsWithinMs = 2000, kDistrustedForMs = 30'000;

}  // namespace

Guests next_guests(const cluster::Loans& loans, const Welcome& welcome, bool may_move) {
  Guests guests = loans.guests;
  std::erase_if(guests, [&](const auto& it) { return !welcome.may_stay.contains(it.second); });
  if (!may_move || welcome.may_stay.empty()) return guests;
  for (const auto& [shard, node] : welcome.fixed) {
    if (guest_of(guests, shard) != node) guests.erase(shard);
    if (node && welcome.may_lead.contains(*node) && !loans.set_of(shard)) guests.emplace(shard, *node);
  }

  std::vector<ShardId> line;
  std::map<NodeId, std::size_t> counts;
  for (const NodeId node : welcome.may_lead) counts[node] = 0;
  for (ShardId shard{0}; shard.value < loans.shards.size(); ++shard.value) {
    const auto guest = guest_of(guests, shard);
    if (welcome.fixed.contains(shard) || loans.set_of(shard) || (!guest && !loans.of(shard).borrower)) continue;
    line.push_back(shard);
    if (guest) ++counts[*guest];
  }
  std::ranges::sort(line, {}, place_in_line);
  const std::size_t share = line.size() / (welcome.keepers + counts.size());
  // One more is let be, so that a shard which comes and goes moves no other.
  for (auto shard = line.rbegin(); shard != line.rend(); ++shard)
    if (const auto guest = guest_of(guests, *shard); guest && counts[*guest] > share + 1) {
      --counts[*guest];
      guests.erase(*shard);
    }
  for (const NodeId node : welcome.may_lead)
    for (const ShardId shard : line)
      if (counts[node] < share && loans.of(shard).borrower) counts[node] += guests.try_emplace(shard, node).second;
  return guests;
}

cluster::Loans without_guest(cluster::Loans loans, NodeId guest) {
  if (loans.count_of(guest) == 0)
    loans.changes += std::erase_if(loans.guests, [&](const auto& it) { return it.second == guest; }) > 0;
  return loans;
}

Guests guests_in_sync(const cluster::Loans& loans, const std::vector<cluster::Borrower>& borrowers, NodeId data_node) {
  Guests all;
  for (const cluster::Borrower& each : borrowers)
    for (const auto& [shard, guest] : each.guests_in_sync)
      if (loans.of(shard).borrower.value_or(data_node) == each.node && guest_of(loans.guests, shard) == guest)
        all.emplace(shard, guest);
  return all;
}

Welcome GuestBook::judge(const cluster::Loans& loans, Guests in_sync, const std::set<NodeId>& possible,
                         const std::set<NodeId>& fit, std::int64_t now_ms) {
  Welcome welcome{.in_sync = std::move(in_sync)};
  std::erase_if(pages_, [&](const auto& page) { return !possible.contains(page.first); });
  std::erase_if(uses_, [&](const auto& use) { return !loans.guests.contains(use.first); });
  for (const NodeId node : possible) pages_.try_emplace(node, Page{now_ms});

  for (const auto& [shard, guest] : loans.guests) {
    Use& use = uses_.try_emplace(shard, Use{now_ms, now_ms}).first->second;
    const auto borrower = loans.of(shard).borrower;
    if (borrower) use.lent_at_ms = now_ms;
    if (borrower != guest || welcome.in_sync.contains(shard)) use.well_at_ms = now_ms;
    if (now_ms - use.lent_at_ms >= kDismissedAfterMs) welcome.fixed[shard] = std::nullopt;
    if (now_ms - use.well_at_ms >= kLeadsWithinMs && possible.contains(guest))
      pages_.at(guest).trusted_from_ms = now_ms + kDistrustedForMs;
  }
  for (auto& [node, page] : pages_) {
    if (fit.contains(node))
      page.fit_at_ms = now_ms;
    else
      page.trusted_from_ms = std::max(page.trusted_from_ms, now_ms + kTrustedAfterMs);
    if (now_ms - page.fit_at_ms < kDismissedAfterMs) welcome.may_stay.insert(node);
    if (now_ms >= page.trusted_from_ms) welcome.may_lead.insert(node);
  }
  return welcome;
}

}  // namespace braid::member
