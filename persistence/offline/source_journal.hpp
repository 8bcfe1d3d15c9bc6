// Braid, Apache-2.0.
//
// A journal of a stopped node or of a backup, opened for reading. All calls block, and none changes its files.
#pragma once

#include "persistence/journal/journal.hpp"
#include "persistence/offline/read_only_disk.hpp"

namespace braid::offline {

class SourceJournal {
 public:
  /// `files` are those in `directory`. The journal keeps its replicas' marks and uncommitted entries.
  static Result<std::unique_ptr<SourceJournal>, std::string> open(SourceFiles files, const std::string& directory);

  Journal& journal() const { return *journal_; }
  const RecoveryReport& report() const { return report_; }

  ReadResult read(const ReadRequest& request);
  std::vector<BatchPlace> list_batches(PartitionId partition, Offset from, std::size_t most);

 private:
  explicit SourceJournal(SourceFiles files) : disk_(std::move(files)) {}

  ReadOnlyDisk disk_;
  RecoveryReport report_;
  std::unique_ptr<Journal> journal_;
};

}  // namespace braid::offline
