// Braid, Apache-2.0.
//
// The wire forms of ../group_calls.hpp. This file has a folder of its own, so that it is compiled alone (fields.hpp).
#include "actors/groups/group_calls.hpp"

#include "actors/groups/streams/topology.hpp"
#include "actors/groups/wire/offset_fields.hpp"

namespace braid::calls {

template <>
inline constexpr std::optional<Marker> last_value<Marker> = Marker::commit;
template <>
inline constexpr std::optional<GroupKind> last_value<GroupKind> = GroupKind::streams;
template <>
inline constexpr std::optional<GroupState> last_value<GroupState> = GroupState::not_ready;

template <>
inline constexpr std::optional<Assignor> last_value<Assignor> = Assignor::of_extension;

template <>
struct WireForm<std::set<std::string>> {
  using Form = std::vector<std::string>;
  static Form pack(const std::set<std::string>& names) { return {names.begin(), names.end()}; }
  static std::set<std::string> unpack(const Form& form) { return {form.begin(), form.end()}; }
};

template <>
struct WireForm<NamePattern> {
  using Form = std::string;
  static Form pack(const NamePattern& pattern) { return pattern.text(); }
  static NamePattern unpack(const Form& text) {
    const auto pattern = NamePattern::compile(text);
    return pattern ? *pattern : *NamePattern::compile("");
  }
};

template <>
struct WireForm<StreamsTopology> {
  using Form = Bytes;
  static Form pack(const StreamsTopology& topology) { return topology.encoded; }
  static StreamsTopology unpack(const Form& encoded) {
    if (const auto topology = StreamsTopology::read(encoded)) return **topology;
    return {encoded, 0, {}, {}, std::make_shared<const std::set<std::string>>()};
  }
};

BRAID_FIELDS(ListGroups, &S::shard);
BRAID_FIELDS(ListedGroup, &S::group, &S::protocol_type, &S::state, &S::kind);
BRAID_FIELDS(GroupsListed, &S::error, &S::groups);
BRAID_FIELDS(DescribeGroup, &S::group);
BRAID_FIELDS(DescribedMember, &S::member, &S::instance, &S::client_id, &S::client_host, &S::metadata, &S::assignment);
BRAID_FIELDS(GroupDescription, &S::error, &S::state, &S::protocol_type, &S::protocol, &S::members);
BRAID_FIELDS(DescribeConsumers, &S::group, &S::kind, &S::is_brief);
BRAID_FIELDS(ConsumerSubscription, &S::tenant, &S::names, &S::pattern, &S::process, &S::about);
BRAID_FIELDS(DescribedConsumer, &S::member, &S::client_id, &S::client_host, &S::instance, &S::rack, &S::epoch,
             &S::is_classic, &S::subscription, &S::assigned, &S::target);
BRAID_FIELDS(ConsumersDescribed, &S::error, &S::state, &S::epoch, &S::assignment_epoch, &S::assignor, &S::topics,
             &S::members, &S::topology);
BRAID_FIELDS(FetchOffsets, &S::group, &S::all, &S::keys, &S::stable_only, &S::of_share_group);
BRAID_FIELDS(OffsetsFetched, &S::error, &S::offsets);
BRAID_FIELDS(CheckFetcher, &S::group, &S::member, &S::epoch);
BRAID_FIELDS(DeleteGroup, &S::group);
BRAID_FIELDS(DeleteOffsets, &S::group, &S::keys);
BRAID_FIELDS(DeleteShareOffsets, &S::group, &S::topics);
BRAID_FIELDS(OffsetsDeleted, &S::error, &S::errors);
BRAID_FIELDS(EndPendingOffsets, &S::partition, &S::producer, &S::marker);
BRAID_FIELDS(GroupError, &S::error);

BRAID_CALL_FIELDS(GroupCall, &S::request);
BRAID_CALL_FIELDS(PendingOffsetsCall, &S::request);
BRAID_CALL_FIELDS(GroupReply, &S::reply);

}  // namespace braid::calls
