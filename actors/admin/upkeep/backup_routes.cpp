// Braid, Apache-2.0.
//
// A backup from the broker's side (backups.hpp): it is begun, its blocks are fetched, and it is ended.
#include "actors/admin/call/call.hpp"
#include "actors/admin/call/node_totals.hpp"
#include "actors/admin/upkeep/backups.hpp"
#include "cluster/member_link.hpp"
#include "config/units.hpp"
#include "config/version.hpp"
#include "runtime/log.hpp"

namespace braid {
namespace {

constexpr std::int64_t kForgottenBackupMs = 120'000;

/// To close a file that was removed may take long.
void end_backup(Loop& loop, const std::shared_ptr<Backups>& backups, const std::string& id) {
  loop.offload([backups, id] { backups->release(id); }, [] {});
}

/// Files that it holds take room on the disk.
void watch_backup(Loop& loop, const std::shared_ptr<Backups>& backups, const std::string& id) {
  if (!backups->find(id)) return;
  loop.after(kForgottenBackupMs, [&loop, backups, id, uses = backups->uses()] {
    backups->uses() == uses ? end_backup(loop, backups, id) : watch_backup(loop, backups, id);
  });
}

/// Only a shard's leader is sure to have all that was acknowledged, so this node has to lead all of them.
bool leads_all_shards(Services& services) {
  return services.lending.pin_all() && services.serves_at_home();
}

void hold_files(AdminCall& call, std::int64_t until_ms) {
  if (!leads_all_shards(call.services)) {
    if (!call.services.shard_life.is_here() || call.loop().now_ms() >= until_ms)
      return call.fail(503, "unavailable", "this node does not lead all shards, so its backup would be partial",
                       call.services.loans->apart.empty()
                           ? "try again when `braid cluster status` shows no problem"
                           : "replicas are being copied to the shard voters; try again in a minute");
    return void(call.loop().after(Lending::kAskAgainMs, call.guard([&call, until_ms] { hold_files(call, until_ms); })));
  }
  using Held = Result<std::shared_ptr<const HeldFiles>, std::string>;
  const auto held = std::make_shared<Held>(nullptr);
  auto answer = call.guard([&call, held, index = call.services.directory.version(), loans = call.services.loans] {
    if (!*held) return call.fail(503, "unavailable", held->error());
    if (!leads_all_shards(call.services) || call.services.loans->shards != loans->shards) {
      end_backup(call.loop(), call.services.backups, (**held)->id);
      return call.fail(503, "unavailable", "a shard's leader has changed during the start of the backup", "try again");
    }
    Json::Array files;
    for (const auto& [name, file] : (**held)->files) {
      Json::Object entry{{"name", name}, {"bytes", count_json(file.bytes)}};
      if (file.changed_ns != 0) entry.emplace_back("changed_ns", file.changed_ns);
      files.push_back(std::move(entry));
    }
    log::info("admin", "starting a backup of {} files", files.size());
    call.answer(Json::Object{{"id", (**held)->id},
                             {"cluster_id", call.services.cluster_id},
                             {"version", version},
                             {"time", call.loop().wall_clock().value},
                             {"catalog_index", count_json(index)},
                             {"block_bytes", count_json(HeldFiles::kBlockBytes)},
                             {"files", std::move(files)}},
                201);
  });
  const auto backups = call.services.backups;
  call.loop().offload([held, backups] { *held = backups->hold(); },
                      [&loop = call.loop(), held, backups, answer]() mutable {
                        if (*held) watch_backup(loop, backups, (**held)->id);
                        answer();
                      });
}

/// Whether each shard voter could take all the cluster's data, and keep as much room again.
bool has_room_for_all(const ClusterTotals& totals, const cluster::MemberStatus& status) {
  std::uint64_t all_bytes = 0;
  for (const auto& [id, node] : totals.nodes) all_bytes += node.stored_bytes;
  const std::uint64_t needed_bytes = 2 * all_bytes / std::max<std::size_t>(status.replicas, 1);
  return std::ranges::all_of(totals.nodes, [&](const auto& each) {
    const calls::NodeMeasured& node = each.second;
    return !status.data->copies.contains(each.first) || node.disk_limit_bytes == 0 ||
           node.disk_free_bytes >= node.disk_limit_bytes + needed_bytes;
  });
}

void begin_backup(AdminCall& call) {
  constexpr std::int64_t kGatherLeadersMs = 30'000;
  const std::int64_t until_ms = call.loop().now_ms() + kGatherLeadersMs;
  if (call.services.loans->apart.empty()) return hold_files(call, until_ms);
  measure_all_nodes(call, [&call, until_ms](const ClusterTotals& totals) {
    if (has_room_for_all(totals, *call.services.member->status())) return hold_files(call, until_ms);
    call.fail(409, "kept_apart",
              "replicas are spread over the nodes, and the shard voters lack the room to gather all data for a backup",
              "each shard voter needs free space for twice the cluster's data");
  });
}

std::shared_ptr<const HeldFiles> find_backup(AdminCall& call) {
  auto held = call.services.backups->find(call.names[0]);
  if (!held)
    call.fail(404, "backup_ended", "that backup has ended: another one has started, or the node has restarted");
  return held;
}

void show_block(AdminCall& call) {
  auto held = find_backup(call);
  if (!held) return;
  const auto file = held->files.find(call.names[1]);
  const auto index = static_cast<std::uint64_t>(parse_integer(call.names[2]).value_or(-1));
  if (file == held->files.end() || index >= (file->second.bytes + HeldFiles::kBlockBytes - 1) / HeldFiles::kBlockBytes)
    return call.fail(404, "not_found", "that backup has no such block");
  if (!call.count_memory(HeldFiles::kBlockBytes)) return;
  const auto block = std::make_shared<Result<std::string, std::string>>("");
  call.elsewhere(
      [held = std::move(held), file, index, block, unless = call.given.text("unless")]() mutable {
        *block = HeldFiles::read_block(file->second, index);
        if (*block && !unless.empty() && block_hash(**block) == unless) (*block)->clear();
        held.reset();
      },
      [&call, block] {
        if (!*block) return call.fail(500, "unreadable", call.names[1] + " cannot be read: " + block->error());
        if ((*block)->empty()) return call.answer(Json(), 204);
        call.answer(AdminResponse{200, Json(), {}, std::move(**block), "application/octet-stream"});
      });
}

void finish_backup(AdminCall& call) {
  if (!find_backup(call)) return;
  end_backup(call.loop(), call.services.backups, call.names[0]);
  call.answer(Json(), 204);
}

constexpr AdminRoute kBackupRoutes[] = {
    {"POST", "/api/v1/backups", kAdminister, upkeep_task<begin_backup>, AdminRoute::Body::optional},
    {"GET", "/api/v1/backups/*/*/*", kAdminister, task<show_block>},
    {"DELETE", "/api/v1/backups/*", kAdminister, upkeep_task<finish_backup>},
};

}  // namespace

std::span<const AdminRoute> backup_routes() {
  return kBackupRoutes;
}

}  // namespace braid
