// Braid, Apache-2.0.
#include "cluster/leases/fence_judge.hpp"

#include <algorithm>
#include <cassert>
#include <tuple>

namespace braid::leases {
namespace {
constexpr std::int64_t kComplaintHoldsMs = 1000, kSpareComplainerMs = 1000;
}  // namespace

void FenceJudge::hear(const NoProgress& complaint, std::int64_t now_ms) {
  if (complaint.lasts_ms >= (complaint.is_silent ? kSilentForMs : kSlowForMs))
    heard_.insert_or_assign({complaint.from, complaint.with}, Heard{complaint, now_ms});
}

std::optional<Condemn> FenceJudge::tick(const CatalogView& catalog, std::int64_t now_ms, std::optional<NodeId> needed) {
  const Incarnations& all = catalog.incarnations;
  if (!leads_since_ms_) leads_since_ms_ = now_ms;
  std::erase_if(heard_, [&](const auto& each) {
    const auto& [complaint, at_ms] = each.second;
    return now_ms - at_ms > kComplaintHoldsMs || !all.find_unfenced(complaint.from) ||
           !all.find_unfenced(complaint.with);
  });
  const auto is_condemned = [&](Incarnation each) { return all.find_unfenced(each)->is_condemned; };
  if (std::ranges::any_of(all.unfenced(), is_condemned)) return std::nullopt;
  if (condemned_ && all.find_unfenced(*condemned_)) return Condemn{*condemned_};
  if (heard_.empty() || now_ms - *leads_since_ms_ < kGraceAfterOutageMs) return std::nullopt;

  // A dead link comes first, because it can make a node look slow.
  const auto first = std::ranges::max_element(heard_, {}, [](const auto& each) {
    return std::pair(each.second.complaint.is_silent, each.second.complaint.lasts_ms);
  });
  const NoProgress& complaint = first->second.complaint;
  const Incarnation chosen = complaint.is_silent ? choose_end(complaint.from, complaint.with, needed) : complaint.with;
  // The other end may be silent to all. Then the voters are about to fence it, and this complaint is only the first.
  if (chosen == complaint.from && complaint.lasts_ms < kSilentForMs + kSpareComplainerMs) return std::nullopt;
  assert((!complaint.is_silent || chosen.node != leader_ || complaint.from == complaint.with) &&
         "a cut link does not cost the leader of the catalog");
  condemned_ = chosen;
  return Condemn{*condemned_};
}

/// Never the leader; then the end with more dead links, the one that is not needed or has not complained, and the
/// higher id.
Incarnation FenceJudge::choose_end(Incarnation one, Incarnation other, std::optional<NodeId> needed) const {
  const auto rank = [&](Incarnation end) {
    std::set<Incarnation> unreached;
    bool has_complained = false;
    for (const auto& [ends, heard] : heard_) {
      if (!heard.complaint.is_silent || (ends.first != end && ends.second != end)) continue;
      unreached.insert(ends.first == end ? ends.second : ends.first);
      has_complained |= ends.first == end;
    }
    return std::tuple(end.node != leader_, unreached.size(), end.node != needed, !has_complained, end.node);
  };
  return rank(one) > rank(other) ? one : other;
}

}  // namespace braid::leases
