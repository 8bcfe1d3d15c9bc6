// Braid, Apache-2.0.
//
// A partition: the one place where its records get their order. It judges batches, stamps offsets, hands them to the
// journal, and moves the high watermark when the journal says that they are as durable as the topic promises; only
// then are they acknowledged, read, or passed to subscribers.
//
// Lives on the loop of its shard's journal and calls that journal directly. What survives it is in the journal, so it
// may rest when nobody uses it, and start again from there after a failure.
#pragma once

#include <cstdint>
#include <deque>
#include <functional>
#include <list>
#include <memory>
#include <unordered_map>

#include "actors/log/delivery/local_routing.hpp"
#include "actors/log/partition/batch_check.hpp"
#include "actors/log/partition/interface.hpp"
#include "actors/log/partition/parked_readers.hpp"
#include "actors/log/partition/put_off_batches.hpp"
#include "actors/log/partition/read_promise.hpp"
#include "actors/log/services.hpp"
#include "model/record_batch.hpp"
#include "persistence/journal/shard_log.hpp"
#include "runtime/pinned.hpp"

namespace braid {

namespace delivery {
class RemoteRouting;
}

class Partition : public Pinned<PartitionActor::base> {
 public:
  /// With `guest_of` there is no room for it to stay: it rests as soon as nothing is under way, and leaves its parked
  /// readers there.
  Partition(caf::actor_config& config, Loop& loop, LogServices& services, PartitionHost host, TopicRef topic,
            PartitionIndex index, std::shared_ptr<ReadersOfResting> guest_of);

  ~Partition() override;
  const char* name() const override { return "partition"; }

 protected:
  behavior_type make_behavior() override;
  void on_exit() override;

 private:
  /// An append that the journal has not finished. Completions come in the order of the appends.
  struct Pending {
    std::optional<Offset> copied_from;  ///< A mirrored transaction that this marker commits has begun there.
    bool is_for_nobody = false;         ///< Subscribers get nothing of it.
    std::uint64_t number = 0;           ///< of the append, or of the one that this is a duplicate of
    Promise<Appended> promise;
    Offset base_offset, last_offset;
    Timestamp log_append_time;
    AppendBatch published;        ///< for subscribers; the batch is a slice, not a copy
    std::int64_t arrived_us = 0;  ///< see turn_began_us
    bool duplicate_of_pending = false;
    bool transactional = false, is_marker = false;
  };
  /// An answer that waits until the routers have the batch, and sessions have stored what they get of it.
  struct Storing {
    Promise<Appended> promise;
    Appended answer;
    std::size_t missing = 1;  ///< Batches that are being routed.
    std::vector<Promise<Appended>> retries{};
    OnceNames once{};
  };

  /// Retained messages that may come only once: when the keeper fails they come again, and the log has them.
  struct Retaining {
    StoreReceipt receipt;
    OnceNames once;
  };

  /// A batch that waits for an object store, before it is judged.
  struct Staged {
    AppendBatch request;
    BatchHeader header;
    Promise<Appended> promise;
    std::int64_t since_ms = 0;
    Offset planned{-1};  ///< in the round under way; -1: its bytes are not in that
  };

