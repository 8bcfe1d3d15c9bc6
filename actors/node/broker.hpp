// Braid, Apache-2.0.
//
// The broker as a process: a node on real loops, with its admin port, from start to ordered end.
#pragma once

#include "config/settings.hpp"
#include "model/result.hpp"

namespace braid {

class ThisMachine;

/// While a data directory has a file of this name no broker starts from it.
inline constexpr std::string_view kUnfinishedRestore = "restore.unfinished";
/// With a file of this name a restored node founds the cluster of its seeds, and the other seeds join it.
inline constexpr std::string_view kFounderMark = "restore.founder";

/// The log's levels and format, for the whole process.
void configure_log(const Settings& settings);

/// Runs until SIGTERM or SIGINT. Returns the process's exit code: 0 after an ordered end, 1 when the broker could not
/// start or did not end in order; the log says why.
int run_broker(const Settings& settings);

/// On the data of a broker that does not run. The error is a sentence.
/// True in a cluster, where it holds from this node's next start on.
Result<bool, std::string> reset_administrator(const Settings& settings, const std::string& name,
                                              const std::string& password);
/// Likewise on a stopped node: `braid cluster recover`.
Outcome<std::string> leave_lost_cluster(const Settings& settings);
/// Likewise on the backup of a node alone. Producers outlive a restore, with ids that were given out behind the backup.
Outcome<std::string> skip_lost_ids(const Settings& settings);
/// On a copy of a node's files `catalog.*`, which it changes: whether a broker could start from them, with all changes
/// up to that index.
Outcome<std::string> try_catalog(const std::string& directory, std::uint64_t index);

/// Only the first seed may found a cluster from a backup, so that the same command on each node cannot make several.
Outcome<std::string> check_founder(const Settings& settings, const ThisMachine& machine);

/// Whether certificates and keys are fit for a start.
Outcome<std::string> check_named_files(const Settings& settings);

}  // namespace braid
