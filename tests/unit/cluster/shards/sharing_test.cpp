// Braid, Apache-2.0.
//
// A batch for queues of all shards is kept, sent and written once. Faults at random are chaos_test.cpp's.
#include <catch2/catch.hpp>

#include "model/batch_builder.hpp"
#include "persistence/queue/types.hpp"
#include "shard_world.hpp"
#include "support/seed.hpp"

namespace braid::cluster::test {
namespace {

struct SharingWorld : ShardWorld {
  static constexpr std::size_t bytes = 20'000;
  std::vector<Errc> answers;

  SharingWorld() : ShardWorld({.seed = test_seed()}, 3, 8 << 20) {
    REQUIRE(form());
    run_for(1500);
  }
  static PartitionId queue_in(std::uint32_t shard) { return queue_partition(session_queue(ShardId(shard), 1), 0); }

  /// In one turn, a message of each letter: a capital one for all shards, a small one for all but the first.
  void publish(std::string_view letters) {
    world.on(appointed().node.loop(), [&] {
      for (const char letter : letters) {
        std::vector<SharedAppendRequest::Target> targets;
        for (std::uint32_t shard = letter >= 'a'; shard < world_shards; ++shard) targets.push_back({queue_in(shard)});
        BatchBuilder builder;
        const Timestamp now = appointed().node.loop().wall_clock();
        builder.add(now, std::nullopt, std::string(bytes, letter));
        REQUIRE(appointed().lane->append_shared({ShardId(1), builder.finish(), targets, 0, now},
                                                [this](Errc error) { answers.push_back(error); }) == Errc::none);
      }
    });
  }
  std::string letters_at(Keeper& keeper, std::uint32_t shard) {
    std::string letters;
    const LogContent content = read(keeper, queue_in(shard)).value();
    for (const auto& [offset, value] : content.records) letters += value.back();
    return letters;
  }
  static std::size_t bodies_written(const Keeper& keeper) {
    return keeper.journal->statistics().appended_bytes / bytes;
  }
};

ShardMessage append_of(std::uint32_t shard, std::shared_ptr<const raft::SharedBody> body) {
  return {ShardId(shard), 1, 1, RaftFrame{Term{1}, raft::Append{{}, {}, {{{}, Bytes::literal("own"), nullptr, body}}}}};
}
std::shared_ptr<const raft::SharedBody> megabytes_of(char letter) {
  return std::make_shared<raft::SharedBody>(raft::SharedBody{Bytes::copy(std::string(9 << 20, letter)), 7});
}

}  // namespace

TEST_CASE_METHOD(SharingWorld, "a batch for many shards is sent and written once", "[shards]") {
  run_for(1500);
  tally.clear();
  publish("aBcD");
  run_for(700);
  CHECK(answers == std::vector(4, Errc::none));
  const std::size_t bodies = 4;
  CHECK(tally["bytes sent"] / (2 * bytes) == bodies);
  for (Keeper& keeper : keepers) {
    CHECK(bodies_written(keeper) == bodies);
    CHECK(keeper.lane->memory_bytes() / bytes == bodies);
    CHECK(letters_at(keeper, 0) == "BD");
    CHECK(letters_at(keeper, 2) == "aBcD");
  }
}

TEST_CASE_METHOD(SharingWorld, "a follower gets shared batches once, from the history or in a copy", "[shards]") {
  const auto [rounds, is_emptied] = GENERATE(table<std::size_t, bool>({{90, false}, {120, false}, {90, true}}));
  Keeper& away = keepers.back();
  is_emptied ? wipe(away) : crash(away);
  for (std::size_t i = 0; i < rounds; ++i) {
    publish("aBcD");
    REQUIRE(run_until([&] { return answers.size() == 4 * (i + 1); }));
  }
  run_for(2000);
  tally.clear();
  start(away);
  REQUIRE(run_until([&] { return is_whole(); }));
  run_for(3000);
  CHECK((tally["offers"] > 0) == (is_emptied || rounds == 120));
  CHECK(bodies_written(away) < 6 * rounds);  // four, but for a shard that joins late; each by itself: ten
  for (std::uint32_t shard = 0; shard < world_shards; ++shard)
    CHECK(letters_at(away, shard) == letters_at(appointed(), shard));
}

TEST_CASE_METHOD(SharingWorld, "queues are copied together while their starts move and parcels are lost", "[shards]") {
  Keeper& away = keepers.back();
  wipe(away);
  for (std::size_t i = 0; i < 60; ++i) {
    publish("aBcD");
    REQUIRE(run_until([&] { return answers.size() == 4 * (i + 1); }));
  }
  order.copy_bytes_per_second = 1 << 20;
  start(away);
  REQUIRE(run_until([&] { return bodies_written(away) > 0; }));
  tally.clear();
  on(appointed(), [&] {
    appointed().logs[2].set_log_start(queue_in(2), Offset(200), nullptr);
    appointed().logs[0].drop(queue_in(0), nullptr);
  });
  away.deaf_to.insert(appointed().id);
  run_for(1200);
  heal();
  REQUIRE(run_until([&] { return is_whole(); }));
  run_for(3000);
  CHECK(tally["batches copied"] == 0);
  CHECK(letters_at(away, 2).size() == 40);
  for (std::uint32_t shard = 0; shard < world_shards; ++shard)
    CHECK(read(away, queue_in(shard)) == read(appointed(), queue_in(shard)));
}

TEST_CASE_METHOD(SharingWorld, "each shard finds its entry of a shared batch in its tail after a crash", "[shards]") {
  Keeper& leader = appointed();
  const bool is_replaced = GENERATE(false, true);
  for (Keeper& follower : keepers) follower.deaf_to.insert(leader.id);
  publish("A");
  run_for(400);
  crash(leader);
  if (is_replaced) {
    appoint(keepers.back());
    REQUIRE(run_until([&] { return appointed().serves(); }));
    publish("b");
  }
  tally.clear();
  heal();
  REQUIRE(run_until([&] { return is_whole(); }));
  run_for(1000);
  CHECK(tally["offers"] == 0);
  for (Keeper& keeper : keepers) {
    CHECK(letters_at(keeper, 0) == (is_replaced ? "" : "A"));
    CHECK(letters_at(keeper, 1) == (is_replaced ? "b" : "A"));
  }
}

TEST_CASE_METHOD(SharingWorld, "a damaged shared batch is fetched again, and costs no journal its other shards",
                 "[shards]") {
  publish("A");
  run_for(1000);
  Keeper& follower = keepers.back();
  crash(follower, false);
  SimDisk& disk = follower.node.disk();
  for (const std::string& path : disk.paths())
    if (const std::size_t at = disk.content(path).find(std::string(100, 'A')); at != std::string::npos)
      disk.flip_bit(path, at + 50, 1);
  start(follower);
  run_for(10'000);
  CHECK(tally["journals with lost entries"] == 0);
  CHECK(tally["batches copied jointly"] > 0);
  for (std::uint32_t shard = 0; shard < world_shards; ++shard) CHECK(letters_at(follower, shard) == "A");
}

TEST_CASE_METHOD(SharingWorld, "each part of a merge has one entry for a body, also beside another of its shard",
                 "[shards]") {
  Keeper& leader = appointed();
  const PartitionId other = queue_partition(session_queue(ShardId(0), 2), 0);
  std::vector<SharedAppendRequest::Target> targets{{queue_in(0)}, {other}};
  BatchBuilder builder;
  builder.add(Timestamp(1), std::nullopt, "x");
  on(leader, [&] { leader.lane->append_shared({ShardId(0), builder.finish(), targets, 0}, nullptr); });
  run_for(500);
  QueueMerge merge(leader.node.loop());
  const auto logs = list_logs(*leader.journal, ShardId(0));
  const std::array parts{merge.add(*leader.journal, logs), merge.add(*leader.journal, logs)};
  on(leader, [&] { merge.step(1000, [](std::size_t) {}); });
  run_for(500);
  for (const auto& part : parts) CHECK(part->entries.size() == 1);
}

TEST_CASE("messages go into the parcel that has their body, and never before another of their shard", "[shards]") {
  const auto a = megabytes_of('a'), b = megabytes_of('b');
  Outbox outbox;
  for (std::uint32_t shard = 0; shard < 3; ++shard) {
    outbox.add({ShardId(shard), 1, 1, Here{}});
    outbox.add(append_of(shard, a));
    outbox.add(append_of(shard, b));
  }
  outbox.add(append_of(3, b));
  outbox.add(append_of(3, a));
  std::string sent;
  outbox.empty_into([&](std::vector<ShardMessage> messages) {
    const Bytes sealed = encode_frame({0, Parcel{1, messages}});
    CHECK(sealed.size() < 10 << 20);
    const Frame frame = decode_frame(sealed).value();
    for (const ShardMessage& message : std::get<Parcel>(frame.body).messages) {
      sent += std::to_string(message.shard.value);
      for (const raft::Entry& entry : message.entries()) {
        sent += entry.shared->bytes.view().front();
        CHECK(entry.shared->sharers == messages.size());
      }
    }
    sent += " ";
  });
  CHECK(sent == "012 0a1a2a 0b1b2b3b 3a ");
}

TEST_CASE("bodies of which each shard has another half are sent once", "[shards]") {
  std::mt19937_64 random(test_seed());
  std::vector<raft::Entry> all(32);
  for (raft::Entry& entry : all)
    entry.shared =
        std::make_shared<raft::SharedBody>(raft::SharedBody{Bytes::copy(std::string(60'000, 'x')), random()});
  Outbox outbox;
  for (std::uint32_t shard = 0; shard < 128; ++shard) {
    raft::Append append;
    std::ranges::sample(all, std::back_inserter(append.entries), 16, random);
    outbox.add({ShardId(shard), 1, 1, RaftFrame{Term{1}, append}});
  }
  std::size_t bytes = 0;
  outbox.empty_into([&](auto messages) { bytes += encode_frame({0, Parcel{1, messages}}).size(); });
  CHECK(bytes < 40 * 60'000);
}

TEST_CASE("only a parcel has shared bodies, and only a batch one of them", "[shards]") {
  const auto body = megabytes_of('a');
  CHECK_FALSE(decode_frame(encode_frame({0, std::get<RaftFrame>(append_of(0, body).body)})));
  CHECK_FALSE(decode_frame(encode_frame({0, Parcel{1, std::vector(2000, append_of(0, body))}})));
  const ShardBatch batch{{{PartitionId(1), Offset(0)}}, Bytes::literal("own")};
  CHECK(to_journal({{}, encode_without_bytes(batch), nullptr, body}));
  for (const Bytes& other : {Bytes(), encode_change(batch), encode_change(DropLog{PartitionId(1)})})
    CHECK_FALSE(to_journal({{}, other, nullptr, body}));
}

}  // namespace braid::cluster::test
