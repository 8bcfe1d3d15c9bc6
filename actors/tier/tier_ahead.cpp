// Braid, Apache-2.0.
//
// Topics with `storage=object`. In each round one object takes the waiting batches of all such partitions of the loop,
// and their logs get references to it. No manifest names it: it stays until the keeper has seen all of that uploaded.
#include "actors/tier/keeper.hpp"
#include "actors/tier/tier.hpp"
#include "persistence/journal/shard_log.hpp"

namespace braid::tier {
namespace {

/// It is read as a whole, and its batches are appended in one turn.
constexpr std::size_t kRoundRoom = 8u << 20;

/// What the logs are to have for the pieces. A marker has no records, and replicas look into it.
std::vector<Bytes> entries_for(const Bytes& object, objects::Reference reference) {
  std::vector<Bytes> entries;
  const auto pieces = objects::read_ahead_object(object);
  for (const objects::AheadPiece& piece : *pieces) {
    const BatchHeader header = *read_batch_header(piece.batches);
    reference.position = static_cast<std::uint32_t>(piece.batches.data() - object.data());
    reference.bytes = static_cast<std::uint32_t>(piece.batches.size());
    entries.push_back(header.is_control() ? Bytes::copy(piece.batches.view()) : write_reference(header, reference));
  }
  return entries;
}

}  // namespace

struct Tier::Ahead {
  struct Member {
    PartitionId partition;
    AheadWriter writer;
    std::size_t batches = 0;
    ShardEpochRef epoch = {};  ///< It is set if there are batches.
  };
  Errand errand;
  std::vector<Member> members = {};
  std::vector<objects::AheadPiece> pieces = {};  ///< a batch each
  std::size_t room = 0;                          ///< that they take
  std::shared_ptr<std::vector<Bytes>> entries = std::make_shared<std::vector<Bytes>>();
};

bool Tier::has_references(PartitionId partition) const {
  const Log* log = find_log(partition);
  return log && (log->has_references || is_doubtful(*log));
}

Offset Tier::ahead_end(PartitionId partition, const Log& log) const {
  // Not offsets that were only reserved, when its topic was in memory: no upload ever gets there.
  const Offset end = services.log_of(log.shard).state(partition).disk_end;
  return std::min(end, log.ahead_end.value_or(end));
}

void Tier::mark_references(PartitionId partition, Log& log, bool has_them) {
  if (std::exchange(log.is_marking, true)) return;
  change(log.shard, {references_record(partition, has_them)}, [&log](bool is_kept) {
    if (is_kept) log.is_marking = false;
  });
}

void Tier::write_ahead(PartitionId partition, AheadWriter writer) {
  enter([&] {
    const auto place = services.directory.find_partition(partition);
    const std::string store = place ? store_of(*place->topic) : "";
    for (auto& [name, line] : lines_)
      if (const auto earlier = line.writers.extract(partition)) line.writers_room -= earlier.mapped().room;
    if (Log* log = find_log(partition); log && folder_ && !log->has_references && is_loaded(log->shard))
      mark_references(partition, *log, true);
    Line& line = lines_[store];
    line.writers_since_ms = line.writers.empty() ? writer.since_ms : std::min(line.writers_since_ms, writer.since_ms);
    line.writers_room += writer.room;
    line.writers.emplace(partition, std::move(writer));
    if (line.writers.size() == 1 || line.writers_room >= kRoundRoom) plan_round(store);
  });
}

void Tier::plan_round(const std::string& store) {
  Line& line = lines_[store];
  if (line.writers.empty() || line.is_in_round) return;
  const std::int64_t gathered_ms =
      std::max(line.writers_since_ms, line.round_began_ms) + archive_.settings.gather_interval_ms;
  const std::int64_t due_ms = std::max(line.paused_until_ms, line.writers_room >= kRoundRoom ? 0 : gathered_ms);
  line.round_timer = after(std::max<std::int64_t>(0, due_ms - loop().now_ms()), [this, store] { begin_round(store); });
}

LeaderEpoch Tier::ahead_epoch() const {
  if (!services.is_replicated()) return services.first_epoch;
  // Leader epochs are indexes of the catalog, too.
  return LeaderEpoch{static_cast<std::int32_t>(std::min<std::uint64_t>(services.directory.version(), INT32_MAX))};
}

/// At one index of the catalog a shard has one leader, so a shard in the number keeps the names of nodes apart.
objects::SerialName Tier::name_round(const Ahead& round) {
  const auto writer = std::ranges::find_if(round.members, [](const Ahead::Member& it) { return it.batches != 0; });
  const auto shards = static_cast<std::int64_t>(services.shard_homes.size());
  return {*folder_, objects::SerialName::Kind::ahead, ahead_epoch(),
          ++archive_.serial_number * shards + writer->epoch->shard.value};
}

void Tier::begin_round(const std::string& store) {
  Line& line = lines_[store];
  line.is_in_round = true;
  line.round_began_ms = loop().now_ms();
  const auto round = std::make_shared<Ahead>(Ahead{{store}});
  while (!line.writers.empty() && round->room < kRoundRoom) {
    const auto next = line.writers.upper_bound(line.last_ahead);
    auto waiting = line.writers.extract(next == line.writers.end() ? line.writers.begin() : next);
    line.last_ahead = waiting.key();
    line.writers_room -= waiting.mapped().room;
    take_into_round(*round, waiting.key(), std::move(waiting.mapped()));
  }
  if (round->pieces.empty()) return archive_.keeper->work_if_due(loop().now_ms()), end_round(*round, false);
  buffers_.set(buffers_.bytes() + round->room);
  const objects::SerialName name = line.round_name.emplace(name_round(*round));
  const auto put = [&archive = archive_, errand = round->errand, name, pieces = round->pieces,
                    entries = round->entries] {
    const Bytes object = write_ahead_object(pieces);
    if (!archive.stores.put(errand, key_of(name), {&object, 1}, false)) return false;
    const objects::Reference reference{errand.store, name, static_cast<std::uint32_t>(object.size())};
    *entries = entries_for(object, reference);
    archive.cache.keep(reference, object);
    return true;
  };
  aside(Archive::Work::ahead, put, [this, round](bool has_worked) {
    buffers_.set(buffers_.bytes() - round->room);
    archive_.keeper->note_ahead_object();
    end_round(*round, has_worked);
  });
}

void Tier::take_into_round(Ahead& round, PartitionId partition, AheadWriter writer) {
  Ahead::Member& member = round.members.emplace_back(Ahead::Member{partition, std::move(writer)});
  Log* log = find_log(partition);
  const TopicRef topic = log && !log->is_marking && !log->is_in_round ? topic_to_upload(partition) : nullptr;
  if (!topic || topic->settings.storage != TopicStorage::object || store_of(*topic) != round.errand.store) return;
  if (!log->has_references || !is_assigned_here(log->shard)) return;
  // The numbers begin at 1 in each run of the node. The catalog moves on when the node has rejoined.
  if (services.is_replicated() && ahead_epoch() <= services.first_epoch) return;
  member.epoch = epoch_of(*log);
  std::vector<Bytes> batches;
  member.writer.take(kRoundRoom - round.room, batches);
  member.batches = batches.size();
  log->is_in_round = !batches.empty();
  const PartitionIndex index = services.directory.find_partition(partition)->index;
  for (Bytes& batch : batches) {
    round.room += AheadWriter::room_for(batch);
    round.errand.shares[topic->name] += batch.size();
    round.pieces.push_back({topic->id, index, std::move(batch)});
  }
}

void Tier::end_round(const Ahead& round, bool has_worked) {
  std::span<const Bytes> entries = *round.entries;
  for (const Ahead::Member& member : round.members) {
    const std::size_t count = has_worked ? member.batches : 0;
    member.writer.ended(entries.first(count));
    entries = entries.subspan(count);
    if (member.batches == 0 || member.epoch->has_ended()) continue;
    Log& log = logs_.at(member.partition);
    log.is_in_round = false;
    log.is_ahead_end_exact = false;
    log.ahead_end = services.log_of(log.shard).state(member.partition).end;
  }
  Line& line = lines_[round.errand.store];
  line.is_in_round = false;
  line.round_name.reset();
  if (has_worked) line.ahead_backoff.reset();
  const bool has_failed = !has_worked && !round.pieces.empty();
  line.paused_until_ms = loop().now_ms() + (has_worked   ? 0
                                            : has_failed ? line.ahead_backoff.failed(loop().now_ms(), loop().random())
                                                         : archive_.settings.gather_interval_ms);
  plan_round(round.errand.store);
}

}  // namespace braid::tier
