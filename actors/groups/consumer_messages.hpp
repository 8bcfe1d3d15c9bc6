// Braid, Apache-2.0.
//
// What a group of KIP-848, KIP-932 or KIP-1071 is asked and what it answers, beside what it has in common with classic
// ones (messages.hpp). The broker assigns here, so subscriptions and assignments are no opaque bytes. What may be large
// is shared and immutable.
#pragma once

#include <functional>
#include <map>
#include <memory>
#include <set>

#include "actors/groups/messages.hpp"
#include "config/name_pattern.hpp"

namespace braid {

/// Each list ascends, and none is empty.
using PartitionSet = std::map<TopicId, std::vector<std::int32_t>>;
using PartitionSetRef = std::shared_ptr<const PartitionSet>;
using NameSetRef = std::shared_ptr<const std::set<std::string>>;
/// Of a topic as a member names it. The same one for as long as the member's connection and its rights are.
using MayDescribe = std::function<bool(std::string_view)>;
using MayDescribeRef = std::shared_ptr<const MayDescribe>;
/// Whole names.
using NamesOfTopics = std::map<TopicId, std::string>;

enum class Assignor : std::uint8_t { uniform, range, simple, sticky, of_extension };
/// Those that a member may ask for; `simple` is the one of share groups, `sticky` that of Streams groups.
inline constexpr std::string_view kAssignorNames[] = {"uniform", "range"};

// In streams/.
struct StreamsTopology;
struct ResolvedTopology;
struct StreamsSaid;
struct StreamsTold;

/// Topics as a member names them.
struct ConsumerSubscription {
  std::string tenant;
  NameSetRef names;  ///< never null
  std::optional<NamePattern> pattern;
  /// Which of those that match the member may know of. Not kept over a restart: until its next heartbeat the pattern
  /// matches what the member has.
  MayDescribeRef may_describe;
  /// Of a member of a Streams group, as in StreamsSaid.
  std::uint64_t process = 0;
  Bytes about = {};
};

/// What is not there is as the member said it last, unless it joins.
struct ConsumerHeartbeat {
  static constexpr std::int32_t kJoins = 0, kLeaves = -1, kLeavesForAWhile = -2;

  std::string group, member, client_id, client_host, tenant;
  std::int32_t epoch = kJoins;
  std::optional<std::string> instance, rack;
  std::optional<Assignor> assignor;
  std::optional<std::int32_t> rebalance_timeout_ms;
  NameSetRef names;
  std::optional<std::optional<NamePattern>> pattern;
  MayDescribeRef may_describe;
  PartitionSetRef owned;
  std::shared_ptr<const StreamsSaid> streams;  ///< StreamsGroup makes `names`, `owned` and these two of it
  std::uint64_t process = 0;
  Bytes about;
  GroupKind kind = GroupKind::consumer;
};
/// Whether who asks for offsets is the member that it says it is. A classic group does not mind.
struct CheckFetcher {
  std::string group, member;
  std::int32_t epoch = -1;
};
struct ConsumerTold {
  kafka::ErrorCode error = kafka::ErrorCode::none;
  std::string_view reason = {};  ///< from a group: a literal
  std::string member = {};
  std::int32_t epoch = 0;
  std::int64_t interval_ms = 0;
  PartitionSetRef assignment = {};  ///< null: as before
  std::shared_ptr<const StreamsTold> streams = {};
};

struct DescribeConsumers {
  std::string group;
  GroupKind kind = GroupKind::consumer;
  bool is_brief = false;  ///< The members and what they are assigned will do, so that another node may answer.
};
struct DescribedConsumer {
  std::string member, client_id, client_host;
  std::optional<std::string> instance, rack;
  std::int32_t epoch = 0;
  bool is_classic = false;
  std::shared_ptr<const ConsumerSubscription> subscription;
  PartitionSetRef assigned, target;
};
/// group_id_not_found also when it is of another kind.
struct ConsumersDescribed {
  kafka::ErrorCode error = kafka::ErrorCode::none;
  GroupState state = GroupState::empty;
  std::int32_t epoch = 0, assignment_epoch = 0;
  Assignor assignor = Assignor::uniform;
  std::shared_ptr<const NamesOfTopics> topics = {};  ///< that somebody subscribes to
  std::vector<DescribedConsumer> members = {};
  std::shared_ptr<const StreamsTopology> topology = {};
};

}  // namespace braid
