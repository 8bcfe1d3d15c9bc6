// Braid, Apache-2.0.
#include "actors/rocketmq/offsets.hpp"

#include <fmt/format.h>

#include "actors/rocketmq/handlers.hpp"
#include "actors/rocketmq/memberships.hpp"

namespace braid::rocketmq {
namespace {

/// An unchanged offset is written again after this time, so that it does not expire.
constexpr std::int64_t kRewriteMs = 600'000, kQueryPatienceMs = 10'000, kQueryAgainMs = 100;
constexpr std::size_t kMaxEntries = 20'000;
/// RocketMQ starts a new group at offset 0 while the queue's first message is in memory. This stands in for that.
constexpr std::uint64_t kMaxBytesOfNewQueue = 1 << 30;

}  // namespace

void commit_offsets(Session& session, const OpenGroup& group,
                    const std::vector<std::pair<OpenQueue, std::int64_t>>& offsets,
                    const std::function<void(std::optional<Refusal>)>& done) {
  const auto fail = [done](kafka::ErrorCode error) {
    done(Refusal{ResponseCode::system_error, fmt::format("the offsets cannot be stored: {}", to_string(error))});
  };
  if (!group.coordinator) return fail(kafka::ErrorCode::coordinator_not_available);
  CommitOffsets request;
  request.group = group.whole_name;
  for (const auto& [queue, offset] : offsets) {
    CommittedOffset& committed =
        request.offsets.emplace_back(OffsetKey{queue.topic->name, queue.name.id}, CommittedOffset()).second;
    committed.offset = Offset(offset);
    committed.topic_id = queue.topic->id;
  }
  ask(
      &session, *group.coordinator, std::move(request),
      [done, fail](const OffsetsCommitted& reply) {
        const auto error = std::ranges::find_if(reply.errors, [](auto each) { return each != kafka::ErrorCode::none; });
        error == reply.errors.end() ? done(std::nullopt) : fail(*error);
      },
      [fail](const caf::error&) { fail(kafka::ErrorCode::coordinator_not_available); });
}

void Offsets::query(const Call& call, const Command& request) {
  const auto group = session_.access.open_group(Verb::describe, request.text("consumerGroup"));
  if (is_refused(session_, call, group)) return;
  const auto queue = open_named_queue(session_, Verb::describe, request);
  if (is_refused(session_, call, queue)) return;
  // The client is about to take the queue over, so what this session knows of it is out of date.
  const Key key(group->name, queue->name);
  resets_.erase(key);
  if (const auto known = entries_.find(key); known != entries_.end()) known->second.written = -1;
  const bool may_assume_zero =
      request.text("setZeroIfNotFound") != "false" && !session_.memberships().starts_from_time(*group);
  fetch(call, *group, *queue, may_assume_zero, session_.loop().now_ms() + kQueryPatienceMs);
}

/// Older clients take any error for "there is no offset", and skip to the queue's end. So a failure gets no answer.
void Offsets::fetch(const Call& call, const OpenGroup& group, const OpenQueue& queue, bool may_assume_zero,
                    std::int64_t until_ms) {
  const auto try_again = [=, this] {
    if (session_.loop().now_ms() >= until_ms) return session_.drop(call);
    session_.loop().after(kQueryAgainMs, session_.guard([=, this] {
      fetch(call, session_.access.open_group(Verb::describe, group.name).value_or(group), queue, may_assume_zero,
            until_ms);
    }));
  };
  const auto answer = [this, call](std::int64_t offset) {
    offset >= 0 ? session_.respond(call, ResponseCode::success, {{"offset", std::to_string(offset)}})
                : session_.refuse(call, {ResponseCode::not_found, "the group has no offset for this queue"});
  };
  const auto fetched = [=, this](const OffsetsFetched& reply) {
    if (reply.error != kafka::ErrorCode::none || reply.offsets.size() != 1) return try_again();
    if (reply.offsets.front().second.offset.value >= 0 || !may_assume_zero)
      return answer(reply.offsets.front().second.offset.value);
    queue.partition.request(&session_, DescribeLog{}, [=](const LogDescription& log) {
      log.error != Errc::none ? try_again()
                              : answer(log.log_start.value == 0 && log.bytes <= kMaxBytesOfNewQueue ? 0 : -1);
    });
  };
  if (!group.coordinator) return try_again();
  ask(&session_, *group.coordinator, FetchOffsets{group.whole_name, false, {{queue.topic->name, queue.name.id}}},
      fetched, [try_again](const caf::error&) { try_again(); });
}

void Offsets::update(const Call& call, const Command& request) {
  const auto group = session_.access.open_group(Verb::read, request.text("consumerGroup"));
  if (is_refused(session_, call, group)) return;
  const auto queue = open_named_queue(session_, Verb::read, request);
  if (is_refused(session_, call, queue)) return;
  const auto offset = require_number(session_, call, request, "commitOffset");
  if (!offset) return;
  const Key key(group->name, queue->name);
  if (*offset < 0 || resets_.contains(key)) return session_.respond(call);
  const auto known = entries_.find(key);
  if (known != entries_.end()) known->second.unwritten = -1;
  // A client that waits for the answer may be taking back what another has committed since.
  if (known != entries_.end() && known->second.written == *offset && call.is_oneway) return session_.respond(call);
  write(*group, {{*queue, *offset}}, call);
}

void Offsets::note(const OpenGroup& group, const OpenQueue& queue, std::int64_t offset) {
  const Key key(group.name, queue.name);
  if (offset < 0 || resets_.contains(key) || (entries_.size() >= kMaxEntries && !entries_.contains(key))) return;
  Entry& entry = entries_[key];
  entry.unwritten = offset == entry.written ? -1 : offset;
}

void Offsets::write(const OpenGroup& group, const std::vector<std::pair<OpenQueue, std::int64_t>>& offsets,
                    const Call& call) {
  std::vector<Key> keys;
  for (const auto& [queue, offset] : offsets) {
    if (entries_.size() >= kMaxEntries && !entries_.contains({group.name, queue.name})) continue;
    Entry& entry = entries_[keys.emplace_back(group.name, queue.name)];
    entry = {-1, offset, session_.loop().now_ms(), entry.writes + 1};
  }
  commit_offsets(session_, group, offsets, [this, call, keys](const std::optional<Refusal>& refusal) {
    for (const Key& key : keys) {
      Entry& entry = entries_.at(key);
      --entry.writes;
      if (refusal) entry.written = -1;
    }
    refusal ? session_.refuse(call, *refusal) : session_.respond(call);
  });
}

void Offsets::tick() {
  const std::int64_t now_ms = session_.loop().now_ms();
  std::map<std::string, std::vector<std::pair<OpenQueue, std::int64_t>>> by_group;
  for (auto& [key, entry] : entries_) {
    if (entry.unwritten < 0 || entry.writes != 0) continue;
    const std::int64_t offset = std::exchange(entry.unwritten, -1);
    if (auto queue = session_.access.open_queue(Verb::read, key.second.topic, key.second.id))
      by_group[key.first].emplace_back(std::move(*queue), offset);
  }
  for (const auto& [name, offsets] : by_group)
    if (const auto group = session_.access.open_group(Verb::read, name)) write(*group, offsets, Call());
  std::erase_if(entries_, [&](const auto& each) {
    return each.second.writes == 0 && now_ms - each.second.changed_ms > kRewriteMs;
  });
}

void Offsets::note_reset(const std::string& group, const QueueOffset& reset) {
  const Key key(group, reset.queue);
  if (resets_.size() < kMaxEntries || resets_.contains(key)) resets_[key] = reset.offset;
  if (const auto known = entries_.find(key); known != entries_.end())
    known->second.unwritten = known->second.written = -1;
}

std::optional<std::int64_t> Offsets::take_reset(const std::string& group, const Queue& queue) {
  if (resets_.empty()) return std::nullopt;
  const auto reset = resets_.extract({group, queue});
  return reset ? std::optional(reset.mapped()) : std::nullopt;
}

}  // namespace braid::rocketmq
