// Braid, Apache-2.0.
#include "actors/rocketmq_state/group_table.hpp"

#include <algorithm>

namespace braid::rocketmq {
namespace {

/// After a shard has moved, the sessions add their members again within this time. A consumer that got an incomplete
/// list would take queues that others still read.
constexpr std::int64_t kRejoinMs = 1500, kTickMs = 500;
constexpr std::size_t kBytesOfMember = 512, kMaxWaitingResets = 100'000, kMaxWaitingChecks = 32,
                      kEnoughCheckBytes = 1 << 20;

bool is_of_consumers(const std::string& key) {
  return key.starts_with(consumer_group_key(""));
}

bool has_same_topics(const Member& one, const Member& other) {
  return std::ranges::equal(one.subscriptions, other.subscriptions, {}, &Subscription::topic, &Subscription::topic);
}

}  // namespace

GroupTable::GroupTable(ext::Shard& shard, SharedCommits& commits, const LogServices& services)
    : shard_(shard), commits_(commits), services_(services), started_ms_(now_ms()) {}

std::optional<GroupConfig> GroupTable::find_config(const std::string& key) const {
  const auto stored = shard_.state().find(key);
  return stored == shard_.state().end() ? std::nullopt : decode_fields<GroupConfig>(stored->second);
}

void GroupTable::count(Entry& entry, std::size_t bytes) {
  shard_.broker().count_memory(static_cast<std::int64_t>(bytes) - entry.charge.amount());
  entry.charge.set(bytes);
}

void GroupTable::take(const std::string& key, Join request, const Respond& respond) {
  const std::size_t bytes = kBytesOfMember + key.size() + 2 * encode_fields(request.member).size();
  const auto known = groups_.find(key);
  const bool is_new = known == groups_.end() || !known->second.contains(request.token);
  PoolCharge charge(services_, SharedPool::rocketmq_member_bytes, group_of_key(key));
  const std::int64_t more =
      static_cast<std::int64_t>(bytes) - (is_new ? 0 : known->second.at(request.token).charge.amount());
  if (more > 0 && !charge.fits(more))
    return respond({503, "the groups have too many members; raise limits.memory_budget_bytes, or the tenant's quota"});
  Group& group = groups_[key];
  Entry& entry = group.try_emplace(request.token, Entry{std::move(charge)}).first->second;
  const bool is_changed = is_new || !has_same_topics(entry.member, request.member);
  entry.member = std::move(request.member);
  entry.watched_ms = now_ms();
  count(entry, bytes);
  reply(respond, find_config(key).value_or(GroupConfig()));
  if (is_changed) announce_change(key, group);
  if (!is_ticking_) tick();
}

void GroupTable::take(const std::string& key, const Watch& request, const Respond& respond) {
  const auto group = groups_.find(key);
  if (group == groups_.end() || !group->second.contains(request.token)) return reply(respond, News{.is_member = false});
  Entry& entry = group->second.at(request.token);
  if (entry.watcher) entry.watcher({409, "a newer watch has replaced this one"});
  entry.watcher = respond;
  entry.watched_ms = now_ms();
  if (entry.news.have_members_changed || !entry.news.resets.empty() || !entry.news.checks.empty())
    answer_watch(key, entry);
}

void GroupTable::answer_watch(const std::string& key, Entry& entry) const {
  if (!entry.watcher) return;
  entry.news.config = find_config(key).value_or(GroupConfig());
  reply(std::exchange(entry.watcher, {}), std::exchange(entry.news, {}));
}

void GroupTable::announce_change(const std::string& key, Group& group) const {
  if (!is_of_consumers(key)) return;
  for (auto& [token, entry] : group) {
    entry.news.have_members_changed = true;
    answer_watch(key, entry);
  }
}

void GroupTable::take(const std::string& key, const Leave& request, const Respond& respond) {
  remove(key, request.token);
  reply(respond, Done());
}

void GroupTable::remove(const std::string& key, std::int64_t token) {
  const auto group = groups_.find(key);
  if (group == groups_.end()) return;
  const auto gone = group->second.extract(token);
  if (!gone) return;
  count(gone.mapped(), 0);
  if (gone.mapped().watcher) reply(gone.mapped().watcher, News{.is_member = false});
  group->second.empty() ? void(groups_.erase(group)) : announce_change(key, group->second);
}

void GroupTable::tick() {
  std::vector<std::pair<std::string, std::int64_t>> silent;
  const std::int64_t now = now_ms();
  for (auto& [key, group] : groups_)
    for (auto& [token, entry] : group) {
      if (now - entry.watched_ms >= kWatchMs - kTickMs) answer_watch(key, entry);
      if (now - entry.watched_ms > kMemberTimeoutMs) silent.emplace_back(key, token);
    }
  for (const auto& [key, token] : silent) remove(key, token);
  is_ticking_ = !groups_.empty();
  if (is_ticking_) shard_.after(kTickMs, [this] { tick(); });
}

void GroupTable::take(const std::string& key, const Describe& request, const Respond& respond) {
  if (const std::int64_t early_ms = started_ms_ + kRejoinMs - now_ms(); early_ms > 0)
    return void(shard_.after(early_ms, [=, this] { take(key, request, respond); }));
  const auto config = find_config(key);
  GroupView view{key.substr(1), config.has_value(), config.value_or(GroupConfig())};
  std::map<std::string_view, const Member*> members;
  std::map<std::string_view, const Subscription*> newest;
  if (const auto group = groups_.find(key); group != groups_.end())
    for (const auto& [token, entry] : group->second) {
      // A client that has moved to another node is here twice for a while.
      members[entry.member.client_id] = &entry.member;
      for (const Subscription& each : entry.member.subscriptions)
        if (const Subscription*& best = newest[each.topic]; !best || each.version > best->version) best = &each;
    }
  for (const auto& [id, member] : members) view.members.emplace_back(*member).subscriptions.clear();
  for (const auto& [topic, subscription] : newest) view.subscriptions.push_back(*subscription);
  reply(respond, view);
}

void GroupTable::take(const std::string& key, const List&, const Respond& respond) {
  std::vector<GroupView> all;
  each_stored(shard_, key, [&](const std::string& each, const std::string& config) {
    all.push_back({each.substr(1), true, decode_fields<GroupConfig>(config).value_or(GroupConfig())});
  });
  for (auto at = groups_.lower_bound(key); at != groups_.end() && at->first.starts_with(key); ++at)
    if (!shard_.state().contains(at->first)) all.push_back({at->first.substr(1)});
  reply(respond, all);
}

void GroupTable::take(const std::string& key, const Configure& request, const Respond& respond) {
  const auto stored = request.is_deleted ? std::nullopt : std::optional(encode_fields(request.config));
  commits_.add({[key, stored](ext::Transaction& transaction) { transaction.put(key, stored); },
                [this, key, respond](const ext::Status& status) {
                  if (!status) return respond({503, status.text});
                  if (const auto group = groups_.find(key); group != groups_.end()) announce_change(key, group->second);
                  reply(respond, Done());
                }});
}

void GroupTable::take(const std::string& key, const AnnounceResets& request, const Respond& respond) {
  if (const auto group = groups_.find(key); group != groups_.end())
    for (auto& [token, entry] : group->second) {
      std::vector<QueueOffset>& resets = entry.news.resets;
      if (resets.size() < kMaxWaitingResets) resets.insert(resets.end(), request.resets.begin(), request.resets.end());
      answer_watch(key, entry);
    }
  reply(respond, Done());
}

bool GroupTable::offer_check(const std::string& key, TransactionCheck check) {
  Group& group = groups_.at(key);
  Entry& entry = std::next(group.begin(), static_cast<std::ptrdiff_t>(shard_.random() % group.size()))->second;
  std::size_t bytes = 0;
  for (const TransactionCheck& each : entry.news.checks) bytes += each.batch.size();
  if (entry.news.checks.size() >= kMaxWaitingChecks || bytes >= kEnoughCheckBytes) return false;
  entry.news.checks.push_back(std::move(check));
  answer_watch(key, entry);
  return true;
}

}  // namespace braid::rocketmq
