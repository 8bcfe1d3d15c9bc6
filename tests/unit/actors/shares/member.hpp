// Braid, Apache-2.0.
//
// A member of the share group "g" over the wire.
#pragma once

#include "unit/actors/kafka_group_support.hpp"

namespace braid::test {

struct ShareMember {
  struct Held {
    std::int32_t partition;
    std::int64_t offset;
    std::int16_t delivery;
  };

  ShareMember(KafkaWorld& its_world, std::string its_id)
      : world(its_world), id(std::move(its_id)), client(&world.client()) {}

  /// Joins, and has the group begin at the start of each partition.
  static void make_group(KafkaWorld& world, KafkaClient& client) {
    world.world().run_for(500);
    IncrementalAlterConfigsRequest earliest;
    earliest.resources.push_back({32, Text("g"), {{Text("share.auto.offset.reset"), 0, Text("earliest")}}});
    REQUIRE(client.call<IncrementalAlterConfigsResponse>(earliest, 1).responses.at(0).error_code == ErrorCode::none);
    ShareGroupHeartbeatRequest join{Text("g"), Text("founder"), 0, {}, {{Text("t")}}};
    REQUIRE(client.call<ShareGroupHeartbeatResponse>(join, 1).error_code == ErrorCode::none);
  }

  /// For all partitions of the topic "t", with a verdict on each record that it holds: `verdict(held)`.
  template <class Judge>
  ShareFetchRequest fetch_request(std::int32_t records, std::int32_t wait_ms, Judge verdict) {
    ShareFetchRequest request{Text("g"), Text(id), epoch, wait_ms, 1, 1 << 20, records, records, 1, false, {}, {}};
    std::map<std::int32_t, std::vector<ShareFetchRequest::AcknowledgementBatch>> named;
    for (std::int32_t p = 0; epoch == 0 && std::cmp_less(p, world.partitions("t")); ++p) named[p];
    for (const Held& each : held) named[each.partition].push_back({each.offset, each.offset, {verdict(each)}});
    request.topics.push_back({world.topic_id("t"), {}});
    for (auto& [p, verdicts] : named) request.topics[0].partitions.push_back({p, std::move(verdicts)});
    return request;
  }
  void take(const ShareFetchResponse& response) {
    held.clear();
    epoch = response.error_code == ErrorCode::none ? epoch + 1 : 0;
    for (const auto& topic : response.responses)
      for (const auto& place : topic.partitions)
        for (const auto& run : place.acquired_records)
          for (std::int64_t offset = run.first_offset; offset <= run.last_offset; ++offset)
            held.push_back({place.partition_index, offset, run.delivery_count});
  }
  /// Accepts what it held.
  ShareFetchResponse fetch(std::int32_t records = 500, std::int32_t wait_ms = 500) {
    const auto response = client->call<ShareFetchResponse>(fetch_request(records, wait_ms, accept), 2);
    take(response);
    return response;
  }
  static std::int8_t accept(const Held&) { return 1; }

  KafkaWorld& world;
  std::string id;
  KafkaClient* client;
  std::int32_t epoch = 0;
  std::vector<Held> held;
};

}  // namespace braid::test
