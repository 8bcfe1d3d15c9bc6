// Braid, Apache-2.0.
//
// Fetch and ListOffsets against real partitions of a simulated node.
#include "actors/node/node.hpp"
#include "model/empty_batch.hpp"
#include "model/transaction_marker.hpp"
#include "persistence/journal/shard_log.hpp"
#include "support/seed.hpp"
#include "unit/actors/kafka_partition_support.hpp"

namespace braid::test {

using namespace kafka;

namespace {

ListOffsetsResponse::Partition list(KafkaClient& client, const std::string& topic, std::int64_t timestamp,
                                    std::int16_t version = 7) {
  ListOffsetsRequest request;
  request.replica_id = -1;
  request.topics.resize(1);
  request.topics[0].name = Text(topic);
  ListOffsetsRequest::Partition partition;
  partition.timestamp = timestamp;
  request.topics[0].partitions.push_back(partition);
  return client.call<ListOffsetsResponse>(request, version).topics.at(0).partitions.at(0);
}

/// The last batch of the answer is a marker of no producer, which takes every consumer to the high watermark.
void check_ends_with_marker(const FetchResponse::Partition& place) {
  REQUIRE(place.records);
  Bytes last;
  for (BatchSequence batches(place.records->joined()); batches.next();) last = batches.batch();
  const auto header = validate_batch(last, {.from_client = false});
  REQUIRE(header);
  CHECK(decode_marker(last) == Marker::commit);
  CHECK_FALSE(header->has_producer());
  CHECK(header->next_offset().value == place.high_watermark);
}

}  // namespace

TEST_CASE("a fetch waits for records and is woken by them") {
  KafkaWorld world;
  world.create_topic("t", 2);
  auto& reader = world.client();
  auto& writer = world.client();
  const auto waiting = reader.send(fetch_from("t", {{0, 0}, {1, 0}}, 20000), 12);
  world.world().run_for(5000);
  CHECK_FALSE(reader.answered(waiting));
  produce(writer, produce_to("t", 1, make_batch({"news"})));
  REQUIRE(reader.wait(waiting, 100));
  const auto response = reader.read<FetchResponse>(waiting, 12);
  CHECK(values_of(response.responses.at(0).partitions.at(0)).empty());
  CHECK(values_of(response.responses.at(0).partitions.at(1)) == std::vector<std::string>{"news"});
}

TEST_CASE("a fetch gets over a gap at the end of a log, and waits behind it") {
  KafkaWorld world;
  world.create_topic("t");
  auto& before = world.client();
  produce(before, produce_to("t", 0, make_batch({"kept"})));
  IncrementalAlterConfigsRequest to_memory;
  to_memory.resources.push_back({2, Text("t"), {{Text("durability"), 0, Text("memory")}}});
  REQUIRE(before.call<IncrementalAlterConfigsResponse>(to_memory, 1).responses.at(0).error_code == ErrorCode::none);
  world.world().run_for(1000);
  produce(before, produce_to("t", 0, make_batch({"gone", "too"})));
  REQUIRE(world.stop());
  world.restart();

  auto& reader = world.client();
  auto& writer = world.client();
  for (const std::int64_t from : {1, 2})
    for (const bool committed_only : {false, true}) {
      auto request = fetch_from("t", {{0, from}}, 20000);
      request.isolation_level = committed_only;
      const auto gap = fetch(reader, request);
      REQUIRE(gap.high_watermark == 3);
      check_ends_with_marker(gap);
      // Without an epoch a consumer would not ask, after a crash, whether those offsets have been given out again.
      const auto marker = read_batch_header(gap.records->joined());
      REQUIRE(marker);
      CHECK(marker->partition_leader_epoch.value == list(reader, "t", -1).leader_epoch);
    }
  const auto waiting = reader.send(fetch_from("t", {{0, 3}}, 20000), 12);
  world.world().run_for(5000);
  CHECK_FALSE(reader.answered(waiting));
  produce(writer, produce_to("t", 0, make_batch({"news"})));
  REQUIRE(reader.wait(waiting, 100));
  const auto response = reader.read<FetchResponse>(waiting, 12);
  CHECK(values_of(response.responses.at(0).partitions.at(0)) == std::vector<std::string>{"news"});
}

TEST_CASE("a batch without records is fetched as a marker while it is the last of its log") {
  KafkaWorld world;
  world.create_topic("t");
  const PartitionPlacement partition = world.node().services(0).directory.find("t")->partitions.at(0);
  auto& client = world.client();
  produce(client, produce_to("t", 0, make_batch({"kept"})));
  // As a new data node passes the offsets that the one before had reserved.
  Services& home = world.node().services(world.node().services(0).loop_of(partition.shard));
  home.loop.post([&] {
    home.log_of(partition.shard)
        .append({.partition = partition.id,
                 .batch = batch_without_records({.base_offset = Offset(1), .last_offset_delta = 998}),
                 .base_offset = Offset(1),
                 .last_offset = Offset(999),
                 .arrived = home.loop.wall_clock()},
                [](Errc) {});
  });
  world.world().run_for(1000);
  for (const std::int64_t from : {0, 1, 999}) {
    const auto place = fetch(client, fetch_from("t", {{0, from}}));
    REQUIRE(place.high_watermark == 1000);
    check_ends_with_marker(place);
  }
  produce(client, produce_to("t", 0, make_batch({"news"})));
  CHECK(values_of(fetch(client, fetch_from("t", {{0, 0}}))) == std::vector<std::string>{"kept", "news"});
}

TEST_CASE("a fetch that finds nothing is answered when its wait is over") {
  KafkaWorld world;
  world.create_topic("t");
  auto& client = world.client();
  const auto id = client.send(fetch_from("t", {{0, 0}}, 500), 12);
  world.world().run_for(400);
  CHECK_FALSE(client.answered(id));
  REQUIRE(client.wait(id, 300));
  const auto response = client.read<FetchResponse>(id, 12);
  CHECK(response.responses.at(0).partitions.at(0).error_code == ErrorCode::none);
  CHECK(values_of(response.responses.at(0).partitions.at(0)).empty());
}

TEST_CASE("a fetch gathers until min_bytes is there or time is up") {
  KafkaWorld world;
  world.create_topic("t", 3);
  auto& reader = world.client();
  auto& writer = world.client();
  produce(writer, produce_to("t", 0, make_batch({"a"})));
  const auto waiting = reader.send(fetch_from("t", {{0, 0}, {1, 0}, {2, 0}}, 20000, 2500), 12);
  world.world().run_for(1000);
  CHECK_FALSE(reader.answered(waiting));
  produce(writer, produce_to("t", 1, make_batch({std::string(1000, 'b')})));
  produce(writer, produce_to("t", 0, make_batch({"c"})));
  world.world().run_for(1000);
  CHECK_FALSE(reader.answered(waiting));
  produce(writer, produce_to("t", 1, make_batch({std::string(2000, 'd')})));
  REQUIRE(reader.wait(waiting, 100));
  const auto response = reader.read<FetchResponse>(waiting, 12);
  CHECK(values_of(response.responses.at(0).partitions.at(0)) == std::vector<std::string>{"a", "c"});
  CHECK(values_of(response.responses.at(0).partitions.at(1)).size() == 2);

  const auto poor = reader.send(fetch_from("t", {{0, 0}}, 1000, 1 << 20), 12);
  REQUIRE(reader.wait(poor, 2000));
  CHECK(values_of(reader.read<FetchResponse>(poor, 12).responses.at(0).partitions.at(0)).size() == 2);
}

TEST_CASE("what is there counts towards min_bytes up to the limits, which whole batches do not fill") {
  KafkaWorld world;
  world.create_topic("t", 2);
  auto& client = world.client();
  for (int i = 0; i < 20; ++i) produce(client, produce_to("t", i % 2, make_batch({std::string(1000, 'x')})));
  const auto waits = [&](std::int32_t min_bytes, std::int32_t max_bytes, std::int32_t partition_max_bytes) {
    auto request = fetch_from("t", {{0, 0}, {1, 0}}, 5000, min_bytes);
    request.max_bytes = max_bytes;
    for (auto& partition : request.topics[0].partitions) partition.partition_max_bytes = partition_max_bytes;
    const auto id = client.send(request, 12);
    const bool waited = !client.wait(id, 1000);
    REQUIRE(client.wait(id, 5000));
    CHECK_FALSE(values_of(client.read<FetchResponse>(id, 12).responses.at(0).partitions.at(0)).empty());
    return waited;
  };
  CHECK_FALSE(waits(8000, 50'000, 4000));
  CHECK(waits(8001, 50'000, 4000));
  CHECK_FALSE(waits(4000, 4000, 50'000));
  CHECK(waits(30'000, 50'000, 50'000));
}

TEST_CASE("a batch larger than every limit comes whole, and only the first one does") {
  KafkaWorld world;
  world.create_topic("t", 3);
  auto& client = world.client();
  const std::string large(10000, 'x');
  produce(client, produce_to("t", 1, make_batch({large})));
  produce(client, produce_to("t", 2, make_batch({large})));
  auto request = fetch_from("t", {{0, 0}, {1, 0}, {2, 0}}, 1000);
  request.max_bytes = 100;
  for (auto& partition : request.topics[0].partitions) partition.partition_max_bytes = 100;
  const auto partitions = client.call<FetchResponse>(request, 12).responses.at(0).partitions;
  CHECK(values_of(partitions.at(0)).empty());
  CHECK(values_of(partitions.at(1)) == std::vector<std::string>{large});
  CHECK(values_of(partitions.at(2)).empty());
  CHECK(partitions.at(2).high_watermark == 1);
}

TEST_CASE("of partitions that wake a fetch together only one goes beyond its limits") {
  constexpr std::int32_t count = 32;
  KafkaWorld world;
  world.create_topic("t", count);
  auto& reader = world.client();
  auto& writer = world.client();
  const std::string large(1000, 'x');
  std::vector<std::pair<std::int32_t, std::int64_t>> all{{0, 0}};
  auto to_all = produce_to("t", 0, make_batch({large}));
  for (std::int32_t i = 1; i < count; ++i) {
    all.emplace_back(i, 0);
    to_all.topic_data[0].partition_data.push_back({i, Records(make_batch({large}))});
  }
  auto request = fetch_from("t", all, 20000);
  request.max_bytes = 100;
  const auto waiting = reader.send(request, 12);
  REQUIRE_FALSE(reader.wait(waiting, 1000));
  REQUIRE(produce(writer, to_all).error_code == ErrorCode::none);
  REQUIRE(reader.wait(waiting, 1000));
  const auto response = reader.read<FetchResponse>(waiting, 12);
  std::size_t records = 0;
  for (const auto& partition : response.responses.at(0).partitions) records += values_of(partition).size();
  CHECK(records == 1);
}

TEST_CASE("a large batch behind an empty partition comes whole though a later partition has small ones") {
  KafkaWorld world;
  world.create_topic("t", 3);
  auto& client = world.client();
  const std::string large(10000, 'x');
  produce(client, produce_to("t", 1, make_batch({large})));
  produce(client, produce_to("t", 2, make_batch({"small"})));
  auto request = fetch_from("t", {{0, 0}, {1, 0}, {2, 0}});
  for (auto& partition : request.topics[0].partitions) partition.partition_max_bytes = 1000;
  const auto partitions = client.call<FetchResponse>(request, 12).responses.at(0).partitions;
  CHECK(values_of(partitions.at(1)) == std::vector<std::string>{large});
}

TEST_CASE("later partitions make room for a large batch of the first") {
  KafkaWorld world;
  world.create_topic("t", 4);
  auto& client = world.client();
  const std::string large(10000, 'x'), small(800, 'y');
  produce(client, produce_to("t", 1, make_batch({large})));
  for (const std::int32_t index : {2, 3}) produce(client, produce_to("t", index, make_batch({small})));
  auto request = fetch_from("t", {{0, 0}, {1, 0}, {2, 0}, {3, 0}});
  request.max_bytes = 11400;
  for (auto& partition : request.topics[0].partitions) partition.partition_max_bytes = 1000;
  const auto partitions = client.call<FetchResponse>(request, 12).responses.at(0).partitions;
  CHECK(values_of(partitions.at(1)) == std::vector<std::string>{large});
  CHECK(values_of(partitions.at(2)) == std::vector<std::string>{small});
  CHECK(values_of(partitions.at(3)).empty());
  CHECK(partitions.at(3).high_watermark == 1);
}

TEST_CASE("what empty partitions leave over is given to the later ones") {
  KafkaWorld world;
  world.create_topic("t", 8);
  auto& client = world.client();
  const std::string value(1000, 'x');
  for (int i = 0; i < 4; ++i) produce(client, produce_to("t", 7, make_batch({value})));
  std::vector<std::pair<std::int32_t, std::int64_t>> all;
  for (int i = 0; i < 8; ++i) all.emplace_back(i, 0);
  auto request = fetch_from("t", all);
  request.max_bytes = 10000;
  for (auto& partition : request.topics[0].partitions) partition.partition_max_bytes = 5000;
  const auto partitions = client.call<FetchResponse>(request, 12).responses.at(0).partitions;
  CHECK(values_of(partitions.at(7)).size() == 4);
}

TEST_CASE("a fetch does not go beyond max_bytes when every partition has more") {
  KafkaWorld world;
  world.create_topic("t", 4);
  auto& client = world.client();
  for (int partition = 0; partition < 4; ++partition)
    for (int i = 0; i < 10; ++i) produce(client, produce_to("t", partition, make_batch({std::string(1000, 'x')})));
  auto request = fetch_from("t", {{0, 0}, {1, 0}, {2, 0}, {3, 0}});
  request.max_bytes = 12000;
  for (auto& partition : request.topics[0].partitions) partition.partition_max_bytes = 8000;
  std::size_t bytes = 0;
  const auto response = client.call<FetchResponse>(request, 12);
  for (const auto& partition : response.responses.at(0).partitions) {
    CHECK(partition.records->size() <= 8000);
    CHECK(partition.high_watermark == 10);
    bytes += partition.records->size();
  }
  CHECK(bytes <= 12000);
  CHECK(bytes > 8000);
}

TEST_CASE("a fetch out of range is told the range; unknown places and epochs have their codes") {
  KafkaWorld world;
  world.create_topic("t");
  auto& client = world.client();
  produce(client, produce_to("t", 0, make_batch({"a", "b"})));
  const auto beyond = fetch(client, fetch_from("t", {{0, 3}}, 60000));
  CHECK(beyond.error_code == ErrorCode::offset_out_of_range);
  CHECK(beyond.high_watermark == 2);
  CHECK(beyond.log_start_offset == 0);
  CHECK(fetch(client, fetch_from("t", {{0, -1}}, 60000)).error_code == ErrorCode::offset_out_of_range);
  CHECK(fetch(client, fetch_from("t", {{1, 0}}, 60000)).error_code == ErrorCode::unknown_topic_or_partition);
  CHECK(fetch(client, fetch_from("u", {{0, 0}}, 60000)).error_code == ErrorCode::unknown_topic_or_partition);
  auto request = fetch_from("t", {{0, 0}}, 60000);
  request.topics[0].topic_id.bytes.fill(9);
  CHECK(fetch(client, request, 13).error_code == ErrorCode::unknown_topic_id);
  request.topics[0].partitions[0].current_leader_epoch = 1000;
  CHECK(fetch(client, request).error_code == ErrorCode::unknown_leader_epoch);
}

TEST_CASE("an error in one partition does not keep another one's records waiting") {
  KafkaWorld world;
  world.create_topic("t", 2);
  auto& client = world.client();
  produce(client, produce_to("t", 0, make_batch({"a"})));
  const auto partitions =
      client.call<FetchResponse>(fetch_from("t", {{1, 99}, {0, 0}}, 60000), 12).responses.at(0).partitions;
  CHECK(partitions.at(0).error_code == ErrorCode::offset_out_of_range);
  CHECK(values_of(partitions.at(1)) == std::vector<std::string>{"a"});
}

TEST_CASE("aborted transactions are null unless read committed was asked for") {
  KafkaWorld world;
  world.create_topic("t");
  auto& client = world.client();
  auto request = fetch_from("t", {{0, 0}});
  CHECK_FALSE(fetch(client, request).aborted_transactions);
  request.isolation_level = 1;
  CHECK(fetch(client, request).aborted_transactions);
}

TEST_CASE("a fetch that counts on a session of another broker is sent back to begin anew") {
  KafkaWorld world;
  world.create_topic("t");
  auto& client = world.client();
  auto request = fetch_from("t", {{0, 0}}, 60000);
  request.session_id = 42;
  request.session_epoch = 3;
  CHECK(client.call<FetchResponse>(request, 12).error_code == ErrorCode::fetch_session_id_not_found);
  request.session_id = 0;
  CHECK(client.call<FetchResponse>(request, 12).error_code == ErrorCode::fetch_session_id_not_found);
  request.session_epoch = 0;
  request.max_wait_ms = 0;
  CHECK(client.call<FetchResponse>(request, 12).error_code == ErrorCode::none);
}

TEST_CASE("a fetch from a topic that is deleted meanwhile is answered at once") {
  KafkaWorld world;
  world.create_topic("t");
  auto& reader = world.client();
  auto& admin = world.client();
  const auto waiting = reader.send(fetch_from("t", {{0, 0}}, 60000), 12);
  world.world().run_for(1000);
  DeleteTopicsRequest remove;
  remove.topic_names.push_back(Text("t"));
  CHECK(admin.call<DeleteTopicsResponse>(remove, 5).responses.at(0).error_code == ErrorCode::none);
  REQUIRE(reader.wait(waiting, 1000));
  CHECK(reader.read<FetchResponse>(waiting, 12).responses.at(0).partitions.at(0).error_code ==
        ErrorCode::unknown_topic_or_partition);
}

TEST_CASE("a reader that goes away leaves nothing parked, and others are woken all the same") {
  KafkaWorld world;
  world.create_topic("t");
  auto& gone = world.client();
  auto& stays = world.client();
  auto& writer = world.client();
  gone.send(fetch_from("t", {{0, 0}}, 600000), 12);
  const auto waiting = stays.send(fetch_from("t", {{0, 0}}, 600000), 12);
  world.world().run_for(1000);
  gone.close();
  world.world().run_for(1000);
  produce(writer, produce_to("t", 0, make_batch({"v"})));
  CHECK(stays.wait(waiting, 1000));
}

TEST_CASE("readers that are gone before they hear that they are parked do not pile up at a quiet partition") {
  KafkaWorld world;
  world.create_topic("t");
  const FetchRequest request = fetch_from("t", {{0, 0}}, 600000);
  auto& stays = world.client();
  const auto waiting = stays.send(request, 12);
  world.world().run_for(1000);
  const MemoryBudget& budget = world.node().services(0).budget;
  const std::uint64_t before = budget.used_bytes();
  std::string with_mistake;
  const auto frame = encode_request(request, 12, 1, Text("gone"));
  REQUIRE(frame);
  for (const Bytes& chunk : *frame) with_mistake += chunk.view();
  with_mistake += std::string(8, '\0');
  for (int i = 0; i < 200; ++i) {  // each counts half a kilobyte at least
    auto& gone = world.client();
    gone.write(with_mistake);
    REQUIRE(gone.wait_closed());
  }
  CHECK(world.world().run_until([&] { return budget.used_bytes() < before + 30'000; }, 1000));
  produce(world.client(), produce_to("t", 0, make_batch({"v"})));
  CHECK(stays.wait(waiting, 1000));
}

TEST_CASE("offsets are listed by their ends and by time") {
  KafkaWorld world;
  world.create_topic("t");
  auto& client = world.client();
  CHECK(list(client, "t", -1).offset == 0);
  CHECK(list(client, "t", -2).offset == 0);
  CHECK(list(client, "t", -3).offset == -1);
  produce(client, produce_to("t", 0, make_batch({"a", "b"}, Timestamp{1000})));
  produce(client, produce_to("t", 0, make_batch({"c"}, Timestamp{3000})));
  produce(client, produce_to("t", 0, make_batch({"d"}, Timestamp{2000})));
  CHECK(list(client, "t", -1).offset == 4);
  CHECK(list(client, "t", -1).timestamp == -1);
  CHECK(list(client, "t", -2).offset == 0);
  CHECK(list(client, "t", -3).offset == 2);
  CHECK(list(client, "t", -3).timestamp == 3000);
  CHECK(list(client, "t", 0).offset == 0);
  CHECK(list(client, "t", 1001).offset == 2);
  CHECK(list(client, "t", 1001).timestamp == 3000);
  const auto none = list(client, "t", 3001);
  CHECK(none.error_code == ErrorCode::none);
  CHECK(none.offset == -1);
  CHECK(none.timestamp == -1);
  CHECK(list(client, "u", -1).error_code == ErrorCode::unknown_topic_or_partition);
}

TEST_CASE("special timestamps count from the version that brought them") {
  KafkaWorld world;
  world.create_topic("t");
  auto& client = world.client();
  for (std::int16_t version = 1; version <= 11; ++version) CHECK(list(client, "t", -1, version).offset == 0);
  CHECK(list(client, "t", -3, 6).error_code == ErrorCode::unsupported_version);
  CHECK(list(client, "t", -4, 7).error_code == ErrorCode::unsupported_version);
  CHECK(list(client, "t", -4, 8).offset == 0);
  CHECK(list(client, "t", -5, 9).offset == -1);
  CHECK(list(client, "t", -5, 9).error_code == ErrorCode::none);
  CHECK(list(client, "t", -6, 11).offset == -1);
  CHECK(list(client, "t", -7, 11).error_code == ErrorCode::unsupported_version);
}

TEST_CASE("records with log append time are answered with it") {
  KafkaWorld world;
  world.create_topic("t", 1, {{"message.timestamp.type", "LogAppendTime"}});
  auto& client = world.client();
  const auto place = produce(client, produce_to("t", 0, make_batch({"v"}, Timestamp{1})));
  CHECK(place.log_append_time_ms > 1'000'000'000'000);
  CHECK(list(client, "t", -3).timestamp == place.log_append_time_ms);
}

}  // namespace braid::test
