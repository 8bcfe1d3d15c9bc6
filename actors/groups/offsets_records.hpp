// Braid, Apache-2.0.
//
// What `__consumer_offsets` says, in Kafka's own format: monitors read it beside us, and so do Kafka's own tools. The
// first two bytes of a key tell what it is about:
//
//   1 group, topic, partition   an OffsetCommitValue: offset, leader epoch, metadata, time of the commit, topic id
//   2 group                     a GroupMetadataValue: type, generation, protocol, leader, since when, members
//
// and two kinds of our own, which readers of Kafka's format pass over:
//
//   1000 group, topic, partition, producer id   the same as 1, pending until that producer's transaction ends
//   1001 group, member                          a member under KIP-848 (consumer_member.hpp); its group's record has
//                                               no members, and the group's epoch for its generation
//
// A key without a value (a tombstone) takes back what was said. Of a member's subscriptions the record has the one for
// the protocol that was chosen; the member brings the others when it joins again.
#pragma once

#include <optional>
#include <string>
#include <string_view>
#include <variant>

#include "actors/groups/messages.hpp"
#include "actors/groups/pending_offsets.hpp"
#include "actors/log/state_log.hpp"

namespace braid {

StateChange offset_record(std::string_view group, std::string_view topic, std::int32_t partition,
                          const CommittedOffset& committed);
StateChange offset_tombstone(std::string_view group, std::string_view topic, std::int32_t partition);
StateChange group_record(std::string_view group, Bytes encoded);
/// Its members under KIP-848 go with it.
StateChange group_tombstone(std::string_view group);
/// Without `committed` a tombstone.
StateChange pending_record(const PendingOffsets::Key& key, const CommittedOffset* committed);
StateChange member_record(std::string_view group, std::string_view member, std::optional<Bytes> encoded);

/// The last generation of a group: since when its members have their assignments; or nobody is there.
struct Generation : GroupSnapshot {
  Timestamp since{-1};
};

/// What is looked at while the group is not running. A start reads every generation that the log still has, and each
/// may have ten thousand members.
struct GroupOutline {
  std::string protocol_type;
  Timestamp since{-1};
  bool has_members = false;
};
inline GroupOutline outline_of(const Generation& generation) {
  return {generation.protocol_type, generation.since, !generation.members.empty()};
}

struct OffsetRecord {
  std::string group, topic;
  std::int32_t partition = 0;
  std::optional<CommittedOffset> committed;  ///< nothing: a tombstone, likewise below
  ProducerId producer{-1};                   ///< for whose transaction it is pending
};
struct MemberRecord {
  std::string group, member;
};
struct GroupRecord {
  std::string group;
  std::optional<GroupOutline> outline;  ///< of a value that `decode_group` takes
};
/// Nothing when the record is none of these, or damaged, or of a version that Kafka 4 does not write.
using OffsetsRecord = std::variant<std::monostate, OffsetRecord, GroupRecord, MemberRecord>;
OffsetsRecord read_offsets_record(const Bytes& key, const std::optional<Bytes>& value);

/// The value of a group's record.
Bytes encode_group(const Generation& generation);
std::optional<Generation> decode_group(const Bytes& value);
/// What a group relies on when it is restored: distinct ids, instances and protocol names, a protocol that all members
/// speak, and a leader; or nobody at all.
bool hangs_together(const GroupSnapshot& snapshot);

}  // namespace braid
