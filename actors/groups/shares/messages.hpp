// Braid, Apache-2.0.
//
// How members of a share group (KIP-932) take records and say what became of them. ShareFetch and ShareAcknowledge are
// one message here: the second is the first without a wish for records.
#pragma once

#include <functional>
#include <map>

#include "actors/groups/messages.hpp"

namespace braid {

struct SharedKey {
  TopicId topic;
  std::int32_t partition = 0;
  friend auto operator<=>(const SharedKey&, const SharedKey&) = default;
};

/// Kafka's numbers. A gap is an offset that has no record.
enum class Verdict : std::int8_t { gap = 0, accept = 1, release = 2, reject = 3, renew = 4 };
/// Those of a partition ascend, and do not overlap.
struct VerdictRun {
  Offset first, behind;
  Verdict verdict = Verdict::accept;
};
struct AcquiredRun {
  Offset first, behind;
  std::uint16_t delivery = 1;  ///< the first one is 1
  friend bool operator==(const AcquiredRun&, const AcquiredRun&) = default;
};

/// What is left of a fetch.
struct RecordsWanted {
  std::int64_t records = 0, bytes = 0;
  bool exactly = false;   ///< no more than `records`; else up to the end of their last batch
  bool has_some = false;  ///< until then it gets a batch of whatever size
  bool is_met() const { return records <= 0 || (has_some && bytes <= 0); }
};

struct ShareRecords {
  static constexpr std::int32_t kOpens = 0, kCloses = -1;
  /// Partitions of a session, and records that it holds: its end is one handler.
  static constexpr std::size_t kMostPartitions = 10'000, kMostHeld = 20'000;

  std::string group, member;
  std::int32_t epoch = kOpens;  ///< of the member's session
  std::vector<SharedKey> added, forgotten;
  std::map<SharedKey, std::vector<VerdictRun>> verdicts;
  RecordsWanted wanted;
  std::int64_t wait_ms = 0;
  /// Why a topic, by its whole name, may not be read. Asked at each read, since a session outlives changes of the
  /// rules. Null: any may.
  std::function<kafka::ErrorCode(std::string_view)> refusal;
};
/// Comes when what the verdicts have changed is durable.
struct RecordsShared {
  struct Partition {
    kafka::ErrorCode error = kafka::ErrorCode::none, verdicts_error = kafka::ErrorCode::none;
    std::vector<Bytes> batches = {};  ///< whole ones: they may have records that were not acquired
    std::vector<AcquiredRun> acquired = {};
  };
  kafka::ErrorCode error = kafka::ErrorCode::none;
  std::int64_t lock_ms = 0;
  std::map<SharedKey, Partition> partitions = {};
};

}  // namespace braid