  caf::result<Appended> append(const AppendBatch& request);
  void refuse(Promise<Appended>& promise, Errc error, std::string_view reason);
  bool has_lost_lead() const;
  /// The shard has moved, so that the journal's part of a tiered log would be taken for the whole.
  bool has_lost_manifest() const;
  /// The disk or a store has not taken this batch, and its producer will send it again.
  void put_off(const BatchHeader& header);
  /// True when it is refused, or is in the log already.
  bool answer_unless_new(const AppendBatch& request, const BatchHeader& header, Promise<Appended>& promise);
  void answer_duplicate(const AppendBatch& request, const BatchHeader& header, const ProducerBatch& original,
                        Promise<Appended>& promise);
  void stamp_time(Bytes batch, CheckedBatch& checked, Timestamp now) const;
  /// `entry`: what the journal gets in its place.
  void append_to_log(const AppendBatch& request, const BatchHeader& header, Promise<Appended>& promise, Timestamp now,
                     const Bytes* entry);
  void tell_if_drained();
  Timestamp append_time_of(const ProducerBatch& batch) const;
  ProducerStates::Verdict judge(const BatchHeader& header, const AppendBatch& request);
  void note_producer(const BatchHeader& header, const Bytes& batch, Offset base_offset);
  void completed(std::uint64_t number, Errc result);
  void finish_front(Errc result);
  void publish(Pending& pending, const Appended& answer);
  /// What is in the log goes to subscribers, and is answered when sessions that outlive their connection have it.
  void route(const AppendBatch& stored, std::int64_t arrived_us, Promise<Appended>& promise, const Appended& answer);
  /// Of an idempotent producer's batch that is committed, and came again: not before the sessions have it either.
  void answer_retry(const AppendBatch& retry, bool is_transactional, Promise<Appended>& promise,
                    const Appended& answer);
  /// Returns how often `routed` will be called for this token.
  std::size_t begin_routing(std::uint64_t token, const AppendBatch& stored, Offset offset,
                            const delivery::LocalRouting::Options& options);
  bool begin_local_routing(std::uint64_t token, const AppendBatch& stored,
                           const delivery::LocalRouting::Options& options);
  bool begin_remote_routing(std::uint64_t token, const AppendBatch& stored, Offset offset);
  void routed(std::uint64_t token, Errc error);
  void answer_late(std::uint64_t token);
  bool is_routing_late() const;
  void stored(const MessagesStored& message);
  void retained(const Retaining& retaining, Errc error);
  /// Of a message that came again: whether it is in the log already.
  bool is_stored(const AppendBatch& request) const;
  bool is_racing_with_copy(const OnceNames& once) const;
  std::vector<std::uint64_t> names_here(const OnceNames& once) const;
  /// Of a batch that will lie at `offset`, unless this fails.
  Errc note_names(const OnceNames& once, Offset offset);
  /// It was not stored after all.
  void revoke_names(const OnceNames& once);

  // partition_transactions.cpp
  /// Why a transaction does not let the batch in; null when nothing speaks against it.
  const char* transaction_refuses(const BatchHeader& header, Errc& error);
  /// After anything that may have moved the last stable offset.
  void find_first_unstable();
  Offset last_stable() const { return first_unstable_ ? stable_before(*first_unstable_) : high_watermark_; }
  Offset stable_before(Offset unstable) const;
  Offset readable_end(bool committed_only) const { return committed_only ? last_stable() : high_watermark_; }
  std::uint32_t forgettings();
  std::vector<AbortedTransaction> find_aborted(const std::vector<Bytes>& batches);
  caf::result<Appended> publish_committed(const PublishCommitted& request);
  void route_committed(ProducerId producer, Offset end, const ReadResult& read, Promise<Appended>& promise);

  // partition_mirror.cpp
  void append_mirrored(const AppendBatch& request, Promise<Appended>& promise);
  /// No coordinator here asks for that, so it follows the marker.
  void publish_copied_transaction(const Bytes& marker, Offset from);
  void refuse_as_read_only(const AppendBatch& request, Promise<Appended>& promise);

  // partition_cold.cpp
  /// Where the log begins for readers, if it begins there in the journal.
  Offset log_start_from(Offset local) const;
  Offset local_start() const { return std::min(log_.state(placement_.id).log_start, high_watermark_); }
  bool is_cold(Offset offset) const;
  void read_cold(const ReadBatches& request, std::shared_ptr<ReadPromise<BatchesRead>> promise);
  bool is_read_by_tier(Offset offset) const;
  /// These two: wherever it is.
  void read_anywhere(const ReadRequest& request, std::function<void(ReadResult)> reply);
  void find_batch_by_time(Offset from, Timestamp at, std::function<void(Errc, std::optional<Offset>)> reply);
  OffsetFound find_tier_border(std::int64_t which) const;

