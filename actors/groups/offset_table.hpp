// Braid, Apache-2.0.
//
// What is known of the groups of one `__consumer_offsets` partition: their committed offsets, and the last generation
// of each (`offsets_records.hpp` has both as records). A commit becomes visible when its record is durable, so nobody
// reads an offset that a crash takes back.
//
// Every group that is known stands here. What is due goes in a sweep over the table, which also forgets groups that are
// empty and have no offsets left: until then they can be described and deleted, as in Kafka.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "actors/groups/offsets_records.hpp"
#include "actors/log/state_log.hpp"
#include "model/usage/ledger.hpp"

namespace braid {

class OffsetTable {
 public:
  using Offsets = std::map<std::int32_t, CommittedOffset>;  ///< by partition
  using Topics = std::map<std::string, Offsets, std::less<>>;
  /// Of a group that is no classic one, encoded, by their ids. One without an id says that the group is such a one, and
  /// has the topology of a Streams group.
  using Consumers = std::map<std::string, Bytes, std::less<>>;
  struct Group {
    Topics topics;
    Consumers consumers;
    Bytes record;  ///< of the last generation, encoded; empty when the group never had members
    bool has_members = false;
    std::string protocol_type;
    Timestamp since{-1};  ///< of that generation; without members: nobody has been here since

    GroupKind kind() const { return consumers.empty() ? GroupKind::classic : kind_of_type(protocol_type); }
  };
  /// Where a walk over the table has come to. It goes by name, so what is there all the time is met.
  struct Place {
    std::string group, topic;
    std::int32_t partition = -1;
    bool past_record = false;
    std::optional<std::string> consumer = {};               ///< the last one that was met
    std::optional<PendingOffsets::Partition> pending = {};  ///< likewise, behind all groups
  };

  OffsetTable() = default;
  /// It counts each group for its tenant.
  explicit OffsetTable(usage::Ledger& ledger) : by_tenant_(&ledger) {}

  /// Takes a record of the log in; false when it is not one that we know.
  bool apply(const Bytes& key, const std::optional<Bytes>& value);

  void commit(const std::string& group, const std::string& topic, std::int32_t partition, CommittedOffset committed);
  void remove(std::string_view group, std::string_view topic, std::int32_t partition);
  /// Null when there is none.
  const CommittedOffset* find(std::string_view group, std::string_view topic, std::int32_t partition) const;
  const Group* find(std::string_view group) const;
  const std::map<std::string, Group, std::less<>>& groups() const { return groups_; }
  bool has_members(std::string_view group) const;
  bool is_share_group(std::string_view group) const;
  /// Memory that it takes, about.
  std::uint64_t bytes() const { return bytes_ + pending_.bytes(); }
  PendingOffsets& pending() { return pending_; }
  const PendingOffsets& pending() const { return pending_; }

  /// Somebody joins it: it is known from now on, whatever becomes of it.
  void add_group(const std::string& group) { add(group); }
  /// The group has begun this generation, or is empty. `record` is the same, encoded.
  void keep_group(const std::string& group, const GroupOutline& outline, Bytes record);
  /// Without a record the member has gone.
  void keep_consumer(const std::string& group, const std::string& member, const std::optional<Bytes>& record);
  /// Its offsets stay.
  void forget_group(std::string_view group);

  /// Takes the offsets that match out and returns their tombstones.
  std::vector<StateChange> remove_offsets(
      const std::string& group, const std::function<bool(const std::string& topic, std::int32_t partition)>& matches);

  struct Rules {
    std::function<bool(const std::string& group, const Group&, const std::string& topic, const CommittedOffset&)>
        is_due;
    std::function<bool(const std::string& group)> is_in_use;  ///< not to be forgotten, whatever it has
  };
  /// Looks at some thousand offsets behind `place`, takes out what is due, and adds the tombstones. A group whose last
  /// offset goes is forgotten by the next sweep. False at the end.
  bool sweep(Place& place, const Rules& rules, std::vector<StateChange>& tombstones);
  /// For a snapshot: what is in the table behind `place`, until the slice is full. False at the end.
  bool add_live(Place& place, StateSlice& slice) const;

 private:
  using Groups = std::map<std::string, Group, std::less<>>;
  /// Of entries of the maps, with names of a usual length.
  static constexpr std::uint64_t kGroupBytes = 384, kTopicBytes = 160, kOffsetBytes = 160;

  static std::uint64_t bytes_of(const CommittedOffset& committed) {
    return kOffsetBytes + committed.metadata.size() + committed.window.pinned();
  }
  Group& add(const std::string& group);
  Groups::iterator erase(Groups::iterator group);
  void forget_consumers(Group& group);
  /// Counts for that group's tenant what has changed since the last call.
  void count(std::string_view group) {
    if (bytes_ != counted_bytes_)
      by_tenant_.add(group, static_cast<std::int64_t>(bytes_ - std::exchange(counted_bytes_, bytes_)));
  }
  bool add_live_groups(Place& place, StateSlice& slice) const;
  /// Takes the partitions that match out of a topic, and the topic when none is left; returns the topic behind it.
  template <class Matches>
  Topics::iterator erase_matching(Group& group, Topics::iterator topic, Matches matches);

  Groups groups_;
  PendingOffsets pending_;
  std::uint64_t bytes_ = 0, counted_bytes_ = 0;
  usage::NamedMetadata by_tenant_;
};

/// Offsets without a time of their own live for `retention_ms` after their group lost its last member, or after their
/// commit in a group that never had one. In a group with members they live for as long after their commit, and for ever
/// where the members read the topic (KIP-211). Those of a share group never expire.
enum class TopicUse : std::uint8_t { nobody_here, not_read, read };
bool has_expired(const OffsetTable::Group& group, const CommittedOffset& committed, TopicUse use, Timestamp now,
                 std::int64_t retention_ms);

}  // namespace braid
