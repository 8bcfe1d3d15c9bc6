// Braid, Apache-2.0.
#include "persistence/offline/source_journal.hpp"

namespace braid::offline {

Result<std::unique_ptr<SourceJournal>, std::string> SourceJournal::open(SourceFiles files,
                                                                        const std::string& directory) {
  constexpr std::uint64_t kIndexCacheBytes = 128u << 20;
  std::unique_ptr<SourceJournal> source(new SourceJournal(std::move(files)));
  auto journal = Journal::open(source->disk_,
                               {.directory = directory,
                                .owner = Journal::find_owner(source->disk_, directory).value_or(JournalOwner{}),
                                .is_in_cluster = true,
                                .index_cache_bytes = kIndexCacheBytes},
                               &source->report_);
  if (!journal) return Unexpected{journal.error()};
  source->journal_ = std::move(*journal);
  return source;
}

ReadResult SourceJournal::read(const ReadRequest& request) {
  ReadResult result;
  result.error = Errc::storage_failed;
  journal_->read(request, [&result](ReadResult read) { result = std::move(read); });
  disk_.run_tasks();
  return result;
}

std::vector<BatchPlace> SourceJournal::list_batches(PartitionId partition, Offset from, std::size_t most) {
  std::vector<BatchPlace> places;
  journal_->list_batches(partition, from, most,
                         [&places](std::vector<BatchPlace> found) { places = std::move(found); });
  disk_.run_tasks();
  return places;
}

}  // namespace braid::offline
