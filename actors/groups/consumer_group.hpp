// Braid, Apache-2.0.
//
// One group of KIP-848, without clock, timers or actors. Nobody waits for anybody here. Each change of members,
// subscriptions or topics begins an epoch of the group, for which a target is worked out (assignors.hpp); each member
// gets there by its own heartbeats:
//
//     it has what it is not to have --told to give it up; says that it has--> it takes the group's epoch,
//     and of its target what nobody else holds, at this heartbeat and at later ones
//
// So no partition is ever with two members, and those that stay where they are are read on all the time.
//
// Classic consumers can be members too (consumer_group_classic.cpp): so a group changes its protocol while it runs.
//
// The members of a share group (KIP-932) are the same without anything to give up: they may read one partition
// together.
#pragma once

#include <array>
#include <unordered_map>

#include "actors/groups/assignors.hpp"
#include "actors/groups/consumer_member.hpp"
#include "actors/groups/group.hpp"
#include "cluster/directory.hpp"

namespace braid {

/// Records of members by their ids; without one the member has gone.
using ConsumerChanges = std::map<std::string, std::optional<Bytes>>;

class ConsumerGroup {
 public:
  /// `epoch`: the last one of this group, or its last generation. Times and ids are as for Group.
  ConsumerGroup(const Directory& directory, GroupLimits limits, std::int32_t epoch,
                GroupKind kind = GroupKind::consumer);
  void set_limits(GroupLimits limits) { stale_ = std::exchange(limits_, limits).standbys != limits.standbys || stale_; }
  const GroupLimits& limits() const { return limits_; }

  ConsumerTold heartbeat(const ConsumerHeartbeat&, const std::string& fresh_member, std::int64_t now_ms);
  kafka::ErrorCode check_commit(const CommitOffsets&) const;
  kafka::ErrorCode check_fetcher(const CheckFetcher&) const;
  /// Members of either protocol, by an administrator too.
  LeftGroup leave(const LeaveGroup&);
  void expire(std::int64_t now_ms);
  std::optional<std::int64_t> next_deadline_ms() const;
  /// Puts those members out that make the group keep most, until it keeps no more than `bytes`.
  void shrink(std::size_t bytes);

  /// A small group works its target out at once. A large one, or one with a pattern, hands that out here, one at a
  /// time.
  std::optional<AssignmentInput> begin_assignment();
  /// Without a result it could not be worked out.
  void finish_assignment(const AssignmentInput& input, std::optional<TargetAssignment> result);

  /// What has to be durable before anybody is answered. Nothing: there is no change, not of the epoch either.
  std::optional<ConsumerChanges> take_changes();
  /// A member of an earlier life of the broker, which has its whole session to say so.
  void restore(const std::string& id, ConsumerMember member, std::int64_t now_ms);

  // For a Streams group (streams/streams_group.hpp). Its topology is kept as the record of a member without an id.
  void set_topology(std::shared_ptr<const StreamsTopology> topology);
  const std::shared_ptr<const StreamsTopology>& topology() const { return topology_; }
  const std::shared_ptr<const ResolvedTopology>& resolved() const { return resolved_; }
  const ConsumerMember* find(const std::string& id) const;
  /// Grows when a member comes or goes, or has other partitions.
  std::uint64_t revision() const { return revision_; }

  // Classic members.
  JoinedGroup join(const JoinGroup&, const std::string& fresh_member, std::int64_t now_ms);
  SyncedGroup sync(const SyncGroup&, std::int64_t now_ms);
  kafka::ErrorCode heartbeat(const GroupHeartbeat&, std::int64_t now_ms);
  /// The members of a classic group, with what they have. False, and this group is of no use, when they are no
  /// consumers, or their assignor has told them more than partitions.
  bool take_over(const GroupSnapshot& classic, const std::string& tenant, std::int64_t now_ms);
  /// The way back, once there are only classic members and each has its target.
  std::optional<GroupSnapshot> as_classic() const;

  GroupKind kind() const { return kind_; }
  GroupState state() const;
  std::int32_t epoch() const { return epoch_; }
  std::size_t members() const { return members_.size(); }
  std::size_t bytes() const { return bytes_; }
  /// Whole names; null before the first target is known.
  const std::shared_ptr<const TopicNames>& subscribed_topics() const { return assigned_names_; }
  ConsumersDescribed describe() const;

