// Braid, Apache-2.0.
//
// Transactions through a whole node, in both generations of the protocol.
#include <numeric>

#include "actors/node/node.hpp"
#include "persistence/journal/shard_log.hpp"
#include "unit/actors/transactions/producer.hpp"
#include "unit/actors/turns.hpp"

namespace braid::test {

namespace {
using Values = std::vector<std::string>;

TransactionIndex& index_of(KafkaWorld& world, const std::string& topic) {
  const PartitionPlacement partition = world.node().services(0).directory.find(topic)->partitions.at(0);
  Services& home = world.node().services(world.node().services(0).loop_of(partition.shard));
  return home.log_of(partition.shard).producers(partition.id).transactions();
}

std::size_t count_batches(KafkaClient& client, const std::string& topic) {
  std::size_t count = 0;
  for (std::int64_t from = 0;;) {
    const auto place = fetch_one(client, fetch_from(topic, {{0, from}}));
    if (from == place.high_watermark) return count;
    for (BatchSequence batches(place.records->joined()); batches.next(); ++count)
      from = batches.header().next_offset().value;
  }
}

void small_files(Settings& settings) {
  settings.storage.file_bytes = 64 << 10;
  settings.storage.retention_check_interval_ms = 1000;
}
}  // namespace

TEST_CASE("who reads committed records waits at the first open transaction, and gets none that were aborted") {
  const bool second = GENERATE(false, true);
  KafkaWorld world;
  world.create_topic("t");
  TransactionalClient a(world, "a", second), b(world, "b", second);
  auto& reader = world.client();
  a.write("t", "a1");
  b.write("t", "b1");
  REQUIRE(produce_one(reader, produce_to("t", 0, make_batch({"plain"}))).base_offset == 2);
  b.finish(Marker::commit);
  CHECK(read_committed(reader, "t").empty());
  CHECK(fetch_one(reader, fetch_from("t", {{0, 0}})).high_watermark == 4);
  ListOffsetsRequest latest;
  latest.isolation_level = 1;
  latest.topics = {{Text("t"), {{0, -1, -1}}}};
  CHECK(reader.call<ListOffsetsResponse>(latest, 7).topics[0].partitions[0].offset == 0);
  latest.topics[0].partitions[0].timestamp = 1;
  CHECK(reader.call<ListOffsetsResponse>(latest, 7).topics[0].partitions[0].offset == -1);

  const std::int32_t waiting = reader.send(fetch_committed("t", 0, 0, 20000), 12);
  a.write("t", "a2");
  CHECK_FALSE(reader.wait(waiting, 1000));
  REQUIRE(a.end(Marker::abort) == ErrorCode::none);
  CHECK(reader.wait(waiting, 1000));
  a.write("t", "a3");
  a.finish(Marker::commit);
  CHECK(read_committed(reader, "t") == Values{"b1", "plain", "a3"});
  world.restart();
  CHECK(read_committed(world.client(), "t") == Values{"b1", "plain", "a3"});
}

TEST_CASE("a producer that begins fences the one before it, whose transaction is aborted") {
  const bool second = GENERATE(false, true);
  KafkaWorld world;
  world.create_topic("t");
  TransactionalClient zombie(world, "id", second);
  zombie.write("t", "old");
  TransactionalClient successor(world, "id", second);
  CHECK(successor.identity.id == zombie.identity.id);
  CHECK(zombie.produce("t", "late") == ErrorCode::invalid_producer_epoch);
  CHECK(zombie.add("t") == ErrorCode::producer_fenced);
  CHECK(zombie.end(Marker::commit) == ErrorCode::producer_fenced);
  CHECK(zombie.end(Marker::abort) == ErrorCode::producer_fenced);
  CHECK(zombie.init(zombie.identity) == ErrorCode::producer_fenced);
  CHECK(zombie.client->call<EndTxnResponse>(zombie.end_request(Marker::abort), 1).error_code ==
        ErrorCode::invalid_producer_epoch);
  successor.write("t", "new");
  successor.finish(Marker::commit);
  CHECK(read_committed(world.client(), "t") == Values{"new"});
}

TEST_CASE("a producer of the first generation writes nowhere but where it has said") {
  KafkaWorld world;
  world.create_topic("t", 2);
  TransactionalClient producer(world, "id", false);
  CHECK(producer.produce("t", "v") == ErrorCode::transaction_abortable);
  CHECK(produce_one(*producer.client, producer.produce_request("t", 0, "k", "v"), 7).error_code ==
        ErrorCode::invalid_txn_state);
  const auto added = producer.client->call<AddPartitionsToTxnResponse>(producer.add_request("t", {0, 2}), 0);
  CHECK(added.results_by_topic_v3_and_below[0].results_by_partition[0].partition_error_code ==
        ErrorCode::operation_not_attempted);
  CHECK(added.results_by_topic_v3_and_below[0].results_by_partition[1].partition_error_code ==
        ErrorCode::unknown_topic_or_partition);
  CHECK(producer.add("__consumer_offsets") == ErrorCode::topic_authorization_failed);
  CHECK(producer.end(Marker::commit) == ErrorCode::invalid_txn_state);
  producer.write("t", "v");
  const BatchProducer outside{producer.identity.id, producer.identity.epoch, 1, false};
  CHECK(produce_one(*producer.client, produce_to("t", 0, make_batch({"x"}, Timestamp{1}, outside))).error_code ==
        ErrorCode::invalid_record);
  producer.finish(Marker::commit);
  CHECK(producer.end(Marker::commit) == ErrorCode::none);
  CHECK(producer.end(Marker::abort) == ErrorCode::invalid_txn_state);
  // What is late would be a transaction that nobody ends.
  CHECK(producer.produce("t", "late") == ErrorCode::transaction_abortable);
  producer.id = "another";
  CHECK(producer.add("t") == ErrorCode::invalid_producer_id_mapping);
  producer.timeout_ms = 900'001;
  CHECK(producer.init() == ErrorCode::invalid_transaction_timeout);
}

TEST_CASE("in the second generation each end begins an epoch, and an end that comes again gets the same answer") {
  KafkaWorld world;
  world.create_topic("t");
  TransactionalClient producer(world, "id", true);
  producer.sequences[{"t", 0}] = 1;
  CHECK(producer.produce("t", "overtakes") == ErrorCode::out_of_order_sequence_number);
  producer.sequences.clear();
  producer.write("t", "v");
  TransactionalClient unaware = producer;
  producer.finish(Marker::commit);
  CHECK(producer.identity.epoch.value == unaware.identity.epoch.value + 1);
  world.restart();
  unaware.reconnect();
  CHECK(unaware.produce("t", "late") == ErrorCode::invalid_producer_epoch);
  CHECK(unaware.end(Marker::abort) == ErrorCode::invalid_txn_state);
  CHECK(unaware.end(Marker::commit) == ErrorCode::none);
  CHECK(unaware.identity == producer.identity);
  CHECK(unaware.end(Marker::commit) == ErrorCode::invalid_txn_state);
  CHECK(unaware.end(Marker::abort) == ErrorCode::none);
  unaware.sequences[{"t", 0}] = 1;
  CHECK(unaware.produce("t", "overtakes") == ErrorCode::out_of_order_sequence_number);
}

TEST_CASE("no batch overtakes one whose refusal by the coordinator is still on its way") {
  KafkaWorld world;
  world.create_topic("t");
  TransactionalClient producer(world, "id", GENERATE(false, true));
  if (!producer.second_generation) REQUIRE(producer.add("t") == ErrorCode::none);
  // In earnest the coordinator's loading ends between the two, which no seed has brought about.
  ProduceRequest refused = producer.produce_request("t", 0, "k", "first");
  refused.transactional_id = Text("another");
  producer.produced("t", 0);
  std::vector<Bytes> chunks = *encode_request(refused, producer.produce_version(), 100, Text("c"));
  const auto next =
      encode_request(producer.produce_request("t", 0, "k", "overtakes"), producer.produce_version(), 101, Text("c"));
  chunks.insert(chunks.end(), next->begin(), next->end());
  std::string both;
  for (const Bytes& chunk : chunks) both += chunk.view();
  producer.client->write(both);
  REQUIRE(producer.client->wait(101));
  CHECK(fetch_one(*producer.client, fetch_from("t", {{0, 0}}, 0)).high_watermark == 0);
  producer.sequences.clear();
  for (const char* value : {"first", "second"}) CHECK(producer.produce("t", value) == ErrorCode::none);
}

TEST_CASE("a transaction whose time is up is aborted, also when the broker has restarted meanwhile") {
  const bool second = GENERATE(false, true), restarts = GENERATE(false, true);
  KafkaWorld world;
  world.create_topic("t");
  TransactionalClient producer(world, "id", second, 10000);
  producer.write("t", "v");
  world.world().run_for(6000);
  if (restarts) world.restart();
  producer.reconnect();
  CHECK(fetch_one(*producer.client, fetch_committed("t", 0, 0)).last_stable_offset == 0);
  world.world().run_for(4500);
  CHECK(fetch_one(*producer.client, fetch_committed("t", 0, 0)).last_stable_offset == 2);
  CHECK(read_committed(*producer.client, "t").empty());
  // Kafka Streams goes on behind this error, and dies of INVALID_TXN_STATE.
  CHECK(producer.end(Marker::commit) == ErrorCode::producer_fenced);
  CHECK(producer.end(Marker::abort) == (second ? ErrorCode::none : ErrorCode::producer_fenced));
  REQUIRE(producer.init(producer.identity) == ErrorCode::none);
  producer.write("t", "again");
}

TEST_CASE("a transaction is not aborted for having been read by a clock that has just jumped ahead") {
  KafkaWorld world;
  world.create_topic("t");
  TransactionalClient producer(world, "id", false, 60000);
  producer.write("t", "v");
  world.restart();
  world.machine().jump_clock(86'400'000);
  world.world().run_for(5000);
  producer.reconnect();
  CHECK(producer.end(Marker::commit) == ErrorCode::none);
}

TEST_CASE("offsets of a transaction count when it is committed, and until then nobody is told a stable one") {
  const bool second = GENERATE(false, true);
  KafkaWorld world;
  world.create_topic("t", 2);
  TransactionalClient producer(world, "id", second);
  const std::string member = alone(*producer.client, "g");
  producer.client->call<OffsetCommitResponse>(commit_request(world, "g", "t", {{0, 3}}, member, 1), 7);
  auto request = producer.offsets_request("g", 7);
  request.member_id = Text(member);
  request.generation_id = 2;
  CHECK(producer.commit_offset(request) == ErrorCode::illegal_generation);
  request.generation_id = 1;
  CHECK(producer.commit_offset(request) == ErrorCode::none);
  // More than makes the log of offsets be written anew.
  for (int i = 0; i < 1200; ++i) {
    auto filler = commit_request(world, "g", "t", {{1, 3}}, member, 1);
    filler.topics[0].partitions[0].committed_metadata = Text(std::string(4000, 'x'));
    producer.client->call<OffsetCommitResponse>(filler, 7);
  }
  world.restart();
  producer.reconnect();
  CHECK(fetch(*producer.client, "g").committed_offset == 3);
  CHECK(fetch_stable(*producer.client, "g").error_code == ErrorCode::unstable_offset_commit);
  producer.finish(Marker::commit);
  CHECK(fetch_stable(*producer.client, "g").committed_offset == 7);
  CHECK(producer.commit_offset(producer.offsets_request("g", 9)) == ErrorCode::none);
  producer.finish(Marker::abort);
  world.restart();
  producer.reconnect();
  CHECK(fetch_stable(*producer.client, "g").committed_offset == 7);
}

TEST_CASE("of offsets that count the one that was asked for last stands, whenever their transactions end") {
  const bool restarts = GENERATE(false, true);
  KafkaWorld world;
  world.create_topic("t");
  TransactionalClient later(world, "later", true), producer(world, "earlier", true);
  REQUIRE(commit(world, *producer.client, "g", 5) == ErrorCode::none);
  REQUIRE(producer.commit_offset(producer.offsets_request("g", 10)) == ErrorCode::none);
  std::int64_t stands = 20;
  SECTION("a plain commit") {
    REQUIRE(commit(world, *producer.client, "g", 20) == ErrorCode::none);
  }
  SECTION("another transaction") {
    const Marker marker = GENERATE(Marker::commit, Marker::abort);
    REQUIRE(later.commit_offset(later.offsets_request("g", 20)) == ErrorCode::none);
    later.finish(marker);
    if (marker == Marker::abort) stands = 10;
  }
  SECTION("the end of the group") {
    producer.client->call<DeleteGroupsResponse>(DeleteGroupsRequest{{Text("g")}}, 2);
    stands = -1;
  }
  if (restarts) world.restart();
  producer.reconnect();
  producer.finish(Marker::commit);
  const auto fetched = fetch_stable(*producer.client, "g");
  CHECK(fetched.error_code == ErrorCode::none);
  CHECK(fetched.committed_offset == stands);
}

TEST_CASE("a plain commit stands though it is being written when an earlier transaction ends") {
  KafkaWorld world;
  world.create_topic("t");
  TransactionalClient producer(world, "earlier", true);
  auto& plain = world.client();
  for (std::int64_t ms = 0; ms < 40; ++ms) {
    REQUIRE(producer.commit_offset(producer.offsets_request("g", 100 + ms)) == ErrorCode::none);
    const auto id = producer.client->send(producer.end_request(Marker::commit), producer.end_version());
    world.world().run_for(ms % 8);
    REQUIRE(commit(world, plain, "g", 200 + ms) == ErrorCode::none);
    REQUIRE(producer.client->wait(id));
    REQUIRE(producer.take_identity(producer.client->read<EndTxnResponse>(id, producer.end_version())) ==
            ErrorCode::none);
    world.world().run_for(1000);
    REQUIRE(fetch_stable(plain, "g").committed_offset == 200 + ms);
  }
}

TEST_CASE("a transaction in memory behind records on the disk is not open again because a checkpoint knew it") {
  KafkaWorld world([](Settings& settings) { settings.storage.checkpoint_interval_ms = 1000; });
  world.create_topic("t");
  TransactionalClient producer(world, "p", true);
  producer.write("t", "on the disk");
  producer.finish(Marker::commit);
  IncrementalAlterConfigsRequest alter;
  alter.resources.push_back({2, Text("t"), {{Text("durability"), 0, Text("memory")}}});
  REQUIRE(producer.client->call<IncrementalAlterConfigsResponse>(alter, 1).responses.at(0).error_code ==
          ErrorCode::none);
  producer.write("t", "in memory");
  world.world().run_for(3100 - world.world().now_us() / 1000 % 1000);
  producer.finish(Marker::commit);
  world.restart();
  const auto place = fetch_one(world.client(), fetch_committed("t", 0, 0));
  CHECK(place.last_stable_offset == place.high_watermark);
}

TEST_CASE("a transaction in memory that a checkpoint knew does not hold back what went to the disk behind it") {
  KafkaWorld world([](Settings& settings) { settings.storage.checkpoint_interval_ms = 1000; });
  world.create_topic("t");
  TransactionalClient producer(world, "p", true);
  const auto keep_in = [&](const std::string& durability) {
    IncrementalAlterConfigsRequest alter;
    alter.resources.push_back({2, Text("t"), {{Text("durability"), 0, Text(durability)}}});
    REQUIRE(producer.client->call<IncrementalAlterConfigsResponse>(alter, 1).responses.at(0).error_code ==
            ErrorCode::none);
  };
  producer.write("t", "before");
  producer.finish(Marker::commit);
  keep_in("memory");
  producer.write("t", "in memory");
  world.world().run_for(3100 - world.world().now_us() / 1000 % 1000);
  producer.finish(Marker::commit);
  keep_in("sync");
  world.world().run_for(50);
  REQUIRE(produce_one(*producer.client, produce_to("t", 0, make_batch({"behind"}))).error_code == ErrorCode::none);
  world.restart();
  CHECK(read_committed(world.client(), "t") == Values{"before", "behind"});
}

TEST_CASE("an idempotent producer goes on in a topic in memory though a checkpoint knew its earlier batches") {
  KafkaWorld world([](Settings& settings) { settings.storage.checkpoint_interval_ms = 1000; });
  world.create_topic("brief", 1, {{"durability", "memory"}});
  world.create_topic("kept");
  const auto send = [&](const std::string& topic, std::int32_t sequence) {
    BatchBuilder builder;
    builder.add(Timestamp{1'700'000'000'000}, "key", "value");
    const Bytes batch = builder.finish(Compression::none, {ProducerId{5}, ProducerEpoch{0}, sequence});
    return produce_one(world.client(), produce_to(topic, 0, batch)).error_code;
  };
  for (const char* topic : {"brief", "kept"}) REQUIRE(send(topic, 0) == ErrorCode::none);
  world.world().run_for(3100 - world.world().now_us() / 1000 % 1000);
  REQUIRE(send("brief", 1) == ErrorCode::none);
  world.restart();
  CHECK(send("brief", 2) == ErrorCode::none);
  for (const char* topic : {"brief", "kept"}) CHECK(send(topic, 4) == ErrorCode::out_of_order_sequence_number);
}

TEST_CASE("no more than sixteen transactions at once have an offset of one partition") {
  KafkaWorld world;
  world.create_topic("t");
  std::vector<TransactionalClient> producers;
  for (int i = 0; i <= 16; ++i) producers.emplace_back(world, std::to_string(i), true);
  const auto offer = [&](std::size_t i) { return producers[i].commit_offset(producers[i].offsets_request("g", 1)); };
  for (std::size_t i = 0; i < 16; ++i) REQUIRE(offer(i) == ErrorCode::none);
  CHECK(offer(16) == ErrorCode::invalid_commit_offset_size);
  CHECK(offer(0) == ErrorCode::none);
  producers[0].finish(Marker::abort);
  CHECK(offer(16) == ErrorCode::none);
}

TEST_CASE("compaction stops at an open transaction, takes aborted records for nothing, and later their markers") {
  KafkaWorld world(small_files);
  world.create_topic("t", 1, {{"cleanup.policy", "compact"}, {"segment.ms", "1"}, {"min.cleanable.dirty.ratio", "0"}});
  TransactionalClient producer(world, "a", true), slow(world, "slow", true, 900000);
  for (int i = 0; i < 20; ++i) {
    producer.write("t", std::to_string(i), "k");
    producer.finish(i % 2 == 0 ? Marker::commit : Marker::abort);
  }
  slow.write("t", "open", "k");
  world.world().run_for(30000);
  CHECK(read_committed(*producer.client, "t") == Values{"18"});
  CHECK(index_of(world, "t").aborted_count() == 0);
  slow.finish(Marker::abort);
  for (int i = 0; i < 2; ++i) {
    producer.write("t", "other", "o");
    producer.finish(Marker::commit);
    world.world().run_for(30000);
    if (i == 0) CHECK(read_committed(*producer.client, "t") == Values{"18", "other"});
  }
  // Two records and their markers, and the marker of what the last run has removed.
  CHECK(count_batches(*producer.client, "t") == 5);
  world.restart();
  CHECK(read_committed(world.client(), "t") == Values{"18", "other"});
}

TEST_CASE("a log with very many aborted transactions is rid of them, and of nothing else", "[timed]") {
  KafkaWorld world([](Settings& settings) { settings.kafka_protocol.transaction_durability = DiskDurability::os; });
  world.create_topic("t", 1, {{"durability", "os"}});
  TransactionalClient producer(world, "id", true);
  Values committed;
  watch_turns(world.machine());
  for (std::size_t i = 0; i < TransactionIndex::kManyAborted + 20; ++i) {
    producer.write("t", std::to_string(i));
    if (i % 1000 == 0) committed.push_back(std::to_string(i));
    REQUIRE(producer.end(i % 1000 == 0 ? Marker::commit : Marker::abort) == ErrorCode::none);
  }
  world.world().run_for(100);
  CHECK(read_committed(*producer.client, "t") == committed);
  world.world().run_for(30000);
  check_turns(world.machine());
  CHECK(index_of(world, "t").aborted_count() < TransactionIndex::kManyAborted);
  CHECK(read_committed(*producer.client, "t") == committed);
  world.restart();
  CHECK(read_committed(world.client(), "t") == committed);
}

TEST_CASE("a transaction over thousands of partitions is no long handler, and outlasts a topic that is deleted",
          "[timed]") {
  KafkaWorld world;
  constexpr std::int32_t partitions = 5000;
  world.create_topic("t", partitions);
  world.create_topic("gone");
  TransactionalClient producer(world, "id", false);
  producer.write("gone", "v");
  DeleteTopicsRequest remove;
  remove.topic_names = {Text("gone")};
  REQUIRE(producer.client->call<DeleteTopicsResponse>(remove, 4).responses.at(0).error_code == ErrorCode::none);
  std::vector<std::int32_t> all(partitions);
  std::iota(all.begin(), all.end(), 0);
  watch_turns(world.machine());
  producer.client->call<AddPartitionsToTxnResponse>(producer.add_request("t", all), 3);
  REQUIRE(producer.produce("t", "v") == ErrorCode::none);
  REQUIRE(producer.end(Marker::commit) == ErrorCode::none);
  REQUIRE(producer.add("t") == ErrorCode::none);
  check_turns(world.machine());
  CHECK(fetch_one(*producer.client, fetch_committed("t", partitions - 1, 0)).last_stable_offset == 1);
  CHECK(read_committed(*producer.client, "t") == Values{"v"});
}

TEST_CASE("transactional ids outlive snapshots of their log, and are forgotten when nobody has used them for long") {
  KafkaWorld world([](Settings& settings) {
    settings.kafka_protocol.offsets_partitions = 1;
    settings.kafka_protocol.transactional_id_expiration_ms = 120000;
  });
  world.create_topic("t");
  TransactionalClient open(world, "open", true, 900000), idle(world, "idle", true),
      busy(world, std::string(30000, 'b'), true);
  open.write("t", "v");
  for (int i = 0; i < 200; ++i) REQUIRE(busy.init() == ErrorCode::none);
  CHECK(list_one(*open.client, "__transaction_state", -2).offset > 0);
  const auto listed = [&] {
    world.restart();
    open.reconnect();
    return open.client->call<ListTransactionsResponse>(ListTransactionsRequest{}, 2).transaction_states.size();
  };
  CHECK(listed() == 3);
  world.world().run_for(200000);
  CHECK(listed() == 1);
  open.finish(Marker::commit);
  CHECK(read_committed(*open.client, "t") == Values{"v"});
}

TEST_CASE("an operator sees a transaction, and aborts it in one partition") {
  KafkaWorld world;
  world.create_topic("t");
  auto& admin = world.client();
  const DescribeTransactionsRequest describe{{Text("id")}};
  CHECK(admin.call<DescribeTransactionsResponse>(describe, 0).transaction_states.at(0).error_code ==
        ErrorCode::transactional_id_not_found);
  TransactionalClient producer(world, "id", false), other(world, "other", false);
  REQUIRE(producer.init() == ErrorCode::none);
  producer.write("t", "v");
  const auto described = admin.call<DescribeTransactionsResponse>(describe, 0).transaction_states.at(0);
  CHECK((described.transaction_state == "Ongoing" && described.topics.at(0).topic == "t"));
  const auto listed = [&](ListTransactionsRequest request) { return admin.call<ListTransactionsResponse>(request, 2); };
  CHECK(listed({}).transaction_states.size() == 2);
  const auto ongoing = listed(
      {.state_filters = {Text("Ongoing"), Text("Odd")}, .producer_id_filters = {}, .transactional_id_pattern = {}});
  CHECK((ongoing.transaction_states.size() == 1 && ongoing.unknown_state_filters == std::vector{Text("Odd")}));
  CHECK(listed({{}, {}, -1, Text("o.*")}).transaction_states.at(0).transactional_id == "other");
  CHECK(listed({{}, {}, -1, Text("(")}).error_code == ErrorCode::invalid_regular_expression);

  WriteTxnMarkersRequest abort{{{producer.identity.id.value, 0, false, {{Text("t"), {0}}}}}};
  const auto write = [&] {
    return admin.call<WriteTxnMarkersResponse>(abort, 1).markers.at(0).topics.at(0).partitions.at(0).error_code;
  };
  CHECK(write() == ErrorCode::invalid_producer_epoch);
  abort.markers[0].producer_epoch = producer.identity.epoch.value;
  CHECK(write() == ErrorCode::none);
  CHECK(fetch_one(admin, fetch_committed("t", 0, 0)).last_stable_offset == 2);
  CHECK(read_committed(admin, "t").empty());
}

}  // namespace braid::test
