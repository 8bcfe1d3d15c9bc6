// Braid, Apache-2.0.
//
// Stores the writes to one partition's streams in rounds. A round decides all waiting writes against the index, appends
// them as one batch, and answers them when the index has that batch. So each decision sees all earlier ones, and a
// reader sees what has been acknowledged.
#pragma once

#include <deque>
#include <optional>
#include <set>
#include <vector>

#include "actors/streams/readers.hpp"
#include "actors/streams/write_rules.hpp"
#include "runtime/memory_budget.hpp"

namespace braid::streams {

class Writers {
 public:
  struct Write {
    WriteStream request;
    std::optional<calls::Responder<WriteStream>> responder = {};  ///< The partition's own writes have none.
  };
  struct Callbacks {
    std::function<bool()> is_index_full;
    /// An append may or may not have been stored, so the index can no longer be relied on.
    std::function<void()> on_unknown_outcome;
  };

  Writers(PinnedBase& actor, LogServices& services, PartitionId partition, Readers& readers, Callbacks callbacks)
      : actor_(actor),
        services_(services),
        partition_(partition),
        readers_(readers),
        callbacks_(std::move(callbacks)),
        memory_(services.budget) {}

  void add(Write write);
  /// The index has all records before this offset. No round begins before the first call.
  void note_indexed(Offset next);
  /// Refuses all writes. Those that may have been stored get `unknown_outcome`.
  void stop();
  std::size_t size() const { return waiting_.size() + round_.size(); }

 private:
  /// A round has writes of one kind. Repeats are stored already, and are only routed.
  enum class Kind : std::uint8_t { messages, control, repeats };
  struct Decided {
    Write write;
    Status status;
    Kind kind;
    std::int32_t records_so_far;  ///< The number of records in the round's batch, up to this write's last one.
  };
  /// The keys whose further writes must wait for the next round.
  using Blocked = std::set<std::string, std::less<>>;

  void begin_round_soon();
  void begin_round();
  /// Returns false if the write has to wait for the next round.
  bool take(Write& write, BatchBuilder& batch, std::size_t max_batch_bytes, Blocked& blocked);
  void finish_append(const Appended& appended);
  void answer(const Write& write, StreamWritten reply, std::optional<std::int64_t> end);

  PinnedBase& actor_;
  LogServices& services_;
  const PartitionId partition_;
  Readers& readers_;
  const Callbacks callbacks_;
  BudgetShare memory_;
  std::deque<Write> waiting_;
  std::vector<Decided> round_;
  std::optional<Offset> round_base_;  ///< It is set when the round's batch has been stored.
  std::optional<Offset> indexed_;
  Offset first_own_{0};  ///< Earlier records were written before this index existed.
  bool is_beginning_soon_ = false;
};

}  // namespace braid::streams
