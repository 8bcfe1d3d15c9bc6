// Braid, Apache-2.0.
//
// Starts a backup of all shards of a cluster, whichever nodes lead them.
//
// 1. The leaders are probed, so that nobody pauses for a backup that cannot succeed.
// 2. All leaders pause the writes of their journals. A leader acknowledges only what is on its own disk, so from then
// on
//    their files are what a power cut of the whole cluster would have left.
// 3. A read of the catalog confirms that each shard was paused by its leader, in its present epoch.
// 4. Each leader opens its files, and resumes. What it writes from then on cannot reach the files of another node,
// which
//    are either still paused or measured already.
//
// An attempt that fails, as when a leader moves, is repeated.
#pragma once

#include "actors/admin/call/call.hpp"
#include "actors/admin/upkeep/backups.hpp"

namespace braid {

/// `catalog_index` is an index that the backup's catalog has reached.
using TakeBackup = std::function<void(const HeldFiles& held, std::uint64_t catalog_index)>;

/// Calls `done`, or fails the call.
void start_cluster_backup(AdminCall& call, TakeBackup done);

}  // namespace braid
