// Braid, Apache-2.0.
//
// Offsets of an older Braid are taken over: a whole node finds `__consumer_offsets` as that wrote it, its groups go on
// as if nothing had been, and the topic has Kafka's format from then on.
#include "actors/groups/coordinator_of.hpp"
#include "actors/groups/offsets_records.hpp"
#include "actors/groups/old_records.hpp"
#include "actors/node/node.hpp"
#include "model/internal_topics.hpp"
#include "runtime/pinned.hpp"
#include "unit/actors/kafka_group_support.hpp"

namespace braid::test {

namespace {

/// The records as they were written then.
namespace old {

ByteWriter begin_key(std::uint8_t kind, std::string_view group) {
  ByteWriter writer;
  writer.u8(1);
  writer.u8(kind);
  writer.sized(group);
  return writer;
}
Bytes offset_key(std::string_view group, std::string_view topic, std::int32_t partition) {
  ByteWriter writer = begin_key(0, group);
  writer.sized(topic);
  writer.zigzag32(partition);
  return writer.finish();
}
StateChange offset(std::string_view group, std::string_view topic, std::int32_t partition, const CommittedOffset& is) {
  ByteWriter writer;
  writer.u8(1);
  writer.zigzag64(is.offset.value);
  writer.zigzag32(is.leader_epoch.value);
  writer.zigzag64(is.committed.value);
  writer.zigzag64(is.expires.value);
  writer.raw(is.topic_id.bytes.data(), is.topic_id.bytes.size());
  writer.sized(is.metadata);
  return {offset_key(group, topic, partition), writer.finish()};
}
StateChange occupation(std::string_view group, bool occupied, Timestamp since) {
  ByteWriter writer;
  writer.u8(2);
  writer.u8(occupied ? 1 : 0);
  writer.zigzag64(since.value);
  writer.sized("consumer");
  return {begin_key(1, group).finish(), writer.finish()};
}
StateChange generation(std::string_view group, const std::string& member) {
  ByteWriter writer;
  writer.u8(1);
  writer.zigzag32(7);
  for (const char* text : {"consumer", "range", member.c_str()}) writer.sized(text);
  writer.varint(1);
  writer.sized(member);
  writer.u8(0);
  for (const char* text : {"client", "/10.0.0.1"}) writer.sized(text);
  writer.zigzag64(10000);
  writer.zigzag64(60000);
  writer.varint(2);
  for (const char* text : {"sticky", "other", "range", "topics", "all"}) writer.sized(text);
  return {begin_key(2, group).finish(), writer.finish()};
}

}  // namespace old

/// Appends to a partition of `__consumer_offsets` what a coordinator would.
class OldCoordinator : public Pinned<caf::event_based_actor> {
 public:
  OldCoordinator(caf::actor_config& config, Loop& at, Services& services, PartitionId partition,
                 std::vector<StateChange> changes, int& written)
      : Pinned(config, at),
        services_(services),
        partition_(partition),
        changes_(std::move(changes)),
        written_(written) {}

 protected:
  caf::behavior make_behavior() override {
    for (Bytes& batch : encode_state(changes_, loop().wall_clock(), 1 << 20)) {
      AppendBatch append;
      append.batch = std::move(batch);
      append.trusted = append.internal = true;
      services_.partitions.request(this, partition_, std::move(append), [this](const Appended& appended) {
        if (appended.error == Errc::none) ++written_;
      });
    }
    return {[](int) {}};
  }

