// Braid, Apache-2.0.
//
// The wire forms of ../remote/frames.hpp. This file has a folder of its own, so that it is compiled alone (fields.hpp).
#include "actors/vhosts/remote/frames.hpp"

#include "actors/queues/queue_fields.hpp"
#include "actors/vhosts/definitions/policy.hpp"
#include "actors/vhosts/subscription_filter.hpp"

namespace braid::calls {

using namespace amqp;  // NOLINT(google-build-using-namespace)

template <>
inline constexpr std::optional<Overflow> last_value<Overflow> = Overflow::reject_publish_dead_letter;
template <>
inline constexpr std::optional<QueueType> last_value<QueueType> = QueueType::stream;
template <>
inline constexpr std::optional<PolicyTarget> last_value<PolicyTarget> = PolicyTarget::streams;

template <>
struct WireForm<SubscriptionFilter> {
  using Form = Bytes;
  static Form pack(const SubscriptionFilter& filter) { return filter.arguments; }
  static SubscriptionFilter unpack(const Form& arguments) {
    const auto made = check_table(arguments.view(), {}) ? nullptr : subscription_filter_of(Table(arguments.view()));
    return made ? *made : SubscriptionFilter{};
  }
};

/// Only the service host counts a user's queues. The other nodes learn whose they are, for the user's disk quota.
template <>
struct WireForm<usage::Charge> {
  using Form = std::string;
  static Form pack(const usage::Charge& charge) { return charge.owner() ? charge.owner()->key : Form(); }
  static usage::Charge unpack(const Form& key) {
    return {std::make_shared<usage::Owner>(usage::Owner{nullptr, nullptr, key}), usage::Resource::queues, 0};
  }
};

/// Rates travel in thousandths.
template <>
struct WireForm<QueueTraffic::Figures> {
  using Figure = std::pair<std::uint64_t, std::uint32_t>;
  using Form = std::vector<Figure>;
  static Form pack(const QueueTraffic::Figures& all) {
    Form form;
    for (const QueueTraffic::Figure& each : all)
      form.emplace_back(each.count,
                        static_cast<std::uint32_t>(std::min<double>(each.per_second * 1000 + 0.5, UINT32_MAX)));
    return form;
  }
  static QueueTraffic::Figures unpack(const Form& form) {
    QueueTraffic::Figures all;
    for (std::size_t i = 0; i < std::min(all.size(), form.size()); ++i)
      all[i] = {form[i].first, form[i].second / 1000.0};
    return all;
  }
};

// Queues.
template <>
inline constexpr std::optional<RetryType> last_value<RetryType> = RetryType::returned;
BRAID_FIELDS(DelayedRetry, &S::type, &S::min_ms, &S::max_ms);
BRAID_FIELDS(QueueSettings, &S::durable, &S::auto_delete, &S::single_active_consumer, &S::yields_to_priority,
             &S::dead_letter, &S::keep_dead_letters, &S::max_priority, &S::overflow, &S::message_ttl_ms, &S::expires_ms,
             &S::max_length, &S::max_length_bytes, &S::delivery_limit, &S::delayed_retry);
BRAID_FIELDS(SessionAddress, &S::node, &S::actor);
BRAID_FIELDS(DeclareQueue, &S::name, &S::passive, &S::owner, &S::settings, &S::definition, &S::is_use, &S::home,
             &S::renews);
BRAID_FIELDS(QueueDeclared, &S::error, &S::queue, &S::created, &S::owner, &S::settings, &S::definition,
             &S::exclusive_to, &S::ready, &S::consumers);
BRAID_FIELDS(ChangeQueue, &S::queue, &S::settings);
BRAID_FIELDS(QueueChanged, &S::error);
BRAID_FIELDS(DeleteQueue, &S::queue, &S::if_unused, &S::if_empty, &S::once_consumed, &S::at_once);
BRAID_FIELDS(DeleteQueuesNamed, &S::prefix);
BRAID_FIELDS(PurgeQueue, &S::queue);
BRAID_FIELDS(QueueEmptied, &S::error, &S::messages);
BRAID_FIELDS(DescribeQueues, &S::queues, &S::shard);
BRAID_FIELDS(QueueDescription, &S::queue, &S::name, &S::owner, &S::settings, &S::definition, &S::exclusive_to,
             &S::ready, &S::unacknowledged, &S::consumers, &S::bytes, &S::traffic);
BRAID_FIELDS(QueuesDescribed, &S::queues);
BRAID_FIELDS(PublishToQueues, &S::batch, &S::queues, &S::priority, &S::persistent, &S::only_if_room, &S::names);
BRAID_FIELDS(ClaimMessages, &S::queue, &S::consumer, &S::runs);
BRAID_FIELDS(GetMessage, &S::queue, &S::consumer, &S::no_ack);
BRAID_FIELDS(MessageGot, &S::error, &S::runs, &S::ready);
BRAID_FIELDS(PeekQueue, &S::queue, &S::priority, &S::from, &S::most, &S::only_ready);
BRAID_FIELDS(QueuePeeked, &S::error, &S::runs, &S::next, &S::end);
BRAID_FIELDS(RemoveMessages, &S::queue, &S::runs, &S::are_rejected);
BRAID_FIELDS(QueueGone, &S::queue, &S::name, &S::owner);

// Mandatory messages for MQTT sessions.
BRAID_FIELDS(FindSubscribers, &S::topic, &S::publisher);
BRAID_FIELDS(SubscribersFound, &S::any);

// Direct reply-to.
BRAID_FIELDS(ReplyAddress, &S::node, &S::session, &S::channel, &S::secret);
BRAID_FIELDS(DirectReply, &S::to, &S::routing_key, &S::properties, &S::body);
BRAID_FIELDS(PassReplies, &S::vhost, &S::to, &S::replies);
BRAID_FIELDS(RepliesPassed, &S::has_asker);

// Definitions.
BRAID_FIELDS(TopologyError, &S::code, &S::text, &S::is_over_quota);
BRAID_FIELDS(OpenVhost, &S::name, &S::needs_all_stored);
BRAID_FIELDS(DefineExchange, &S::vhost, &S::name, &S::type, &S::durable, &S::auto_delete, &S::internal, &S::arguments);
BRAID_FIELDS(DropExchange, &S::vhost, &S::name, &S::if_unused);
BRAID_FIELDS(DefineBinding, &S::vhost, &S::to_exchange, &S::source, &S::destination, &S::key, &S::arguments, &S::who);
BRAID_FIELDS(DropBinding, &S::vhost, &S::to_exchange, &S::source, &S::destination, &S::key, &S::arguments, &S::who);
BRAID_FIELDS(DefinePolicy, &S::vhost, &S::name, &S::pattern, &S::apply_to, &S::priority, &S::definition,
             &S::of_operator, &S::covers_streams);
BRAID_FIELDS(DropPolicy, &S::vhost, &S::name, &S::of_operator);
BRAID_FIELDS(DefineVhost, &S::name, &S::description, &S::tags, &S::default_queue_type);
BRAID_FIELDS(DropVhost, &S::name);
BRAID_FIELDS(Defined, &S::refusal, &S::was_there);
BRAID_FIELDS(DefineQueue, &S::vhost, &S::name, &S::passive, &S::durable, &S::exclusive, &S::auto_delete, &S::arguments,
             &S::from_export, &S::owner);
BRAID_FIELDS(QueueDefined, &S::refusal, &S::name, &S::queue, &S::messages, &S::consumers, &S::definition);
BRAID_FIELDS(DropQueue, &S::vhost, &S::name, &S::if_unused, &S::if_empty, &S::who);
BRAID_FIELDS(EmptyQueue, &S::vhost, &S::name, &S::who);
BRAID_FIELDS(QueueDropped, &S::refusal, &S::messages, &S::was_there);

// Their changes. The follower fills in the number of a queue's host.
BRAID_FIELDS(PolicyRules, &S::message_ttl_ms, &S::expires_ms, &S::max_length, &S::max_length_bytes, &S::delivery_limit,
             &S::consumer_timeout_ms, &S::overflow, &S::dead_letter_exchange, &S::dead_letter_routing_key,
             &S::dead_letter_strategy, &S::alternate_exchange, &S::max_age, &S::max_stream_bytes, &S::policy,
             &S::operator_policy, &S::retry_type, &S::retry_min_ms, &S::retry_max_ms);
BRAID_FIELDS(DeadLetterArguments, &S::exchange, &S::routing_key);
BRAID_FIELDS(QueuePlace, &S::queue, &S::max_priority, &S::type, &S::durable, &S::auto_delete,
             &S::single_active_consumer, &S::exclusive_to, &S::consumer_timeout_ms, &S::rules, &S::dead_letters,
             &S::charge, &S::subscription);
BRAID_FIELDS(AddQueue, &S::vhost, &S::name, &S::place);
BRAID_FIELDS(RemoveQueue, &S::vhost, &S::name);
BRAID_FIELDS(SetQueueRules, &S::vhost, &S::name, &S::rules);
BRAID_FIELDS(SetAlternateExchange, &S::vhost, &S::name, &S::alternate);
BRAID_FIELDS(TrimBindings, &S::vhost, &S::of_exchange, &S::name);
BRAID_FIELDS(BeginReplacement, );
BRAID_FIELDS(FinishReplacement, );
BRAID_FIELDS(amqp::DefinitionChange, &S::what);
BRAID_FIELDS(NodeReport, &S::queues, &S::exchanges, &S::bindings, &S::bound_exchanges);

// Frames.
BRAID_FIELDS(ResumeSession, &S::consumers, &S::held);
BRAID_FIELDS(ResumeSettlements, &S::ranges);
BRAID_FIELDS(SessionsResumed, &S::proxies);
BRAID_FIELDS(Greeting, );
BRAID_FIELDS(AttachShard, &S::opening);
BRAID_FIELDS(ReachShard, );
BRAID_FIELDS(ReservingPeek, &S::peek);
BRAID_FIELDS(EndReservation, &S::queue);
BRAID_FIELDS(ShardOpened, &S::epoch, &S::opening);
BRAID_FIELDS(ShardReady, );
BRAID_FIELDS(EndSession, );
BRAID_FIELDS(amqp::RequestFailed, );
BRAID_FIELDS(ShortageChanged, &S::of_memory, &S::of_disk);
BRAID_CALL_FIELDS(QueueRequest, &S::session, &S::number, &S::body, &S::shards, &S::decided_in);
BRAID_CALL_FIELDS(QueueEvent, &S::session, &S::number, &S::body, &S::shards);
BRAID_CALL_FIELDS(FollowerFrame, &S::part, &S::is_last_part, &S::applied);
BRAID_CALL_FIELDS(DefinitionUpdate, &S::changes, &S::batch);

}  // namespace braid::calls
