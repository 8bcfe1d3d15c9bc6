// Braid, Apache-2.0.
//
// Gives batches that a log has a new place, or other bytes for the same offsets: an entry is written to the open file,
// and when it is on the disk the index points there. Until then, and if it fails, nothing has changed: the old place
// stays as good as it was, since no file goes before two checkpoints know the new one.
//
// Only what lies in sealed files moves: nobody appends there, and nobody takes back what is in them. A batch has one
// entry on its way at most, so a restart, which goes by the last one, comes to the same end.
#pragma once

#include <cstdint>
#include <deque>
#include <functional>
#include <list>
#include <vector>

#include "persistence/journal/sealer.hpp"
#include "persistence/journal/store.hpp"
#include "persistence/journal/writer.hpp"

namespace braid::journal {

class Mover {
 public:
  Mover(Store& store, Writer& writer, Sealer& sealer) : store_(store), writer_(writer), sealer_(sealer) {}

  struct Move {
    EntryHeader header;  ///< of the old entry; its targets and checksums are filled in
    std::vector<SharedTarget> targets;
    Bytes batch;
    std::uint32_t from = 0;  ///< the file that it lies in
    bool is_merged = false;  ///< it was several
  };
  /// What is on its way by `rewrite` stays out of it.
  void move(Move, AppendDone done);
  /// Journal::rewritable_end
  Offset rewritable_end(PartitionId, bool soon);
  /// Journal::rewrite
  Errc rewrite(const RewriteRequest&, AppendDone done);
  /// Journal::patch, of a batch that was found in that file.
  Errc patch(const RewriteRequest&, std::uint32_t file, AppendDone done);

  /// Calls `then` when nothing is on its way; what is asked for from now on waits for `resume`.
  void pause(std::function<void()> then);
  void resume();

 private:
  Errc take_rewrite(const Row&, const RewriteRequest&, AppendDone done);
  /// A rewrite that was taken.
  void write_anew(const RewriteRequest&, AppendDone done);
  /// `adopt` points the index to the new place; `done` hears what became of it.
  void write(EntryHeader, std::vector<SharedTarget>, Bytes batch, std::function<Errc(FileInfo&, std::uint32_t)> adopt,
             AppendDone done);
  void finish(std::uint32_t file, std::uint32_t position, const std::function<Errc(FileInfo&, std::uint32_t)>& adopt,
              const AppendDone& done, Errc);

  Store& store_;
  Writer& writer_;
  Sealer& sealer_;
  struct Range {
    PartitionId partition;
    Offset first, last;
  };
  std::size_t in_flight_ = 0;
  std::size_t moves_in_flight_ = 0;
  std::uint32_t moving_from_ = 0;  ///< these moves' file
  std::list<Range> rewrites_;      ///< on their way
  std::list<PartitionId> merges_;  ///< logs of which several batches are on their way as one
  bool paused_ = false;
  std::function<void()> when_paused_;
  std::deque<std::function<void()>> waiting_;
};

}  // namespace braid::journal
