// Braid, Apache-2.0.
#include "actors/rocketmq_state/half_messages.hpp"

#include "actors/extensions/shard.hpp"
#include "codecs/rocketmq/message.hpp"
#include "runtime/log.hpp"

namespace braid::rocketmq {
namespace {

constexpr const char* kHalfPrefix = "H";
constexpr std::int64_t kCheckEveryMs = 100, kMaxAgeMs = std::int64_t{3} * 24 * 3'600'000;
constexpr std::size_t kBytesOfEntry = 400, kEnoughCheckedBytes = 4 << 20;
/// One user may have this part of the pool.
constexpr std::uint64_t kPoolShareOfUser = 2;

struct HalfKey {
  std::string group;
  std::int64_t id = 0;
  static auto fields(auto& it) { return std::tie(it.group, it.id); }
  std::string text() const { return kHalfPrefix + encode_fields(*this); }
};

std::string user_of(const std::string& group) {
  return group.substr(0, group.find('\0'));
}

}  // namespace

HalfMessages::HalfMessages(ext::Shard& shard, SharedCommits& commits, GroupTable& groups, const LogServices& services)
    : shard_(shard),
      commits_(commits),
      groups_(groups),
      services_(services),
      waiting_(shard.broker().gauge("open_transactions", "Transactional messages without an outcome",
                                    {{"shard", std::to_string(shard.index())}})),
      checks_(shard.broker().counter("transaction_checks", "Times that a producer was asked for an outcome",
                                     {{"shard", std::to_string(shard.index())}})) {
  constexpr std::array kOutcomes{"committed", "rolled_back", "abandoned"};
  for (std::size_t i = 0; i < outcomes_.size(); ++i)
    outcomes_[i] = shard.broker().counter("transactions", "Transactional messages that have ended",
                                          {{"shard", std::to_string(shard.index())}, {"outcome", kOutcomes[i]}});
  each_stored(shard, kHalfPrefix, [this](const std::string& key, const std::string& value) {
    const auto name = decode_fields<HalfKey>(key.substr(1));
    if (const auto message = decode_fields<HalfMessage>(value); name && message)
      add(key, {name->group, name->id, message->check_at_ms, message->check_at_ms, kBytesOfEntry + value.size()});
  });
}

void HalfMessages::add(const std::string& key, Entry entry) {
  charges_.try_emplace(key, services_, SharedPool::rocketmq_transaction_bytes, group_of_key(entry.group))
      .first->second.set(entry.bytes);
  bytes_of_users_[user_of(entry.group)] += entry.bytes;
  due_.emplace(entry.due_ms, key);
  entries_.emplace(key, std::move(entry));
  *waiting_ = std::ssize(entries_);
  if (!std::exchange(is_checking_, true)) shard_.after(kCheckEveryMs, [this] { check_due(); });
}

void HalfMessages::forget(const std::string& key) {
  const auto gone = entries_.extract(key);
  if (!gone) return;
  const Entry& entry = gone.mapped();
  charges_.erase(key);
  if ((bytes_of_users_[user_of(entry.group)] -= entry.bytes) == 0) bytes_of_users_.erase(user_of(entry.group));
  due_.erase({entry.due_ms, key});
  *waiting_ = std::ssize(entries_);
}

void HalfMessages::take(const std::string& group, const Prepare& request, const Respond& respond) {
  const auto value = std::make_shared<std::string>(encode_fields(request.message));
  const std::size_t bytes = kBytesOfEntry + value->size();
  constexpr SharedPool pool = SharedPool::rocketmq_transaction_bytes;
  const auto own = bytes_of_users_.find(user_of(group));
  if (!PoolCharge(services_, pool, group_of_key(group)).fits(static_cast<std::int64_t>(bytes)) ||
      (own != bytes_of_users_.end() && own->second + bytes > pool_size(services_, pool) / kPoolShareOfUser))
    return respond({503, "too many transactional messages wait for their outcome; raise limits.memory_budget_bytes"});
  HalfKey name{group};
  while (name.id == 0 || entries_.contains(name.text()))
    name.id = static_cast<std::int64_t>(shard_.random() >> 1) & Location::kMaxOffset;
  const std::string key = name.text();
  add(key, {group, name.id, request.message.check_at_ms, request.message.check_at_ms, bytes});
  commits_.add({[key, value](ext::Transaction& transaction) { transaction.put(key, std::move(*value)); },
                [this, key, respond, id = name.id](const ext::Status& status) {
                  if (status) return reply(respond, id);
                  forget(key);
                  respond({503, status.text});
                },
                bytes});
}

void HalfMessages::take(const std::string& group, const EndTransaction& request, const Respond& respond) {
  end(HalfKey{group, request.id}.text(), request.is_committed ? Outcome::committed : Outcome::rolled_back,
      [respond](const ext::Status& status) {
        status ? reply(respond, Done()) : respond({503, status.text});
      });
}

void HalfMessages::end(const std::string& key, Outcome outcome, const ext::Done& done) {
  const auto entry = entries_.find(key);
  if (entry == entries_.end()) return done({});
  const auto fill = [this, key, outcome](ext::Transaction& transaction) {
    const auto stored = transaction.get(key);
    if (!stored) return;
    transaction.put(key, std::nullopt);
    if (outcome == Outcome::committed) append(transaction, decode_fields<HalfMessage>(*stored).value_or(HalfMessage()));
  };
  const auto ended = [this, key, outcome, done](const ext::Status& status) {
    if (status && entries_.contains(key)) ++*outcomes_[static_cast<std::size_t>(outcome)];
    if (status) forget(key);
    done(status);
  };
  commits_.add({fill, ended, entry->second.bytes});
}

/// A message ends with its topic.
void HalfMessages::append(ext::Transaction& transaction, const HalfMessage& message) const {
  for (const BatchPart& part : message.parts)
    if (const TopicRef topic = services_.directory.find(part.topic);
        topic && topic->partition(PartitionIndex{part.partition}))
      BatchTransaction::of(transaction).append_batch(topic, part.partition, Bytes::copy(part.batch.view()));
}

void HalfMessages::check_due() {
  const std::int64_t now_ms = shard_.time_ms();
  for (std::size_t bytes = 0; !due_.empty() && due_.begin()->first <= now_ms && bytes < kEnoughCheckedBytes;) {
    const std::string key = due_.extract(due_.begin()).value().second;
    Entry& entry = entries_.at(key);
    bytes += entry.bytes + kEnoughCheckedBytes / 500;
    entry.due_ms = now_ms + check(key, entry);
    due_.emplace(entry.due_ms, key);
  }
  is_checking_ = !due_.empty();
  if (is_checking_) shard_.after(kCheckEveryMs, [this] { check_due(); });
}

std::int64_t HalfMessages::check(const std::string& key, Entry& entry) {
  const RocketMqSettings& settings = services_.settings.rocketmq_protocol;
  const auto stored = shard_.state().find(key);
  if (stored == shard_.state().end()) return kCheckEveryMs;
  if (entry.checks >= settings.transaction_max_checks || shard_.time_ms() - entry.first_due_ms > kMaxAgeMs) {
    BRAID_LOG_LIMITED(warning, "rocketmq", {{"group", entry.group.substr(entry.group.find('\0') + 1)}},
                      "a transactional message is rolled back, because {} checks have brought no outcome",
                      entry.checks);
    end(key, Outcome::abandoned, [](const ext::Status&) {});
  } else if (groups_.has_members(entry.group)) {
    const HalfMessage message = decode_fields<HalfMessage>(stored->second).value_or(HalfMessage());
    if (!message.parts.empty() &&
        !groups_.offer_check(entry.group, {entry.id, message.queue, message.parts.front().batch}))
      return kCheckEveryMs;
    ++entry.checks;
    ++*checks_;
  }
  return settings.transaction_check_interval_ms;
}

}  // namespace braid::rocketmq
