// Braid, Apache-2.0.
//
// Each request may name very many topics, partitions, groups or members. None of them holds up the loop, whatever
// becomes of it, and each has its whole answer.
#include <numeric>

#include "runtime/simulation/sim_faults.hpp"
#include "turns.hpp"
#include "unit/actors/kafka_group_support.hpp"
#include "unit/actors/kafka_log.hpp"

namespace braid::test {
namespace {

/// Topics that there are, and things that a request names: some of them are there.
constexpr std::size_t kTopics = 2000, kNamed = 20'000;

std::vector<Text> names() {
  std::vector<Text> all;
  for (std::size_t i = 0; i < kNamed; ++i) all.emplace_back("t" + std::to_string(i));
  return all;
}

/// A list with one element for each name.
template <class Element, class Make>
std::vector<Element> for_each_name(Make make) {
  std::vector<Element> list;
  for (const Text& name : names()) list.push_back(make(name));
  return list;
}

struct ManyTopics {
  ManyTopics() : client(world.client()) {
    CreateTopicsRequest create;
    for (std::size_t i = 0; i < kTopics; ++i) {
      CreateTopicsRequest::Topic topic;
      topic.name = Text("t" + std::to_string(i));
      topic.num_partitions = topic.replication_factor = 1;
      create.topics.push_back(std::move(topic));
    }
    for (const auto& topic : client.call<CreateTopicsResponse>(create, 7).topics)
      REQUIRE(topic.error_code == ErrorCode::none);
    watch_turns(world.machine());
  }
  template <class Response, class Request>
  Response ask(const Request& request, std::int16_t version) {
    INFO(Request::info.name);
    const std::int32_t id = client.send(request, version);
    REQUIRE(client.wait(id, 600'000));
    check_turns(world.machine());
    return client.read<Response>(id, version);
  }

  KafkaWorld world;
  KafkaClient& client;
};

}  // namespace

TEST_CASE("requests that ask about very many things hold up nobody", "[timed]") {
  ManyTopics many;
  MetadataRequest metadata;
  metadata.topics = for_each_name<MetadataRequest::Topic>([](const Text& name) {
    MetadataRequest::Topic topic;
    topic.name = name;
    return topic;
  });
  metadata.allow_auto_topic_creation = false;
  CHECK(many.ask<MetadataResponse>(metadata, 12).topics.size() == kNamed);

  ListOffsetsRequest list;
  list.replica_id = -1;
  list.topics = for_each_name<ListOffsetsRequest::Topic>([](const Text& name) {
    return ListOffsetsRequest::Topic{name, {{0, -1, -1}}};
  });
  CHECK(many.ask<ListOffsetsResponse>(list, 7).topics.size() == kNamed);

  OffsetForLeaderEpochRequest epochs;
  epochs.topics = for_each_name<OffsetForLeaderEpochRequest::Topic>([](const Text& name) {
    return OffsetForLeaderEpochRequest::Topic{name, {{0, -1, 0}}};
  });
  CHECK(many.ask<OffsetForLeaderEpochResponse>(epochs, 4).topics.size() == kNamed);

  DescribeProducersRequest producers;
  producers.topics = for_each_name<DescribeProducersRequest::Topic>([](const Text& name) {
    return DescribeProducersRequest::Topic{name, {0}};
  });
  CHECK(many.ask<DescribeProducersResponse>(producers, 0).topics.size() == kNamed);

  DescribeLogDirsRequest directories;
  directories.topics = for_each_name<DescribeLogDirsRequest::Topic>([](const Text& name) {
    return DescribeLogDirsRequest::Topic{name, {0}};
  });
  CHECK(many.ask<DescribeLogDirsResponse>(directories, 4).results.at(0).topics.size() == kTopics);

  DescribeTopicPartitionsRequest partitions;
  partitions.topics = for_each_name<DescribeTopicPartitionsRequest::Topic>(
      [](const Text& name) { return DescribeTopicPartitionsRequest::Topic{name}; });
  CHECK_FALSE(many.ask<DescribeTopicPartitionsResponse>(partitions, 0).topics.empty());

  DescribeConfigsRequest configs;
  configs.resources = for_each_name<DescribeConfigsRequest::Resource>([](const Text& name) {
    return DescribeConfigsRequest::Resource{2, name, std::nullopt};
  });
  CHECK(many.ask<DescribeConfigsResponse>(configs, 4).results.size() == kNamed);

  FindCoordinatorRequest coordinators;
  coordinators.coordinator_keys = names();
  CHECK(many.ask<FindCoordinatorResponse>(coordinators, 4).coordinators.size() == kNamed);

  DescribeGroupsRequest groups;
  groups.groups = names();
  CHECK(many.ask<DescribeGroupsResponse>(groups, 5).groups.size() == kNamed);
}

TEST_CASE("requests about the offsets of very many partitions and groups hold up nobody", "[timed]") {
  ManyTopics many;
  OffsetCommitRequest commit;
  commit.group_id = Text("g");
  commit.generation_id_or_member_epoch = -1;
  commit.topics = for_each_name<OffsetCommitRequest::Topic>([](const Text& name) {
    OffsetCommitRequest::Topic topic;
    topic.name = name;
    topic.partitions.emplace_back().committed_offset = 7;
    return topic;
  });
  CHECK(many.ask<OffsetCommitResponse>(commit, 8).topics.at(0).partitions.at(0).error_code == ErrorCode::none);

  OffsetFetchRequest fetch;
  fetch.group_id = Text("g");
  fetch.topics = for_each_name<OffsetFetchRequest::Topic>([](const Text& name) {
    return OffsetFetchRequest::Topic{name, {0}};
  });
  CHECK(many.ask<OffsetFetchResponse>(fetch, 7).topics.size() == kNamed);
  fetch = {};
  fetch.groups = for_each_name<OffsetFetchRequest::Group>([](const Text& name) {
    OffsetFetchRequest::Group group;
    group.group_id = name;
    group.topics->push_back({Text("t0"), {}, {0}});
    return group;
  });
  CHECK(many.ask<OffsetFetchResponse>(fetch, 8).groups.size() == kNamed);

  OffsetDeleteRequest remove;
  remove.group_id = Text("g");
  remove.topics = for_each_name<OffsetDeleteRequest::Topic>([](const Text& name) {
    return OffsetDeleteRequest::Topic{name, {{0}}};
  });
  const auto removed = many.ask<OffsetDeleteResponse>(remove, 0);
  REQUIRE(removed.topics.size() == kNamed);
  CHECK(removed.topics[kTopics - 1].partitions.at(0).error_code == ErrorCode::none);
  CHECK(removed.topics[kTopics].partitions.at(0).error_code == ErrorCode::unknown_topic_or_partition);

  DeleteGroupsRequest groups;
  groups.groups_names = names();
  CHECK(many.ask<DeleteGroupsResponse>(groups, 2).results.size() == kNamed);

  LeaveGroupRequest leave;
  leave.group_id = Text("g");
  leave.members = for_each_name<LeaveGroupRequest::Member>([](const Text& name) {
    return LeaveGroupRequest::Member{name, {}, {}};
  });
  CHECK(many.ask<LeaveGroupResponse>(leave, 4).members.size() == kNamed);
}

TEST_CASE("requests that change very many topics hold up nobody", "[timed]") {
  ManyTopics many;
  AlterConfigsRequest alter;
  alter.resources = for_each_name<AlterConfigsRequest::Resource>([](const Text& name) {
    return AlterConfigsRequest::Resource{2, name, {{Text("retention.ms"), Text("3600000")}}};
  });
  CHECK(many.ask<AlterConfigsResponse>(alter, 2).responses.size() == kNamed);

  IncrementalAlterConfigsRequest change;
  change.resources = for_each_name<IncrementalAlterConfigsRequest::Resource>([](const Text& name) {
    return IncrementalAlterConfigsRequest::Resource{2, name, {{Text("cleanup.policy"), 2, Text("compact")}}};
  });
  CHECK(many.ask<IncrementalAlterConfigsResponse>(change, 1).responses.size() == kNamed);

  CreatePartitionsRequest grow;
  grow.timeout_ms = 600'000;
  grow.topics = for_each_name<CreatePartitionsRequest::Topic>([](const Text& name) {
    return CreatePartitionsRequest::Topic{name, 2, std::nullopt};
  });
  CHECK(many.ask<CreatePartitionsResponse>(grow, 3).results.size() == kNamed);

  ElectLeadersRequest elect;
  elect.topic_partitions = for_each_name<ElectLeadersRequest::Topic>([](const Text& name) {
    return ElectLeadersRequest::Topic{name, {0, 1}};
  });
  CHECK(many.ask<ElectLeadersResponse>(elect, 2).replica_election_results.size() == kNamed);

  DeleteRecordsRequest records;
  records.timeout_ms = 600'000;
  records.topics = for_each_name<DeleteRecordsRequest::Topic>([](const Text& name) {
    return DeleteRecordsRequest::Topic{name, {{0, -1}}};
  });
  CHECK(many.ask<DeleteRecordsResponse>(records, 2).topics.size() == kNamed);

  DeleteTopicsRequest remove;
  remove.timeout_ms = 600'000;
  remove.topic_names = names();
  const auto removed = many.ask<DeleteTopicsResponse>(remove, 5).responses;
  REQUIRE(removed.size() == kNamed);
  CHECK(removed[kTopics - 1].error_code == ErrorCode::none);
  CHECK(removed[kTopics].error_code == ErrorCode::unknown_topic_or_partition);
}

TEST_CASE("who asks for the offsets of very many partitions of one topic holds up nobody", "[timed]") {
  KafkaWorld world;
  world.world().run_for(500);
  KafkaClient& client = world.client();
  const Text name(std::string(1000, 'n'));
  std::vector<std::int32_t> partitions(20'000);
  std::iota(partitions.begin(), partitions.end(), 0);
  const auto check_answered = [&](const auto& topics) {
    REQUIRE(topics.size() == 1);
    REQUIRE(topics[0].partitions.size() == partitions.size());
    CHECK(topics[0].partitions.back().partition_index == partitions.back());
    check_turns(world.machine());
  };
  OffsetFetchRequest of_one, of_several;
  of_one.group_id = Text("g");
  of_one.topics->push_back({name, partitions});
  for (const char* group : {"g", "h"}) {
    of_several.groups.emplace_back().group_id = Text(group);
    of_several.groups.back().topics->push_back({name, TopicId{}, partitions});
  }
  watch_turns(world.machine());
  check_answered(client.call<OffsetFetchResponse>(of_one, 5).topics);
  check_answered(client.call<OffsetFetchResponse>(of_several, 8).groups.at(1).topics);
}

TEST_CASE("who deletes the offsets of very many partitions of one topic holds up nobody", "[timed]") {
  KafkaWorld world;
  const std::string name(200, 'n');
  world.create_topic(name);
  world.world().run_for(500);
  KafkaClient& client = world.client();
  OffsetDeleteRequest remove;
  remove.group_id = Text("g");
  remove.topics.emplace_back().name = Text(name);
  remove.topics[0].partitions.resize(50'000);
  watch_turns(world.machine());
  CHECK(client.call<OffsetDeleteResponse>(remove, 0).error_code == ErrorCode::group_id_not_found);
  check_turns(world.machine());
}

TEST_CASE("a Produce for very many partitions, numbered batches first and none for the last, holds up nobody",
          "[timed]") {
  constexpr std::int32_t numbered = 25'000, all = numbered + 1000;
  KafkaWorld world;
  world.world().run_for(500);
  KafkaClient& client = world.client();
  const Bytes batch = make_batch({"a"}, Timestamp{1'700'000'000'000}, {ProducerId{1}, ProducerEpoch{0}, 0, false});
  ProduceRequest request = produce_to("none", 0, batch);
  for (std::int32_t p = 1; p < all; ++p)
    request.topic_data[0].partition_data.push_back({p, Records(p < numbered ? batch : Bytes{})});
  watch_turns(world.machine());
  const auto places = client.call<ProduceResponse>(request, 9).responses.at(0).partition_responses;
  check_turns(world.machine());
  REQUIRE(places.size() == std::size_t{all});
  CHECK(places.back().error_code == ErrorCode::unknown_topic_or_partition);
}

TEST_CASE("fetches of very many small batches hold up nobody, and do not wait for what is there", "[timed]") {
  constexpr std::int64_t batches = 240'000, of_request = 1000;
  const std::int32_t partitions = GENERATE(1, 40);
  const bool is_cached = GENERATE(true, false);
  CAPTURE(partitions, is_cached);
  KafkaWorld world;
  world.create_topic("t", partitions);
  const Bytes small = make_batch({"a"});
  ProduceRequest produce = produce_to("t", 0, make_batch({std::string(2000, 'b')}));  // which is not joined
  for (std::int32_t i = 1; i < of_request; ++i)
    produce.topic_data[0].partition_data.push_back({i % partitions, Records(small)});
  KafkaClient& producer = world.client();
  for (std::int64_t sent = 0; sent < batches; sent += of_request)
    REQUIRE(produce_one(producer, produce).error_code == ErrorCode::none);
  if (!is_cached) world.restart();

  KafkaClient& client = world.client();
  std::vector<std::pair<std::int32_t, std::int64_t>> at;
  for (std::int32_t p = 0; p < partitions; ++p) at.emplace_back(p, 0);
  for (std::int64_t got = 0, out_of_order = 0; got < batches;) {
    FetchRequest fetch = fetch_from("t", at, 60'000, got == 0 ? 8 << 20 : 1);
    fetch.max_bytes = 50 << 20;
    for (auto& each : fetch.topics[0].partitions) each.partition_max_bytes = fetch.max_bytes / partitions;
    watch_turns(world.machine());
    const std::int32_t id = client.send(fetch, 12);
    REQUIRE(client.wait(id, 30'000));
    check_turns(world.machine());
    const auto answer = client.read<FetchResponse>(id, 12);
    for (const auto& place : answer.responses.at(0).partitions)
      for (BatchSequence each(place.records->joined()); each.next(); ++got)
        out_of_order +=
            each.header().base_offset.value != at.at(static_cast<std::size_t>(place.partition_index)).second++;
    REQUIRE(out_of_order == 0);
  }
  CHECK(world.node().services(0).metrics.kafka_fetched + world.node().services(1).metrics.kafka_fetched == batches);
}

TEST_CASE("a Produce that is short for its very many partitions or topics holds up nobody", "[timed]") {
  const std::size_t topics = GENERATE(std::size_t{1}, std::size_t{100'000}), partitions = topics == 1 ? 150'000 : 0;
  CAPTURE(topics);
  KafkaWorld world;
  world.world().run_for(500);
  KafkaClient& client = world.client();
  ProduceRequest request = produce_to("none", 0, Bytes{});
  request.topic_data[0].partition_data.resize(partitions);
  request.topic_data.resize(topics, ProduceRequest::Topic(request.topic_data[0]));
  watch_turns(world.machine());
  const std::int32_t id = client.send(request, 3);
  REQUIRE(client.wait(id, 600'000));
  check_turns(world.machine());
  const auto answers = client.read<ProduceResponse>(id, 3).responses;
  REQUIRE(answers.size() == topics);
  CHECK(answers.back().partition_responses.size() == partitions);
}

TEST_CASE("a Produce for very many partitions that runs out of time loses its connection instead of an answer") {
  const bool is_vast = GENERATE(false, true);
  CAPTURE(is_vast);
  KafkaWorld world;
  world.create_topic("t");
  KafkaClient& client = world.client();
  ProduceRequest request = produce_to("t", 0, make_batch({"a"}));
  REQUIRE(produce_one(client, request).error_code == ErrorCode::none);
  request.topic_data[0].partition_data.resize(is_vast ? 11'000 : 1000);  // the others have no batch
  request.timeout_ms = 1000;
  hang_disk(world.machine(), true);
  const std::int32_t id = client.send(request, 3);
  if (is_vast) {  // its decoding on another thread hangs with the disk, and is let through alone
    REQUIRE_FALSE(client.wait(id, 500));
    hang_disk(world.machine(), false);
    hang_disk(world.machine(), true);
  }
  REQUIRE(world.world().run_until([&] { return client.answered(id) || client.is_closed(); }, 20'000));
  CHECK(client.answered(id) == !is_vast);
  hang_disk(world.machine(), false);
  CHECK(produce_one(world.client(), produce_to("t", 0, make_batch({"last"}))).base_offset == 2);
}

TEST_CASE("very many requests of one connection that wait for the disk, and run out of time, hold up nobody",
          "[timed]") {
  constexpr std::int32_t first = 100, last = first + 30'000;
  KafkaWorld world;
  world.create_topic("t");
  KafkaClient& client = world.client();
  ProduceRequest request = produce_to("t", 0, make_batch({"a"}));
  REQUIRE(produce_one(client, request).error_code == ErrorCode::none);
  request.timeout_ms = 5000;
  std::string frames;
  for (std::int32_t id = first; id <= last; ++id) {
    const auto frame = encode_request(request, 7, id, Text("test-client"));
    for (const Bytes& chunk : *frame) frames += chunk.view();
  }
  hang_disk(world.machine(), true);
  watch_turns(world.machine());
  client.write(frames);
  REQUIRE(client.wait(last, 600'000));
  check_turns(world.machine());
  CHECK(client.read<ProduceResponse>(last, 7).responses.at(0).partition_responses.at(0).error_code ==
        ErrorCode::request_timed_out);
}

TEST_CASE("a very long name goes for a few elements of a request, and not for thousands") {
  const std::size_t count = GENERATE(std::size_t{10}, std::size_t{2000});
  CAPTURE(count);
  KafkaWorld world;
  world.create_topic("t");
  const Text name(std::string(32'000, 'n'));
  const auto check_fate = [&](const auto& request, std::int16_t version) {
    INFO(std::remove_cvref_t<decltype(request)>::info.name);
    KafkaClient& client = world.client();
    const std::int32_t id = client.send(request, version);
    REQUIRE(world.world().run_until([&] { return client.answered(id) || client.is_closed(); }, 60'000));
    CHECK(client.answered(id) == (count == 10));
  };
  const auto check_group = [&](auto request, std::int16_t version) {
    request.group_id = name;
    auto& topic = request.topics.emplace_back();
    if constexpr (std::is_same_v<decltype(request), AlterShareGroupOffsetsRequest>)
      topic.topic_name = Text("t");
    else
      topic.name = Text("t");
    topic.partitions.resize(count);
    check_fate(request, version);
  };
  check_group(AlterShareGroupOffsetsRequest{}, 0);
  check_group(OffsetCommitRequest{}, 8);
  check_group(TxnOffsetCommitRequest{}, 3);
  check_group(OffsetDeleteRequest{}, 0);

  std::vector<std::int32_t> partitions(count);
  std::iota(partitions.begin(), partitions.end(), 0);
  OffsetFetchRequest of_one, of_several;
  of_one.group_id = Text("g");
  of_one.topics->push_back({name, partitions});
  check_fate(of_one, 5);
  of_several.groups.emplace_back().group_id = Text("g");
  of_several.groups[0].topics->push_back({name, TopicId{}, partitions});
  check_fate(of_several, 8);

  IncrementalAlterConfigsRequest change;
  change.resources.push_back({2, name, {}});
  change.resources[0].configs.resize(count, {Text("cleanup.policy"), 2, Text("compact")});
  check_fate(change, 1);
}

TEST_CASE("who appends thousands of items to a list holds up nobody", "[timed]") {
  KafkaWorld world;
  world.create_topic("t");
  KafkaClient& client = world.client();
  std::string items = "compact";
  for (int i = 1000; i < 6000; ++i) items += "," + std::to_string(i);
  IncrementalAlterConfigsRequest change;
  change.resources.push_back({2, Text("t"), {{Text("cleanup.policy"), 2, Text(items)}}});
  // It is one handler of some milliseconds, which a busy machine may double: the best of five counts.
  std::int64_t best_us = most_us;
  for (int tries = 0; tries < 5; ++tries) {
    watch_turns(world.machine());
    CHECK(client.call<IncrementalAlterConfigsResponse>(change, 1).responses.at(0).error_code ==
          ErrorCode::invalid_config);
    const std::int64_t longest_us = world.machine().longest_handler().cpu_us;
    if (longest_us < best_us) best_us = longest_us;
  }
  CHECK(best_us < most_us);
}

TEST_CASE("a batch that inflates to megabytes is refused for its times, or searched by time, and holds up nobody",
          "[timed]") {
  KafkaWorld world;
  KafkaClient& client = world.client();
  world.create_topic("t");
  const std::vector<std::string> values(40'000, std::string(350, 'x'));
  const Timestamp now = world.machine().loop(0).wall_clock();
  const Timestamp next_year{now.value + 365LL * 24 * 3600 * 1000};
  const Bytes good = make_batch(values, now, {}, Compression::gzip),
              bad = make_batch(values, next_year, {}, Compression::gzip);
  watch_turns(world.machine());
  CHECK(produce_one(client, produce_to("t", 0, bad)).error_code == ErrorCode::invalid_timestamp);
  CHECK(produce_one(client, produce_to("t", 0, good)).error_code == ErrorCode::none);
  CHECK(list_one(client, "t", now.value).offset == 0);
  const auto last = list_one(client, "t", kMaxTimestamp);
  CHECK(last.error_code == ErrorCode::none);
  CHECK(list_one(client, "t", last.timestamp).offset == last.offset);
  CHECK(list_one(client, "t", last.timestamp + 1).offset == -1);
  check_turns(world.machine());
}

}  // namespace braid::test
