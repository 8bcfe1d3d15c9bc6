// Braid, Apache-2.0.
#include "actors/admin/upkeep/backup_lifetime.hpp"

#include "actors/admin/upkeep/backup_agent.hpp"
#include "actors/admin/upkeep/backup_calls.hpp"

namespace braid {
namespace {

constexpr std::int64_t kBackupCheckMs = 30'000, kForgottenBackupMs = 120'000;

void tell_other_holders(Services& services, const std::string& id, calls::BackupRequest::Step step) {
  for (const NodeId node : services.backups->find_other_holders(id).value_or(std::set<NodeId>()))
    tell_for_backup(services, node, {step, id});
}

void watch_backup(AdminAgent& agent, const std::string& id, std::int64_t idle_ms) {
  agent.loop().after(kBackupCheckMs, agent.guard([&agent, id, idle_ms, uses = agent.services.backups->uses()] {
    const std::int64_t idle_now_ms = agent.services.backups->uses() == uses ? idle_ms + kBackupCheckMs : 0;
    if (idle_now_ms >= kForgottenBackupMs || !agent.services.backups->find_other_holders(id)) {
      end_backup(agent.services, id);
      return agent.quit();
    }
    tell_other_holders(agent.services, id, calls::BackupRequest::Step::keep);
    watch_backup(agent, id, idle_now_ms);
  }));
}

}  // namespace

void end_backup(Services& services, const std::string& id) {
  tell_other_holders(services, id, calls::BackupRequest::Step::release);
  // Closing a file that was removed may take long.
  services.loop.offload([backups = services.backups, id] { backups->release(id); }, [] {});
}

void end_backup_when_forgotten(Services& services, const std::string& id) {
  watch_backup(spawn_backup_agent(services), id, 0);
}

}  // namespace braid
