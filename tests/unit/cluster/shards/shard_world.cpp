// Braid, Apache-2.0.
#include "shard_world.hpp"

#include <catch2/catch.hpp>

#include "cluster/rpc/overtaking.hpp"
#include "model/batch_walker.hpp"
#include "runtime/log.hpp"

namespace braid::cluster::test {

ShardWorld::ShardWorld(SimOptions options, std::size_t machines, std::size_t history_bytes)
    : world(options), history_bytes_(history_bytes), wire_(world.add_node("wire")) {
  log::configure(std::getenv("BRAID_TEST_LOG") ? log::Level::info : log::Level::off, log::Format::text);
  for (std::int32_t id = 1; keepers.size() < machines; ++id)
    keepers.push_back({world.add_node("n" + std::to_string(id)), NodeId{id}});
  for (Keeper& keeper : keepers) open(keeper, keeper.id.value == 1);
}

ShardWorld::~ShardWorld() {
  wire_.kill();
  for (Keeper& keeper : keepers) crash(keeper);
  log::configure(log::Level::info, log::Format::text);
}

void ShardWorld::open(Keeper& keeper, bool is_alone) {
  RecoveryReport report;
  auto journal = Journal::open(keeper.node.loop().disk(),
                               {.directory = "/journal",
                                .owner = {1, 1},
                                .is_in_cluster = !is_alone,
                                .file_bytes = 32 << 10,
                                .tail_cache_bytes = 16 << 10},
                               &report);
  if (!journal) return crash(keeper, false);
  for (const std::string& damage : report.damages) log::info("chaos", "{}: {}", keeper.node.name(), damage);
  if (!report.is_whole) ++tally["journals with lost entries"];
  keeper.journal = std::move(*journal);
  std::vector<Lane::Shard> shards;
  for (std::uint32_t shard = 0; shard < world_shards; ++shard)
    shards.push_back({keeper.logs.emplace_back(ShardId(shard), *keeper.journal), report.is_whole});
  keeper.lane = std::make_unique<Lane>(
      keeper.node.loop(), shards,
      LaneOptions{
          .send = [this, &keeper](NodeId to, const Parcel& parcel) { carry(keeper, to, parcel); },
          .report = [&keeper](LaneStatus status) { keeper.status = std::move(status); },
          .serves = is_alone,
          .history_bytes = history_bytes_,
          .tail_bytes = 256 << 10,
          .scrub_interval_ms = scrub_interval_ms,
          .scrub_pace = [] { return std::uint64_t{4} << 20; },
          .confirm = [&keeper](auto done) { keeper.node.loop().after(1, std::bind_front(done, keeper.hears_catalog)); },
          .is_in_reach = [&keeper](NodeId other) { return !keeper.deaf_to.contains(other); },
          .follows_catalog = [&keeper] { return keeper.hears_catalog; },
          .tenure_changed =
              [this, &keeper](ShardId shard) {
                ++tally[keeper.lane->replica_of(shard).serves() ? "promotions" : "lost terms"];
              }});
}

void ShardWorld::carry(Keeper& from, NodeId to, Parcel parcel) {
  Keeper& receiver = keepers[static_cast<std::size_t>(to.value - 1)];
  ++tally["parcels"];
  if (world.random() % 1'000'000 < loss_per_million) return;
  for (const ShardMessage& message : parcel.messages) {
    tally["offers"] += std::holds_alternative<CopyOffer>(message.body);
    if (const auto* piece = std::get_if<JointPiece>(&message.body))
      tally["batches copied jointly"] += piece->entries.size();
    if (const auto* patch = std::get_if<Patch>(&message.body)) tally["patches"] += !patch->batch.empty();
    tally["leaves granted"] += std::holds_alternative<LeaveGranted>(message.body);
    if (const auto* piece = std::get_if<CopyPiece>(&message.body)) {
      tally["batches copied"] += piece->batches.size();
      for (const CopyPiece& further : piece->further) tally["batches copied"] += further.batches.size();
      tally["further pieces"] += piece->further.size();
      tally["bytes of the largest piece"] = std::max(tally["bytes of the largest piece"], piece->bytes());
    }
  }
  for (const Parcel& ahead : take_overtaking(parcel)) carry_in_order(from, receiver, Channel::control, ahead);
  if (!parcel.messages.empty()) carry_in_order(from, receiver, Channel::bulk, parcel);
}

void ShardWorld::carry_in_order(Keeper& from, Keeper& receiver, Channel channel, const Parcel& parcel) {
  auto& in_order = on_their_way_[{from.id, receiver.id, channel}];
  in_order.push_back(encode_frame({0, parcel}));
  tally["bytes sent"] += in_order.back().size();
  const auto arrive = [&in_order, &receiver, sender = from.id] {
    const auto frame = std::make_shared<Frame>(decode_frame(in_order.pop_front()).value());
    if (!receiver.node.running() || receiver.deaf_to.contains(sender)) return;
    receiver.node.loop().post(
        [&receiver, sender, frame] { receiver.lane->hear(sender, std::get<Parcel>(frame->body)); });
  };
  const auto delay_ms = receiver.hears_late_ms + (channel == Channel::bulk ? receiver.has_entries_late_ms : 0) +
                        static_cast<std::int64_t>(world.random() % (world.random() % 200 == 0 ? 300 : 3));
  wire_.loop().post([this, delay_ms, arrive] { wire_.loop().after(delay_ms, arrive); });
}

void ShardWorld::tell_order(Keeper& keeper) {
  if (!assigned.has_leader() || !keeper.node.running()) return;
  LaneOrder own = order;
  own.own = {keeper.id, 1};
  own.founds &= assigned.leader == keeper.id;
  keeper.node.loop().post([&keeper, own, all = std::make_shared<const Loans>(loans())] {
    keeper.lane->follow(all);
    keeper.lane->follow(own);
  });
}

void ShardWorld::tell_order(std::int64_t within_ms) {
  for (Keeper& keeper : keepers) {
    const auto delay_ms = static_cast<std::int64_t>(world.random() % static_cast<std::uint64_t>(within_ms + 1));
    world.on(wire_.loop(), [&] { wire_.loop().after(delay_ms, [this, &keeper] { tell_order(keeper); }); });
  }
}

void ShardWorld::found(std::uint64_t generation) {
  order = {.generation = generation, .founds = true};
  assigned = {NodeId{1}, LeaderEpoch{assigned.epoch.value + 1}};
}

bool ShardWorld::form() {
  found(7);
  for (const Keeper& keeper : keepers) order.enrolled.insert(keeper.id);
  tell_order();
  if (!run_until([&] { return keepers.front().status.followers.has_value(); })) return false;
  order.founds = false;
  order.keepers = {NodeId{1}, NodeId{2}, NodeId{3}};
  tell_order();
  return run_until([&] { return is_whole(); });
}

void ShardWorld::appoint(Keeper& leader, std::int64_t within_ms) {
  if (assigned.leader != leader.id) assigned = {leader.id, LeaderEpoch{assigned.epoch.value + 1}};
  tell_order(within_ms);
}

void ShardWorld::start(Keeper& keeper) {
  if (keeper.node.running()) return;
  keeper.node.restart();
  open(keeper, false);
  tell_order(keeper);
}

void ShardWorld::crash(Keeper& keeper, bool loses_cache) {
  keeper.node.disk().kill();
  keeper.node.kill();
  keeper.lane.reset();
  keeper.logs.clear();
  keeper.journal.reset();
  if (loses_cache) keeper.node.disk().crash();
  keeper.status = {};
  keeper.ended_at_us = 0;
  ++keeper.life;
}

void ShardWorld::wipe(Keeper& keeper) {
  crash(keeper);
  for (const auto& path : keeper.node.disk().paths()) keeper.node.disk().erase(path);
}

void ShardWorld::isolate(Keeper& keeper) {
  for (Keeper& other : keepers) {
    other.deaf_to.insert(keeper.id);
    keeper.deaf_to.insert(other.id);
  }
}

void ShardWorld::heal() {
  loss_per_million = 0;
  for (Keeper& keeper : keepers) {
    keeper.deaf_to.clear();
    keeper.node.pause(false);
    keeper.node.disk().heal();
    hang_disk(keeper.node, false);
    start(keeper);
  }
}

void ShardWorld::on(Keeper& keeper, const std::function<void()>& work) {
  if (keeper.node.running()) keeper.node.loop().post(work);
}

void ShardWorld::attend(Keeper& keeper) {
  if (!keeper.node.running() || keeper.status.ending.empty()) return;
  if (keeper.ended_at_us == 0) {
    keeper.ended_at_us = world.now_us();
    ++tally[keeper.status.has_disk_failed ? "failed disks" : "other endings"];
  } else if (world.now_us() > keeper.ended_at_us + 100'000) {
    crash(keeper, false);
    start(keeper);
  }
}

bool ShardWorld::run_until(const std::function<bool()>& condition, std::int64_t at_most_ms) {
  const auto after_each_step = [&] {
    for (Keeper& keeper : keepers) attend(keeper);
    return condition();
  };
  return world.run_until(after_each_step, at_most_ms);
}

void ShardWorld::run_for(std::int64_t ms) {
  run_until([] { return false; }, ms);
}

bool ShardWorld::is_whole() {
  const LaneStatus& led = appointed().status;
  return appointed().serves() && led.followers && led.followers->voters == order.keepers &&
         led.followers->in_sync == order.keepers && std::ranges::all_of(keepers, [&](const Keeper& it) {
           return !order.keepers.contains(it.id) ||
                  (it.node.running() && it.status.generation != 0 && it.status.without_copy == 0 &&
                   it.status.damaged.empty() && it.status.being_patched.empty());
         });
}

std::optional<LogContent> ShardWorld::read(Keeper& keeper, PartitionId partition) {
  if (!keeper.node.running()) return std::nullopt;
  const LogState log = keeper.journal->state(partition);
  LogContent content{log.log_start, log.end};
  if (keeper.journal->transactions(partition))
    for (const auto& [id, producer] : keeper.journal->producers(partition).all())
      if (producer.count > 0 && producer.batches[producer.count - 1u].last_sequence >= 0 &&
          producer.batches[producer.count - 1u].last_offset >= log.log_start)
        content.sequences[id] = producer.batches[producer.count - 1u].last_sequence;
  for (Offset next = log.log_start; next < log.end;) {
    const auto result = std::make_shared<std::optional<ReadResult>>();
    on(keeper, [&keeper, result, request = ReadRequest{partition, next, log.end, 1 << 20, true, true}] {
      keeper.journal->read(request, [result](ReadResult read) { *result = std::move(read); });
    });
    const std::uint64_t life = keeper.life;
    if (!run_until([&] { return *result || keeper.life != life; }) || keeper.life != life) return std::nullopt;
    const ReadResult& read = **result;
    content.is_readable = read.error == Errc::none;
    if (read.batches.empty()) break;
    for (std::size_t i = 0; i < read.batches.size(); ++i) {
      const BatchHeader header = *read_batch_header(read.batches[i]);
      if (const auto* known = keeper.journal->transactions(partition); known && known->find_aborted(header))
        content.aborted.insert(header.base_offset);
      auto walker = BatchWalker::open(read.batches[i], 1 << 20);
      for (RecordView record; walker->next(record);)
        if (const Offset at(read.base_offsets[i].value + record.offset.value - header.base_offset.value); at >= next)
          content.records[at] = *record.value;
      next = Offset(read.base_offsets[i].value + header.last_offset_delta + 1);
    }
  }
  return content;
}

std::string ShardWorld::describe() {
  std::string text = fmt::format("node {} is to lead\n", assigned.leader.value);
  for (Keeper& keeper : keepers) {
    const LaneStatus& it = keeper.status;
    text += fmt::format("{}: {} voters {} in sync {} without copy {} damaged {} {}\n", keeper.node.name(),
                        !keeper.node.running() ? "down"
                        : keeper.serves()      ? "leads"
                                               : "follows",
                        it.followers ? it.followers->voters.size() : 0, it.followers ? it.followers->in_sync.size() : 0,
                        it.without_copy, it.damaged.size(), it.ending);
    for (std::uint32_t shard = 0; keeper.journal && shard < world_shards; ++shard) {
      const ShardPosition at = keeper.journal->shard_position(ShardId(shard));
      const ReplicaMark mark = decode_mark(at.mark).value_or(ReplicaMark{});
      text +=
          fmt::format("  shard {} as {} in term {}: committed {}, last {}/{}, floor {}/{}{}, members", shard,
                      mark.incarnation % 1000, mark.vote.term.value, at.committed.value, at.term.value, at.last.value,
                      mark.floor.term.value, mark.floor.index.value, mark.is_copying ? ", copying" : "");
      for (const auto id : mark.members.everybody())
        text += fmt::format(" {}.{}{}", id.node.value, id.incarnation % 1000, mark.members.is_voter(id) ? "" : "?");
      text += "\n";
    }
  }
  return text;
}

}  // namespace braid::cluster::test
