// Braid, Apache-2.0.
//
// The reasons for which no node deletes or rewrites an object: some that the manifests do not name may be needed.
#pragma once

namespace braid::tier {

enum Hold : unsigned {
  kDamaged = 2,     ///< A manifest is damaged.
  kInheriting = 4,  ///< A restore has begun.
  kCopy = 8,        ///< The cluster was started from a backup. It uploads nothing either.
};
struct HoldText {
  Hold hold;
  const char *problem, *sentence, *remedy;  ///< The first is also the hold's key in the manifest of shard 0.
};
inline constexpr HoldText kHoldTexts[] = {
    {kDamaged, "damaged_manifest", "a manifest is damaged: readers stop before the records that it may have lost",
     "let readers pass what no store has"},
    {kInheriting, "unfinished_restore", "a restore from an object store was interrupted; run it again",
     "give up what it has not restored"},
    {kCopy, "copy_of_a_cluster",
     "this cluster was started from a backup, so it only reads the objects, which may belong to a running cluster",
     "take the objects over: the cluster that was backed up must be gone"}};

}  // namespace braid::tier
