// Braid, Apache-2.0.
#include "actors/rocketmq_state/lock_table.hpp"

namespace braid::rocketmq {
namespace {

/// Clients renew a lock every 20 seconds, and trust it for 30.
constexpr std::int64_t kLockMs = 60'000;
constexpr std::size_t kBytesOfLock = 200;
constexpr const char* kLockPrefix = "L";

}  // namespace

LockTable::LockTable(ext::Shard& shard, SharedCommits& commits) : shard_(shard), commits_(commits) {
  each_stored(shard, kLockPrefix, [this](const std::string& key, const std::string&) { renewed_ms_[key] = now_ms(); });
  sweep_later();
}

bool LockTable::is_expired(const std::string& key) const {
  const auto renewed = renewed_ms_.find(key);
  return renewed == renewed_ms_.end() || now_ms() - renewed->second > kLockMs;
}

std::vector<Queue> LockTable::apply(ext::Transaction& transaction, const std::string& group, const Lock& request) {
  std::vector<Queue> held;
  for (const Queue& queue : request.queues) {
    const std::string key = kLockPrefix + encode_fields(group) + encode_fields(queue);
    const auto holder = transaction.get(key);
    if (request.is_release) {
      if (holder == request.client_id) transaction.put(key, std::nullopt);
    } else if (!holder || holder == request.client_id || is_expired(key)) {
      if (holder != request.client_id) transaction.put(key, request.client_id);
      renewed_ms_[key] = now_ms();
      held.push_back(queue);
    }
  }
  return held;
}

/// A renewal takes its turn among the transactions too, because one of them may be giving its lock to another client.
void LockTable::take(const std::string& group, Lock request, const Respond& respond) {
  const auto held = std::make_shared<std::vector<Queue>>();
  const std::size_t bytes = kBytesOfLock * request.queues.size();
  commits_.add(
      {[this, group, held, request = std::move(request)](ext::Transaction& it) { *held = apply(it, group, request); },
       [this, held, respond](const ext::Status& status) {
         status ? reply(respond, *held) : respond({503, status.text});
         sweep_later();
       },
       bytes});
}

void LockTable::sweep_later() {
  if (renewed_ms_.empty() || std::exchange(is_sweeping_, true)) return;
  const auto delete_expired = [this](ext::Transaction& transaction) {
    for (const auto& [key, renewed] : renewed_ms_)
      if (now_ms() - renewed > kLockMs && transaction.get(key)) transaction.put(key, std::nullopt);
  };
  const auto forget_deleted = [this](const ext::Status&) {
    std::erase_if(renewed_ms_, [this](const auto& each) { return !shard_.state().contains(each.first); });
    is_sweeping_ = false;
    sweep_later();
  };
  shard_.after(kLockMs, [=, this] { commits_.add({delete_expired, forget_deleted}); });
}

}  // namespace braid::rocketmq