  // partition_staged.cpp
  bool waits_for_store() const { return topic_->settings.storage == TopicStorage::object && !topic_->internal; }
  void stage(const AppendBatch& request, const BatchHeader& header, Promise<Appended>& promise);
  void ask_for_round();
  void take_staged(std::size_t room, std::vector<Bytes>& to);
  bool looks_new(const Staged& staged, const BatchHeader* before);
  void end_round(std::span<const Bytes> entries);
  void unstage_front();
  void refuse_staged(Errc error, std::string_view reason);

  void catch_up();
  caf::result<BatchesRead> read(const ReadBatches& request);
  void read_or_park(const ReadBatches& request, std::shared_ptr<ReadPromise<BatchesRead>> promise);
  caf::result<BatchesRead> read_in_range(const ReadBatches& request);
  void read_journal(const ReadBatches& request, std::shared_ptr<ReadPromise<BatchesRead>> promise);
  /// Reads where the reader's last record is of an earlier epoch, if the two logs agree so far.
  caf::result<BatchesRead> read_after_epoch(const ReadBatches& request);
  void park(const ReadBatches& request);
  void wake_readers();
  void forget_ended_readers();
  caf::result<OffsetFound> find(const FindOffset& request);
  /// Reads the batch at `base` and answers with its first record at or behind `at`, or with the one that has the
  /// largest timestamp when `at` is kMaxTimestamp.
  void find_in_batch(std::shared_ptr<ReadPromise<OffsetFound>> promise, Offset base, std::int64_t at);
  /// The first record at or behind `from` with that time or a later one.
  void find_by_time(std::shared_ptr<ReadPromise<OffsetFound>> promise, Offset from, Timestamp at);
  caf::result<OffsetFound> find_earliest(Offset start);
  caf::result<OffsetFound> find_max_timestamp();
  /// Where the records of `epoch` end, among those before `limit`.
  void find_epoch_end(LeaderEpoch epoch, Offset limit, std::function<void(Errc, EpochEnd)> found);
  caf::result<EpochEndFound> epoch_end(const FindEpochEnd& request);
  struct Describing;
  caf::result<ProducersDescribed> describe_producers();
  void describe_some_producers(const std::shared_ptr<Describing>& work);
  caf::result<RecordsDeleted> delete_records(const DeleteRecords& request);
  void removed();
  void rest();
  void watch_idleness();
  Offset log_start() const;
  BatchesRead watermarks(Errc error) const;
  Errc check_epoch(const std::optional<LeaderEpoch>& epoch) const;

  LogServices& services_;
  ShardLog& log_;
  PartitionHost host_;
  const std::shared_ptr<ReadersOfResting> guest_of_;
  TopicRef topic_;
  PartitionPlacement placement_;
  const LeaderEpoch epoch_;
  const std::uint32_t tenure_;
  Offset high_watermark_;
  Offset routed_from_ = high_watermark_;  ///< of batches before it nobody knows whether the sessions have them
  std::optional<Offset> first_unstable_;  ///< as the log has it
  std::deque<Pending> pending_;
  std::list<Staged> staged_;
  PutOffBatches put_off_;
  std::size_t staged_room_ = 0, in_round_ = 0;              ///< AheadWriter::room; how many of them, from the front
  std::uint64_t appends_ = 0;                               ///< given to the journal so far
  std::vector<Promise<PartitionsDrained>> drained_;         ///< want to know when nothing is pending
  std::unordered_map<std::uint64_t, ParkedReader> parked_;  ///< by the target's actor id
  std::size_t parked_before_next_look_ = 0;                 ///< with more, those that have ended are looked for
  std::uint64_t uses_ = 0;  ///< messages handled; tells whether somebody came since the last look
  std::uint64_t uses_at_last_look_ = 0;
  Timer idle_timer_;
  std::uint32_t reading_ = 0;  ///< journal reads under way
  std::unordered_map<std::uint64_t, Storing> storing_;
  std::unordered_map<std::uint64_t, Retaining> retaining_;
  delivery::LocalRouting local_routing_{*this, services_,
                                        [this](std::uint64_t token, Errc error) { routed(token, error); }};
  std::unique_ptr<delivery::RemoteRouting> remote_routing_;  ///< It is made for the first batch that needs it.
};

}  // namespace braid
