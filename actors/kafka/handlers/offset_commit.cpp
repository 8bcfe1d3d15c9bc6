// Braid, Apache-2.0.
//
// OffsetCommit: answered when the offsets are durable. Each partition has its own result.
#include <algorithm>
#include <iterator>
#include <memory>

#include "actors/kafka/handlers/handlers.hpp"
#include "actors/kafka/handlers/text.hpp"
#include "actors/kafka/large_requests.hpp"

namespace braid::kafka {

namespace {

constexpr std::int16_t kFirstOffsetCommitWithIds = 10, kFirstOffsetCommitWithMember = 1;

/// A millisecond or two of work for the coordinator.
constexpr std::size_t kCommittedAtOnce = 1000;

struct CommitWork : std::enable_shared_from_this<CommitWork> {
  CommitWork(Session& its_session, const Call& its_call) : session(its_session), call(its_call) {}

  Session& session;
  const Call call;
  OffsetCommitResponse response;
  OpenGroup group;
  CommitOffsets commit;  ///< of all partitions that there are
  /// Where in the response they belong.
  std::vector<std::pair<std::size_t, std::size_t>> places;
  std::size_t asked = 0;

  /// Thousands go to the coordinator in parts. No later request of the connection is begun before the last one is on
  /// its way: it might commit the same partitions.
  void ask_next() {
    const std::size_t from = asked, count = std::min(kCommittedAtOnce, places.size() - from);
    asked += count;
    const bool is_first = from == 0, is_last = asked == places.size();
    if (is_first && !is_last) session.hold_requests();
    CommitOffsets part{{}, commit.member, commit.instance, commit.generation, {}};
    const auto begin = commit.offsets.begin() + static_cast<std::ptrdiff_t>(from);
    part.offsets.assign(std::make_move_iterator(begin),
                        std::make_move_iterator(begin + static_cast<std::ptrdiff_t>(count)));
    OffsetsCommitted unavailable;
    unavailable.errors.assign(count, group.error);
    session.ask_coordinator(group, std::move(part), std::move(unavailable),
                            [self = shared_from_this(), from, count](const OffsetsCommitted& committed) {
                              for (std::size_t i = 0; i < count; ++i) {
                                const auto [t, p] = self->places[from + i];
                                self->response.topics[t].partitions[p].error_code =
                                    i < committed.errors.size() ? committed.errors[i] : ErrorCode::unknown_server_error;
                              }
                              if (self->asked < self->places.size()) return self->ask_next();
                              self->respond();
                            });
    if (!is_first && is_last) session.release_requests();
  }
  void respond() {
    respond_with(session, call, places.size(), [answer = std::move(response)]() mutable { return std::move(answer); });
  }
};

}  // namespace

void offset_commit(Session& session, const Call& call, OffsetCommitRequest request) {
  const bool by_id = call.version >= kFirstOffsetCommitWithIds;
  const auto work = std::make_shared<CommitWork>(session, call);
  CommitOffsets& commit = work->commit;
  work->group = session.access().open_group(Verb::read, request.group_id.view());
  commit.member = request.member_id.str();
  commit.instance = string(request.group_instance_id);
  if (call.version >= kFirstOffsetCommitWithMember) commit.generation = request.generation_id_or_member_epoch;

  work->response.topics.resize(request.topics.size());
  using Asked = OffsetCommitRequest;
  visit_partitions(
      session, std::move(request.topics), &Asked::Topic::partitions,
      [work, by_id](std::size_t t, const Asked::Topic& asked) {
        OffsetCommitResponse::Topic& topic = work->response.topics[t];
        topic.name = asked.name;
        topic.topic_id = asked.topic_id;
        topic.partitions.resize(asked.partitions.size());
        Access& access = work->session.access();
        return by_id ? access.open_topic(Verb::read, asked.topic_id) : access.open_topic(Verb::read, asked.name.view());
      },
      [work, now = session.loop().wall_clock(), retention_ms = request.retention_time_ms](
          std::size_t t, std::size_t p, const OpenTopic& known, const Asked::Partition& partition) {
        OffsetCommitResponse::Partition& place = work->response.topics[t].partitions[p];
        place.partition_index = partition.partition_index;
        if (!known.partition(partition.partition_index)) {
          place.error_code = work->group.is_denied() ? work->group.error : known.error();
          return;
        }
        CommittedOffset committed;
        committed.offset = Offset{partition.committed_offset};
        committed.leader_epoch = LeaderEpoch{partition.committed_leader_epoch};
        if (partition.committed_metadata) committed.metadata = partition.committed_metadata->str();
        committed.committed = partition.commit_timestamp >= 0 ? Timestamp{partition.commit_timestamp} : now;
        if (retention_ms >= 0) committed.expires = Timestamp{now.value + retention_ms};
        committed.topic_id = known->id;
        work->commit.offsets.emplace_back(OffsetKey{known->name, partition.partition_index}, std::move(committed));
        work->places.emplace_back(t, p);
      },
      [work] { work->places.empty() ? work->respond() : work->ask_next(); });
}

}  // namespace braid::kafka
