// Braid, Apache-2.0.
//
// ConsumerGroupHeartbeat (KIP-848) and ShareGroupHeartbeat (KIP-932), which is a part of it: what is wrong with the
// request itself is said here, the rest by the group.
#include <algorithm>

#include "actors/groups/partition_set.hpp"
#include "actors/hooks/hooks.hpp"
#include "actors/kafka/handlers/handlers.hpp"
#include "actors/kafka/handlers/text.hpp"
#include "actors/kafka/large_requests.hpp"

namespace braid::kafka {

namespace {

constexpr std::int16_t kFirstHeartbeatWithOwnId = 1;
/// A group compares and writes them in one handler.
constexpr std::size_t kMostSubscribedNames = 20'000, kMostOwnedOfTopic = 100'000;

template <class Response>
void tell_member(Session& session, const Call& call, const ConsumerTold& told) {
  Response response;
  response.error_code = told.error;
  if (!told.reason.empty()) response.error_message = Text(told.reason);
  if (told.error == ErrorCode::none) response.member_id = Text(told.member);
  response.member_epoch = told.epoch;
  response.heartbeat_interval_ms = static_cast<std::int32_t>(told.interval_ms);
  response.assignment.reset();
  if (told.assignment) {
    auto& topics = response.assignment.emplace().topic_partitions;
    for (const auto& [topic, partitions] : *told.assignment) topics.push_back({topic, partitions});
  }
  session.respond(call, response);
}

void tell_consumer(Session& session, const Call& call, const ConsumerTold& told) {
  if (call.key == ApiKey::share_group_heartbeat) return tell_member<ShareGroupHeartbeatResponse>(session, call, told);
  tell_member<ConsumerGroupHeartbeatResponse>(session, call, told);
}

/// Empty when there is none.
std::string_view fault_of(const ConsumerGroupHeartbeatRequest& request, std::int16_t version, GroupKind kind) {
  const bool joins = request.member_epoch == ConsumerHeartbeat::kJoins;
  const auto is_empty = [](const std::optional<Text>& text) { return text && text->empty(); };
  if (request.group_id.empty()) return "the group has no name";
  if (request.member_id.empty() && (!joins || version >= kFirstHeartbeatWithOwnId)) return "the member has no id";
  if (is_empty(request.instance_id) || is_empty(request.rack_id)) return "an instance id or a rack id is empty";
  if (request.member_epoch < ConsumerHeartbeat::kLeavesForAWhile) return "there is no such member epoch";
  if (request.member_epoch == ConsumerHeartbeat::kLeavesForAWhile && !request.instance_id)
    return "only a static member can leave temporarily";
  if (request.subscribed_topic_names && request.subscribed_topic_names->size() > kMostSubscribedNames)
    return "a member may subscribe to at most 20,000 topics";
  if (!joins) return {};
  if (kind == GroupKind::share)
    return request.subscribed_topic_names && !request.subscribed_topic_names->empty()
               ? ""
               : "a joining member must state its subscription";
  if (request.rebalance_timeout_ms < 0) return "a joining member must state its rebalance timeout";
  if (!request.topic_partitions || !request.topic_partitions->empty())
    return "a joining member must state that it owns no partitions";
  if (!request.subscribed_topic_names && !request.subscribed_topic_regex)
    return "a joining member must state its subscription";
  return {};
}

/// Takes in what may be long: topics one by one.
class ConsumerHeartbeatWork {
 public:
  ConsumerHeartbeatWork(Session& session, const Call& call, OpenGroup group, ConsumerHeartbeat heartbeat,
                        ConsumerGroupHeartbeatRequest request)
      : session_(session),
        call_(call),
        group_(std::move(group)),
        heartbeat_(std::move(heartbeat)),
        request_(std::move(request)) {}

  Next step() {
    if (request_.subscribed_topic_regex) return take_pattern();
    const auto& names = request_.subscribed_topic_names;
    const auto& owned = request_.topic_partitions;
    if (names && next_name_ < names->size()) {
      const std::string_view name = (*names)[next_name_++].view();
      if (!session_.access().allow(Verb::describe, {Kind::topic, name}))
        return refuse({ErrorCode::topic_authorization_failed});
      names_.emplace(name);
      return {};
    }
    if (owned && next_owned_ < owned->size()) {
      const auto& topic = (*owned)[next_owned_++];
      if (topic.partitions.size() > kMostOwnedOfTopic || owned_.contains(topic.topic_id))
        return refuse({ErrorCode::invalid_request, "a topic is owned twice, or with more partitions than any has"});
      add_partitions(owned_, topic.topic_id, topic.partitions);
      return {};
    }
    if (names) heartbeat_.names = std::make_shared<const std::set<std::string>>(std::move(names_));
    if (owned) heartbeat_.owned = share(std::move(owned_));
    session_.ask_coordinator(
        group_, std::move(heartbeat_), ConsumerTold{},
        [&session = session_, call = call_](const ConsumerTold& told) { tell_consumer(session, call, told); });
    return {.more = false};
  }

