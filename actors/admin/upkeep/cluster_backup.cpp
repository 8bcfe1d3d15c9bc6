// Braid, Apache-2.0.
#include "actors/admin/upkeep/cluster_backup.hpp"

#include <fmt/format.h>

#include "actors/admin/upkeep/backup_calls.hpp"
#include "actors/admin/upkeep/backup_lifetime.hpp"
#include "security/crypto.hpp"

namespace braid {
namespace {

constexpr std::int64_t kTryBackupForMs = 30'000, kBetweenAttemptsMs = 500;
/// The pause waits only so long for the catalog's files. A larger catalog may have changes from just after the pause.
constexpr std::int64_t kAwaitCatalogMs = 300;

/// One attempt. It lives as long as its call.
class BackupAttempt {
 public:
  BackupAttempt(AdminCall& call, TakeBackup done) : call_(call), services_(call.services), done_(std::move(done)) {}

  void start() {
    call_.at_end([this] { release(); });
    read_catalog([this] {
      for (const ShardId shard : all_shards()) replies_[services_.leader_of(shard)] = {};
      ask_leaders(Step::probe, [this] {
        if (confirm_leaders()) pause();
      });
    });
  }

 private:
  using Step = calls::BackupRequest::Step;
  using Then = AdminAgent::Then;

  std::vector<ShardId> all_shards() const {
    std::vector<ShardId> shards;
    for (std::uint32_t shard = 0; shard < services_.shard_homes.size(); ++shard) shards.emplace_back(shard);
    return shards;
  }

  void pause() {
    needs_release_ = true;
    ask_leaders(Step::pause, [this] {
      read_catalog([this] {
        if (confirm_leaders()) copy_catalog();
      });
    });
  }

  void copy_catalog() {
    catalog_index_ = services_.directory.version();
    timer_ = call_.after(kAwaitCatalogMs, [this] { hold_journals(); });
    call_.elsewhere([catalog = catalog_, backups = services_.backups] { *catalog = backups->read_steady_catalog(); },
                    [this] {
                      if (timer_.running()) hold_journals();
                      finish_part();
                    });
  }

  void hold_journals() {
    timer_.cancel();
    ask_leaders(Step::hold, [this] { finish_part(); });
  }

  void finish_part() {
    if (--missing_parts_ > 0) return;
    if (!*catalog_) return retry(catalog_->error());
    const NodeId own{services_.settings.node_id};
    const auto own_part = services_.backups->find(id_);
    if (replies_.contains(own) && !own_part) return retry("another backup has started");

    const auto whole = std::make_shared<HeldFiles>(HeldFiles{id_, std::move(**catalog_)});
    if (own_part) whole->files.insert(own_part->files.begin(), own_part->files.end());
    for (const auto& [node, reply] : replies_)
      for (const calls::BackupReply::File& file : reply.files)
        if (node != own) whole->files[file.name] = {file.bytes, file.changed_ns, nullptr, {}, node};
    const std::string leaders = to_json(Json::Object{{"leaders", leaders_}});
    whole->files[std::string(kShardLeadersFile)] = {leaders.size(), 0, nullptr, leaders};

    needs_release_ = false;
    call_.share<std::shared_ptr<const HeldFiles>>(services_.backups->replace(whole));
    if (!own_part) end_backup_when_forgotten(services_, id_);
    done_(*whole, catalog_index_);
  }

  void read_catalog(const Then& then) {
    services_.read_catalog(call_.guard([this, then](bool is_current) {
      if (is_current) return then();
      call_.fail(503, "unavailable", "cannot start a backup without a metadata quorum",
                 "try again when `braid cluster status` shows no problem");
    }));
  }

  /// Calls `then` if the step has succeeded on all leaders.
  void ask_leaders(Step step, const Then& then) {
    const auto missing = std::make_shared<std::size_t>(replies_.size());
    for (const auto& leader : replies_)
      ask_for_backup(call_, leader.first, {step, id_}, kAskNodeOnce,
                     [this, node = leader.first, missing, then](const calls::BackupReply& reply) {
                       replies_[node] = reply;
                       if (--*missing > 0) return;
                       for (const auto& [asked, answer] : replies_)
                         if (!answer.problem.empty())
                           return retry(fmt::format("node {} leads shards, but {}", asked.value, answer.problem));
                       then();
                     });
  }

  /// Returns true if each shard is served by the leader that the catalog names, in that epoch. Otherwise it retries.
  bool confirm_leaders() {
    leaders_.clear();
    for (const ShardId shard : all_shards()) {
      const NodeId leader = services_.leader_of(shard);
      const auto reply = replies_.find(leader);
      if (reply == replies_.end() || !reply->second.shards.contains(shard) ||
          reply->second.shards.at(shard) != services_.epoch_of(shard)) {
        retry(fmt::format("shard {} is moving to node {}, or has no quorum", shard.value, leader.value));
        return false;
      }
      leaders_.emplace_back(leader.value);
    }
    return true;
  }

  void release() {
    if (!std::exchange(needs_release_, false)) return;
    for (const auto& [node, reply] : replies_) tell_for_backup(services_, node, {Step::release, id_});
  }

  void retry(const std::string& problem) {
    release();
    if (call_.age_ms() >= kTryBackupForMs)
      return call_.fail(503, "unavailable", "cannot start a backup: " + problem,
                        "try again when `braid cluster status` shows no problem");
    call_.loop().after(kBetweenAttemptsMs, call_.guard([this] { start_cluster_backup(call_, done_); }));
  }

  AdminCall& call_;
  Services& services_;
  const TakeBackup done_;
  const std::string id_ = security::random_word();
  std::map<NodeId, calls::BackupReply> replies_;  ///< Each leader's reply to the last step.
  Json::Array leaders_;                           ///< By shard.
  const std::shared_ptr<Result<HeldFileMap, std::string>> catalog_ =
      std::make_shared<Result<HeldFileMap, std::string>>(HeldFileMap());
  std::uint64_t catalog_index_ = 0;
  int missing_parts_ = 2;  ///< The catalog and the journals.
  bool needs_release_ = false;
  Timer timer_;
};

}  // namespace

void start_cluster_backup(AdminCall& call, TakeBackup done) {
  call.keep<BackupAttempt>(call, std::move(done)).start();
}

}  // namespace braid
