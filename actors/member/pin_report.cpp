// Braid, Apache-2.0.
#include "actors/member/pin_report.hpp"

#include <algorithm>

namespace braid::member {

std::optional<cluster::Pins> PinReport::next(const cluster::PinnedShards& own, const cluster::Pins& noted,
                                             bool may_release, std::uint64_t version) {
  cluster::Pins wanted = own.wanted();
  if (!may_release) std::erase_if(wanted.released, [&](ShardId shard) { return !noted.released.contains(shard); });
  // Any new version voids a release that is on its way.
  if (wanted.pinned == noted.pinned && wanted.released == noted.released && released_after_ != noted.version)
    return std::nullopt;
  if (!std::ranges::includes(noted.released, wanted.released)) released_after_ = noted.version;
  wanted.version = version;
  return wanted;
}

void PinReport::confirm(cluster::PinnedShards& own, const cluster::Pins& noted,
                        const cluster::Loans& assignments) const {
  if (released_after_ != noted.version) own.confirm(noted, assignments);
}

}  // namespace braid::member
