// Braid, Apache-2.0.
//
// An assignor: a partition goes to a member in the rack of the node that leads it (`client.rack`, `node.rack`), so that
// its records cross no border between racks, as long as that member does not get too many.
//
//   braid serve --extension rack.so --set node.rack=east
#include <algorithm>
#include <braid/extension.hpp>

using namespace braid::ext;

namespace {

void assign_by_rack(Assignment& group, std::size_t share_percent) {
  std::vector<std::size_t> loads(group.members.size());
  for (const Assignment::Partition& each : group.partitions) ++loads[each.member];
  const std::size_t even_share = (group.partitions.size() + loads.size() - 1) / std::max<std::size_t>(loads.size(), 1);
  const std::size_t most = even_share * share_percent / 100;

  // What is in its rack already stays, so that few partitions change hands.
  for (Assignment::Partition& partition : group.partitions) {
    const auto is_near = [&](std::uint32_t member) { return group.members[member].rack == partition.rack; };
    if (partition.rack.empty() || is_near(partition.member)) continue;
    std::optional<std::uint32_t> best;
    for (const std::uint32_t member : partition.readers)
      if (is_near(member) && loads[member] < (best ? loads[*best] : most)) best = member;
    if (!best) continue;
    --loads[std::exchange(partition.member, *best)];
    ++loads[*best];
  }
}

}  // namespace

BRAID_EXTENSION(rack, Definition& it) {
  it.describe("Puts partitions next to the rack of their members");
  const auto share_percent = static_cast<std::size_t>(it.integer(
      "max_share_percent", 200, 100, 100'000, "The most that a member gets, of what an even share would be."));
  it.assignor("rack", [share_percent](Assignment& group) { assign_by_rack(group, share_percent); });
}
