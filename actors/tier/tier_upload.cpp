// Braid, Apache-2.0.
//
// The way of an object: gathered from the journal, announced in the manifest as loose, sent, and enlisted as live.
// Whenever that breaks off, the manifest names what may be in the store, and the disks still have it all.
#include "actors/tier/keeper.hpp"
#include "actors/tier/records.hpp"
#include "actors/tier/tier.hpp"

namespace braid::tier {

namespace {
constexpr std::uint64_t kSmallObjectBytes = 16u << 20, kGatheredInTurnBytes = 512u << 10;
}

struct Tier::Upload {
  PartitionId partition;
  std::string topic;
  Extent extent = {};  ///< its end grows while it is gathered
  Offset new_from{0};  ///< before it lies the small object that it replaces
  Offset limit{0}, committed_end{0};
  std::uint64_t waiting_bytes = 0, new_bytes = 0;
  objects::ObjectWriter writer = {};
  std::shared_ptr<const std::vector<Bytes>> parts = {};
  Backoff backoff{{.first_ms = 100, .longest_ms = 30000, .forget_after_ms = INT64_MAX}};
};

TopicRef Tier::topic_to_upload(PartitionId partition) const {
  const auto place = services.directory.find_partition(partition);
  if (!place || !folder_) return nullptr;
  // The cluster's defaults may combine what a topic's own settings may not.
  const TopicSettings& settings = place->topic->settings;
  const bool uploads = settings.is_tiered() && !settings.remote_copy_disabled && !settings.compacts() &&
                       settings.durability != Durability::memory;
  return uploads && archive_.keeper->has_described(store_of(*place->topic), place->topic->id, place->index)
             ? place->topic
             : nullptr;
}

std::uint64_t Tier::object_bytes() const {
  return std::min(archive_.settings.object_bytes,
                  services.budget.largest_request_bytes() / services.loops / kUploadsAtOnce);
}

bool Tier::is_small(const Extent& extent) const {
  return extent.bytes < std::min(kSmallObjectBytes, object_bytes());
}

/// An object never changes. What becomes of an open transaction is not known yet, and the offsets of what was written
/// while durability was `memory` are given out again unless the disks have a later one.
Offset Tier::uploadable_end(PartitionId partition, const Log& log) const {
  ShardLog& local = services.log_of(log.shard);
  const Offset end = std::min(local.committed_end(partition), local.state(partition).disk_end);
  TransactionIndex* transactions = local.transactions(partition);
  if (!transactions) return end;
  transactions->settle(end);
  return std::min(end, transactions->first_unstable().value_or(end));
}

void Tier::note_appended(PartitionId partition, std::size_t bytes) {
  Log* log = find_log(partition);
  if (!log) return;
  const bool has_filled_one = log->waiting_bytes / object_bytes() < (log->waiting_bytes + bytes) / object_bytes();
  log->waiting_bytes += bytes;
  if (has_filled_one) enter([&] { consider_upload(partition, *log); });
}

void Tier::consider_upload(PartitionId partition, Log& log) {
  if (log.is_uploading) return;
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
  const bool is_due = log.waiting_bytes >= object_bytes() || from < log.flush_to ||
                      loop().now_ms() - log.waiting_since_ms >= archive_.settings.upload_interval_ms;
  const TopicRef topic = is_due && from < uploadable_end(partition, log) ? topic_to_upload(partition) : nullptr;
  if (!topic) return;
  log.is_uploading = true;
  lines_[store_of(*topic)].due.push_back(partition);
  start_uploads(store_of(*topic));
}

void Tier::start_uploads(const std::string& store) {
  Line& line = lines_[store];
  while (line.uploads < kUploadsAtOnce && !line.due.empty()) {
    const PartitionId partition = line.due.front();
    line.due.pop_front();
    Log& log = logs_.at(partition);
    const TopicRef topic = topic_to_upload(partition);
    const Offset from = uploaded_end(partition, log);
    log.is_uploading = topic && store_of(*topic) == store && from < uploadable_end(partition, log);
    if (!log.is_uploading) continue;
    const auto upload = std::make_shared<Upload>(Upload{partition, topic->name});
    Extent& extent = upload->extent;
    extent.folder = *folder_;
    extent.store = store;
    extent.topic = topic->id;
    extent.partition = services.directory.find_partition(partition)->index;
    extent.first = upload->new_from = from;
    upload->limit = uploadable_end(partition, log);
    upload->committed_end = services.log_of(log.shard).committed_end(partition);
    upload->waiting_bytes = log.waiting_bytes;
    if (const auto next = log.extents.behind(from); next != log.extents.all().end())
      upload->limit = std::min(upload->limit, next->first);  // it fills a hole
    else if (!log.extents.empty())
      if (const Extent& last = log.extents.all().back();
          last.end == from && is_small(last) && last.first >= std::max(log.start, local_start(partition, log)))
        extent.first = last.first;
    extent.end = extent.first;
    ++line.uploads;
    later(0, [this, upload] { gather(upload); });
  }
}

void Tier::gather(const UploadRef& upload) {
  const Offset from = upload->extent.end;
  const bool is_full = upload->writer.bytes() >= object_bytes() && from > upload->new_from;
  if (from >= upload->limit || is_full) return announce(upload);
  ShardLog& local = services.log_of(logs_.at(upload->partition).shard);
  const auto forgettings = [&local, partition = upload->partition] {
    const TransactionIndex* transactions = local.transactions(partition);
    return transactions ? transactions->forgettings() : 0;
  };
  local.read({.partition = upload->partition,
              .from = from,
              .limit = upload->limit,
              .max_bytes = static_cast<std::uint32_t>(std::min(kGatheredInTurnBytes, object_bytes()))},
             guard([this, upload, forgettings, before = forgettings()](const ReadResult& read) {
               // Else it is not known which of these batches were aborted, and they are read again.
               if (before == forgettings() && !take_read(*upload, read)) return end_upload(*upload, false);
               later(0, [this, upload] { gather(upload); });
             }));
}

bool Tier::take_read(Upload& upload, const ReadResult& read) {
  ShardLog& local = services.log_of(logs_.at(upload.partition).shard);
  Offset& end = upload.extent.end;
  if (!local.knows(upload.partition) || local.state(upload.partition).log_start > end) return false;
  if (read.error == Errc::damaged && read.readable_from > end) {
    // Lost for all who read, and reported by the journal. A small object that has it all is not replaced.
    if (end < upload.new_from) return local.set_log_start(upload.partition, upload.new_from, nullptr), false;
    end = std::min(read.readable_from, upload.limit);
    return true;
  }
  if (read.error != Errc::none) return false;
  if (read.batches.empty()) end = upload.limit;
  const TransactionIndex* transactions = local.transactions(upload.partition);
  const std::uint64_t before = upload.writer.bytes();
  for (const Bytes& bytes : read.batches)
    for (BatchSequence each(bytes); each.next();) {
      upload.writer.add(each.header(), each.batch());
      if (const auto aborted = transactions ? transactions->find_aborted(each.header()) : std::nullopt)
        upload.writer.note_aborted(*aborted);
      end = each.header().next_offset();
      if (end > upload.new_from) upload.new_bytes += each.batch().size();
    }
  buffers_.set(buffers_.bytes() + upload.writer.bytes() - before);
  return read.batches.empty() || upload.writer.bytes() > before;
}

void Tier::announce(const UploadRef& upload) {
  Extent& extent = upload->extent;
  extent.uploaded = loop().wall_clock();
  extent.chance = static_cast<std::uint32_t>(loop().random());
  upload->parts = std::make_shared<const std::vector<Bytes>>(upload->writer.finish(extent));
  extent.bytes = upload->writer.bytes() + extent.index_bytes;
  const StateChange loose = object_record(upload->partition, extent, ObjectState::loose);
  change(logs_.at(upload->partition).shard, {loose}, [this, upload, record = loose.key.str()] {
    loose_.at(record).stays_until_ms = INT64_MAX;
    send_object(upload);
  });
}

void Tier::send_object(const UploadRef& upload) {
  const Extent& extent = upload->extent;
  if (const TopicRef topic = topic_to_upload(upload->partition); !topic || store_of(*topic) != extent.store) {
    const std::string record = object_record(upload->partition, extent, ObjectState::loose).key.str();
    loose_.at(record).stays_until_ms = after_late_requests_ms();
    return end_upload(*upload, false);
  }
  const auto put = [&stores = archive_.stores, errand = Errand{extent.store, upload->topic}, key = key_of(extent),
                    parts = upload->parts] { return stores.put(errand, key, *parts, true).has_value(); };
  aside(Archive::Work::upload, put, [this, upload](bool has_worked) {
    if (has_worked) return enlist(upload);
    later(upload->backoff.failed(loop().now_ms(), loop().random()), [this, upload] { send_object(upload); });
  });
}

void Tier::enlist(const UploadRef& upload) {
  const Log& log = logs_.at(upload->partition);
  const Extent& extent = upload->extent;
  std::vector changes{object_record(upload->partition, extent, ObjectState::live)};
  for (auto at = log.extents.behind(extent.first); at != log.extents.all().end() && at->end <= extent.end; ++at)
    if (at->first >= extent.first) changes.push_back(object_record(upload->partition, *at, ObjectState::loose));
  change(log.shard, std::move(changes), [this, upload] {
    Log& enlisted = logs_.at(upload->partition);
    const bool has_all = upload->extent.end >= upload->limit && upload->limit == upload->committed_end;
    enlisted.waiting_bytes -= std::min(enlisted.waiting_bytes, has_all ? upload->waiting_bytes : upload->new_bytes);
    if (has_all || upload->waiting_bytes >= object_bytes()) enlisted.waiting_since_ms = -1;
    trim_disk(upload->partition);
    end_upload(*upload, upload->extent.end < upload->limit || has_all);
  });
}

void Tier::end_upload(const Upload& upload, bool goes_on) {
  buffers_.set(buffers_.bytes() - upload.writer.bytes());
  --lines_[upload.extent.store].uploads;
  Log& log = logs_.at(upload.partition);
  log.is_uploading = false;
  if (goes_on) consider_upload(upload.partition, log);
  start_uploads(upload.extent.store);
}

}  // namespace braid::tier
