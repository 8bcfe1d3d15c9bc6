// Braid, Apache-2.0.
//
// Writes checkpoints while the journal serves, a slice per turn, and knows which files no recovery will need again.
#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <vector>

#include "persistence/journal/checkpoint.hpp"
#include "persistence/journal/mover.hpp"
#include "persistence/journal/sealer.hpp"

namespace braid::journal {

class Checkpointer {
 public:
  Checkpointer(Store& store, Writer& writer, Sealer& sealer, Mover& mover)
      : store_(store), writer_(writer), sealer_(sealer), mover_(mover) {}

  void resume(std::vector<CheckpointHead> kept) {
    kept_ = std::move(kept);
    if (!kept_.empty()) next_sequence_ = kept_.back().sequence + 1;
  }
  void start(std::function<void(Errc)> done);
  bool busy() const { return busy_; }

 private:
  void create();
  void write_slice();
  void complete();
  void completed();
  /// Goes on with `next` when an operation succeeded, and gives the checkpoint up when not.
  IoDone then(void (Checkpointer::*next)());
  void fail(Errc);
  /// While slices are written the places of batches stay what they are.
  void hold_places(std::function<void()> then);
  void release_places();
  void finish(Errc);

  Store& store_;
  Writer& writer_;
  Sealer& sealer_;
  Mover& mover_;
  std::vector<CheckpointHead> kept_;  ///< ascending
  std::uint64_t next_sequence_ = 1;   ///< not used again after a failure, which may leave a file behind

  bool busy_ = false;
  CheckpointHead current_;
  std::string path_;
  std::shared_ptr<File> file_;
  std::uint64_t written_ = 0;
  std::optional<CheckpointEncoder> encoder_;
  std::vector<std::function<void(Errc)>> done_;
  std::vector<std::function<void(Errc)>> next_;  ///< came while one was under way; they want a later state
};

}  // namespace braid::journal
