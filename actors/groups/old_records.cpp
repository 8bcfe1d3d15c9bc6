// Braid, Apache-2.0.
#include "actors/groups/old_records.hpp"

#include <algorithm>
#include <limits>
#include <string>

#include "actors/groups/offsets_records.hpp"
#include "model/byte_io.hpp"

namespace braid {

namespace {

constexpr std::uint8_t kOldVersion = 1, kOldOccupationWithType = 2;
enum class OldKind : std::uint8_t { offset = 0, occupation = 1, group = 2 };

/// Behind its length; Kafka's format has no place for longer ones.
std::string take_name(ByteReader& reader) {
  const std::string_view name = reader.take_sized();
  if (name.size() > static_cast<std::size_t>(std::numeric_limits<std::int16_t>::max())) reader.fail();
  return std::string(name);
}

std::optional<CommittedOffset> read_old_offset(const Bytes& value) {
  ByteReader reader(value);
  if (reader.u8() != kOldVersion) return std::nullopt;
  CommittedOffset committed;
  committed.offset = Offset{reader.zigzag64()};
  committed.leader_epoch = LeaderEpoch{reader.zigzag32()};
  committed.committed = Timestamp{reader.zigzag64()};
  committed.expires = Timestamp{reader.zigzag64()};
  for (std::uint8_t& byte : committed.topic_id.bytes) byte = reader.u8();
  committed.metadata = reader.take_sized();
  if (reader.failed() || reader.remaining() != 0) return std::nullopt;
  return committed;
}

GroupSnapshot::Member take_old_member(ByteReader& reader, const std::string& chosen) {
  GroupSnapshot::Member member;
  member.id = take_name(reader);
  if (reader.u8() != 0) member.instance = take_name(reader);
  member.client_id = take_name(reader);
  member.client_host = take_name(reader);
  member.session_timeout_ms = reader.zigzag64();
  member.rebalance_timeout_ms = reader.zigzag64();
  for (std::uint32_t left = reader.varint32(); left > 0 && !reader.failed(); --left) {
    const bool is_chosen = take_name(reader) == chosen;
    const std::string_view metadata = reader.take_sized();
    if (is_chosen) member.protocols = {{chosen, Bytes::copy(metadata)}};
  }
  member.assignment = Bytes::copy(reader.take_sized());
  return member;
}

std::optional<Generation> read_old_group(const Bytes& value, Timestamp now) {
  ByteReader reader(value);
  if (reader.u8() != kOldVersion) return std::nullopt;
  Generation generation;
  generation.since = now;
  generation.generation = reader.zigzag32();
  generation.protocol_type = take_name(reader);
  generation.protocol = take_name(reader);
  generation.leader = take_name(reader);
  for (std::uint32_t left = reader.varint32(); left > 0 && !reader.failed(); --left)
    generation.members.push_back(take_old_member(reader, generation.protocol));
  const auto speaks = [](const GroupSnapshot::Member& member) { return !member.protocols.empty(); };
  if (!std::all_of(generation.members.begin(), generation.members.end(), speaks)) return std::nullopt;
  if (reader.failed() || reader.remaining() != 0 || !hangs_together(generation)) return std::nullopt;
  return generation;
}

/// Whether the group had members, and since when not; beside a generation it says nothing new but the end of it.
bool take_over_occupation(const std::string& group, const Bytes& value, Timestamp now, OffsetTable& table) {
  ByteReader reader(value);
  const std::uint8_t version = reader.u8();
  if (version != kOldVersion && version != kOldOccupationWithType) return false;
  const std::uint8_t occupied = reader.u8();
  Generation empty;
  empty.since = Timestamp{reader.zigzag64()};
  if (version == kOldOccupationWithType) empty.protocol_type = take_name(reader);
  if (reader.failed() || reader.remaining() != 0 || occupied > 1) return false;
  if (occupied == 1 && table.has_members(group)) return true;
  if (occupied == 1) empty.since = now;
  table.keep_group(group, outline_of(empty), encode_group(empty));
  return true;
}

}  // namespace

bool is_old_record(const Bytes& key) {
  return !key.empty() && key[0] == kOldVersion;
}

bool take_over_old_record(const Bytes& key, const std::optional<Bytes>& value, Timestamp now, OffsetTable& table) {
  ByteReader reader(key);
  reader.u8();
  const auto kind = static_cast<OldKind>(reader.u8());
  const std::string group = take_name(reader);
  if (kind == OldKind::offset) {
    const std::string topic = take_name(reader);
    const std::int32_t partition = reader.zigzag32();
    if (reader.failed() || reader.remaining() != 0 || partition < 0) return false;
    if (!value) return table.remove(group, topic, partition), true;
    auto committed = read_old_offset(*value);
    if (committed) table.commit(group, topic, partition, *std::move(committed));
    return committed.has_value();
  }
  if (reader.failed() || reader.remaining() != 0) return false;
  if (kind == OldKind::occupation && value) return take_over_occupation(group, *value, now, table);
  if (kind != OldKind::occupation && kind != OldKind::group) return false;
  if (!value) {  // each kind takes back what it said itself
    if (table.has_members(group) == (kind == OldKind::group)) table.forget_group(group);
    return true;
  }
  const auto generation = read_old_group(*value, now);
  if (generation) table.keep_group(group, outline_of(*generation), encode_group(*generation));
  return generation.has_value();
}

}  // namespace braid
