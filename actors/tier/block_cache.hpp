// Braid, Apache-2.0.
//
// Blocks and indexes of objects, for all loops: the newest in memory, more of them in files, the rest in the store.
// Each is fetched once however many ask, and checked wherever it comes from. The files do not outlive the process.
//
// Most old records are read once, in order. To write all of those to the disk would push out what is read often, and
// make the journals' syncs wait behind it. So a block gets a file when it is fetched a second time, or when it has to
// leave memory before anybody has read it to its end.
#pragma once

#include <functional>
#include <list>

#include "actors/tier/stores.hpp"
#include "objects/ahead_object.hpp"
#include "objects/extents.hpp"
#include "objects/log_object.hpp"
#include "persistence/journal/journal.hpp"
#include "runtime/memory_budget.hpp"

namespace braid::tier {

/// An extent's index, or one of its blocks; or all of an object that was written ahead.
struct Part {
  objects::ObjectIndex index;
  Bytes bytes;
  std::vector<objects::BatchPlace> batches;
};
using PartRef = std::shared_ptr<const Part>;

struct PartWish {
  objects::Extent extent;
  std::string topic;
  /// It is of the cluster that this one was restored from. Its batches get epoch 0: clients would take their own for
  /// the future's.
  bool is_inherited = false;
  std::optional<objects::ObjectIndex::Block> block = {};  ///< nothing: the index
  std::optional<objects::Reference> ahead = {};           ///< in the place of the extent
};

class BlockCache {
 public:
  struct Limits {
    std::uint64_t memory_bytes, disk_bytes;
  };
  BlockCache(Environment& environment, Stores& stores, std::string directory, Limits limits, MemoryBudget& budget);

  /// Null when it is not in memory.
  PartRef find(const PartWish& wish);
  /// `loaded` runs on any thread, with null after a failure. Without it the part is only brought near, if there is a
  /// thread to spare.
  void load(const PartWish& wish, std::function<void(PartRef)> loaded);
  /// A reader has come to the end of that block.
  void note_read_through(const PartWish& wish);
  /// What was just written ahead, so that readers at the tail need not ask the store. In memory only.
  void keep(const objects::Reference& ahead, Bytes object);
  /// Past the cache; blocks. Null after a failure.
  PartRef fetch(const PartWish& wish);
  std::uint64_t room_bytes() const { return std::max(limits_.memory_bytes, limits_.disk_bytes); }
  /// Waits for its threads.
  void end() { threads_.reset(); }

  void add_figures(TierFigures& to) const;

 private:
  /// Forgets what was not used for longest.
  class Recent {
   public:
    struct Entry {
      std::string name;
      std::uint64_t bytes;
      PartRef part;
      bool is_awaited = false;  ///< a block that only memory has, and that its reader has yet to finish
    };
    Entry* use(const std::string& name);
    /// These two: what had to go.
    std::list<Entry> shrink(std::uint64_t most_bytes);
    std::list<Entry> add(Entry entry, std::uint64_t most_bytes);
    std::uint64_t bytes() const { return bytes_; }

   private:
    std::list<Entry> entries_;
    std::map<std::string, std::list<Entry>::iterator> by_name_;
    std::uint64_t bytes_ = 0;
  };

  void prepare_directory();
  std::list<Recent::Entry> remember(const std::string& name, const PartRef& part, bool is_awaited);
  bool is_first_fetch(const std::string& name, std::uint64_t bytes);
  void bring(const PartWish& wish, const std::string& name);
  PartRef read_from_disk(const PartWish& wish, const std::string& name);
  void make_room(const std::string& path, std::uint64_t bytes);
  void write_awaited(const std::list<Recent::Entry>& gone);
  void write_to_disk(const std::string& name, const Bytes& bytes);

  Stores& stores_;
  const std::string directory_;
  const Limits limits_;
  std::once_flag has_directory_;
  mutable std::mutex mutex_;
  Recent in_memory_, on_disk_;
  Recent fetched_;  ///< names only, of as many blocks as the disk could have
  std::map<std::string, std::vector<std::function<void(PartRef)>>> loading_;
  std::uint64_t hits_ = 0, misses_ = 0;
  BudgetShare memory_;
  std::unique_ptr<ThreadPool> threads_;
};

}  // namespace braid::tier
