// Braid, Apache-2.0.
//
// The coordinator's state in `__transaction_state`: read at the start, written when it has changed, forgotten when
// nobody has used it for long.
#include <algorithm>
#include <utility>

#include "actors/transactions/coordinator.hpp"
#include "actors/transactions/records.hpp"
#include "model/internal_topics.hpp"
#include "model/portion.hpp"
#include "runtime/log.hpp"
#include "runtime/rounds.hpp"

namespace braid {

using kafka::ErrorCode;

namespace {
/// Steps that have waited for one write. Each may open a request, which costs more for each that is open.
constexpr std::size_t kReleasedAtOnce = 100;
/// What nobody waits for goes with the next write, which in a busy producer's life comes long before this.
constexpr std::int64_t kWriteLaterMs = 100;
constexpr std::int64_t kLoadAgainMs = 5'000, kLongestExpiryIntervalMs = 600'000;
constexpr std::size_t kEntriesAtOnce = 200;
}  // namespace

void TransactionCoordinatorActor::adopt_partitions() {
  if (partitions_ != 0) return;
  const TopicRef topic = services_.directory.find(kTransactionsTopic);
  if (!topic || !topic->internal) return;
  partitions_ = static_cast<std::int32_t>(topic->partitions.size());
  for (std::int32_t i = 0; i < partitions_; ++i) {
    const PartitionPlacement& placement = *topic->partition(PartitionIndex{i});
    if (placement.shard != epoch_->shard) continue;
    shards_[i].placement = placement;
    load(shards_[i]);
  }
  expire_regularly();
  services_.when_disk_is_low.add(guard([this] {
                                   for (auto& [index, shard] : shards_)
                                     if (shard.is_ready && shard.log->snapshot_makes_room()) snapshot(shard);
                                 }),
                                 life_.epoch());
}

void TransactionCoordinatorActor::load(Shard& shard) {
  shard.log = std::make_unique<StateLog>(services_.own_partitions, shard.placement.id, StateLog::Limits{}, epoch_);
  const auto apply = [&shard](const Bytes& key, const std::optional<Bytes>& value) {
    const auto id = decode_transaction_key(key);
    if (id && !value) return void(shard.entries.erase(*id));
    auto record = id ? decode_transaction(*value) : std::nullopt;
    if (!record) {
      BRAID_LOG_LIMITED(error, "transactions", {{"partition", shard.placement.id.value}},
                        "a record has a format that this version does not know, and is skipped");
      return;
    }
    EntryRef& entry = shard.entries[*id];
    if (!entry) entry = std::make_shared<Entry>(*id, shard);
    entry->transaction = Transaction(std::move(*record));
  };
  const auto lost = [this, &shard](const DamagedRange& range) {
    report_damage(services_, shard.placement.shard, range);
  };
  shard.log->recover(this, apply, lost, [this, &shard](Errc error) {
    if (error == Errc::none) return resume(shard, {});
    if (error != Errc::not_leader)
      log::error("transactions", {{"partition", shard.placement.id.value}}, "cannot be read: {}; trying again",
                 to_string(error));
    shard.entries.clear();
    shard.load_again = after(kLoadAgainMs, [this, &shard] { load(shard); });
  });
}

/// What was open has the rest of its time, unless this is a restore; what was decided gets its markers, perhaps again.
void TransactionCoordinatorActor::resume(Shard& shard, const std::string& from) {
  std::size_t left = portion(kEntriesAtOnce);
  for (auto at = shard.entries.lower_bound(from); at != shard.entries.end(); ++at, --left) {
    if (left == 0) return loop().post(guard([this, &shard, next = at->first] { resume(shard, next); }));
    Entry& entry = *at->second;
    if (entry.transaction.record().producer.id < services_.first_producer_of_era)
      entry.transaction.disown_producer(loop().wall_clock());
    entry.transaction.version() == entry.durable_version ? account(entry) : note_change(entry);
    mark_if_ready(entry);
  }
  shard.is_ready = true;
}

void TransactionCoordinatorActor::add_unwritten(Entry& entry) {
  Shard& shard = entry.shard;
  if (!std::exchange(entry.is_unwritten, true)) shard.unwritten.push_back(entry.shared_from_this());
  if (!shard.write_later) shard.write_later = after(kWriteLaterMs, [this, &shard] { write(shard); });
}

void TransactionCoordinatorActor::write_soon(Shard& shard) {
  if (shard.unwritten.empty() || std::exchange(shard.is_write_posted, true)) return;
  loop().post(guard([this, &shard] {
    shard.is_write_posted = false;
    write(shard);
  }));
}

void TransactionCoordinatorActor::write(Shard& shard) {
  StateSlice slice;
  std::vector<std::pair<EntryRef, std::uint64_t>> versions;
  for (; !shard.unwritten.empty() && !slice.is_full() && versions.size() < portion(kEntriesAtOnce);
       shard.unwritten.pop_front()) {
    const EntryRef& entry = shard.unwritten.front();
    entry->is_unwritten = false;
    slice.add({encode_transaction_key(entry->id), encode_transaction(entry->transaction.record())});
    versions.emplace_back(entry, entry->transaction.version());
  }
  if (versions.empty()) return;
  write_soon(shard);
  shard.log->set_durability(markers_.durability());
  shard.log->put(this, std::move(slice.changes()), loop().wall_clock(),
                 [this, &shard, versions = std::move(versions)](Errc error) {
                   for (const auto& [entry, version] : versions) written(*entry, version, error);
                   if (shard.is_ready && shard.log->snapshot_due()) snapshot(shard);
                 });
}

void TransactionCoordinatorActor::written(Entry& entry, std::uint64_t version, Errc error) {
  if (error != Errc::none) {
    if (entry.durable_version >= version && entry.held.empty()) return;
    add_unwritten(entry);
    for (const Held& held : std::exchange(entry.held, {})) held.then(ErrorCode::coordinator_not_available, {}, &entry);
    return refuse_waiting(entry, ErrorCode::coordinator_not_available);
  }
  entry.durable_version = std::max(entry.durable_version, version);
  for (std::size_t steps = 0; !entry.held.empty() && entry.held.front().version <= entry.durable_version; ++steps) {
    if (steps == portion(kReleasedAtOnce))
      return loop().post(
          guard([this, alive = entry.shared_from_this(), version] { written(*alive, version, Errc::none); }));
    const Held held = std::move(entry.held.front());
    entry.held.pop_front();
    held.then(held.error, held.identity, &entry);
  }
  mark_if_ready(entry);
}

void TransactionCoordinatorActor::snapshot(Shard& shard) {
  shard.log->snapshot(this, [&entries = shard.entries, next = std::string()](StateSlice& slice) mutable {
    for (auto at = entries.lower_bound(next); at != entries.end(); ++at) {
      if (slice.is_full()) return next = at->first, true;
      if (const TransactionRecord& record = at->second->transaction.record(); record.producer.is_set())
        slice.add({encode_transaction_key(at->first), encode_transaction(record)});
    }
    return false;
  });
}

void TransactionCoordinatorActor::expire_regularly() {
  const std::int64_t expiration_ms = services_.settings.kafka_protocol.transactional_id_expiration_ms;
  next_expiry_ = after(until_next_round(loop(), std::min(expiration_ms / 4, kLongestExpiryIntervalMs)), [this] {
    for (auto& [index, shard] : shards_)
      if (shard.is_ready) loop().post(guard([this, &of = shard] { expire_ids(of, {}); }));
    expire_regularly();
  });
}

void TransactionCoordinatorActor::expire_ids(Shard& shard, const std::string& from) {
  const Timestamp now = services_.expiry_clock.now();
  const std::int64_t expiration_ms = services_.settings.kafka_protocol.transactional_id_expiration_ms;
  StateSlice tombstones;
  auto at = shard.entries.lower_bound(from);
  for (std::size_t seen = 0; at != shard.entries.end() && seen < StateSlice::kChanges && !tombstones.is_full();
       ++seen) {
    Entry& entry = *(at++)->second;
    if (!entry.is_idle() || entry.is_unwritten || now.value - entry.transaction.record().changed.value < expiration_ms)
      continue;
    tombstones.add({encode_transaction_key(entry.id), std::nullopt});
    erase(entry);
  }
  // When this fails they expire again after the next start.
  if (!tombstones.changes().empty()) shard.log->put(this, std::move(tombstones.changes()), now, [](Errc) {});
  if (at != shard.entries.end()) loop().post(guard([this, &shard, next = at->first] { expire_ids(shard, next); }));
}

}  // namespace braid
