// Braid, Apache-2.0.
//
// Topics with `storage=object`. Their writers wait until one object has the new batches of all such partitions of the
// loop. No manifest names it: it is there for a restore, until the keeper has seen each partition upload its own.
#include "actors/tier/keeper.hpp"
#include "actors/tier/tier.hpp"

namespace braid::tier {

struct Tier::Ahead {
  std::string store;
  std::deque<PartitionId> partitions = {};  ///< that are still to be read
  std::map<PartitionId, Offset> ends = {};
  std::vector<objects::AheadPiece> pieces = {};
  std::uint64_t bytes = 0;
};

Offset Tier::stored_end(PartitionId partition, const Log& log) const {
  return std::max(log.ahead_end, uploaded_end(partition, log));
}

void Tier::when_stored(PartitionId partition, Offset end, AppendDone reply) {
  const auto place = services.directory.find_partition(partition);
  const Log* log = find_log(partition);
  if (!place || !log) return reply(Errc::unknown_outcome);
  if (stored_end(partition, *log) >= end) return reply(Errc::none);
  enter([&] {
    const std::string store = store_of(*place->topic);
    lines_[store].waiters.push_back({partition, end, loop().now_ms(), std::move(reply)});
    write_ahead_later(store, 0);
  });
}

void Tier::write_ahead_later(const std::string& store, std::int64_t least_ms) {
  Line& line = lines_[store];
  if (line.waiters.empty() || std::exchange(line.is_writing_ahead, true)) return;
  const std::int64_t due_ms = line.waiters.front().since_ms + archive_.settings.gather_interval_ms;
  later(std::max(least_ms, due_ms - loop().now_ms()), [this, store, &line] {
    const auto ahead = std::make_shared<Ahead>(Ahead{store});
    std::set<PartitionId> seen;
    for (const Waiter& waiter : line.waiters)
      if (seen.insert(waiter.partition).second) ahead->partitions.push_back(waiter.partition);
    gather_ahead(ahead);
  });
}

void Tier::gather_ahead(const AheadRef& ahead) {
  if (ahead->partitions.empty() || ahead->bytes >= object_bytes()) return send_ahead(ahead);
  const PartitionId partition = ahead->partitions.front();
  ahead->partitions.pop_front();
  const auto go_on = [this, ahead] { later(0, [this, ahead] { gather_ahead(ahead); }); };
  const Log* log = find_log(partition);
  const TopicRef topic = log ? topic_to_upload(partition) : nullptr;
  if (!topic || store_of(*topic) != ahead->store) return go_on();
  ShardLog& local = services.log_of(log->shard);
  const Offset from = ahead->ends.contains(partition) ? ahead->ends[partition] : stored_end(partition, *log);
  const Offset limit = local.committed_end(partition);
  if (from >= limit) return go_on();
  const objects::AheadPiece whose{topic->id, services.directory.find_partition(partition)->index, {}};
  local.read({.partition = partition, .from = from, .limit = limit, .max_bytes = 512u << 10},
             guard([this, ahead, partition, whose, from, limit, go_on](const ReadResult& read) {
               Offset end = read.error == Errc::damaged ? std::min(read.readable_from, limit) : from;
               ByteWriter batches(read.bytes);
               for (const Bytes& bytes : read.batches)
                 for (BatchSequence each(bytes); each.next(); end = each.header().next_offset())
                   batches.raw(each.batch());
               ahead->bytes += batches.size();
               buffers_.set(buffers_.bytes() + batches.size());
               if (batches.size() > 0) ahead->pieces.push_back({whose.topic, whose.partition, batches.finish()});
               if (end > from) ahead->ends[partition] = end;
               if (end > from && end < limit) ahead->partitions.push_back(partition);
               go_on();
             }));
}

void Tier::send_ahead(const AheadRef& ahead) {
  const auto sent = [this, ahead](bool has_worked) {
    buffers_.set(buffers_.bytes() - ahead->bytes);
    for (const auto& [partition, end] : ahead->ends)
      if (Log* log = find_log(partition); log && has_worked) log->ahead_end = std::max(log->ahead_end, end);
    Line& line = lines_[ahead->store];
    answer_waiters(line);
    line.is_writing_ahead = false;
    if (has_worked) line.ahead_backoff.reset();
    write_ahead_later(ahead->store, has_worked ? 0 : line.ahead_backoff.failed(loop().now_ms(), loop().random()));
  };
  if (ahead->pieces.empty()) return archive_.keeper->work_if_due(loop().now_ms()), sent(false);
  const objects::SerialName name{*folder_, objects::SerialName::Kind::ahead, services.start_epoch,
                                 ++archive_.serial_number};
  aside(
      Archive::Work::ahead,
      [&archive = archive_, store = ahead->store, name, pieces = std::move(ahead->pieces)] {
        const bool has_worked =
            archive.stores.put({store}, key_of(name), write_ahead_object(pieces), false).has_value();
        archive.keeper->note_ahead_object();
        return has_worked;
      },
      sent);
}

void Tier::answer_waiters(Line& line) {
  for (Waiter& waiter : std::exchange(line.waiters, {})) {
    const Log* log = services.directory.find_partition(waiter.partition) ? find_log(waiter.partition) : nullptr;
    if (log && stored_end(waiter.partition, *log) >= waiter.end)
      waiter.done(Errc::none);
    else if (!log || loop().now_ms() - waiter.since_ms > archive_.settings.timeout_ms)
      waiter.done(Errc::unknown_outcome);
    else
      line.waiters.push_back(std::move(waiter));
  }
}

}  // namespace braid::tier
