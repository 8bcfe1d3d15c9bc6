// Braid, Apache-2.0.
//
// Compacts one log, once. What that means is in persistence/compaction/run.hpp; here is how nobody notices: the loop
// only asks the journal to read and to write, keys and records are looked at on another thread, a slice of the log at a
// time, and after each slice it rests for as long as that took.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <utility>
#include <vector>

#include "actors/log/partition/interface.hpp"
#include "actors/log/services.hpp"
#include "persistence/compaction/run.hpp"
#include "persistence/journal/journal.hpp"
#include "runtime/pinned.hpp"

namespace braid {

class LogCompaction {
 public:
  /// The partition host, whose timers and callbacks these are.
  using Host = Pinned<PartitionHost::base>;
  struct Result {
    bool complete = false;  ///< everything before `end` is compacted; else the next run has to begin where this one did
    Offset end{0};
    std::optional<Timestamp> too_young = {};  ///< see Run
    compaction::Run::Statistics statistics = {};
  };

  /// The options' `newest_of_producers` are found here. `wanted` is asked before each slice. `done` comes in a later
  /// turn, and may destroy this object; nobody else may while the host lives.
  LogCompaction(Host& host, LogServices& services, Journal& journal, PartitionId partition,
                const compaction::RunOptions& options, std::function<bool()> wanted, std::function<void(Result)> done);

 private:
  /// One read's batches on the other thread, and what came of them.
  struct Slice {
    std::shared_ptr<compaction::Run> run;
    std::vector<Bytes> batches;
    bool gathering = false;
    bool more = false;  ///< when gathering
    std::vector<compaction::LogPiece> pieces = {};

    void work();
  };

  /// From `next` on, a slice in each turn; then the run begins.
  void note_producers(std::pair<Offset, ProducerId> next);
  void read_slice();
  void have_read(ReadResult result);
  void have_worked(Slice& slice);
  /// Gives the journal the next of the pieces that have changed.
  void rewrite_some();
  void rewritten(const compaction::LogPiece& piece, Errc error);
  void one_less();
  /// Goes on after a pause, or ends.
  void rest();
  void end(bool complete);

  Host& host_;
  Journal& journal_;
  const PartitionId partition_;
  compaction::RunOptions options_;
  std::function<bool()> wanted_;
  std::function<void(Result)> done_;
  std::shared_ptr<compaction::Run> run_;
  BudgetShare memory_;
  bool gathering_, refused_ = false;
  Offset next_;
  std::vector<compaction::LogPiece> pieces_;  ///< of the slice, to be rewritten; the next is last
  std::size_t rewriting_ = 0;                 ///< on their way, and one for who sends them there
  std::int64_t pause_ms_ = 0;                 ///< before the next of them
  std::int64_t slice_began_us_ = 0;
  Timer pause_;
};

}  // namespace braid
