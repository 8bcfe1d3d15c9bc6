// Braid, Apache-2.0.
//
// What all requests of a connection share: framing, order, versions, limits, deadlines, and the end.
#include "actors/kafka/handlers.hpp"
#include "actors/node/node.hpp"
#include "runtime/simulation/sim_faults.hpp"
#include "support/heap.hpp"
#include "unit/actors/kafka_group_support.hpp"

namespace braid::test {

using namespace kafka;

namespace {
std::uint64_t requests_begun(KafkaWorld& world) {
  return world.node().services(0).metrics.kafka_requests + world.node().services(1).metrics.kafka_requests;
}
}  // namespace

TEST_CASE("ApiVersions tells what the table of handlers serves") {
  KafkaWorld world;
  auto& client = world.client();
  for (std::int16_t version = 0; version <= 4; ++version) {
    ApiVersionsRequest request;
    request.client_software_name = Text("librdkafka");
    request.client_software_version = Text("2.0.2");
    const auto response = client.call<ApiVersionsResponse>(request, version);
    CHECK(response.error_code == ErrorCode::none);
    std::vector<ServedApi> told(served_apis().begin(), served_apis().end());
    // Nobody has subscribed to any metrics.
    std::erase_if(told, [](const ServedApi& api) {
      return api.key == ApiKey::get_telemetry_subscriptions || api.key == ApiKey::push_telemetry;
    });
    REQUIRE(response.api_keys.size() == told.size());
    for (std::size_t i = 0; i < response.api_keys.size(); ++i) {
      CHECK(response.api_keys[i].api_key == static_cast<std::int16_t>(told[i].key));
      CHECK(response.api_keys[i].min_version == told[i].advertised_from);
      CHECK(response.api_keys[i].max_version == told[i].versions.last);
    }
  }
}

TEST_CASE(
    "every version that is served can be decoded and encoded, and Produce alone is advertised from further down") {
  for (const ServedApi& served : served_apis()) {
    const ApiInfo* known = find_api(served.key);
    REQUIRE(known);
    CHECK(served.versions.first >= known->versions.first);
    CHECK(served.versions.last <= known->versions.last);
    CHECK(served.handler != nullptr);
    CHECK(served.advertised_from == (served.key == ApiKey::produce ? 0 : served.versions.first));
    CHECK(find_served(served.key) == &served);
  }
  CHECK(find_served(ApiKey::vote) == nullptr);
}

TEST_CASE("ApiVersions of an unknown version is answered in version 0 with its own range") {
  KafkaWorld world;
  auto& client = world.client();
  // Key 18, version 99, correlation id 7, no client id, and a body that nobody knows.
  client.write(std::string_view("\0\0\0\x0e\0\x12\0\x63\0\0\0\x07\xff\xff\x01\x02\x03\x04", 18));
  REQUIRE(client.wait(7));
  const auto response = client.read<ApiVersionsResponse>(7, 0);
  CHECK(response.error_code == ErrorCode::unsupported_version);
  REQUIRE(response.api_keys.size() == 1);
  CHECK(response.api_keys[0].api_key == 18);
  CHECK(response.api_keys[0].max_version == 4);
  CHECK_FALSE(client.is_closed());
  CHECK(client.call<ApiVersionsResponse>(ApiVersionsRequest{}, 0).error_code == ErrorCode::none);
}

TEST_CASE("ApiVersions 3 refuses software names that are none") {
  KafkaWorld world;
  auto& client = world.client();
  ApiVersionsRequest request;
  for (const auto& [name, version, good] :
       {std::tuple("a", "1", true), std::tuple("apache-kafka.java", "4.1.0", true), std::tuple("", "1", false),
        std::tuple("a", "", false), std::tuple("-a", "1", false), std::tuple("a", "1.", false),
        std::tuple("a b", "1", false)}) {
    request.client_software_name = Text(name);
    request.client_software_version = Text(version);
    const auto response = client.call<ApiVersionsResponse>(request, 3);
    INFO(name << " " << version);
    CHECK(response.error_code == (good ? ErrorCode::none : ErrorCode::invalid_request));
  }
}

TEST_CASE("pipelined requests are answered in their order, though the first one waits") {
  KafkaWorld world;
  world.create_topic("t");
  auto& client = world.client();
  std::vector<std::int32_t> sent;
  sent.push_back(client.send(fetch_from("t", {{0, 0}}, 500), 11));
  for (int i = 0; i < 20; ++i) sent.push_back(client.send(MetadataRequest{}, 1));
  sent.push_back(client.send(fetch_from("t", {{0, 0}}, 300), 11));
  sent.push_back(client.send(ApiVersionsRequest{}, 0));
  world.world().run_for(400);
  CHECK(client.order().empty());
  REQUIRE(client.wait(sent.back(), 2000));
  CHECK(client.order() == sent);
}

TEST_CASE("a request that is not served, or not in that version, ends the connection behind the answers before it") {
  for (const std::string_view frame : {
           std::string_view("\0\0\0\x0a\0\x34\0\0\0\0\0\x09\xff\xff", 14),    // Vote
           std::string_view("\0\0\0\x0a\x7f\xff\0\0\0\0\0\x09\xff\xff", 14),  // no such key
           std::string_view("\0\0\0\x0a\0\x03\0\x63\0\0\0\x09\xff\xff", 14),  // Metadata 99
           std::string_view("\0\0\0\x0a\0\0\0\x02\0\0\0\x09\xff\xff", 14),    // Produce 2, advertised and refused
           std::string_view("\0\0\0\x0a\0\x03\0\x01\0\0\0\x09\xff\xff", 14),  // Metadata 1 without a body
           std::string_view("\0\0\0\x08\0\x03\0\x01\0\0\0\x09", 12),          // no room for the header's client id
           std::string_view("\0\0\0\x07\0\x03\0\x01\0\0\0", 11),              // shorter than any request
           std::string_view("\xff\xff\xff\xff\0\x03\0\x01\0\0\0\0", 12),      // negative length
       }) {
    KafkaWorld world;
    auto& client = world.client();
    const auto before = client.send(ApiVersionsRequest{}, 0);
    client.write(frame);
    CHECK(client.wait_closed());
    CHECK(client.answered(before));
    CHECK(client.order().size() == 1);
  }
}

TEST_CASE("a client of another protocol is sent away") {
  for (const std::string_view greeting :
       {std::string_view("\x10\x10\0\x04MQTT\x04\x02\0\x3c\0\x04test", 18), std::string_view("AMQP\0\0\x09\x01", 8),
        std::string_view("GET / HTTP/1.1\r\nHost: x\r\n\r\n"),
        std::string_view("\x16\x03\x01\x02\0\x01\0\x01\xfc\x03\x03\0\0\0\0", 15)}) {
    KafkaWorld world;
    auto& client = world.client();
    client.write(greeting);
    CHECK(client.wait_closed(5000));
    CHECK(client.order().empty());
  }
}

TEST_CASE("a request beyond the limit is refused from its length alone") {
  KafkaWorld world([](Settings& settings) { settings.kafka_protocol.max_request_bytes = 1 << 20; });
  auto& client = world.client();
  CHECK(client.call<ApiVersionsResponse>(ApiVersionsRequest{}, 0).error_code == ErrorCode::none);
  client.write(std::string_view("\0\x10\0\x01", 4));
  CHECK(client.wait_closed(5000));
}

TEST_CASE("a connection without a first request ends with the handshake's time, a silent one with the idle time") {
  KafkaWorld world([](Settings& settings) {
    settings.limits.handshake_timeout_ms = 1000;
    settings.limits.idle_timeout_ms = 60000;
  });
  auto& mute = world.client();
  auto& silent = world.client();
  CHECK(silent.call<ApiVersionsResponse>(ApiVersionsRequest{}, 0).error_code == ErrorCode::none);
  CHECK(mute.wait_closed(2000));
  world.world().run_for(55000);
  CHECK_FALSE(silent.is_closed());
  CHECK(silent.wait_closed(10000));
}

TEST_CASE("a connection that waits for an answer is not idle") {
  KafkaWorld world([](Settings& settings) { settings.limits.idle_timeout_ms = 1000; });
  world.create_topic("t");
  auto& client = world.client();
  const auto id = client.send(fetch_from("t", {{0, 0}}, 10000), 11);
  REQUIRE(client.wait(id, 20000));
  CHECK_FALSE(client.is_closed());
}

TEST_CASE("requests beyond the connection's limit wait in the socket and are all answered") {
  KafkaWorld world([](Settings& settings) { settings.limits.max_inflight_bytes = 20000; });
  world.create_topic("t");
  auto& client = world.client();
  std::vector<std::int32_t> sent;
  const std::string value(1000, 'x');
  sent.push_back(client.send(fetch_from("t", {{0, 1'000}}, 0), 11));
  for (int i = 0; i < 200; ++i) sent.push_back(client.send(produce_to("t", 0, make_batch({value})), 7));
  REQUIRE(client.wait(sent.back(), 60000));
  CHECK(client.order() == sent);
  for (int i = 0; i < 200; ++i) {
    const auto response = client.read<ProduceResponse>(sent[static_cast<std::size_t>(i) + 1], 7);
    CHECK(response.responses.at(0).partition_responses.at(0).base_offset == i);
  }
}

TEST_CASE("batches that wait for the disk hold their client back, though they are answered or want no answer") {
  const bool wants_answer = GENERATE(true, false);
  CAPTURE(wants_answer);
  KafkaWorld world([](Settings& settings) { settings.limits.max_inflight_bytes = 20000; });
  world.create_topic("t");
  auto& client = world.client();
  ProduceRequest request = produce_to("t", 0, make_batch({"small"}));
  client.call<ProduceResponse>(request, 7);
  const std::uint64_t before = requests_begun(world);
  request.timeout_ms = 1;
  if (!wants_answer) request.acks = 0;
  hang_disk(world.machine(), true);
  for (int i = 0; i < 100; ++i) client.send(request, 7);
  world.world().run_for(1000);
  CHECK(requests_begun(world) - before < 50);
  hang_disk(world.machine(), false);
  const auto last = client.call<ProduceResponse>(produce_to("t", 0, make_batch({"last"})), 7);
  CHECK(last.responses.at(0).partition_responses.at(0).base_offset == 101);
}

TEST_CASE("commits that wait for the disk count with their group's name for each offset") {
  KafkaWorld world([](Settings& settings) { settings.limits.max_inflight_bytes = 1u << 20; });
  world.create_topic("t", 100);
  auto& client = world.client();
  const std::string group(1000, 'g');
  fetch(client, group);  // its coordinator is ready
  std::vector<std::pair<std::int32_t, std::int64_t>> offsets;
  for (std::int32_t partition = 0; partition < 100; ++partition) offsets.emplace_back(partition, 7);
  const OffsetCommitRequest request = commit_request(world, group, "t", offsets);
  const std::uint64_t before = requests_begun(world);
  hang_disk(world.machine(), true);
  for (int i = 0; i < 20; ++i) client.send(request, 7);
  world.world().run_for(1000);
  CHECK(requests_begun(world) - before < 10);
  hang_disk(world.machine(), false);
  CHECK(commit(world, client, group, 8) == ErrorCode::none);
}

TEST_CASE("what stands behind a fetch that waits does not use up the memory budget for good") {
  const bool fetches = GENERATE(false, true);
  CAPTURE(fetches);
  KafkaWorld world([](Settings& settings) { settings.limits.memory_budget_bytes = 4u << 20; });
  world.create_topic("t", 500);
  auto& client = world.client();
  client.send(fetch_from("t", {{0, 0}}, 3600'000), 11);
  world.world().run_for(100);
  if (fetches) {
    std::vector<std::pair<std::int32_t, std::int64_t>> from;
    for (std::int32_t partition = 0; partition < 500; ++partition) from.emplace_back(partition, 0);
    for (int i = 0; i < 20; ++i) client.send(fetch_from("t", from), 11);
  } else {
    MetadataRequest all;
    all.topics.reset();
    for (int i = 0; i < 500; ++i) client.send(all, 1);
  }
  world.world().run_for(3000);
  CHECK_FALSE(world.node().services(0).budget.exceeded());
}

TEST_CASE("requests without an answer do not pile up behind a fetch that waits") {
  KafkaWorld world([](Settings& settings) { settings.limits.max_inflight_bytes = 64u << 10; });
  world.create_topic("t", 2);
  auto& client = world.client();
  client.send(fetch_from("t", {{1, 0}}, 20'000), 11);
  world.world().run_for(100);
  const std::uint64_t before = requests_begun(world);
  for (int i = 0; i < 200; ++i) client.send(produce_to("t", 0, make_batch({"a"}), 0), 7);
  world.world().run_for(5000);
  CHECK(requests_begun(world) - before < 150);
  const auto last = client.call<ProduceResponse>(produce_to("t", 0, make_batch({"last"})), 7);
  CHECK(last.responses.at(0).partition_responses.at(0).base_offset == 200);
}

TEST_CASE("fetches behind one that waits do not keep the blocks that they were received in") {
  KafkaWorld world;
  world.create_topic("t");
  auto& client = world.client();
  const ProduceRequest refused = produce_to("t", 1, make_batch({std::string(30'000, 'x')}));
  for (int i = 0; i < 300; ++i) {
    client.send(fetch_from("t", {{0, 0}}, 3600'000), 11);
    client.send(refused, 7);
  }
  REQUIRE(world.world().run_until([&] { return requests_begun(world) >= 600; }, 60'000));
  const std::size_t with_them = heap_bytes_in_use();
  client.close();
  world.world().run_for(1000);
  CHECK(with_them < heap_bytes_in_use() + 4'000'000);
}

TEST_CASE("a fetch that waits counts with some dozen partitions, and with topics that it names without any") {
  const auto [partitions, topics] = GENERATE(std::pair(60, 0), std::pair(1, 5000));
  KafkaWorld world;
  world.create_topic("t", partitions);
  const auto kept = [&] { return world.node().services(0).budget.kept_bytes(); };
  std::vector<std::pair<std::int32_t, std::int64_t>> from;
  for (std::int32_t partition = 0; partition < partitions; ++partition) from.emplace_back(partition, 0);
  FetchRequest request = fetch_from("t", from, 3600'000);
  for (int i = 0; i < topics; ++i) request.topics.emplace_back().topic = Text(std::to_string(i));
  const std::uint64_t least = kept() + static_cast<std::uint64_t>(200 * partitions + 80 * topics);
  world.client().send(request, 11);
  CHECK(world.world().run_until([&] { return kept() > least; }, 20'000));
}

TEST_CASE("a fetch that waits does not keep a large block that it was received in") {
  KafkaWorld world;
  world.create_topic("t");
  const ProduceRequest refused = produce_to("t", 1, make_batch({std::string(30'000, 'x')}));
  std::vector<KafkaClient*> clients;
  for (int i = 0; i < 100; ++i) {
    clients.push_back(&world.client());
    for (int sent = 0; sent < 5; ++sent) clients.back()->send(refused, 7);  // its blocks grow
    clients.back()->call<ProduceResponse>(refused, 7);
  }
  const std::size_t heap_before = heap_bytes_in_use();
  const std::uint64_t before = requests_begun(world);
  for (KafkaClient* client : clients) client->send(fetch_from("t", {{0, 0}}, 3600'000), 11);
  REQUIRE(world.world().run_until([&] { return requests_begun(world) == before + 100; }, 20'000));
  CHECK(heap_bytes_in_use() < heap_before + 1'200'000);
}

TEST_CASE("what a fetch has gathered counts while its further reads wait for the disk") {
  KafkaWorld world;
  world.create_topic("near", 1, {{"durability", "memory"}});
  world.create_topic("far");
  world.client().call<ProduceResponse>(produce_to("far", 0, make_batch({"on the disk alone"})), 7);
  world.restart();
  const auto kept = [&] { return world.node().services(0).budget.kept_bytes(); };
  auto& client = world.client();
  client.call<ProduceResponse>(produce_to("near", 0, make_batch({std::string(500'000, 'x')})), 7);
  // The first partition is offered all there is, the second what that leaves.
  FetchRequest request = fetch_from("near", {{0, 0}});
  request.topics.push_back(fetch_from("far", {{0, 0}}).topics[0]);
  request.max_bytes = 1 << 20;
  const std::uint64_t before = kept();
  hang_disk(world.machine(), true);
  const std::int32_t id = client.send(request, 11);
  CHECK(world.world().run_until([&] { return kept() > before + 400'000; }, 5000));
  CHECK_FALSE(client.answered(id));
  hang_disk(world.machine(), false);
  REQUIRE(client.wait(id));
  CHECK(values_of(client.read<FetchResponse>(id, 11).responses.at(1).partitions.at(0)).size() == 1);
}

TEST_CASE("fetches that wait for min_bytes keep no more records than the memory budget") {
  KafkaWorld world([](Settings& settings) { settings.limits.memory_budget_bytes = 4u << 20; });
  world.create_topic("t");
  auto& writer = world.client();
  for (int i = 0; i < 4; ++i)
    writer.call<ProduceResponse>(produce_to("t", 0, make_batch({std::string(100'000, 'x')})), 7);
  std::vector<std::pair<KafkaClient*, std::int32_t>> asked;
  for (int i = 0; i < 15; ++i) {  // the budget has room for 10
    auto& reader = world.client();
    asked.emplace_back(&reader, reader.send(fetch_from("t", {{0, 0}}, 3600'000, 500'000), 11));
    world.world().run_for(200);
  }
  world.world().run_for(3000);
  int waiting = 0;
  for (const auto& [reader, id] : asked)
    if (!reader->answered(id) && !reader->is_closed()) ++waiting;
  CHECK(waiting > 0);
  CHECK(waiting < 10);
}

TEST_CASE("short connections of Kafka leave no more for the disk than the memory budget") {
  KafkaWorld world([](Settings& settings) { settings.limits.memory_budget_bytes = 4u << 20; });
  world.create_topic("t");
  const ProduceRequest request = produce_to("t", 0, make_batch({std::string(100'000, 'x')}));
  world.client().call<ProduceResponse>(request, 7);
  const std::uint64_t before = requests_begun(world);
  hang_disk(world.machine(), true);
  for (int i = 0; i < 60; ++i) {  // the budget has room for 42
    world.client().send_last(request, 7);
    world.world().run_for(100);
  }
  CHECK(requests_begun(world) - before < 50);
  CHECK(world.client().call<ApiVersionsResponse>(ApiVersionsRequest{}, 0).error_code == ErrorCode::none);
  hang_disk(world.machine(), false);
  world.world().run_for(5000);
  const auto last = world.client().call<ProduceResponse>(request, 7);
  CHECK(last.responses.at(0).partition_responses.at(0).error_code == ErrorCode::none);
}

TEST_CASE("past the memory budget a few kilobytes that take many times as much wait, and heartbeats do not") {
  KafkaWorld world([](Settings& settings) { settings.limits.memory_budget_bytes = 4u << 20; });
  world.create_topic("t");
  ProduceRequest request = produce_to("t", 0, make_batch({"a"}));
  for (int i = 1; i < 40; ++i) request.topic_data[0].partition_data.push_back({0, Records(make_batch({"a"}))});
  world.client().call<ProduceResponse>(request, 7);
  const std::uint64_t before = requests_begun(world);
  hang_disk(world.machine(), true);
  for (int i = 0; i < 200; ++i) {  // the budget has room for 85
    world.client().send_last(request, 7);
    world.world().run_for(20);
  }
  CHECK(requests_begun(world) - before < 130);
  HeartbeatRequest beat;
  beat.group_id = Text("g");
  beat.member_id = Text(std::string(1000, 'm'));
  auto& member = world.client();
  CHECK(member.wait(member.send(beat, 3)));
  hang_disk(world.machine(), false);
  REQUIRE(world.world().run_until([&] { return !world.node().services(0).budget.exceeded(); }, 60'000));
  world.world().run_for(5000);
  const auto last = world.client().call<ProduceResponse>(request, 7);
  CHECK(last.responses.at(0).partition_responses.at(0).error_code == ErrorCode::none);
}

TEST_CASE("tiny batches that wait for the disk count with what each append takes") {
  const bool wants_answer = GENERATE(true, false);
  CAPTURE(wants_answer);
  KafkaWorld world([](Settings& settings) { settings.limits.max_inflight_bytes = 1u << 20; });
  world.create_topic("t", 100);
  auto& client = world.client();
  ProduceRequest request = produce_to("t", 0, make_batch({"a"}));
  for (std::int32_t partition = 1; partition < 100; ++partition)
    request.topic_data[0].partition_data.push_back({partition, kafka::Records(make_batch({"a"}))});
  client.call<ProduceResponse>(request, 7);
  const std::uint64_t before = requests_begun(world);
  if (!wants_answer) request.acks = 0;
  hang_disk(world.machine(), true);
  for (int i = 0; i < 30; ++i) client.send(request, 7);
  world.world().run_for(1000);
  CHECK(requests_begun(world) - before < 20);
  hang_disk(world.machine(), false);
  const auto last = client.call<ProduceResponse>(produce_to("t", 0, make_batch({"last"})), 7);
  CHECK(last.responses.at(0).partition_responses.at(0).base_offset == 31);
}

TEST_CASE("tiny batches that wait for the disk count with the blocks that they were received in") {
  const bool is_late = GENERATE(false, true);
  CAPTURE(is_late);
  KafkaWorld world([](Settings& settings) { settings.limits.max_inflight_bytes = 512u << 10; });
  world.create_topic("t");
  auto& client = world.client();
  ProduceRequest tiny = produce_to("t", 0, make_batch({"a"}));
  const ProduceRequest refused = produce_to("t", 1, make_batch({std::string(30'000, 'x')}));
  client.call<ProduceResponse>(tiny, 7);
  const std::uint64_t before = requests_begun(world);
  if (is_late) tiny.timeout_ms = 1;
  hang_disk(world.machine(), true);
  for (int i = 0; i < 200; ++i) {
    client.send(tiny, 7);
    client.send(refused, 7);
  }
  world.world().run_for(5000);
  CHECK(requests_begun(world) - before < 300);
  hang_disk(world.machine(), false);
  const auto last = client.call<ProduceResponse>(produce_to("t", 0, make_batch({"last"})), 7);
  CHECK(last.responses.at(0).partition_responses.at(0).base_offset == 201);
}

TEST_CASE("a client that does not read its answers is not read either, and gets them all when it does") {
  KafkaWorld world([](Settings& settings) { settings.limits.max_send_buffer_bytes = 256 << 10; });
  world.create_topic("t");
  auto& client = world.client();
  const std::string value(100'000, 'x');
  for (int i = 0; i < 10; ++i)
    REQUIRE(client.call<ProduceResponse>(produce_to("t", 0, make_batch({value})), 7)
                .responses.at(0)
                .partition_responses.at(0)
                .error_code == ErrorCode::none);
  client.pause(true);
  std::vector<std::int32_t> sent;
  for (int i = 0; i < 30; ++i) sent.push_back(client.send(fetch_from("t", {{0, 0}}), 11));
  world.world().run_for(5000);
  CHECK_FALSE(client.answered(sent.back()));
  CHECK_FALSE(client.is_closed());
  client.pause(false);
  REQUIRE(client.wait(sent.back(), 60000));
  for (const std::int32_t id : sent)
    CHECK(values_of(client.read<FetchResponse>(id, 11).responses.at(0).partitions.at(0)).size() == 10);
}

TEST_CASE("an ordered end answers what waits for data and does not wait for groups") {
  KafkaWorld world;
  world.create_topic("t");
  auto& fetching = world.client();
  auto& joining = world.client();
  const auto fetch_id = fetching.send(fetch_from("t", {{0, 0}}, 600000), 11);
  JoinGroupRequest join;
  join.group_id = Text("g");
  join.session_timeout_ms = 30000;
  join.rebalance_timeout_ms = 300000;
  join.protocol_type = Text("consumer");
  join.protocols.push_back({Text("range"), Bytes::copy("topics")});
  const auto first = joining.call<JoinGroupResponse>(join, 3);
  REQUIRE(first.error_code == ErrorCode::none);
  auto& late = world.client();
  const auto late_id = late.send(join, 3);  // waits for the first member to join again
  world.world().run_for(1000);
  REQUIRE_FALSE(late.answered(late_id));
  CHECK(world.stop());
  CHECK(fetching.answered(fetch_id));
  CHECK(fetching.wait_closed());
  CHECK(late.wait_closed());
}

TEST_CASE("frames cut anywhere are put together again") {
  KafkaWorld world;
  auto& client = world.client();
  auto frame = encode_request(MetadataRequest{}, 9, 77, Text("test-client"));
  REQUIRE(frame);
  std::string bytes;
  for (const Bytes& chunk : *frame) bytes += chunk.view();
  for (const char byte : bytes) {
    client.write(std::string_view(&byte, 1));
    world.world().run_for(3);
  }
  REQUIRE(client.wait(77));
  CHECK(client.read<MetadataResponse>(77, 9).brokers.size() == 1);
}

}  // namespace braid::test
