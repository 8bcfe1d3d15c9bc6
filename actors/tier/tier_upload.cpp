// Braid, Apache-2.0.
//
// The way of an object: gathered from the journal, a section for each partition until it is full; announced in a
// manifest as loose; sent; and its sections enlisted as live. Whenever that breaks off, a manifest names what may be in
// the store, and the disks still have it all.
#include "actors/tier/keeper.hpp"
#include "actors/tier/records.hpp"
#include "actors/tier/tier.hpp"
#include "persistence/journal/shard_log.hpp"

namespace braid::tier {

namespace {
constexpr std::uint64_t kGatheredInTurnBytes = 512u << 10;
/// Each section is kept in memory for as long as it lives. Unless time is up a full object has no more than the first.
constexpr std::uint64_t kRipeSections = 32, kMostSections = 2000;
}  // namespace

struct Tier::Upload {
  struct Section {
    Offset limit{0}, committed_end{0};
    std::uint64_t waiting_bytes = 0, bytes = 0;
    bool has_failed = false;
  };
  Errand errand;
  std::vector<Listing> listings = {};  ///< the end of the last grows while it is gathered
  std::vector<Section> sections = {};  ///< of those
  std::optional<objects::ObjectWriter> open = {};
  objects::PackWriter pack = {};
  std::uint64_t bytes = 0;
  std::shared_ptr<const std::vector<Bytes>> parts = {};
  Backoff backoff{{.first_ms = 100, .longest_ms = 30000, .forget_after_ms = INT64_MAX}};
};

TopicRef Tier::topic_to_upload(PartitionId partition) const {
  const auto place = services.directory.find_partition(partition);
  const Log* log = find_log(partition);
  if (!place || !folder_ || !log || !is_loaded(log->shard)) return nullptr;
  // The cluster's defaults may combine what a topic's own settings may not. What references stand for goes in any case.
  const TopicSettings& settings = place->topic->settings;
  const bool uploads = log->has_references || (settings.is_tiered() && !settings.remote_copy_disabled &&
                                               settings.durability != Durability::memory);
  return uploads && archive_.keeper->may_upload(store_of(*place->topic), place->topic->id, place->index) ? place->topic
                                                                                                         : nullptr;
}

std::uint64_t Tier::object_bytes() const {
  return std::min({archive_.settings.object_bytes, kLargestObjectBytes - 4 * kGatheredInTurnBytes,
                   services.budget.largest_request_bytes() / services.loops / kUploadsAtOnce});
}

/// What was written ahead is read best while it is still in memory, so all of it counts.
std::uint64_t Tier::ripe_bytes(const Log& log) const {
  return log.has_references ? 1 : object_bytes() / kRipeSections;
}

/// An object never changes. What becomes of an open transaction is not known yet, and the offsets of what was written
/// while durability was `memory` are given out again unless the disks have a later one.
Offset Tier::uploadable_end(PartitionId partition, const Log& log) const {
  ShardLog& local = services.log_of(log.shard);
  Offset end = std::min(local.committed_end(partition), local.state(partition).disk_end);
  if (TransactionIndex* transactions = local.transactions(partition)) {
    transactions->settle(end);
    end = std::min(end, transactions->first_unstable().value_or(end));
  }
  // A topic that is tiered no more gives up what it uploads: that must not be what it has got for the disks since.
  const auto place = services.directory.find_partition(partition);
  if (!place || place->topic->settings.is_tiered()) return end;
  return log.is_ahead_end_exact ? std::min(end, ahead_end(partition, log)) : Offset{0};
}

void Tier::note_appended(PartitionId partition, std::size_t bytes) {
  Log* log = find_log(partition);
  if (!log) return;
  const std::uint64_t step = ripe_bytes(*log);
  const bool has_made_step = log->waiting_bytes / step < (log->waiting_bytes + bytes) / step;
  log->waiting_bytes += bytes;
  if (has_made_step && !log->is_uploading) enter([&] { consider_upload(partition, *log), start_uploads(); });
}

void Tier::consider_upload(PartitionId partition, Log& log) {
  if (log.is_uploading || !is_loaded(log.shard)) return;
  const LogState local = services.log_of(log.shard).state(partition);
  const Offset from = uploaded_end(partition, log);
  if (from >= local.end) {
    log.waiting_bytes = 0;
    log.waiting_since_ms = -1;
    return;
  }
  if (log.waiting_since_ms < 0) {
    log.waiting_since_ms = loop().now_ms();
    // Of what was there before the tier began only the offsets are known.
    const double share = static_cast<double>(local.end.value - from.value) /
                         static_cast<double>(local.end.value - local.log_start.value);
    if (!std::exchange(log.is_measured, true))
      log.waiting_bytes =
          std::max(log.waiting_bytes, static_cast<std::uint64_t>(static_cast<double>(local.bytes) * share));
  }
  const TopicRef topic = from < uploadable_end(partition, log) ? topic_to_upload(partition) : nullptr;
  if (!topic) return;
  Line& line = lines_[store_of(*topic)];
  line.waiting.insert(partition);
  if (from < log.flush_to) line.due.insert(partition);
  if (loop().now_ms() - log.waiting_since_ms >= archive_.settings.upload_interval_ms) line.is_overdue = true;
  if (log.waiting_bytes < ripe_bytes(log)) return;
  line.ripe_bytes += log.waiting_bytes - std::exchange(line.ripe[partition], log.waiting_bytes);
}

void Tier::leave_lines(PartitionId partition) {
  for (auto& [store, line] : lines_) {
    line.due.erase(partition);
    line.waiting.erase(partition);
    if (const auto ripe = line.ripe.extract(partition)) line.ripe_bytes -= ripe.mapped();
  }
}

void Tier::start_uploads() {
  for (auto& [store, line] : lines_) {
    if (line.is_gathering || line.uploads == kUploadsAtOnce) continue;
    if (line.due.empty() && line.ripe_bytes < object_bytes()) continue;
    line.is_gathering = true;
    ++line.uploads;
    later(0, [this, upload = std::make_shared<Upload>(Upload{{store}})] { gather(upload); });
  }
}

void Tier::gather(const UploadRef& upload) {
  const auto go_on = [this, upload] { later(0, [this, upload] { gather(upload); }); };
  const bool is_full = upload->bytes >= object_bytes();
  if (!upload->open) {
    const Line& line = lines_[upload->errand.store];
    if (is_full || upload->sections.size() >= kMostSections || (line.due.empty() && line.ripe.empty()))
      return finish_object(upload);
    if (!open_section(*upload)) return go_on();
  }
  const PartitionId partition = upload->listings.back().partition;
  const Offset from = upload->listings.back().extent.end, limit = upload->sections.back().limit;
  const ShardEpochRef epoch = upload->listings.back().epoch;
  if (from >= limit || is_full || epoch->has_ended()) return close_section(*upload, false), go_on();
  read_local({partition, from, limit, static_cast<std::uint32_t>(std::min(kGatheredInTurnBytes, object_bytes()))},
             [this, upload, partition, epoch, go_on, before = forgettings(partition)](const ReadResult& read) {
               if (epoch->has_ended()) return go_on();
               // Else it is not known which of these batches were aborted, and they are read again.
               if (before == forgettings(partition) && !take_read(*upload, read)) close_section(*upload, true);
               go_on();
             });
}

bool Tier::open_section(Upload& upload) {
  Line& line = lines_[upload.errand.store];
  const auto due = line.due.upper_bound(line.last_uploaded);
  const auto ripe = line.ripe.upper_bound(line.last_uploaded);
  const PartitionId partition = !line.due.empty() ? *(due == line.due.end() ? line.due.begin() : due)
                                                  : (ripe == line.ripe.end() ? line.ripe.begin() : ripe)->first;
  line.last_uploaded = partition;
  leave_lines(partition);
  Log& log = logs_.at(partition);
  const TopicRef topic = topic_to_upload(partition);
  if (!topic || store_of(*topic) != upload.errand.store) return false;
  const Offset from = uploaded_end(partition, log);
  Offset limit = uploadable_end(partition, log);
  if (const auto next = log.extents.behind(from); next != log.extents.all().end())
    limit = std::min(limit, next->first);  // it fills a hole
  if (from >= limit) return false;
  log.is_uploading = true;
  const objects::ObjectName name{
      *folder_, topic->id, services.directory.find_partition(partition)->index, from, from, {}, loop().wall_clock()};
  upload.listings.push_back({{partition, log.shard, {name, upload.errand.store}, epoch_of(log)}});
  upload.sections.push_back({limit, services.log_of(log.shard).committed_end(partition), log.waiting_bytes});
  upload.open.emplace();
  return true;
}

bool Tier::take_read(Upload& upload, const ReadResult& read) {
  Listing& listing = upload.listings.back();
  ShardLog& local = services.log_of(listing.shard);
  const Offset limit = upload.sections.back().limit;
  Offset& end = listing.extent.end;
  if (!local.knows(listing.partition) || local.state(listing.partition).log_start > end) return false;
  // Lost for all who read, and reported by the journal.
  if (read.error == Errc::damaged && read.readable_from > end) return end = std::min(read.readable_from, limit), true;
  if (read.error != Errc::none) return false;
  if (read.batches.empty()) end = limit;
  const TransactionIndex* transactions = local.transactions(listing.partition);
  const std::uint64_t before = upload.open->bytes();
  for (const Bytes& bytes : read.batches)
    for (BatchSequence each(bytes); each.next();) {
      upload.open->add(each.header(), each.batch());
      if (const auto aborted = transactions ? transactions->find_aborted(each.header()) : std::nullopt)
        upload.open->note_aborted(*aborted);
      end = each.header().next_offset();
    }
  upload.bytes += upload.open->bytes() - before;
  buffers_.set(buffers_.bytes() + upload.open->bytes() - before);
  return read.batches.empty() || upload.open->bytes() > before;
}

void Tier::close_section(Upload& upload, bool has_failed) {
  const Listing& listing = upload.listings.back();
  if (listing.extent.end > listing.extent.first && !listing.epoch->has_ended()) {
    upload.sections.back().bytes = upload.open->bytes();
    upload.sections.back().has_failed = has_failed;
    upload.errand.shares[topic_name(listing.extent.topic)] += upload.open->bytes();
    upload.pack.add(listing.extent, std::move(*upload.open));
  } else {
    if (Log* log = find_log(listing.partition, listing.epoch)) log->is_uploading = false;
    upload.listings.pop_back();
    upload.sections.pop_back();
  }
  upload.open.reset();
}

void Tier::finish_object(const UploadRef& upload) {
  lines_[upload->errand.store].is_gathering = false;
  if (upload->listings.empty()) return end_upload(*upload, false);
  auto object = upload->pack.finish(*folder_, loop().wall_clock(), static_cast<std::uint32_t>(loop().random()));
  for (std::size_t i = 0; i < object.extents.size(); ++i) upload->listings[i].extent = std::move(object.extents[i]);
  upload->parts = std::make_shared<const std::vector<Bytes>>(std::move(object.parts));
  announce(upload->listings.front(),
           [this, upload](bool is_kept) { is_kept ? send_object(upload) : end_upload(*upload, false); });
  start_uploads();
}

void Tier::send_object(const UploadRef& upload) {
  const auto is_key_spent = std::make_shared<bool>(false);
  const auto put = [&stores = archive_.stores, errand = upload->errand,
                    key = upload->listings.front().extent.object_key(), parts = upload->parts, is_key_spent] {
    const auto outcome = stores.put(errand, key, *parts, true);
    *is_key_spent = !outcome && outcome.error().is_lost;
    return outcome.has_value();
  };
  aside(Archive::Work::upload, put, [this, upload, is_key_spent](bool has_worked) {
    if (has_worked) return enlist_from(upload, 0);
    const auto give_up = [this, upload] { abandon(upload->listings.front()), end_upload(*upload, false); };
    // Its records are gathered again, under another name. That upload knows nothing of this failure: hence the pause.
    if (*is_key_spent) return later(archive_.settings.timeout_ms, give_up);
    const auto is_still_for_here = [this](const Listing& listing) {
      const TopicRef topic = topic_to_upload(listing.partition);
      return topic && !listing.epoch->has_ended() && store_of(*topic) == listing.extent.store;
    };
    if (!std::ranges::all_of(upload->listings, is_still_for_here)) return give_up();
    later(upload->backoff.failed(loop().now_ms(), loop().random()),
          [this, upload, give_up] { upload->listings.front().epoch->has_ended() ? give_up() : send_object(upload); });
  });
}

void Tier::enlist_from(const UploadRef& upload, std::size_t first) {
  const std::size_t count = std::min(kChangesAtOnce, upload->listings.size() - first);
  enlist(std::span(upload->listings).subspan(first, count), [this, upload, first, count] {
    for (std::size_t i = first; i < first + count; ++i) end_section(*upload, i);
    if (first + count < upload->listings.size()) return enlist_from(upload, first + count);
    archive_.inventory.note_writing(upload->listings.front().extent, false);
    end_upload(*upload, true);
  });
}

void Tier::end_section(const Upload& upload, std::size_t place) {
  const Upload::Section& section = upload.sections[place];
  const Listing& listing = upload.listings[place];
  if (listing.epoch->has_ended()) return;
  Log& log = logs_.at(listing.partition);
  const bool is_whole = listing.extent.end >= section.limit,
             has_all = is_whole && section.limit == section.committed_end;
  log.waiting_bytes -= std::min(log.waiting_bytes, has_all ? section.waiting_bytes : section.bytes);
  if (is_whole || section.bytes >= object_bytes() / kRipeSections) log.waiting_since_ms = -1;
  log.is_uploading = false;
  trim_disk(listing.partition);
  if (!section.has_failed) consider_upload(listing.partition, log);
}

void Tier::end_upload(const Upload& upload, bool has_worked) {
  if (!has_worked)
    for (const Listing& listing : upload.listings)
      if (Log* log = find_log(listing.partition, listing.epoch)) log->is_uploading = false;
  buffers_.set(buffers_.bytes() - upload.bytes);
  --lines_[upload.errand.store].uploads;
  start_uploads();
}

}  // namespace braid::tier
