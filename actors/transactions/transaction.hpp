// Braid, Apache-2.0.
//
// One transactional id and the transaction that its producer is in, without clock, log or actors: a request goes in,
// the state changes, an error comes out. Whoever owns it makes the state durable before anybody hears of it.
//
//     empty --enrol--> ongoing --end, time is up, or another producer has the id--> prepare_commit, prepare_abort
//       ^                 ^                                                                     |
//       |                 +--enrol-- complete_commit, complete_abort <--all markers are written-+
//       +--------------------init----------+
//
// Nothing is asked while it prepares: requests wait until it is complete, where Kafka has clients ask again.
//
// Two generations of the protocol. In the first a producer keeps its epoch, and names each partition before it writes
// there. In the second (KIP-890) a batch enrols its partition, and each end begins an epoch, so that no batch that is
// late gets into the next transaction. Which of them a request speaks follows from its version.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <string_view>

#include "codecs/kafka/errors.hpp"
#include "model/transaction_marker.hpp"

namespace braid {

/// Kafka's numbers.
enum class TransactionState : std::int8_t {
  empty,
  ongoing,
  prepare_commit,
  prepare_abort,
  complete_commit,
  complete_abort
};
/// Kafka's name of the state: "PrepareCommit".
std::string_view to_string(TransactionState);

/// By the whole names of topics. A group's offsets are its partition of `__consumer_offsets`.
using EnrolledPartitions = std::map<std::string, std::set<std::int32_t>, std::less<>>;

/// All that is kept of a transactional id.
struct TransactionRecord {
  ProducerIdentity producer;
  /// What the same producer was before, while it may not have heard of the change: its request may come again.
  ProducerIdentity previous;
  ProducerId next_id{-1};  ///< that it has when the transaction is complete, because its epochs are used up
  TransactionState state = TransactionState::empty;
  bool ends_epochs = false;  ///< the second generation
  std::int32_t timeout_ms = 0;
  EnrolledPartitions partitions;
  Timestamp started{-1}, changed{-1};

  bool operator==(const TransactionRecord&) const = default;
};

class Transaction {
 public:
  /// Of one transaction. Its record has all of them, and is written whenever there is one more.
  static constexpr std::size_t kMostPartitions = 20'000;

  Transaction() = default;
  explicit Transaction(TransactionRecord record);

  /// `init` and `end` need a producer id that nobody has had, and may keep it.
  bool wants_fresh_id() const { return fresh_id_.value < 0 && (!knows_producer() || is_exhausted()); }
  void give_fresh_id(ProducerId id) { fresh_id_ = id; }

  /// A producer begins, and fences whoever had the id. One that has lost its place says who it `was` (KIP-360).
  /// concurrent_transactions: a transaction was open, and is aborted now; to be asked again when that is complete.
  kafka::ErrorCode init(ProducerIdentity was, std::int32_t timeout_ms, Timestamp now);
  /// `ends_epochs`: by a request of the second generation. policy_violation: beyond `most_partitions`.
  kafka::ErrorCode enrol(ProducerIdentity producer, std::string_view topic, std::int32_t partition, bool ends_epochs,
                         std::size_t most_partitions, Timestamp now);
  /// Whether the producer may write there. transaction_abortable: it has not enrolled the partition.
  kafka::ErrorCode verify(ProducerIdentity producer, std::string_view topic, std::int32_t partition) const;
  kafka::ErrorCode end(ProducerIdentity producer, Marker marker, bool ends_epoch, Timestamp now);
  /// While it is ongoing.
  void time_out(Timestamp now);
  /// The record is from a backup, and what its producer did afterwards is lost: whatever it has open, a commit could be
  /// of a part. So that is aborted, and the producer is unknown, as if its id had expired. What was decided holds.
  void disown_producer(Timestamp now);
  /// Each partition has its marker.
  void complete(Timestamp now);

  const TransactionRecord& record() const { return record_; }
  /// Grows with each change of the record.
  std::uint64_t version() const { return version_; }
  /// Makes the state count as unwritten, although it has not changed.
  void touch() { ++version_; }
  /// Who the producer is to be from now on; markers bear `record().producer`.
  ProducerIdentity next_identity() const;
  bool is_ongoing() const { return record_.state == TransactionState::ongoing; }
  /// What its markers say, while it prepares.
  std::optional<Marker> ending() const;
  std::size_t partition_count() const { return partition_count_; }

 private:
  bool knows_producer() const { return record_.producer.is_set() && !is_disowned_; }
  /// The last epoch is for fencing alone.
  bool is_exhausted() const { return record_.producer.epoch.value >= INT16_MAX - 1; }
  kafka::ErrorCode check(ProducerIdentity producer) const;
  void fence(ProducerIdentity previous, Timestamp now);
  void next_epoch();
  void take_fresh_id();
  void move_to(TransactionState state, Timestamp now);

  TransactionRecord record_;
  ProducerId fresh_id_{-1};
  std::size_t partition_count_ = 0;
  std::uint64_t version_ = 0;
  bool is_disowned_ = false;
};

}  // namespace braid
