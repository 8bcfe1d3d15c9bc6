// Braid, Apache-2.0.
//
// Residents' work on whoever serves, and what they were promised for it.
#pragma once

#include <fmt/core.h>

#include "model/batch_builder.hpp"
#include "persistence/queue/types.hpp"
#include "shard_world.hpp"

namespace braid::cluster::test {

class Ledger {
 public:
  explicit Ledger(ShardWorld& world) : world_(world) {
    for (std::uint32_t i = 0; i < 3 * world_shards; ++i)
      live_.push_back(make_log(ShardId(i % world_shards), i >= world_shards));
  }

  std::vector<std::string> violations;
  std::size_t acknowledged = 0;

  /// These on the keeper's loop. A few records for one log, half of them in a transaction.
  void append(
      Keeper& at, std::size_t which, std::size_t bytes = 40, std::function<void()> then = [] {}) {
    const PartitionId partition = live_[which % live_.size()];
    ShardLog& log = log_of(at, partition);
    log.create(partition);  // as the partitions' host does
    const Offset base = log.state(partition).end;
    int& in_flight = in_flight_[{at.id, at.life, partition}];  // a log remembers five batches of a producer
    const bool has_producer = !is_queue_partition(partition) && in_flight < 4 && below(2) == 0;
    const auto values = make_values(bytes);
    Bytes batch = make_batch(values, has_producer ? BatchProducer{ProducerId(static_cast<std::int64_t>(below(3))),
                                                                  ProducerEpoch(0), ++sequence_ * 4, true}
                                                  : BatchProducer{});
    stamp_batch(batch, base, LeaderEpoch(0));
    const Errc taken = log.append({partition, {}, batch, base, Offset(base.value + std::ssize(values) - 1)},
                                  [=, this, &in_flight](Errc error) {
                                    in_flight -= has_producer;
                                    if (error != Errc::none) return;
                                    promise(partition, base, values);
                                    then();
                                  });
    if (taken != Errc::none || !has_producer) return;
    ++in_flight;
    log.producers(partition).appended(*read_batch_header(batch), batch, base, Timestamp(1));
  }
  void end_transaction(Keeper& at, std::size_t which) {
    const PartitionId partition = live_[which % world_shards];
    ShardLog& log = log_of(at, partition);
    log.create(partition);
    const Offset base = log.state(partition).end;
    Bytes batch = encode_marker({ProducerId(static_cast<std::int64_t>(below(3))), ProducerEpoch(0)},
                                below(2) == 0 ? Marker::abort : Marker::commit, 0, Timestamp(1));
    stamp_batch(batch, base, LeaderEpoch(0));
    const Errc taken = log.append({partition, {}, batch, base, base}, [&log, partition, base](Errc error) {
      if (auto* transactions = log.transactions(partition); transactions && error == Errc::none)
        transactions->settle(Offset(base.value + 1));
    });
    if (taken == Errc::none) log.producers(partition).appended(*read_batch_header(batch), batch, base, Timestamp(1));
  }
  /// For some queues of any shards.
  void append_shared(Keeper& at) {
    auto targets = std::make_shared<std::vector<SharedAppendRequest::Target>>();
    for (const PartitionId partition : live_)
      if (is_queue_partition(partition) && !logs_[partition].is_doomed && below(2) == 0)
        targets->push_back({partition});
    if (targets->empty() || !at.lane->is_replicated()) return;
    const auto values = make_values(40);
    at.lane->append_shared(
        {logs_[targets->front().partition].shard, make_batch(values, {}), *targets,
         static_cast<std::int32_t>(values.size()) - 1},
        [=, this, number = ++shared_begun_, &at, life = at.life](Errc error) {
          require(std::exchange(shared_ended_[{at.id, life}], number) < number, "shared appends are answered in order");
          if (error != Errc::none) return;
          for (const auto& target : *targets) promise(target.partition, target.base_offset, values);
        });
  }
  void trim(Keeper& at, std::size_t which) {
    const PartitionId partition = live_[which % live_.size()];
    ShardLog& log = log_of(at, partition);
    const Offset start(std::max(log.state(partition).log_start.value,
                                log.committed_end(partition).value - static_cast<std::int64_t>(below(30))));
    if (!log.knows(partition)) return;
    logs_[partition].start_asked = std::max(logs_[partition].start_asked, start);
    const Errc taken = log.set_log_start(partition, start, [=, this](Errc error) {
      if (error == Errc::none) logs_[partition].start_promised = std::max(logs_[partition].start_promised, start);
    });
    if (!at.serves()) return;  // The proposal has shown that its term is over.
    require(taken != Errc::none || log.state(partition).log_start == start, "a start is in force at once");
  }
  /// Another log takes its place.
  void drop(Keeper& at, std::size_t which) {
    PartitionId& place = live_[which % live_.size()];
    const PartitionId partition = std::exchange(place, make_log(logs_[place].shard, is_queue_partition(place)));
    logs_[partition].is_doomed = true;
    log_of(at, partition).drop(partition, [=, this](Errc error) { logs_[partition].is_gone = error == Errc::none; });
  }

