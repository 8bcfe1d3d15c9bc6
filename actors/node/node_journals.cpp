// Braid, Apache-2.0.
//
// What the journals hold at the start: whose it is, and on which loop it lives from now on.
#include <algorithm>

#include "actors/log/health/node_health.hpp"
#include "actors/log/reserved_offsets.hpp"
#include "actors/log/shard_places.hpp"
#include "actors/log/spill/partition_pool.hpp"
#include "actors/node/node.hpp"
#include "cluster/rpc/loop_links.hpp"
#include "cluster/shards/lane.hpp"
#include "model/crc32c.hpp"
#include "model/max_loops.hpp"
#include "persistence/queue/types.hpp"
#include "runtime/log.hpp"

namespace braid {
namespace {

std::string journal_directory(const Settings& settings, std::size_t number) {
  return settings.storage.path + "/journal/" + std::to_string(number);
}

/// The node's identity is made with its data, and kept nowhere else.
JournalOwner journal_owner(const Services& services, std::size_t journals) {
  const std::uint32_t cluster = crc32c(services.cluster_id);
  for (std::size_t number = 0; number < journals; ++number)
    if (const auto found = Journal::find_owner(services.loop.disk(), journal_directory(services.settings, number)))
      return {cluster, found->node};
  return {cluster, services.loop.random() | 1};
}

}  // namespace

Result<std::size_t, std::string> Node::count_journals() const {
  std::size_t count = loops_.size();
  for (std::size_t i = count; i < max_loops; ++i) {
    const auto files = loops_.front()->disk().list(journal_directory(settings_, i));
    if (files)
      count = i + 1;
    else if (files.error().code != IoErrc::not_found)
      return Unexpected{files.error().what};
  }
  return count;
}

std::uint64_t Node::journal_file_bytes(std::size_t journals) const {
  // Room comes back file by file, and never from those that are written now.
  constexpr std::uint64_t kLeastFiles = 16, kLeastBytes = 1u << 20;
  const auto volume = loops_.front()->disk().measure_volume_now(settings_.storage.path);
  if (!volume) return settings_.storage.file_bytes;
  return std::min(settings_.storage.file_bytes, std::max(volume->total_bytes / kLeastFiles / journals, kLeastBytes));
}

Outcome<std::string> Node::open_journals() {
  const auto count = count_journals();
  if (!count) return Unexpected{count.error()};
  const std::uint64_t file_bytes = journal_file_bytes(*count);
  const std::uint64_t memory_bytes = budget_.cache_bytes(*count);
  const JournalOwner owner = journal_owner(*services_.front(), *count);
  for (std::size_t number = 0; number < *count; ++number) {
    RecoveryReport report;
    auto& services = *services_[number % loops_.size()];
    auto journal =
        Journal::open(services.loop.disk(),
                      {.directory = journal_directory(settings_, number),
                       .owner = owner,
                       .term = Term(static_cast<std::uint64_t>(services.first_epoch.value)),
                       .is_in_cluster = !store_,
                       .file_bytes = file_bytes,
                       .tail_cache_bytes = std::min(settings_.storage.tail_cache_bytes, memory_bytes),
                       .memory_bytes = std::min(JournalOptions().memory_bytes, memory_bytes),
                       .disk_refused =
                           [number](const IoError& error) {
                             BRAID_LOG_LIMITED(error, "journal", {}, "journal {}: disk error: {}", number, error.what);
                           }},
                      &report);
    if (!journal) return Unexpected{journal.error()};
    log::info("journal", "journal {}: {} files, {} entries scanned in {} ms, {} torn bytes cut", number, report.files,
              report.entries_scanned, report.took_us / 1000, report.torn_bytes);
    const bool has_ranges = !(*journal)->damaged_ranges().empty();  // health_watch.cpp tells of those
    for (std::size_t i = 0; i < report.damages.size(); ++i) {
      const bool is_known = has_ranges && std::ranges::binary_search(report.with_ranges, i);
      const std::string place = "journal " + std::to_string(number) + ": " + report.damages[i];
      log::error("journal", "{}", place);
      if (!is_known) services.health->damage.report(place, {.text = place, .since_ms = services.loop.now_ms()});
    }
    for (const LostEntries& lost : report.lost)
      log::error("journal", "journal {}: shard {} has lost its entries {} to {}", number, lost.shard.value,
                 lost.first.value, lost.last.value);
    if (!report.is_whole) with_lost_entries_.insert(journal->get());
    journals_.push_back(std::move(*journal));
  }
  return ok;
}

Outcome<std::string> Node::forget_deleted_partitions() {
  if (!store_) return ok;  // in a cluster the catalog may be behind the journals, and only an entry drops a log
  // A crash may come between the deletion of a topic in the catalog and in the journal. But a partition that the
  // catalog has never heard of means that the catalog is not the one of these journals: dropping it would destroy a
  // live log.
  for (auto& journal : journals_) {
    for (const auto partition : journal->partitions()) {
      // Queues have names and ids of their own; their host drops what belongs to none.
      if (is_queue_partition(partition) && !first_start_) continue;
      if (first_start_ || owner_of_log(partition) >= PartitionId{start_.contents.state.next_partition_id})
        return Unexpected{"the journals in " + settings_.storage.path + " hold partition " +
                          std::to_string(partition.value) +
                          ", which the catalog has never known: restore the whole data directory, catalog.db included"};
      if (!services_.front()->find_shard(partition)) journal->drop(partition, [](Errc) {});
    }
  }
  return ok;
}

Outcome<std::string> Node::place_shards() {
  struct EmptyLog {
    PartitionId partition;
    ShardId shard;
    std::size_t journal;
  };
  const std::size_t shards = start_.contents.state.shards;
  std::vector<EmptyLog> empty;
  std::vector<std::optional<std::size_t>> found(shards);
  for (std::size_t i = 0; i < journals_.size(); ++i) {
    for (const PartitionId partition : journals_[i]->partitions()) {
      const auto shard = services_.front()->find_shard(partition);
      if (!shard && !store_) continue;
      if (!shard || shard->value >= shards)
        return Unexpected{"the journals in " + settings_.storage.path + " hold partition " +
                          std::to_string(partition.value) +
                          ", which belongs to no shard: restore the whole data directory, catalog.db included"};
      if (journals_[i]->state(partition).end.value == 0) {
        empty.push_back({partition, *shard, i});
        continue;
      }
      auto& place = found[shard->value];
      if (place.value_or(i) != i)
        return Unexpected{"both " + journal_directory(settings_, *place) + " and " + journal_directory(settings_, i) +
                          " hold records of shard " + std::to_string(shard->value) +
                          ", so one of them is from another time or broker: restore the whole data directory"};
      place = i;
    }
  }
  // A shard whose records have all gone stays, too: its log goes on where it ended.
  for (std::uint32_t shard = 0; shard < shards; ++shard)
    for (std::size_t i = 0; i < journals_.size() && !found[shard]; ++i)
      if (const auto at = journals_[i]->shard_position(ShardId(shard)); at.last.value != 0 || !at.mark.empty())
        found[shard] = i;
  const std::vector<std::size_t> places = braid::place_shards(found, loops_.size());
  for (const EmptyLog& log : empty)
    if (places[log.shard.value] != log.journal) journals_[log.journal]->drop(log.partition, [](Errc) {});
  std::vector<ShardHome> homes;
  for (const std::size_t place : places) homes.push_back({place % loops_.size(), journals_[place].get()});
  for (std::size_t loop = 0; loop < loops_.size(); ++loop) {
    std::vector<Journal*> own;
    for (std::size_t i = loop; i < journals_.size(); i += loops_.size()) own.push_back(journals_[i].get());
    services_[loop]->open_shards(std::move(own), homes);
  }
  return ok;
}

/// They belong to the lane that is opened next.
cluster::LoopLinks& Node::open_loop_links(Loop& loop) {
  const std::size_t index = lanes_.size();
  const auto send_control = [this](NodeId to, cluster::Parcel parcel) { start_.link->send(to, std::move(parcel)); };
  const auto receive = [this, index](NodeId from, cluster::Parcel parcel) {
    cluster::Lane& own = *lanes_[index];
    if (std::ranges::all_of(parcel.messages, [&](const auto& message) { return own.has(message.shard); }))
      return own.hear(from, parcel);
    // The peer has its shards on other loops than this node. Each loop still gets its messages in their order.
    const auto shared = std::make_shared<const cluster::Parcel>(std::move(parcel));
    const std::size_t bytes = bytes_of(*shared);
    for (const auto& lane : lanes_) lane.get() == &own ? own.hear(from, *shared) : lane->post(from, shared, bytes);
  };
  return *loop_links_.emplace_back(std::make_shared<cluster::LoopLinks>(loop, index, send_control, receive));
}

/// On a node alone too, since it may grow while it runs.
void Node::open_lanes() {
  std::vector<cluster::Lane*> all;
  std::vector<cluster::LoopLinks*> all_links;
  for (auto& services : services_) {
    std::vector<cluster::Lane::Shard> shards;
    for (const auto& log : services->shard_logs)
      if (log) shards.push_back({*log, !with_lost_entries_.contains(&log->journal())});
    services->has_replicating_neighbour = !starts_alone();
    if (shards.empty()) continue;
    cluster::LaneOptions options;
    all_links.push_back(&open_loop_links(services->loop));
    options.send = std::bind_front(&cluster::LoopLinks::send, all_links.back());
    options.report = [this, &own = *services, waits = false, has_grown = false](cluster::LaneStatus status) mutable {
      if (own.is_replicated() && !std::exchange(has_grown, true))
        for (const auto& each : services_)
          each->loop.post([&its = *each] {
            its.has_replicating_neighbour = true;
            its.cluster_interest.tell_watchers();
          });
      if (std::exchange(waits, status.needs_low_disk) != status.needs_low_disk) own.disk_space->count_low(waits);
      const bool has_ended = !status.ending.empty();
      if (has_ended) cannot_commit_ = true;
      if (has_ended && !has_lane_ended_.exchange(true)) await_new_start(own);
      start_.link->report(own.lane, std::move(status));
    };
    options.serves = starts_alone();
    if (!all.empty()) options.copies_paid_until_us = all.front()->options().copies_paid_until_us;
    options.history_bytes = std::min<std::uint64_t>(options.history_bytes, budget_.cache_bytes(loops_.size()));
    // A quarter of the budget together, but enough to go on while the disk syncs.
    options.unsynced_bytes =
        std::clamp<std::uint64_t>(budget_.limit_bytes() / 4 / loops_.size(), 8u << 20, options.unsynced_bytes);
    options.most_producers = [&kafka = services->settings.kafka_protocol] { return kafka.max_producers_per_partition; };
    options.room = [space = services->disk_space] { return space->room(); };
    options.tails_changed = [space = services->disk_space](std::int64_t more_bytes) {
      const bool was_low = space->low();
      space->count_uncommitted(more_bytes);
      if (!was_low && space->low())
        BRAID_LOG_LIMITED(
            warning, "disk", {},
            "the other nodes may not have free space for more than the data in flight: publishers are blocked");
    };
    options.lost = [&own = *services](const DamagedRange& range) { report_loss(own, range); };
    options.scrub_interval_ms = services->settings.storage.scrub_interval_ms;
    options.scrub_pace = [this, &in_force = services->settings.cluster] {
      // A repair takes the replica out of its shard for a while, so all others have to be well.
      const auto status = start_.link->status();
      const auto is_well = [&](NodeId it) { return status->is_in_sync(it) && status->is_in_reach(it); };
      const bool can_repair = status->default_set && status->default_set->copies.size() >= 3 &&
                              std::ranges::all_of(status->default_set->copies, is_well) &&
                              (status->loans->apart.empty() || status->problems().empty());
      return can_repair ? in_force.copy_bytes_per_second / 16 / loops_.size() : 0;
    };
    options.confirm = services->read_catalog;
    options.is_in_reach = [this](NodeId node) { return start_.link->status()->replica.peers.contains(node); };
    options.follows_catalog = [this] { return start_.link->status()->replica.leader.has_value(); };
    options.tenure_changed = [&own = *services, &runner = runners_[services->loop.index().value]](ShardId shard) {
      own.tenure_changed(shard);
      runner.tenure_changed(shard);
    };
    options.hear_remote = std::ref(services->hear_remote);
    services->lane = lanes_.emplace_back(std::make_shared<cluster::Lane>(services->loop, shards, options)).get();
    services->lane->follow(services->loans);
    // By the next tick the others might have written all that is left.
    services->when_disk_is_low.add([lane = services->lane] { lane->status_changed(); });
    all.push_back(services->lane);
  }
  start_.link->open_lanes(std::move(all), std::move(all_links));
}

void Node::tidy_logs(Services& services) {
  const auto resume = [&](ShardLog& log, PartitionId partition) {
    const auto place = services.directory.find_partition(partition);
    continue_after_lost_records(log, partition, place && place->topic->settings.durability == Durability::memory,
                                services.loop.wall_clock(), services.expiry_clock.now());
  };
  for (const Journal* journal : services.journals)
    for (const PartitionId partition : journal->partitions()) {
      const ShardId shard = journal->state(partition).shard;
      const PartitionId owner = owner_of_log(partition);
      if (owner != partition && services.has(shard) && services.find_shard(partition))
        resume(services.log_of(shard), owner);
    }
  services.directory.for_each([&](const TopicRef& topic) {
    const bool is_spill = is_spill_topic(*topic);
    if (!is_spill && topic->settings.durability != Durability::memory) return;
    for (const auto& placement : topic->partitions) {
      if (!services.has(placement.shard)) continue;
      ShardLog& log = services.log_of(placement.shard);
      if (const auto state = log.state(placement.id); is_spill && state.log_start < state.end)
        log.set_log_start(placement.id, state.end, nullptr);
      if (!is_spill) resume(log, placement.id);
    }
  });
}

}  // namespace braid
