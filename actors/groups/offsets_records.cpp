// Braid, Apache-2.0.
#include "actors/groups/offsets_records.hpp"

#include <algorithm>
#include <cassert>
#include <limits>

#include "model/byte_io.hpp"

namespace braid {

namespace {

constexpr std::int16_t kOffsetKey = 1, kGroupKey = 2, kPendingKey = 1000, kMemberKey = 1001;
constexpr std::int16_t kOffsetValueVersion = 4, kGroupValueVersion = 3;
/// Tagged fields of an offset: Kafka's id of the topic, and one of ours that Kafka's readers pass over. (Kafka itself
/// writes an older version for an offset with a time of its own, and forgets the topic id.)
constexpr std::uint32_t kTopicIdTag = 0, kExpiresTag = 1000, kWindowTag = 1001;
/// Three strings, two times and two byte strings take so much at least.
constexpr std::size_t kLeastMemberBytes = 24;

// Strings come from requests, whose decoder refuses longer ones.
void put_string(ByteWriter& writer, std::string_view text) {
  assert(text.size() <= static_cast<std::size_t>(std::numeric_limits<std::int16_t>::max()));
  writer.i16(static_cast<std::int16_t>(text.size()));
  writer.raw(text);
}
void put_nullable_string(ByteWriter& writer, const std::string* text) {
  if (text) return put_string(writer, *text);
  writer.i16(-1);
}
void put_bytes(ByteWriter& writer, const Bytes& bytes) {
  writer.i32(static_cast<std::int32_t>(bytes.size()));
  writer.raw(bytes);
}

std::string_view take_string(ByteReader& reader) {
  const std::int16_t length = reader.i16();
  if (length < 0) return reader.fail(), std::string_view();
  return reader.take_view(static_cast<std::size_t>(length));
}
std::optional<std::string_view> take_nullable_string(ByteReader& reader) {
  const std::int16_t length = reader.i16();
  if (length < 0) return std::nullopt;
  return reader.take_view(static_cast<std::size_t>(length));
}
std::string_view take_bytes(ByteReader& reader) {
  const std::int32_t length = reader.i32();
  if (length < 0) return reader.fail(), std::string_view();
  return reader.take_view(static_cast<std::size_t>(length));
}

/// For the protocol that was chosen, the only one that a generation has.
const Bytes& subscription_of(const GroupSnapshot::Member& member) {
  return member.protocols.at(0).metadata;
}

Bytes offset_key(std::string_view group, std::string_view topic, std::int32_t partition,
                 ProducerId pending_for = ProducerId{-1}) {
  ByteWriter writer(18 + group.size() + topic.size());
  writer.i16(pending_for.value < 0 ? kOffsetKey : kPendingKey);
  put_string(writer, group);
  put_string(writer, topic);
  writer.i32(partition);
  if (pending_for.value >= 0) writer.i64(pending_for.value);
  return writer.finish();
}

Bytes group_key(std::string_view group) {
  ByteWriter writer(4 + group.size());
  writer.i16(kGroupKey);
  put_string(writer, group);
  return writer.finish();
}

Bytes encode_offset(const CommittedOffset& committed) {
  const bool expires = committed.expires.value >= 0;
  ByteWriter writer(64 + committed.metadata.size());
  writer.i16(kOffsetValueVersion);
  writer.i64(committed.offset.value);
  writer.i32(committed.leader_epoch.value);
  writer.varint(committed.metadata.size() + 1);
  writer.raw(committed.metadata);
  writer.i64(committed.committed.value);
  writer.varint(1u + expires + !committed.window.empty());
  writer.varint(kTopicIdTag);
  writer.varint(committed.topic_id.bytes.size());
  writer.raw(committed.topic_id.bytes.data(), committed.topic_id.bytes.size());
  if (expires) {
    writer.varint(kExpiresTag);
    writer.varint(sizeof committed.expires.value);
    writer.i64(committed.expires.value);
  }
  if (!committed.window.empty()) {
    writer.varint(kWindowTag);
    writer.sized(committed.window.view());
  }
  return writer.finish();
}

std::optional<CommittedOffset> decode_offset(const Bytes& value) {
  ByteReader reader(value);
  if (reader.i16() != kOffsetValueVersion) return std::nullopt;
  CommittedOffset committed;
  committed.offset = Offset{reader.i64()};
  committed.leader_epoch = LeaderEpoch{reader.i32()};
  const std::uint32_t length = reader.varint32();
  if (length == 0) return std::nullopt;  // null
  committed.metadata = reader.take_view(length - 1);
  committed.committed = Timestamp{reader.i64()};
  for (std::uint32_t left = reader.varint32(); left > 0 && !reader.failed(); --left) {
    const std::uint32_t tag = reader.varint32();
    ByteReader field(reader.take(reader.varint32()));
    if (tag == kTopicIdTag)
      for (std::uint8_t& byte : committed.topic_id.bytes) byte = field.u8();
    if (tag == kExpiresTag) committed.expires = Timestamp{field.i64()};
    if (tag == kWindowTag) committed.window = Bytes::copy(field.take_view(field.remaining()));
    if (field.failed()) return std::nullopt;
  }
  if (reader.failed() || reader.remaining() != 0) return std::nullopt;
  return committed;
}

/// A Generation that lies in its record.
struct GroupView {
  struct Member {
    std::string_view id;
    std::optional<std::string_view> instance;
    std::string_view client_id, client_host;
    std::int32_t rebalance_timeout_ms, session_timeout_ms;
    std::string_view subscription, assignment;
  };
  std::string_view protocol_type;
  std::int32_t generation;
  std::string_view protocol, leader;
  Timestamp since;
  std::vector<Member> members = {};
};

template <class SnapshotOrView>
bool is_coherent(const SnapshotOrView& group) {
  if (group.members.empty()) return group.generation >= 0;
  std::vector<std::string_view> ids, instances;
  bool leads = false;
  for (const auto& member : group.members) {
    ids.push_back(member.id);
    if (member.instance) instances.push_back(*member.instance);
    if (member.session_timeout_ms <= 0 || member.rebalance_timeout_ms < 0) return false;
    leads = leads || member.id == group.leader;
  }
  // As groups write them they are in order, and there may be ten thousand.
  const auto repeats = [](std::vector<std::string_view>& names) {
    if (!std::is_sorted(names.begin(), names.end())) std::sort(names.begin(), names.end());
    return std::adjacent_find(names.begin(), names.end()) != names.end();
  };
  return group.generation > 0 && leads && !repeats(ids) && !repeats(instances);
}

/// What stands in braces is evaluated in its order, which is that of the record.
std::optional<GroupView> view_group(const Bytes& value) {
  ByteReader in(value);
  if (in.i16() != kGroupValueVersion) return std::nullopt;
  GroupView group{take_string(in), in.i32(), take_nullable_string(in).value_or(""),
                  take_nullable_string(in).value_or(""), Timestamp{in.i64()}};
  const std::int32_t count = in.i32();
  if (count < 0 || static_cast<std::size_t>(count) > in.remaining() / kLeastMemberBytes) return std::nullopt;
  group.members.reserve(static_cast<std::size_t>(count));
  for (std::int32_t left = count; left > 0 && !in.failed(); --left)
    group.members.push_back({take_string(in), take_nullable_string(in), take_string(in), take_string(in), in.i32(),
                             in.i32(), take_bytes(in), take_bytes(in)});
  if (in.failed() || in.remaining() != 0 || !is_coherent(group)) return std::nullopt;
  return group;
}

}  // namespace

StateChange offset_record(std::string_view group, std::string_view topic, std::int32_t partition,
                          const CommittedOffset& committed) {
  return {offset_key(group, topic, partition), encode_offset(committed)};
}
StateChange offset_tombstone(std::string_view group, std::string_view topic, std::int32_t partition) {
  return {offset_key(group, topic, partition), std::nullopt};
}
StateChange group_record(std::string_view group, Bytes encoded) {
  return {group_key(group), std::move(encoded)};
}
StateChange group_tombstone(std::string_view group) {
  return {group_key(group), std::nullopt};
}
StateChange pending_record(const PendingOffsets::Key& key, const CommittedOffset* committed) {
  return {offset_key(key.group, key.of.topic, key.of.partition, key.producer),
          committed ? std::optional(encode_offset(*committed)) : std::nullopt};
}
StateChange member_record(std::string_view group, std::string_view member, std::optional<Bytes> encoded) {
  ByteWriter key(6 + group.size() + member.size());
  key.i16(kMemberKey);
  put_string(key, group);
  put_string(key, member);
  return {key.finish(), std::move(encoded)};
}

OffsetsRecord read_offsets_record(const Bytes& key, const std::optional<Bytes>& value) {
  ByteReader reader(key);
  const std::int16_t kind = reader.i16();
  if (kind == kOffsetKey || kind == kPendingKey) {
    OffsetRecord record;
    record.group = take_string(reader);
    record.topic = take_string(reader);
    record.partition = reader.i32();
    if (kind == kPendingKey) record.producer = ProducerId{reader.i64()};
    if (value) record.committed = decode_offset(*value);
    const bool sound = !reader.failed() && reader.remaining() == 0 && record.partition >= 0;
    if (sound && value.has_value() == record.committed.has_value()) return record;
  } else if (kind == kGroupKey) {
    GroupRecord record;
    record.group = take_string(reader);
    if (const auto view = value ? view_group(*value) : std::nullopt)
      record.outline = {std::string(view->protocol_type), view->since, !view->members.empty()};
    const bool sound = !reader.failed() && reader.remaining() == 0;
    if (sound && value.has_value() == record.outline.has_value()) return OffsetsRecord(std::move(record));
  } else if (kind == kMemberKey) {
    MemberRecord record;
    record.group = take_string(reader);
    record.member = take_string(reader);
    if (!reader.failed() && reader.remaining() == 0) return record;
  }
  return {};
}

Bytes encode_group(const Generation& generation) {
  const bool occupied = !generation.members.empty();
  std::size_t bytes = 128 + generation.protocol_type.size() + generation.protocol.size() + generation.leader.size();
  for (const GroupSnapshot::Member& member : generation.members)
    bytes += kLeastMemberBytes + member.id.size() + (member.instance ? member.instance->size() : 0) +
             member.client_id.size() + member.client_host.size() + subscription_of(member).size() +
             member.assignment.size();
  ByteWriter writer(bytes);
  writer.i16(kGroupValueVersion);
  put_string(writer, generation.protocol_type);
  writer.i32(generation.generation);
  put_nullable_string(writer, occupied ? &generation.protocol : nullptr);
  put_nullable_string(writer, occupied ? &generation.leader : nullptr);
  writer.i64(generation.since.value);
  writer.i32(static_cast<std::int32_t>(generation.members.size()));
  for (const GroupSnapshot::Member& member : generation.members) {
    put_string(writer, member.id);
    put_nullable_string(writer, member.instance ? &*member.instance : nullptr);
    put_string(writer, member.client_id);
    put_string(writer, member.client_host);
    writer.i32(static_cast<std::int32_t>(member.rebalance_timeout_ms));
    writer.i32(static_cast<std::int32_t>(member.session_timeout_ms));
    put_bytes(writer, subscription_of(member));
    put_bytes(writer, member.assignment);
  }
  return writer.finish();
}

std::optional<Generation> decode_group(const Bytes& value) {
  const auto view = view_group(value);
  if (!view) return std::nullopt;
  Generation generation;
  generation.protocol_type = view->protocol_type;
  generation.generation = view->generation;
  generation.protocol = view->protocol;
  generation.leader = view->leader;
  generation.since = view->since;
  generation.members.reserve(view->members.size());
  for (const GroupView::Member& seen : view->members) {
    GroupSnapshot::Member& member = generation.members.emplace_back();
    member.id = seen.id;
    member.instance = seen.instance;
    member.client_id = seen.client_id;
    member.client_host = seen.client_host;
    member.rebalance_timeout_ms = seen.rebalance_timeout_ms;
    member.session_timeout_ms = seen.session_timeout_ms;
    member.protocols.push_back({generation.protocol, Bytes::copy(seen.subscription)});
    member.assignment = Bytes::copy(seen.assignment);
  }
  return generation;
}

bool hangs_together(const GroupSnapshot& snapshot) {
  return is_coherent(snapshot);
}

}  // namespace braid