 private:
  struct Member : ConsumerMember {
    PartitionSetRef target;
    PartitionSetRef brought;       ///< from the previous epoch, a commit of which may be on its way (KIP-1251); or null
    std::int32_t settled_at = -1;  ///< the epoch whose target it has whole
    Deadlines::Entry session;
    Deadlines::Entry rebalance;  ///< until it has given partitions up; a classic one: joined again, or synced
    std::size_t bytes = 0;       ///< as counted last
  };
  using Members = std::map<std::string, Member>;
  using Found = std::pair<Members::iterator, kafka::ErrorCode>;
  struct ByNames {
    bool operator()(const NameSetRef& a, const NameSetRef& b) const { return a != b && *a < *b; }
  };

  kafka::ErrorCode check_member(const std::string& id, const std::optional<std::string>& instance) const;
  /// Who joins is a member afterwards. `replaces`: it may take the place of one of that instance which has not left.
  Found admit(const std::string& id, const std::optional<std::string>& instance, bool replaces);
  Members::iterator insert(const std::string& id, ConsumerMember kept);
  void erase(Members::iterator member);
  void remove(Members::iterator member);
  ConsumerTold leave(Members::iterator member, std::int32_t epoch);
  void update(Members::iterator member, const ConsumerHeartbeat& request);
  /// False when it is as before.
  bool subscribe(Member& member, ConsumerSubscription subscription);
  void drop_names(const Member& member);
  void count_vote(const Member& member, int by);
  void begin_epoch();
  void note_change(Members::iterator member);
  void count_bytes(Members::value_type& member);
  void renew_session(Members::value_type& member, std::int64_t now_ms);

  /// Brings a member one step nearer to its target. `owned` is null when it has not said what it has.
  void reconcile(Members::iterator member, const PartitionSet* owned, std::int64_t now_ms);
  void release_revoking(Members::iterator member);
  void set_settled(Member& member, bool settled);
  /// What it is to have, has not, and nobody else holds.
  PartitionSet free_for(const Member& member) const;
  void hold(const PartitionSet& partitions, int by);
  bool is_stale() const {
    return !is_assigning_ && (stale_ || (!members_.empty() && seen_version_ != directory_.version()));
  }
  void assign_if_small();
  std::vector<TopicRef> named_topics() const;
  AssignmentInput input_with(std::vector<TopicRef> topics);
  Assignor chosen_assignor() const;

  std::optional<std::string> common_protocol(const std::vector<GroupProtocol>& offered, const Member* beside) const;
  Found find_classic(const std::string& id, const std::optional<std::string>& instance, std::int32_t generation);
  void set_classic(Member& member, std::optional<ConsumerMember::Classic> classic);
  Bytes classic_assignment(const Member& member) const;

  const Directory& directory_;
  const GroupKind kind_;
  GroupLimits limits_;
  std::int32_t epoch_, assignment_epoch_;
  Members members_;
  std::map<std::string, std::string> static_members_;  ///< instance: member
  struct NamesUse {
    std::map<std::string, std::size_t> members;  ///< by their tenants
    std::size_t text_bytes = 0;                  ///< which each member's record has once more
  };
  std::map<NameSetRef, NamesUse, ByNames> names_;  ///< each list once
  std::size_t name_count_ = 0, pattern_count_ = 0, classic_count_ = 0, settled_count_ = 0, bytes_ = 0;
  std::map<std::string, std::size_t> protocol_counts_;  ///< of classic members
  std::array<int, std::size(kAssignorNames)> votes_{};  ///< members that ask for each assignor
  struct Holders {
    std::vector<std::uint32_t> of_partition;
    std::size_t all = 0;
  };
  /// How many members have a partition assigned, or are revoking it: one or none, but for what a classic assignor did,
  /// and in a share group.
  std::unordered_map<TopicId, Holders> holders_;
  Deadlines sessions_, rebalances_;
  bool stale_ = false, is_assigning_ = false;
  std::uint64_t seen_version_ = 0;  ///< of the directory, by the last target
  std::shared_ptr<const NamesOfTopics> assigned_topics_ = std::make_shared<const NamesOfTopics>();
  std::shared_ptr<const TopicNames> assigned_names_;
  std::shared_ptr<const StreamsTopology> topology_;
  std::shared_ptr<const ResolvedTopology> resolved_;
  std::set<std::string> changed_;
  std::uint64_t revision_ = 0;
  std::int32_t taken_epoch_;  ///< with the last changes
};

}  // namespace braid