  /// From outside: who can still commit in a shard has all that was promised there so far.
  void check_promises(Keeper& at) {
    const Logs so_far = logs_;
    const auto commits = std::make_shared<std::set<ShardId>>();
    for (std::uint32_t shard = 0; shard < world_shards; ++shard)
      world_.on(at, [=, this, &at] { append(at, shard, 40, [=] { commits->emplace(shard); }); });
    const std::uint64_t life = at.life;
    world_.run_until([&] { return commits->size() == world_shards || !at.serves(); }, 500);
    for (const auto& [partition, promised] : so_far) {
      if (!at.serves() || at.life != life) return;
      if (!commits->contains(promised.shard)) continue;
      if (promised.is_gone) require(!at.journal->knows(partition), "what was dropped stays gone");
      if (promised.is_doomed) continue;
      const auto found = world_.read(at, partition);
      if (!found || !found->is_readable || !at.serves() || logs_[partition].is_doomed) continue;
      require(found->start >= promised.start_promised,
              fmt::format("the start of {} does not go back", partition.value));
      for (const auto& [offset, value] : promised.records)
        if (offset >= logs_[partition].start_asked &&
            !(found->records.contains(offset) && found->records.at(offset) == value))
          require(false, fmt::format("{} has {} at offset {} of {}", at.node.name(), value.substr(0, 8), offset.value,
                                     partition.value));
    }
  }
  /// Of a world that is at rest. Says what differs; reading finds damage, so it may be otherwise a little later.
  std::string compare_replicas() {
    for (const auto& [partition, promised] : logs_) {
      const auto led = world_.read(world_.appointed(), partition);
      for (Keeper& keeper : world_.keepers) {
        if (!world_.order.keepers.contains(keeper.id)) continue;
        const auto own = world_.read(keeper, partition);
        if (own && own->is_readable && own == led) continue;
        const auto text = [](const std::optional<LogContent>& it) {
          if (!it) return std::string("nothing");
          std::string told = fmt::format("{} to {}, {} records, {} aborted, readable {}", it->start.value,
                                         it->end.value, it->records.size(), it->aborted.size(), it->is_readable);
          for (const auto& [id, sequence] : it->sequences)
            told += fmt::format(", producer {} at {}", id.value, sequence);
          return told;
        };
        return fmt::format("of {} {} has {}; the leader {}", partition.value, keeper.node.name(), text(own), text(led));
      }
    }
    return {};
  }

 private:
  struct Promised {
    ShardId shard;
    std::map<Offset, std::string> records{};
    Offset start_asked{}, start_promised{};
    bool is_doomed = false, is_gone = false;
  };
  using Logs = std::map<PartitionId, Promised>;
  using Values = std::vector<std::string>;

  std::uint64_t below(std::uint64_t bound) { return world_.world.random() % bound; }
  void require(bool holds, const std::string& rule) {
    if (!holds && violations.size() < 5) violations.push_back(rule);
  }
  ShardLog& log_of(Keeper& at, PartitionId partition) { return at.logs[logs_[partition].shard.value]; }
  PartitionId make_log(ShardId shard, bool is_queue) {
    const std::uint64_t number = logs_.size() + 1;
    const PartitionId partition = is_queue ? queue_partition(session_queue(shard, number), 0) : PartitionId(number);
    logs_[partition] = {shard};
    return partition;
  }
  Values make_values(std::size_t bytes) {
    Values values(1 + (below(2) == 0 ? below(3) : 0));
    for (std::string& value : values) value = fmt::format("{:<{}}", ++values_, bytes);
    return values;
  }
  static Bytes make_batch(const Values& values, const BatchProducer& producer) {
    BatchBuilder builder;
    for (const std::string& value : values) builder.add(Timestamp(1), std::nullopt, value);
    return builder.finish(Compression::none, producer);
  }
  void promise(PartitionId partition, Offset base, const Values& values) {
    ++acknowledged;
    for (const std::string& value : values)
      require(logs_[partition].records.emplace(Offset(base.value++), value).second, "an offset is acknowledged once");
  }

  ShardWorld& world_;
  Logs logs_;
  std::vector<PartitionId> live_;
  std::uint64_t values_ = 0, shared_begun_ = 0;
  std::map<std::pair<NodeId, std::uint64_t>, std::uint64_t> shared_ended_;  ///< by node and life
  std::map<std::tuple<NodeId, std::uint64_t, PartitionId>, int> in_flight_;
  std::int32_t sequence_ = 0;
};

}  // namespace braid::cluster::test
