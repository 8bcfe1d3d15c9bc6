// Braid, Apache-2.0.
//
// Blocks of files that several readers want at once. At the start the states of hundreds of shards are read, and their
// small batches lie between each other: read alone, each would cost a disk read, or bring all the others along. So who
// finds its batches scattered while others read as well takes whole blocks, and whoever wants something of the same
// block gets it too. All readers share one of these while they wait for the disk; with the last of them it goes.
//
// That helps only those who are near each other. So blocks are read as an elevator goes, the lowest first: who is ahead
// waits for the others to come up.
#pragma once

#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <utility>
#include <vector>

#include "persistence/journal/store.hpp"

namespace braid::journal {

class SharedBlocks {
 public:
  static constexpr std::uint32_t kBlockBytes = 64u << 10;
  /// Says the weight of what it has done with the block (read_line.hpp): a crowd is served over several turns.
  using Done = std::function<std::size_t(const IoResult<Bytes>&)>;

  static std::shared_ptr<SharedBlocks> of(Store& store) {
    auto blocks = store.blocks.lock();
    if (!blocks) store.blocks = blocks = std::make_shared<SharedBlocks>();
    return blocks;
  }

  /// From `begin`, where a block begins, up to `end` in it or further. May call `done` at once.
  void read(Store& store, const FileInfo& file, std::uint32_t begin, std::uint32_t end, Done done);

 private:
  using Place = std::pair<std::uint32_t, std::uint32_t>;  ///< file and position
  struct Elevator;
  void keep(Place, Bytes block);

  std::map<Place, Bytes> blocks_;
  std::deque<Place> by_age_;
  std::weak_ptr<Elevator> elevator_;  ///< kept by the disk's callbacks, as it keeps the readers, and they this
};

}  // namespace braid::journal
