// Braid, Apache-2.0.
//
// OffsetCommit: answered when the offsets are durable. Each partition has its own result. TxnOffsetCommit is the same
// by way of the transaction's coordinator, and its offsets count when the transaction is committed.
#include <algorithm>
#include <iterator>
#include <memory>

#include "actors/kafka/handlers/handlers.hpp"
#include "actors/kafka/handlers/text.hpp"
#include "actors/kafka/handlers/transaction_errors.hpp"
#include "actors/kafka/large_requests.hpp"
#include "model/portion.hpp"

namespace braid::kafka {

namespace {

constexpr std::int16_t kFirstOffsetCommitWithIds = 10, kFirstOffsetCommitWithMember = 1,
                       kFirstOffsetCommitWithMemberEpoch = 9, kFirstTxnOffsetCommitThatEnrols = 5;

/// A millisecond or two of work for the coordinator.
constexpr std::size_t kCommittedAtOnce = 1000;
/// A deletion and each slice of a snapshot go through all that is on its way to the disk.
constexpr std::size_t kOffsetsPerQuestion = 8;

/// A request says the names of group and topic once. Until the disk has answered each offset has them twice: as its
/// key, and in the batch.
std::size_t bytes_of_names(const CommitOffsets& commit) {
  std::size_t bytes = 0;
  for (const auto& [key, committed] : commit.offsets) bytes += 2 * (commit.group.size() + key.topic.size());
  return bytes;
}

template <class Response>
struct CommitWork : std::enable_shared_from_this<CommitWork<Response>> {
  CommitWork(Session& its_session, const Call& its_call) : session(its_session), call(its_call) {}

  Session& session;
  const Call call;
  Response response;
  OpenGroup group;
  std::optional<OpenTransaction> transaction;
  TransactionalProducer producer;
  CommitOffsets commit;  ///< of all partitions that there are
  /// Where in the response they belong.
  std::vector<std::pair<std::size_t, std::size_t>> places;
  std::size_t asked = 0;

  /// Null when the partition is refused.
  template <class Partition>
  CommittedOffset* add(std::size_t t, std::size_t p, const OpenTopic& known, const Partition& partition) {
    auto& place = response.topics[t].partitions[p];
    place.partition_index = partition.partition_index;
    place.error_code = transaction && transaction->is_denied()       ? transaction->error
                       : !group.coordinator                          ? group.error
                       : !known.partition(partition.partition_index) ? known.error()
                                                                     : ErrorCode::none;
    if (place.error_code != ErrorCode::none) return nullptr;
    CommittedOffset committed;
    committed.offset = Offset{partition.committed_offset};
    committed.leader_epoch = LeaderEpoch{partition.committed_leader_epoch};
    if (partition.committed_metadata) committed.metadata = partition.committed_metadata->str();
    committed.topic_id = known->id;
    places.emplace_back(t, p);
    return &commit.offsets.emplace_back(OffsetKey{known->name, partition.partition_index}, std::move(committed)).second;
  }

  /// Thousands go to the coordinator in parts. No later request of the connection is begun before the last one is on
  /// its way: it might commit the same partitions.
  void ask_next() {
    if (asked == places.size())
      return respond_with(session, call, places.size(),
                          [answer = std::move(response)]() mutable { return std::move(answer); });
    const std::size_t from = asked, count = std::min(portion(kCommittedAtOnce), places.size() - from);
    asked += count;
    const bool is_first = from == 0, is_last = asked == places.size();
    if (is_first && !is_last) session.hold_requests();
    CommitOffsets part{group.name, commit.member, commit.instance, commit.generation, {}, commit.knows_member_epochs};
    const auto begin = commit.offsets.begin() + static_cast<std::ptrdiff_t>(from);
    part.offsets.assign(std::make_move_iterator(begin),
                        std::make_move_iterator(begin + static_cast<std::ptrdiff_t>(count)));
    const ResponseQueue::Held names = session.hold_bytes(bytes_of_names(part));
    session.begin_question(count / kOffsetsPerQuestion);
    ask_part(std::move(part), [self = this->shared_from_this(), from, count, names](const OffsetsCommitted& committed,
                                                                                    ErrorCode otherwise) {
      self->session.end_question(count / kOffsetsPerQuestion);
      self->session.release_held(names);
      for (std::size_t i = 0; i < count; ++i) {
        const auto [t, p] = self->places[from + i];
        self->response.topics[t].partitions[p].error_code =
            i < committed.errors.size() ? committed.errors[i] : otherwise;
      }
      self->ask_next();
    });
    if (!is_first && is_last) session.release_requests();
  }
  template <class Have>
  void ask_part(CommitOffsets part, Have have) {
    if (!transaction)
      return session.ask_coordinator(
          group, std::move(part), OffsetsCommitted{},
          [have, error = group.error](const OffsetsCommitted& committed) { have(committed, error); });
    const auto answered = [have, of = call](const CommittedInTransaction& answer) {
      have(answer.committed, transaction_error(of, answer.error));
    };
    CommitInTransaction request{producer, std::move(part)};
    if (!calls::RemoteCoordinators::are_needed(*transaction))
      return session.ask_coordinator<CommittedInTransaction>(*transaction, std::move(request), answered);
    request.producer.id = transaction->id;
    session.access().remote_coordinators().commit_in_transaction(&session, request, answered);
  }
};

}  // namespace

void offset_commit(Session& session, const Call& call, OffsetCommitRequest request) {
  const bool by_id = call.version >= kFirstOffsetCommitWithIds;
  const auto work = std::make_shared<CommitWork<OffsetCommitResponse>>(session, call);
  CommitOffsets& commit = work->commit;
  work->group = session.access().open_group_as_member(request.group_id.view());
  commit.member = request.member_id.str();
  commit.instance = string(request.group_instance_id);
  commit.knows_member_epochs = call.version >= kFirstOffsetCommitWithMemberEpoch;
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
        CommittedOffset* committed = work->add(t, p, known, partition);
        if (!committed) return;
        committed->committed = partition.commit_timestamp >= 0 ? Timestamp{partition.commit_timestamp} : now;
        if (retention_ms >= 0)
          committed->expires = Timestamp{now.value + std::min(retention_ms, INT64_MAX - now.value)};
      },
      [work] { work->ask_next(); });
}

void txn_offset_commit(Session& session, const Call& call, TxnOffsetCommitRequest request) {
  const auto work = std::make_shared<CommitWork<TxnOffsetCommitResponse>>(session, call);
  work->transaction = session.access().open_transaction(Verb::write, request.transactional_id.view());
  work->group = session.access().open_group(Verb::read, request.group_id.view());
  work->producer.identity = {ProducerId{request.producer_id}, ProducerEpoch{request.producer_epoch}};
  work->producer.ends_epochs = call.version >= kFirstTxnOffsetCommitThatEnrols;
  work->commit.member = request.member_id.str();
  work->commit.instance = string(request.group_instance_id);
  work->commit.generation = request.generation_id;

  work->response.topics.resize(request.topics.size());
  using Asked = TxnOffsetCommitRequest;
  visit_partitions(
      session, std::move(request.topics), &Asked::Topic::partitions,
      [work](std::size_t t, const Asked::Topic& asked) {
        work->response.topics[t].name = asked.name;
        work->response.topics[t].partitions.resize(asked.partitions.size());
        return work->session.access().open_topic(Verb::read, asked.name.view());
      },
      [work](std::size_t t, std::size_t p, const OpenTopic& known, const Asked::Partition& partition) {
        work->add(t, p, known, partition);
      },
      [work] { work->ask_next(); });
}

}  // namespace braid::kafka
