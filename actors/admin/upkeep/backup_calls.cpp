// Braid, Apache-2.0.
#include "actors/admin/upkeep/backup_calls.hpp"

#include "actors/admin/upkeep/backup_lifetime.hpp"
#include "actors/admin/upkeep/write_pause.hpp"

namespace braid {
namespace {

using calls::BackupReply;
using calls::BackupRequest;
using TakeBackupReply = TakeReply<BackupRequest>;

/// Each loop lists its shards in the same step in which it pauses, so their epochs are those of the paused files.
void list_served_shards(AdminAgent& agent, const std::shared_ptr<WritePause>& pause, const TakeBackupReply& done) {
  const auto reply = std::make_shared<BackupReply>();
  agent.on_every_loop(
      [reply, pause](Services& there) {
        if (pause) pause->include(there);
        for (const ShardId shard : there.shard_lives.shards())
          if (there.leader_of(shard) == NodeId{there.settings.node_id} && there.has_partitions_of(shard) &&
              there.serves(shard))
            reply->shards[shard] = there.epoch_of(shard);
        return false;
      },
      [reply, done] { done(*reply); });
}

void hold_paused_files(AdminAgent& agent, const std::string& id, const TakeBackupReply& done) {
  const auto pause = agent.services.backups->find_pause(id);
  if (!pause) return done({"its pause was ended by another backup"});
  const auto held = std::make_shared<Result<std::shared_ptr<const HeldFiles>, std::string>>(nullptr);
  agent.elsewhere(
      [held, pause, backups = agent.services.backups, node = NodeId{agent.services.settings.node_id}] {
        *held = backups->hold_paused_journals(*pause, node);
      },
      [&agent, held, id, done] {
        if (!*held) return done({held->error()});
        end_backup_when_forgotten(agent.services, id);
        BackupReply reply;
        for (const auto& [name, file] : (**held)->files) reply.files.push_back({name, file.bytes, file.changed_ns});
        done(reply);
      });
}

void read_held_block(AdminAgent& agent, const BackupRequest& request, const TakeBackupReply& done) {
  auto held = agent.services.backups->find(request.backup);
  if (!held) return done({"it has restarted, or another backup has started"});
  const auto file = held->files.find(request.file);
  if (file == held->files.end() || file->second.holder || !file->second.has_block(request.block))
    return done({"it has no such block"});
  const auto reply = std::make_shared<BackupReply>();
  agent.elsewhere(
      [held = std::move(held), file, request, reply]() mutable {
        const auto block = HeldFiles::read_block(file->second, request.block, request.unless);
        *reply = block ? BackupReply{.block = Bytes::copy(*block)} : BackupReply{block.error()};
        held.reset();
      },
      [reply, done] { done(*reply); });
}

void take_backup_step(AdminAgent& agent, const BackupRequest& request, const TakeBackupReply& done) {
  Backups& backups = *agent.services.backups;
  switch (request.step) {
    case BackupRequest::Step::probe:
      return list_served_shards(agent, nullptr, done);
    case BackupRequest::Step::pause:
      return list_served_shards(agent, backups.begin_pause(request.backup), done);
    case BackupRequest::Step::hold:
      return hold_paused_files(agent, request.backup, done);
    case BackupRequest::Step::read:
      return read_held_block(agent, request, done);
    case BackupRequest::Step::keep:
      backups.find(request.backup);
      return done({});
    case BackupRequest::Step::release:
      if (const auto pause = backups.find_pause(request.backup)) pause->end();
      end_backup(agent.services, request.backup);
      return done({});
  }
}

}  // namespace

void serve_backup_calls(const std::vector<Services*>& all, Services& services) {
  serve_with_agent<BackupRequest>(all, services, take_backup_step);
}

void ask_for_backup(AdminAgent& agent, NodeId node, const BackupRequest& request, calls::Patience patience,
                    const TakeBackupReply& done) {
  calls::call(&agent, agent.services, {ShardId{0}, std::nullopt, node}, request, patience,
              [done](const auto& answer) { done(answer ? *answer : BackupReply{"it does not answer"}); });
}

void tell_for_backup(Services& services, NodeId node, const BackupRequest& request) {
  tell_from_outside(
      services.hosts[services.loop_of(ShardId{0})],
      calls::CallShard{
          {ShardId{0}, std::nullopt, node}, calls::CallOf<BackupRequest>::kind, calls::encode(request), kAskNodeOnce});
}

}  // namespace braid
