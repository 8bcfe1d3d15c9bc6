// Braid, Apache-2.0.
//
// mqadmin reads and moves a group's offsets.
#include "actors/rocketmq/admin/each_queue.hpp"
#include "actors/rocketmq/offsets.hpp"
#include "actors/rocketmq/queue_positions.hpp"
#include "codecs/rocketmq/names.hpp"

namespace braid::rocketmq {
namespace {

struct Progress {
  std::vector<OpenQueue> queues;
  std::vector<std::int64_t> offsets;
  std::vector<Json> rows;
};

void describe_queue(Session& session, const std::shared_ptr<Progress>& progress, std::size_t i, const QueueDone& done) {
  const std::int64_t offset = progress->offsets[i];
  find_offset(session, progress->queues[i], kLatestTimestamp, [=, &session](const auto& end) {
    if (!end) return done(end.error());
    const ReadBatches last_consumed{.from = Offset(std::max<std::int64_t>(offset - 1, 0)), .max_bytes = 1};
    progress->queues[i].partition.request(&session, last_consumed, [=](const BatchesRead& read) {
      const auto header = offset > 0 && !read.batches.empty()
                              ? peek_batch_header(read.batches.front().span()).value_or(BatchHeader())
                              : BatchHeader();
      progress->rows[i] = Json::Object{{"brokerOffset", *end},
                                       {"consumerOffset", offset},
                                       {"pullOffset", offset},
                                       {"lastTimestamp", std::max<std::int64_t>(header.max_timestamp.value, 0)}};
      done(std::nullopt);
    });
  });
}

void respond_with_progress(Session& session, const Call& call, const OffsetsFetched& fetched,
                           const std::string& only_topic) {
  if (fetched.error != kafka::ErrorCode::none)
    return session.refuse(call, {ResponseCode::system_error, "the group's offsets are not available now"});
  kafka::Access& log = session.access.log();
  const auto progress = std::make_shared<Progress>();
  for (const auto& [key, committed] : fetched.offsets) {
    const std::string name = rocketmq_topic_of(name_within(log.tenant(), key.topic).value_or(""));
    if (!only_topic.empty() && name != only_topic) continue;
    if (auto queue = session.access.open_queue(Verb::describe, name, key.partition)) {
      progress->queues.push_back(std::move(*queue));
      progress->offsets.push_back(committed.offset.value);
    }
  }
  progress->rows.resize(progress->queues.size());
  for_each_queue(
      session, call, progress->queues.size(),
      [&session, progress](std::size_t i, const QueueDone& done) { describe_queue(session, progress, i, done); },
      [&session, call, progress] { session.respond_with_text(call, offset_table(progress->queues, progress->rows)); });
}

/// The stored offsets are for the consumers that come later, and the announcement for those that are there.
void store_resets(Session& session, const Call& call, const OpenGroup& group,
                  const std::shared_ptr<Progress>& progress) {
  std::vector<std::pair<OpenQueue, std::int64_t>> offsets;
  AnnounceResets announcement;
  for (std::size_t i = 0; i < progress->queues.size(); ++i) {
    offsets.emplace_back(progress->queues[i], progress->offsets[i]);
    announcement.resets.push_back({progress->queues[i].name, progress->offsets[i]});
    progress->rows.emplace_back(progress->offsets[i]);
  }
  commit_offsets(session, group, offsets, [=, &session](const std::optional<Refusal>& refusal) {
    if (refusal) return session.refuse(call, *refusal);
    session.access.ask_state<AnnounceResets>(session, group, announcement, [=, &session](const auto& done) {
      if (!is_refused(session, call, done))
        session.respond_with_text(call, offset_table(progress->queues, progress->rows));
    });
  });
}

}  // namespace

void describe_progress(Session& session, const Call& call, const Command& request) {
  const auto group = session.access.open_group(Verb::describe, request.text("consumerGroup"));
  if (is_refused(session, call, group)) return;
  session.hold();
  const auto fetched = [&session, call, topic = std::string(request.text("topic"))](const OffsetsFetched& reply) {
    respond_with_progress(session, call, reply, topic);
    session.release();
  };
  if (!group->coordinator) return fetched({kafka::ErrorCode::coordinator_not_available, {}});
  ask(&session, *group->coordinator, FetchOffsets{group->whole_name, true, {}}, fetched, [fetched](const caf::error&) {
    fetched({kafka::ErrorCode::coordinator_not_available, {}});
  });
}

void reset_offsets(Session& session, const Call& call, const Command& request) {
  const auto group = session.access.open_group(Verb::read, request.text("group"));
  if (is_refused(session, call, group)) return;
  const auto topic = session.access.open_topic(Verb::read, request.text("topic"));
  if (is_refused(session, call, topic)) return;
  const auto progress = std::make_shared<Progress>();
  progress->queues = queues_of(std::string(request.text("topic")), *topic);
  const std::int64_t only_queue = request.number("queueId").value_or(-1),
                     wanted = only_queue < 0 ? -1 : request.number("offset").value_or(-1);
  if (only_queue >= 0)
    std::erase_if(progress->queues, [&](const OpenQueue& each) { return each.name.id != only_queue; });
  if (progress->queues.empty())
    return session.refuse(call, {ResponseCode::system_error, "the topic has no such queue"});
  progress->offsets.resize(progress->queues.size());
  const std::int64_t time_ms =
      wanted >= 0 ? kLatestTimestamp : std::max(request.number("timestamp").value_or(-1), kLatestTimestamp);
  const auto find = [=, &session](std::size_t i, const QueueDone& done) {
    find_offset(session, progress->queues[i], time_ms, [=](const auto& offset) {
      if (!offset) return done(offset.error());
      if (wanted > *offset) return done(Refusal{ResponseCode::system_error, "the offset is beyond the queue's end"});
      progress->offsets[i] = wanted >= 0 ? wanted : *offset;
      done(std::nullopt);
    });
  };
  for_each_queue(session, call, progress->queues.size(), find,
                 [=, &session] { store_resets(session, call, *group, progress); });
}

}  // namespace braid::rocketmq
