// Braid, Apache-2.0.
//
// Produce against real partitions of a simulated node.
#include "actors/node/node.hpp"
#include "support/seed.hpp"
#include "unit/actors/kafka_partition_support.hpp"

namespace braid::test {

using namespace kafka;

TEST_CASE("what is produced in every version is fetched in every version") {
  KafkaWorld world;
  world.create_topic("t");
  auto& client = world.client();
  const TopicId id = world.topic_id("t");
  std::vector<std::string> expected;
  for (std::int16_t version = 3; version <= 13; ++version) {
    const std::string value = "version " + std::to_string(version);
    auto request = produce_to("t", 0, make_batch({value, value}), version % 2 ? -1 : 1);
    request.topic_data[0].topic_id = id;
    const auto place = produce(client, request, version);
    CHECK(place.error_code == ErrorCode::none);
    CHECK(place.base_offset == static_cast<std::int64_t>(expected.size()));
    CHECK(place.log_append_time_ms == -1);
    expected.insert(expected.end(), 2, value);
  }
  for (std::int16_t version = 4; version <= 18; ++version) {
    auto request = fetch_from("t", {{0, 0}});
    request.topics[0].topic_id = id;
    const auto place = fetch(client, request, version);
    INFO("version " << version);
    CHECK(place.error_code == ErrorCode::none);
    CHECK(place.high_watermark == static_cast<std::int64_t>(expected.size()));
    CHECK(place.last_stable_offset == place.high_watermark);
    CHECK(values_of(place) == expected);
  }
}

TEST_CASE("a bad partition of a request does not spoil the good ones") {
  KafkaWorld world;
  world.create_topic("t", 2);
  auto& client = world.client();
  Bytes broken = make_batch({"broken"});
  broken.stamp()[broken.size() - 1] ^= 1;
  auto request = produce_to("t", 0, make_batch({"good"}));
  request.topic_data[0].partition_data.push_back({1, Records(broken)});
  request.topic_data[0].partition_data.push_back({2, Records(make_batch({"nowhere"}))});
  request.topic_data[0].partition_data.push_back({-1, Records(make_batch({"nowhere"}))});
  request.topic_data.push_back({Text("unknown"), {}, {{0, Records(make_batch({"nowhere"}))}}});
  request.topic_data.push_back({Text("__consumer_offsets"), {}, {{0, Records(make_batch({"forged"}))}}});
  const auto response = client.call<ProduceResponse>(request, 8);
  const auto& t = response.responses.at(0).partition_responses;
  CHECK(t.at(0).error_code == ErrorCode::none);
  CHECK(t.at(1).error_code == ErrorCode::corrupt_message);
  CHECK(t.at(1).base_offset == -1);
  CHECK(t.at(1).error_message);
  CHECK(t.at(2).error_code == ErrorCode::unknown_topic_or_partition);
  CHECK(t.at(3).error_code == ErrorCode::unknown_topic_or_partition);
  CHECK(response.responses.at(1).partition_responses.at(0).error_code == ErrorCode::unknown_topic_or_partition);
  CHECK(response.responses.at(2).partition_responses.at(0).error_code == ErrorCode::invalid_topic_exception);
  CHECK(values_of(fetch(client, fetch_from("t", {{0, 0}}))) == std::vector<std::string>{"good"});
}

TEST_CASE("exactly one batch of format 2 is taken per partition") {
  KafkaWorld world;
  world.create_topic("t");
  auto& client = world.client();
  const Bytes one = make_batch({"one"});
  ByteWriter two;
  two.raw(one);
  two.raw(one);
  Bytes old = Bytes::copy(one.view());
  old.stamp()[16] = 1;
  CHECK(produce(client, produce_to("t", 0, two.finish())).error_code == ErrorCode::invalid_record);
  CHECK(produce(client, produce_to("t", 0, old)).error_code == ErrorCode::invalid_record);
  CHECK(produce(client, produce_to("t", 0, Bytes{})).error_code == ErrorCode::invalid_record);
  CHECK(produce(client, produce_to("t", 0, one.slice(0, one.size() - 1))).error_code == ErrorCode::corrupt_message);
  CHECK(produce(client, produce_to("t", 0, one.slice(0, 20))).error_code == ErrorCode::corrupt_message);
  const Bytes zstd = make_batch({"z"}, Timestamp{1}, {}, Compression::zstd);
  CHECK(produce(client, produce_to("t", 0, zstd), 6).error_code == ErrorCode::unsupported_compression_type);
  CHECK(produce(client, produce_to("t", 0, zstd), 7).error_code == ErrorCode::none);
  CHECK(produce(client, produce_to("t", 0, one)).base_offset == 1);
}

TEST_CASE("batches of every codec are kept as they came") {
  KafkaWorld world;
  world.create_topic("t");
  auto& client = world.client();
  std::vector<std::string> expected;
  for (const auto codec :
       {Compression::none, Compression::gzip, Compression::snappy, Compression::lz4, Compression::zstd}) {
    const std::vector<std::string> values = {std::string(500, 'a'), std::string(500, 'b')};
    CHECK(produce(client, produce_to("t", 0, make_batch(values, Timestamp{5}, {}, codec))).error_code ==
          ErrorCode::none);
    expected.insert(expected.end(), values.begin(), values.end());
  }
  CHECK(values_of(fetch(client, fetch_from("t", {{0, 0}}))) == expected);
}

TEST_CASE("acknowledgements that do not exist are refused") {
  KafkaWorld world;
  world.create_topic("t");
  auto& client = world.client();
  CHECK(produce(client, produce_to("t", 0, make_batch({"v"}), 2)).error_code == ErrorCode::invalid_required_acks);
  CHECK(fetch(client, fetch_from("t", {{0, 0}})).high_watermark == 0);
}

TEST_CASE("acks=0 has no answer, and its failure ends the connection") {
  KafkaWorld world;
  world.create_topic("t");
  auto& client = world.client();
  client.send(produce_to("t", 0, make_batch({"quiet"}), 0), 7);
  const auto id = client.send(ApiVersionsRequest{}, 0);
  REQUIRE(client.wait(id));
  CHECK(client.order() == std::vector<std::int32_t>{id});
  CHECK(values_of(fetch(client, fetch_from("t", {{0, 0}}, 1000))) == std::vector<std::string>{"quiet"});
  client.send(produce_to("unknown", 0, make_batch({"lost"}), 0), 7);
  CHECK(client.wait_closed());
}

TEST_CASE("acks=0 stores although the connection ends before the partition is open") {
  for (const auto seed : {test_seed(), test_seed() + 1, test_seed() + 2, test_seed() + 3}) {
    CAPTURE(seed);
    KafkaWorld world({}, seed);
    constexpr std::int32_t partitions = 6;
    world.create_topic("t", partitions);
    ProduceRequest request = produce_to("t", 0, make_batch({"0"}), 0);
    for (std::int32_t i = 1; i < partitions; ++i)
      request.topic_data[0].partition_data.push_back({i, Records(make_batch({std::to_string(i)}))});
    world.client().send_last(request, 9);
    auto& reader = world.client();
    for (std::int32_t i = 0; i < partitions; ++i)
      CHECK(values_of(fetch(reader, fetch_from("t", {{i, 0}}, 10000))) == std::vector{std::to_string(i)});
  }
}

TEST_CASE("a batch beyond max.message.bytes of its topic is too large") {
  KafkaWorld world;
  world.create_topic("t", 1, {{"max.message.bytes", "1000"}});
  auto& client = world.client();
  CHECK(produce(client, produce_to("t", 0, make_batch({std::string(2000, 'x')}))).error_code ==
        ErrorCode::message_too_large);
  CHECK(produce(client, produce_to("t", 0, make_batch({std::string(500, 'x')}))).error_code == ErrorCode::none);
}

TEST_CASE("an idempotent producer's retry gets the first offset, its gap an error") {
  KafkaWorld world;
  world.create_topic("t");
  auto& client = world.client();
  InitProducerIdRequest init;
  init.transactional_id.reset();
  const auto first = client.call<InitProducerIdResponse>(init, 4),
             second = client.call<InitProducerIdResponse>(init, 0);
  CHECK(first.error_code == ErrorCode::none);
  CHECK(first.producer_epoch == 0);
  CHECK(first.producer_id != second.producer_id);
  BatchProducer producer{ProducerId{first.producer_id}, ProducerEpoch{0}, 0, false};
  const auto send = [&](std::int32_t sequence) {
    producer.base_sequence = sequence;
    return produce(client, produce_to("t", 0, make_batch({"v", "w"}, Timestamp{1}, producer)));
  };
  CHECK(send(0).base_offset == 0);
  CHECK(send(2).base_offset == 2);
  const auto again = send(0);
  CHECK(again.error_code == ErrorCode::none);
  CHECK(again.base_offset == 0);
  CHECK(send(6).error_code == ErrorCode::out_of_order_sequence_number);
  CHECK(fetch(client, fetch_from("t", {{0, 0}})).high_watermark == 4);
}

}  // namespace braid::test
