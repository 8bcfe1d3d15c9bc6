// Braid, Apache-2.0.
//
// Transactions over the wire, in either generation of the protocol: the requests of a producer, and a consumer that
// reads committed records only.
#pragma once

#include <set>

#include "model/transaction_marker.hpp"
#include "unit/actors/kafka_group_support.hpp"
#include "unit/actors/kafka_log.hpp"

namespace braid::test {

struct TransactionalRequests {
  std::string id;
  bool second_generation = false;
  std::int32_t timeout_ms = 60000;
  ProducerIdentity identity = {};
  std::map<std::pair<std::string, std::int32_t>, std::int32_t> sequences = {};

  std::int16_t produce_version() const { return second_generation ? 12 : 11; }
  std::int16_t commit_version() const { return second_generation ? 5 : 4; }
  std::int16_t end_version() const { return second_generation ? 5 : 4; }

  InitProducerIdRequest init_request(ProducerIdentity was = {}) const {
    return {Text(id), timeout_ms, was.id.value, was.epoch.value};
  }
  AddPartitionsToTxnRequest add_request(const std::string& topic, std::vector<std::int32_t> partitions) const {
    return {{}, Text(id), identity.id.value, identity.epoch.value, {{Text(topic), std::move(partitions)}}};
  }
  /// The sequence goes on when `produced` is called.
  ProduceRequest produce_request(const std::string& topic, std::int32_t partition, const std::string& key,
                                 const std::string& value) {
    BatchBuilder builder;
    builder.add(Timestamp{1'700'000'000'000}, key, value);
    auto request = produce_to(
        topic, partition,
        builder.finish(Compression::none, {identity.id, identity.epoch, sequences[{topic, partition}], true}));
    request.transactional_id = Text(id);
    return request;
  }
  void produced(const std::string& topic, std::int32_t partition) { ++sequences[{topic, partition}]; }
  AddOffsetsToTxnRequest add_offsets_request(const std::string& group) const {
    return {Text(id), identity.id.value, identity.epoch.value, Text(group)};
  }
  /// For partition 0 of the topic "t".
  TxnOffsetCommitRequest offsets_request(const std::string& group, std::int64_t offset) const {
    return {Text(id), Text(group), identity.id.value, identity.epoch.value, -1, {}, {}, {{Text("t"), {{0, offset}}}}};
  }
  EndTxnRequest end_request(Marker marker) const {
    return {Text(id), identity.id.value, identity.epoch.value, marker == Marker::commit};
  }

  template <class Response>
  ErrorCode take_identity(const Response& response) {
    if (response.error_code != ErrorCode::none || response.producer_id < 0) return response.error_code;
    identity = {ProducerId{response.producer_id}, ProducerEpoch{response.producer_epoch}};
    sequences.clear();
    return ErrorCode::none;
  }
};

/// One request after the other.
struct TransactionalClient : TransactionalRequests {
  TransactionalClient(KafkaWorld& its_world, std::string its_id, bool second, std::int32_t its_timeout_ms = 60000)
      : TransactionalRequests{std::move(its_id), second, its_timeout_ms}, world(its_world), client(&world.client()) {
    REQUIRE(init() == ErrorCode::none);
  }

  ErrorCode init(ProducerIdentity was = {}) {
    for (int tries = 0;; ++tries, world.world().run_for(10)) {
      const ErrorCode error = take_identity(client->call<InitProducerIdResponse>(init_request(was), 5));
      if (error != ErrorCode::coordinator_load_in_progress || tries == 100) return error;
    }
  }
  void reconnect() {
    world.world().run_for(200);
    client = &world.client();
  }
  ErrorCode add(const std::string& topic, std::int32_t partition = 0) {
    const auto response = client->call<AddPartitionsToTxnResponse>(add_request(topic, {partition}), 3);
    return response.results_by_topic_v3_and_below.at(0).results_by_partition.at(0).partition_error_code;
  }
  ErrorCode produce(const std::string& topic, const std::string& value, const std::string& key = "key") {
    const ErrorCode error = produce_one(*client, produce_request(topic, 0, key, value), produce_version()).error_code;
    if (error == ErrorCode::none) produced(topic, 0);
    return error;
  }
  void write(const std::string& topic, const std::string& value, const std::string& key = "key") {
    if (!second_generation) REQUIRE(add(topic) == ErrorCode::none);
    REQUIRE(produce(topic, value, key) == ErrorCode::none);
  }
  ErrorCode commit_offset(const TxnOffsetCommitRequest& request) {
    if (!second_generation)
      REQUIRE(client->call<AddOffsetsToTxnResponse>(add_offsets_request(request.group_id.str()), 4).error_code ==
              ErrorCode::none);
    return client->call<TxnOffsetCommitResponse>(request, commit_version()).topics.at(0).partitions.at(0).error_code;
  }
  ErrorCode end(Marker marker) {
    return take_identity(client->call<EndTxnResponse>(end_request(marker), end_version()));
  }
  /// With its markers.
  void finish(Marker marker) {
    REQUIRE(end(marker) == ErrorCode::none);
    world.world().run_for(200);
  }

  KafkaWorld& world;
  KafkaClient* client;
};

inline FetchRequest fetch_committed(const std::string& topic, std::int32_t partition, std::int64_t from,
                                    std::int32_t max_wait_ms = 0) {
  FetchRequest request = fetch_from(topic, {{partition, from}}, max_wait_ms);
  request.isolation_level = 1;
  return request;
}

/// Adds what a consumer of Kafka makes of an answer, and moves `from` on.
inline void take_committed(const FetchResponse::Partition& place, std::int64_t& from,
                           std::vector<std::string>& values) {
  auto next = place.aborted_transactions->begin();
  std::set<std::int64_t> aborting;
  for (BatchSequence batches(place.records->joined()); batches.next(); from = batches.header().next_offset().value) {
    const BatchHeader& header = batches.header();
    REQUIRE(header.last_offset().value < place.last_stable_offset);
    for (; next != place.aborted_transactions->end() && next->first_offset <= header.last_offset().value; ++next)
      aborting.insert(next->producer_id);
    if (decode_marker(batches.batch()) == Marker::abort) aborting.erase(header.producer_id.value);
    if (header.is_control() || (header.is_transactional() && aborting.contains(header.producer_id.value))) continue;
    auto walker = BatchWalker::open(batches.batch(), 1 << 24);
    for (RecordView record; walker->next(record);)
      if (record.offset.value >= from) values.emplace_back(*record.value);
  }
}

inline std::vector<std::string> read_committed(KafkaClient& client, const std::string& topic,
                                               std::int32_t partition = 0) {
  std::vector<std::string> values;
  for (std::int64_t from = 0;;) {
    const auto place = fetch_one(client, fetch_committed(topic, partition, from));
    REQUIRE(place.error_code == ErrorCode::none);
    if (from >= place.last_stable_offset) return values;
    REQUIRE_FALSE(place.records->empty());  // however much is gone, a consumer gets on
    take_committed(place, from, values);
  }
}

inline OffsetFetchResponse::Partition fetch_stable(KafkaClient& client, const std::string& group) {
  OffsetFetchRequest request;
  request.group_id = Text(group);
  request.require_stable = true;
  request.topics->push_back({Text("t"), {0}});
  return client.call<OffsetFetchResponse>(request, 7).topics.at(0).partitions.at(0);
}

}  // namespace braid::test
