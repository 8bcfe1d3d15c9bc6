// Braid, Apache-2.0.
//
// SQLite's file as a replica's state machine: its applied index is Raft's. All that it holds follows from the log, so
// one that is damaged or behind the log's base is made anew from that. The node's directories never go back with it:
// they hear nothing until it has caught up with them, and then the difference.
#pragma once

#include <set>

#include "cluster/catalog_update.hpp"
#include "cluster/storage/whole_file.hpp"
#include "cluster/wire/records.hpp"
#include "persistence/catalog/disk_vfs.hpp"
#include "persistence/catalog/store.hpp"

namespace braid::cluster {

class CatalogFile {
 public:
  struct Applied {
    std::vector<ApplyResult> results{};
    std::optional<CatalogUpdate> update{};  ///< must be published
  };

  CatalogFile(Disk& disk, std::string directory, TopicDefaults defaults)
      : place_{disk, std::move(directory), "catalog.db"}, vfs_(disk), defaults_(std::move(defaults)) {}
  const WholeFile& place() const { return place_; }
  const CatalogState& state() const { return store_->state(); }

  /// Makes one if there is none, and checks every row.
  Outcome<IoError> open();
  /// The file as it is, if it is sound and has applied from the base to at most `last`; else the base.
  Outcome<IoError> open_within(const Base& base, RaftIndex last);
  Outcome<IoError> restore(const Base& base);
  /// A catalog that has a cluster id stays as it is.
  Outcome<IoError> initialize(const Charter& charter);
  void close() { store_.reset(); }
  Outcome<IoError> discard();

  /// The commands of the entries up to `last`; the rest as in CatalogStore.
  IoResult<Applied> apply(const std::vector<Bytes>& commands, RaftIndex last,
                          const std::vector<bool>& beside_version_4 = {});
  /// What the directories lack after `open_within` or `restore`.
  IoResult<Applied> catch_up();
  /// Nothing while the file is behind the directories.
  IoResult<std::optional<CatalogContents>> load_published();
  IoResult<Bytes> take_image();
  /// As in CatalogStore.
  Outcome<IoError> skip_ids();

 private:
  WholeFile beside(const char* suffix) const { return {place_.disk, place_.directory, place_.name + suffix}; }
  CatalogUpdate note_published(CatalogChange change);

  WholeFile place_;
  DiskVfs vfs_;
  TopicDefaults defaults_;
  std::unique_ptr<CatalogStore> store_;
  bool is_suspect_ = false;  ///< after a failed sync it may read well and still not be on the disk

  std::set<TopicId> published_topics_;
  std::uint64_t published_index_ = 0;
};

}  // namespace braid::cluster
