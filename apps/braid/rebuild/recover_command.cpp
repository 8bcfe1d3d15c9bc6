// Braid, Apache-2.0.
//
// `braid cluster recover`. With `--from` it builds a new data directory from those of several survivors, which it only
// reads. Without, it makes one node's own directory standalone.
#include <fmt/format.h>

#include "actors/node/broker.hpp"
#include "apps/braid/commands.hpp"
#include "apps/braid/files.hpp"
#include "apps/braid/rebuild/new_data_directory.hpp"
#include "apps/braid/rebuild/survivors.hpp"

namespace braid::cli {
namespace {

/// Returns a text such as "0-3, 7". The shards are in ascending order.
std::string format_shard_ranges(const std::vector<ShardId>& shards) {
  std::vector<std::string> ranges;
  for (std::size_t first = 0, last = 0; first < shards.size(); first = ++last) {
    while (last + 1 < shards.size() && shards[last + 1].value == shards[last].value + 1) ++last;
    ranges.push_back(first == last ? std::to_string(shards[first].value)
                                   : fmt::format("{}-{}", shards[first].value, shards[last].value));
  }
  return fmt::format("{}", fmt::join(ranges, ", "));
}

void print_recovery_plan(Call& call, const std::vector<Survivor>& survivors, const RecoveryPlan& plan) {
  for (const Survivor& survivor : survivors) {
    for (const std::string& damage : survivor.shards.damages()) call.err << "braid: " << damage << "\n";
    const auto taken = plan.shards_taken.find(&survivor);
    call.out << "from " << survivor.shards.name() << ": "
             << counted(taken == plan.shards_taken.end() ? 0 : static_cast<std::int64_t>(taken->second), "shard")
             << (plan.catalog == &survivor ? " and the catalog\n" : "\n");
  }
  call.out << "complete: " << counted(std::ssize(plan.complete), "shard") << "\n";
  const auto print_shards = [&call](std::string_view verdict, const std::vector<ShardId>& shards) {
    if (!shards.empty())
      call.out << verdict << ": " << counted(std::ssize(shards), "shard") << " (" << format_shard_ranges(shards)
               << ")\n";
  };
  print_shards("may have lost their end", plan.maybe_truncated);
  print_shards("lost, because no survivor has them", plan.lost);
  call.out << std::flush;
}

void require_force(const Call& call, const std::string& path) {
  if (call.has("force")) return;
  fail("this makes " + path +
       " the data directory of a single node. Changes to topics, users, ACLs, settings, messages, queues and sessions "
       "that had not reached the survivors are lost, and some that were never acknowledged may take effect. Empty the "
       "other nodes' data directories before they start again. To continue, add --force");
}

void recover_in_place(Call& call, const Settings& settings) {
  const std::string& path = settings.storage.path;
  if (exists(path + "/catalog.votes")) {
    lock_or_fail(path);
    try {
      std::vector<Survivor> alone;
      alone.push_back(open_survivor(path));
      const RecoveryPlan plan = plan_recovery(alone);
      print_recovery_plan(call, alone, plan);
      if (plan.complete.size() < plan.catalog->charter.shards)
        call.err << "braid: if other nodes' data directories are left, do not empty them: name all with --from\n";
    } catch (const Failure& failure) {
      // A node that cannot start for damaged files may need the recovery most.
      call.err << "braid: cannot tell which shards are complete: " << failure.text << "\n";
    }
  }
  require_force(call, path);
  if (const auto left = leave_lost_cluster(settings); !left) fail(left.error());
}

void copy_if_present(const std::string& from, const std::string& to, const char* name) {
  if (exists(from + "/" + name)) replace_file(to + "/" + name, read_input(from + "/" + name, SIZE_MAX / 2));
}

void recover_from_survivors(Call& call, const Settings& settings, const std::vector<std::string>& directories) {
  std::vector<Survivor> survivors;
  survivors.reserve(directories.size());
  for (const std::string& directory : directories) {
    if (std::ranges::count(directories, directory) > 1) fail_usage("--from names '" + directory + "' twice");
    survivors.push_back(open_survivor(directory));
  }
  check_same_cluster(survivors);
  const RecoveryPlan plan = plan_recovery(survivors);
  if (plan.catalog->catalog_end.index.value == 0) fail("none of these directories has a readable catalog.log");
  print_recovery_plan(call, survivors, plan);
  require_force(call, settings.storage.path);

  NewDataDirectory data(settings, directories);
  for (const char* name : {"catalog.votes", "catalog.log", "catalog.db", "catalog.db-wal", "catalog.db-journal"})
    copy_if_present(plan.catalog->directory, data.path(), name);
  for (const Survivor& survivor : survivors)
    for (const char* name : {"administrator.reset", "from-backup"})
      copy_if_present(survivor.directory, data.path(), name);
  data.write_journals(call, plan.catalog->charter.cluster_id, plan.replicas);
  data.make_standalone();
  data.finish();
}

}  // namespace

void cluster_recover(Call& call) {
  const Settings settings = load_named_settings(call).settings;
  if (call.has("progress") && !call.has("from")) fail_usage("--progress requires --from");
  call.has("from") ? recover_from_survivors(call, settings, call.all("from")) : recover_in_place(call, settings);
  call.out << settings.storage.path
           << " is now the data directory of a single node: start it without seeds, and let others join it (`braid "
              "cluster join-token`)\n";
}

}  // namespace braid::cli
