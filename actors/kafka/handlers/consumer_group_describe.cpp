// Braid, Apache-2.0.
//
// ConsumerGroupDescribe and ShareGroupDescribe: each group is asked at its own coordinator. One of another kind is not
// found, upon which clients ask DescribeGroups. As in Kafka, who may not describe one of a group's topics is told
// nothing of the group.
#include <memory>

#include "actors/kafka/handlers/authorized_operations.hpp"
#include "actors/kafka/handlers/handlers.hpp"
#include "actors/kafka/handlers/text.hpp"
#include "actors/kafka/large_requests.hpp"

namespace braid::kafka {

namespace {

template <class Request, class Response>
struct DescribeConsumersWork {
  static constexpr bool kShares = std::is_same_v<Request, ShareGroupDescribeRequest>;

  Call call;
  security::Rights rights;
  Request request;
  std::vector<ConsumersDescribed> groups = {};
  std::size_t left = 1;  ///< groups asked for, and the handler itself
  std::size_t things = 0;

  Response response() const {
    Response response;
    for (std::size_t i = 0; i < groups.size(); ++i) {
      auto& place = response.groups.emplace_back();
      place.group_id = request.group_ids[i];
      place.error_code = groups[i].error;
      if (place.error_code == ErrorCode::group_id_not_found)
        place.error_message = Text::literal("there is no group of that name and kind");
      if (place.error_code == ErrorCode::none) fill(place, groups[i]);
    }
    return response;
  }
  void fill(typename Response::Group& place, const ConsumersDescribed& group) const {
    std::map<TopicId, Text> names;
    for (const auto& [id, name] : *group.topics) {
      const auto said = name_within(rights.principal().tenant, name);
      if (!said || !rights.decide(Verb::describe, {Kind::topic, *said})) {
        place.error_code = ErrorCode::topic_authorization_failed;
        return;
      }
      names.emplace(id, Text(*said));
    }
    const auto named = [&](const PartitionSet& partitions) {
      typename Response::Assignment assignment;
      for (const auto& [id, indexes] : partitions)
        if (const auto name = names.find(id); name != names.end())
          assignment.topic_partitions.push_back({id, name->second, indexes});
      return assignment;
    };
    place.group_state = Text::literal(to_string(group.state));
    place.group_epoch = group.epoch;
    place.assignment_epoch = group.assignment_epoch;
    place.assignor_name = Text::literal(kShares ? "simple"
                                        : group.assignor == Assignor::of_extension
                                            ? "extension"
                                            : kAssignorNames[static_cast<std::size_t>(group.assignor)]);
    if (request.include_authorized_operations)
      place.authorized_operations = authorized_operations(rights, {Kind::group, place.group_id.view()});
    for (const DescribedConsumer& member : group.members) {
      const ConsumerSubscription& wanted = *member.subscription;
      std::vector<Text> subscribed(wanted.names->begin(), wanted.names->end());
      if constexpr (kShares)
        place.members.push_back({Text(member.member), text(member.rack), member.epoch, Text(member.client_id),
                                 Text(member.client_host), std::move(subscribed), named(*member.assigned)});
      else
        place.members.push_back({Text(member.member), text(member.instance), text(member.rack), member.epoch,
                                 Text(member.client_id), Text(member.client_host), std::move(subscribed),
                                 wanted.pattern ? std::optional(Text(wanted.pattern->text())) : std::nullopt,
                                 named(*member.assigned), named(*member.target), !member.is_classic});
    }
  }
};

template <class Response, class Request>
void describe_members(Session& session, const Call& call, Request request, GroupKind kind) {
  using Work = DescribeConsumersWork<Request, Response>;
  const auto work = std::make_shared<Work>(Work{call, session.access().rights(), std::move(request)});
  work->groups.resize(work->request.group_ids.size());
  const auto one_done = [&session, work] {
    if (--work->left == 0) respond_with(session, work->call, work->things, [work] { return work->response(); });
  };
  for (std::size_t i = 0; i < work->groups.size(); ++i) {
    ++work->left;
    session.ask_coordinator(session.access().open_group_on_any_node(Verb::describe, work->request.group_ids[i].view()),
                            DescribeConsumers{{}, kind}, ConsumersDescribed{},
                            [work, i, one_done](ConsumersDescribed group) {
                              for (const DescribedConsumer& member : group.members)
                                work->things += 1 + member.subscription->names->size() + member.target->size();
                              work->groups[i] = std::move(group);
                              one_done();
                            });
  }
  one_done();
}

}  // namespace

void consumer_group_describe(Session& session, const Call& call, ConsumerGroupDescribeRequest request) {
  describe_members<ConsumerGroupDescribeResponse>(session, call, std::move(request), GroupKind::consumer);
}

void share_group_describe(Session& session, const Call& call, ShareGroupDescribeRequest request) {
  describe_members<ShareGroupDescribeResponse>(session, call, std::move(request), GroupKind::share);
}

}  // namespace braid::kafka
