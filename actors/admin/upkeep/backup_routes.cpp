// Braid, Apache-2.0.
//
// A backup from the broker's side (backups.hpp): it is begun, its blocks are fetched, and it is ended.
#include "actors/admin/call/call.hpp"
#include "actors/admin/upkeep/backup_calls.hpp"
#include "actors/admin/upkeep/backup_lifetime.hpp"
#include "actors/admin/upkeep/cluster_backup.hpp"
#include "config/units.hpp"
#include "config/version.hpp"
#include "runtime/log.hpp"

namespace braid {
namespace {

void answer_with_files(AdminCall& call, const HeldFiles& held, std::uint64_t catalog_index) {
  Json::Array files;
  for (const auto& [name, file] : held.files) {
    Json::Object entry{{"name", name}, {"bytes", count_json(file.bytes)}};
    if (file.changed_ns != 0) entry.emplace_back("changed_ns", file.changed_ns);
    files.push_back(std::move(entry));
  }
  log::info("admin", "starting a backup of {} files", files.size());
  call.answer(Json::Object{{"id", held.id},
                           {"cluster_id", call.services.cluster_id},
                           {"version", version},
                           {"time", call.loop().wall_clock().value},
                           {"catalog_index", count_json(catalog_index)},
                           {"block_bytes", count_json(HeldFiles::kBlockBytes)},
                           {"files", std::move(files)}},
              201);
}

void start_single_node_backup(AdminCall& call) {
  const auto held = std::make_shared<Result<std::shared_ptr<const HeldFiles>, std::string>>(nullptr);
  call.elsewhere([held, backups = call.services.backups] { *held = backups->hold(); },
                 [&call, held, index = call.services.directory.version()] {
                   if (!*held) return call.fail(503, "unavailable", held->error());
                   end_backup_when_forgotten(call.services, (**held)->id);
                   if (call.services.is_replicated())
                     return call.fail(503, "unavailable", "the node has just formed a cluster", "try again");
                   answer_with_files(call, ***held, index);
                 });
}

void begin_backup(AdminCall& call) {
  if (!call.services.is_replicated()) return start_single_node_backup(call);
  start_cluster_backup(call, std::bind_front(answer_with_files, std::ref(call)));
}

std::shared_ptr<const HeldFiles> find_backup(AdminCall& call) {
  auto held = call.services.backups->find(call.names[0]);
  if (!held)
    call.fail(404, "backup_ended", "that backup has ended: another one has started, or the node has restarted");
  return held;
}

void answer_with_block(AdminCall& call, std::string block) {
  if (block.empty()) return call.answer(Json(), 204);
  call.answer(AdminResponse{200, Json(), {}, std::move(block), "application/octet-stream"});
}

void fetch_block(AdminCall& call, NodeId holder, std::uint64_t index) {
  constexpr calls::Patience kFetchPatience{.total_ms = 30'000, .resend_ms = 10'000};
  ask_for_backup(
      call, holder, {calls::BackupRequest::Step::read, call.names[0], call.names[1], index, call.given.text("unless")},
      kFetchPatience, [&call, holder](const calls::BackupReply& reply) {
        if (reply.problem.empty()) return answer_with_block(call, reply.block.str());
        call.fail(503, "unavailable",
                  fmt::format("cannot fetch {} from node {}: {}", call.names[1], holder.value, reply.problem),
                  "start the backup again");
      });
}

void show_block(AdminCall& call) {
  auto held = find_backup(call);
  if (!held) return;
  const auto file = held->files.find(call.names[1]);
  const auto index = static_cast<std::uint64_t>(parse_integer(call.names[2]).value_or(-1));
  if (file == held->files.end() || !file->second.has_block(index))
    return call.fail(404, "not_found", "that backup has no such block");
  if (!call.count_memory(HeldFiles::kBlockBytes)) return;
  if (file->second.holder) return fetch_block(call, *file->second.holder, index);
  const auto block = std::make_shared<Result<std::string, std::string>>("");
  call.elsewhere(
      [held = std::move(held), file, index, block, unless = call.given.text("unless")]() mutable {
        *block = HeldFiles::read_block(file->second, index, unless);
        held.reset();
      },
      [&call, block] {
        if (!*block) return call.fail(500, "unreadable", call.names[1] + " cannot be read: " + block->error());
        answer_with_block(call, std::move(**block));
      });
}

void finish_backup(AdminCall& call) {
  if (!find_backup(call)) return;
  end_backup(call.services, call.names[0]);
  call.answer(Json(), 204);
}

constexpr AdminRoute kBackupRoutes[] = {
    {"POST", "/api/v1/backups", kAdminister, task_of_any_node<begin_backup>, AdminRoute::Body::optional},
    {"GET", "/api/v1/backups/*/*/*", kAdminister, task_of_any_node<show_block>},
    {"DELETE", "/api/v1/backups/*", kAdminister, task_of_any_node<finish_backup>},
};

}  // namespace

std::span<const AdminRoute> backup_routes() {
  return kBackupRoutes;
}

}  // namespace braid