 private:
  /// To compile one may take tens of milliseconds.
  Next take_pattern() {
    if (!compiled_ && !request_.subscribed_topic_regex->empty()) {
      compiled_ = std::make_shared<Result<NamePattern, std::string>>(Unexpected{std::string()});
      return {.elsewhere = [to = compiled_, text = *request_.subscribed_topic_regex] {
        *to = NamePattern::compile(text.view());
      }};
    }
    if (compiled_ && !*compiled_) return refuse({ErrorCode::invalid_regular_expression, compiled_->error()});
    heartbeat_.pattern.emplace(compiled_ ? std::optional(**compiled_) : std::nullopt);
    request_.subscribed_topic_regex.reset();
    return {};
  }
  Next refuse(const ConsumerTold& told) {
    tell_consumer(session_, call_, told);
    return {.more = false};
  }

  Session& session_;
  Call call_;
  OpenGroup group_;
  ConsumerHeartbeat heartbeat_;
  ConsumerGroupHeartbeatRequest request_;
  std::set<std::string> names_;
  PartitionSet owned_;
  std::shared_ptr<Result<NamePattern, std::string>> compiled_;
  std::size_t next_name_ = 0, next_owned_ = 0;
};

void take_heartbeat(Session& session, const Call& call, ConsumerGroupHeartbeatRequest request, GroupKind kind) {
  OpenGroup group = session.access().open_group(Verb::read, request.group_id.view());
  if (!group.coordinator) return tell_consumer(session, call, {group.error});
  if (const std::string_view fault = fault_of(request, call.version, kind); !fault.empty())
    return tell_consumer(session, call, {ErrorCode::invalid_request, fault});
  ConsumerHeartbeat heartbeat;
  heartbeat.kind = kind;
  heartbeat.member = request.member_id.str();
  heartbeat.client_id = session.client_id();
  heartbeat.client_host = "/" + session.peer_ip();
  heartbeat.tenant = session.access().tenant();
  heartbeat.epoch = request.member_epoch;
  heartbeat.instance = string(request.instance_id);
  heartbeat.rack = string(request.rack_id);
  heartbeat.may_describe = session.access().topic_filter();
  if (request.rebalance_timeout_ms >= 0) heartbeat.rebalance_timeout_ms = request.rebalance_timeout_ms;
  // That of an extension is what a group has whose members ask for none.
  const Extension* plugged = session.services().hooks ? session.services().hooks->assignor() : nullptr;
  if (request.server_assignor && !(plugged && request.server_assignor->view() == plugged->code().assignor_name)) {
    const auto known = std::ranges::find(kAssignorNames, request.server_assignor->view());
    if (known == std::end(kAssignorNames))
      return tell_consumer(session, call,
                           {ErrorCode::unsupported_assignor, "the supported assignors are uniform and range"});
    heartbeat.assignor = static_cast<Assignor>(known - kAssignorNames);
  }
  in_slices(session, [work = ConsumerHeartbeatWork(session, call, std::move(group), std::move(heartbeat),
                                                   std::move(request))]() mutable { return work.step(); });
}

}  // namespace

void consumer_group_heartbeat(Session& session, const Call& call, ConsumerGroupHeartbeatRequest request) {
  take_heartbeat(session, call, std::move(request), GroupKind::consumer);
}

void share_group_heartbeat(Session& session, const Call& call, ShareGroupHeartbeatRequest request) {
  ConsumerGroupHeartbeatRequest same;
  same.group_id = std::move(request.group_id);
  same.member_id = std::move(request.member_id);
  same.member_epoch = request.member_epoch;
  same.rack_id = std::move(request.rack_id);
  same.subscribed_topic_names = std::move(request.subscribed_topic_names);
  take_heartbeat(session, call, std::move(same), GroupKind::share);
}

}  // namespace braid::kafka
