// Braid, Apache-2.0.
#include "actors/groups/dispatcher.hpp"

#include "actors/groups/coordinator.hpp"
#include "actors/groups/coordinator_table.hpp"
#include "actors/groups/group_calls.hpp"
#include "actors/groups/streams/topology.hpp"
#include "model/internal_topics.hpp"

namespace braid {

namespace {

template <class Request>
using ReplyOfGroup = caf::detail::tl_head_t<caf::response_type_t<GroupCoordinator::signatures, Request>>;

template <class Request>
ReplyOfGroup<Request> refusal_of(const Request& request, kafka::ErrorCode error) {
  ReplyOfGroup<Request> reply;
  if constexpr (std::is_same_v<Request, CommitOffsets>)
    reply.errors.assign(request.offsets.size(), error);
  else
    reply.error = error;
  if constexpr (std::is_same_v<Request, JoinGroup>) reply.member = request.member;
  return reply;
}

/// Members share their subscriptions in memory but not in a call, and the other node compiles each pattern again.
bool is_small_enough_to_forward(const ConsumersDescribed& group) {
  constexpr std::size_t kMostParts = 5000, kPartsOfPattern = 100, kBytesOfPart = 64;
  std::size_t parts =
      (group.topics ? group.topics->size() : 0) + (group.topology ? group.topology->encoded.size() / kBytesOfPart : 0);
  for (const DescribedConsumer& member : group.members) {
    const ConsumerSubscription& wanted = *member.subscription;
    parts += 1 + wanted.names->size() + wanted.about.size() / kBytesOfPart + (wanted.pattern ? kPartsOfPattern : 0);
  }
  return parts <= kMostParts;
}

void prepare_for_call(ConsumersDescribed& group, bool is_brief) {
  if (!is_brief) {
    if (!is_small_enough_to_forward(group)) group = {kafka::ErrorCode::not_coordinator};
    return;
  }
  group.topics = nullptr;
  group.topology = nullptr;
  for (DescribedConsumer& member : group.members) {
    member.subscription = nullptr;
    member.target = nullptr;
  }
}

class GroupDispatcher final : public Pinned<GroupCoordinator::base> {
 public:
  GroupDispatcher(caf::actor_config& config, Loop& loop, LogServices& services)
      : Pinned(config, loop), services_(services) {}
  const char* name() const override { return "group-dispatcher"; }

 protected:
  behavior_type make_behavior() override {
    coordinators_.open();
    serve_calls<calls::GroupCall>();
    serve_calls<calls::PendingOffsetsCall>();
    return {
        [this](JoinGroup& it) { return pass_on(it); },
        [this](SyncGroup& it) { return pass_on(it); },
        [this](GroupHeartbeat& it) { return pass_on(it); },
        [this](LeaveGroup& it) { return pass_on(it); },
        [this](CommitOffsets& it) { return pass_on(it); },
        [this](FetchOffsets& it) { return pass_on(it); },
        [this](DescribeGroup& it) { return pass_on(it); },
        [this](ListGroups& it) {
          return it.shard ? pass_on(it) : coordinators_.list(this, ListGroups{}, &GroupsListed::groups);
        },
        [this](DeleteGroup& it) { return pass_on(it); },
        [this](DeleteOffsets& it) { return pass_on(it); },
        [this](EndPendingOffsets& it) { return pass_on(it); },
        [this](ConsumerHeartbeat& it) { return pass_on(it); },
        [this](DescribeConsumers& it) { return pass_on(it); },
        [this](ShareRecords& it) { return pass_on(it); },
        [this](DeleteShareOffsets& it) { return pass_on(it); },
        [this](CheckFetcher& it) { return pass_on(it); },
    };
  }
  void on_exit() override {
    coordinators_.close();
    Pinned::on_exit();
  }

 private:
  static constexpr calls::Patience kForwardingPatience{.total_ms = 5000, .resend_ms = 0};

  template <class Request>
  std::optional<ShardId> find_shard(const Request& request) const {
    if constexpr (std::is_same_v<Request, ListGroups>) {
      return request.shard;
    } else if constexpr (std::is_same_v<Request, EndPendingOffsets>) {
      const TopicRef topic = services_.directory.find(kOffsetsTopic);
      const PartitionPlacement* const partition = topic ? topic->partition(request.partition) : nullptr;
      return partition ? std::optional(partition->shard) : std::nullopt;
    } else {
      return find_coordinator_shard(services_, kOffsetsTopic, request.group);
    }
  }

  template <class Request>
  static bool is_of_administrator(const Request& request) {
    if constexpr (std::is_same_v<Request, CommitOffsets>) return request.generation < 0 && request.producer.value < 0;
    return true;
  }

  template <class Request>
  caf::result<ReplyOfGroup<Request>> pass_on(Request& request) {
    using Reply = ReplyOfGroup<Request>;
    const std::optional<ShardId> shard = find_shard(request);
    if (!shard) return refusal_of(request, kafka::ErrorCode::coordinator_not_available);
    kafka::ErrorCode error = kafka::ErrorCode::none;
    if (const GroupCoordinator here = coordinators_.find(*shard, error)) return delegate(here, std::move(request));
    if constexpr (std::is_constructible_v<decltype(calls::GroupCall::request), Request>) {
      if (error == kafka::ErrorCode::not_coordinator && is_of_administrator(request)) {
        const auto promise = std::make_shared<Promise<Reply>>(this);
        auto later = promise->later();
        calls::call_group<Reply>(
            this, services_, {*shard}, calls::GroupCall{request}, kForwardingPatience,
            [promise, failed = refusal_of(request, kafka::ErrorCode::coordinator_not_available)](Reply* reply) {
              reply ? promise->deliver(std::move(*reply)) : promise->deliver(failed);
            });
        return later;
      }
    }
    return refusal_of(request, error);
  }

  template <class Call>
  void serve_calls() {
    calls::serve<Call>(
        this, services_, [this](const calls::Caller& caller, Call& call, const calls::Responder<Call>& responder) {
          std::visit([&](auto& request) { this->answer(caller.shard, request, responder); }, call.request);
        });
  }

  template <class Request, class Responder>
  void answer(ShardId shard, Request& request, const Responder& responder) {
    kafka::ErrorCode error = kafka::ErrorCode::none;
    const GroupCoordinator here = coordinators_.find(shard, error);
    if (!here) return responder.refuse(Errc::not_leader);
    bool is_brief = false;
    if constexpr (std::is_same_v<Request, DescribeConsumers>) is_brief = request.is_brief;
    ask(
        this, here, std::move(request),
        [=](ReplyOfGroup<Request>& reply) {
          if constexpr (std::is_same_v<Request, DescribeConsumers>) prepare_for_call(reply, is_brief);
          responder.reply({std::move(reply)});
        },
        [responder](const caf::error&) { responder.refuse(Errc::unknown_outcome); });
  }

  LogServices& services_;
  CoordinatorTable<GroupCoordinator> coordinators_{*this, services_, kOffsetsTopic, spawn_group_coordinator};
};

}  // namespace

GroupCoordinator spawn_group_dispatcher(LogServices& services) {
  return spawn_on<GroupDispatcher>(services.loop, services);
}

}  // namespace braid