 private:
  Services& services_;
  PartitionId partition_;
  std::vector<StateChange> changes_;
  int& written_;
};

void write_old(KafkaWorld& world, const std::string& group, std::vector<StateChange> changes) {
  Services& services = world.node().services(0);
  const TopicRef topic = services.directory.find(kOffsetsTopic);
  const auto count = static_cast<std::int32_t>(topic->partitions.size());
  const PartitionPlacement& partition = *topic->partition(offsets_partition(group, count));
  int written = 0;
  spawn_on<OldCoordinator>(services.loop, services, partition.id, std::move(changes), written);
  REQUIRE(world.world().run_until([&] { return written == 1; }, 10000));
}

CommittedOffset at(const TopicId& topic, std::int64_t offset, Timestamp now = Timestamp{1000}) {
  CommittedOffset committed;
  committed.offset = Offset{offset};
  committed.metadata = "note";
  committed.committed = now;
  committed.topic_id = topic;
  return committed;
}

/// Keys of all records in the topic, as a client reads them.
std::vector<std::string> keys(KafkaWorld& world, KafkaClient& client) {
  std::vector<std::string> keys;
  for (std::int32_t i = 0; i < world.settings().kafka_protocol.offsets_partitions; ++i) {
    ListOffsetsRequest earliest;
    earliest.topics = {{Text(kOffsetsTopic), {{i, -1, -2}}}};
    const std::int64_t start = client.call<ListOffsetsResponse>(earliest, 4).topics.at(0).partitions.at(0).offset;
    const auto fetched = client.call<FetchResponse>(fetch_from(std::string(kOffsetsTopic), {{i, start}}), 11);
    const Bytes records = fetched.responses.at(0).partitions.at(0).records->joined();
    BatchSequence batches(records);
    while (batches.next()) {
      auto walker = BatchWalker::open(batches.batch(), batches.batch().size());
      RecordView record;
      while (walker->next(record)) keys.emplace_back(*record.key);
    }
  }
  return keys;
}

}  // namespace

TEST_CASE("offsets and members that an older version wrote are taken over") {
  KafkaWorld world;
  world.create_topic("t");
  const TopicId topic = world.topic_id("t");
  const Timestamp now = world.node().services(0).loop.wall_clock();
  write_old(world, "simple",
            {old::offset("simple", "t", 0, at(topic, 3, now)), old::offset("simple", "t", 0, at(topic, 4, now))});
  write_old(world, "busy",
            {old::offset("busy", "t", 0, at(topic, 42, now)), old::occupation("busy", true, now),
             old::generation("busy", "m-1")});
  write_old(world, "left",
            {old::offset("left", "t", 0, at(topic, 43, now)),
             old::generation("left", "m-2"),
             old::occupation("left", false, now),
             {old::begin_key(2, "left").finish(), {}}});
  write_old(world, "gone",
            {old::offset("gone", "t", 0, at(topic, 1, now)),
             old::occupation("gone", false, now),
             {old::offset_key("gone", "t", 0), {}},
             {old::begin_key(1, "gone").finish(), {}}});
  for (int restarts = 0; restarts < 2; ++restarts) {
    world.restart();
    auto& client = world.client();
    CHECK(fetch(client, "simple").committed_offset == 4);
    CHECK(fetch(client, "simple").metadata == Text("note"));
    CHECK(fetch(client, "busy").committed_offset == 42);
    CHECK(fetch(client, "left").committed_offset == 43);
    HeartbeatRequest beat;
    beat.group_id = Text("busy");
    beat.generation_id = 7;
    beat.member_id = Text("m-1");
    CHECK(client.call<HeartbeatResponse>(beat, 3).error_code == ErrorCode::none);
    const auto groups = client.call<ListGroupsResponse>(ListGroupsRequest{}, 4).groups;
    CHECK(groups.size() == 3);
    for (const auto& group : groups) {
      CHECK(group.group_state == Text(group.group_id == Text("busy") ? "Stable" : "Empty"));
      CHECK(group.protocol_type == Text(group.group_id == Text("simple") ? "" : "consumer"));
    }
    world.world().run_for(1000);
    const auto records = keys(world, client);
    CHECK(records.size() >= 5);
    for (const std::string& key : records) CHECK_FALSE(is_old_record(Bytes::copy(key)));
  }
}

TEST_CASE("damaged records of an older version change nothing") {
  const StateChange good[] = {old::offset("g", "t", 0, at({}, 1)), old::occupation("g", false, Timestamp{5}),
                              old::generation("g", "m")};
  OffsetTable table;
  const auto take_over = [&](const Bytes& key, const Bytes& value) {
    return take_over_old_record(key, value, Timestamp{1}, table);
  };
  for (const StateChange& change : good) {
    for (std::size_t cut = 1; cut < change.key.size(); ++cut)
      CHECK_FALSE(take_over(change.key.slice(0, cut), *change.value));
    for (std::size_t cut = 0; cut < change.value->size(); ++cut)
      CHECK_FALSE(take_over(change.key, change.value->slice(0, cut)));
  }
  CHECK(table.groups().empty());
  for (const StateChange& change : good) CHECK(take_over(change.key, *change.value));
  CHECK(table.has_members("g"));
}

}  // namespace braid::test
