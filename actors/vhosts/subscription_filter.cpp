// Braid, Apache-2.0.
#include "actors/vhosts/subscription_filter.hpp"

#include "actors/core/services.hpp"
#include "codecs/amqp10/address.hpp"
#include "codecs/amqp10/conversion.hpp"
#include "codecs/amqp10/filters.hpp"

namespace braid::amqp {

namespace {

constexpr std::uint64_t kSelectorStepsPerTurn = 2 * rules::Budget{}.steps;
constexpr std::uint64_t kStepsPerSelector = 100, kStepsPerHeadByte = 4;

bool is_local(const QueuePlace& place, const Publisher& publisher) {
  const auto& container = place.subscription->no_local_container;
  if (!container || publisher.connection == ConnectionNumber::none) return false;
  return place.exclusive_to == ConnectionNumber::none ? *container == publisher.container
                                                      : place.exclusive_to == publisher.connection;
}

}  // namespace

std::shared_ptr<const SubscriptionFilter> subscription_filter_of(const Table& arguments) {
  const auto argument = arguments.find(subscription_filter_argument);
  const auto encoded = argument && argument->is_text() ? amqp10::percent_decoded(argument->as_text()) : std::nullopt;
  if (!encoded) return nullptr;
  const amqp10::Value set = encoded->empty() ? amqp10::Value() : amqp10::Value::of(*encoded);
  if (!set.is_null() && (set.type() != amqp10::Type::map || !set.is_well_formed())) return nullptr;
  auto filters = amqp10::parse_filters(set);
  if (!filters) return nullptr;
  auto filter = std::make_shared<SubscriptionFilter>();
  filter->selector = std::move(filters->condition);
  filter->number = filters->number;
  filter->arguments = Bytes::copy(arguments.encoded());
  if (const auto container = arguments.find(subscription_container_argument); container && filters->no_local)
    filter->no_local_container = container->as_text();
  return filter;
}

std::span<const QueueNumber> SubscriptionMatcher::select(const LoopServices& services, const VhostView& vhost,
                                                         std::span<const QueueNumber> queues,
                                                         const MessageRecordEncoder::Publish& message,
                                                         const Publisher& publisher) {
  if (const std::int64_t now_ms = services.loop.now_ms(); std::exchange(turn_ms_, now_ms) != now_ms) steps_ = 0;
  // A hook can change what the selector sees at delivery.
  bool can_evaluate = !services.delivery_hooks && message.body.size() <= 1;
  const std::string_view payload = message.body.empty() ? std::string_view() : message.body.front();
  std::optional<amqp10::Message> head;
  const auto is_rejected = [&](const rules::Selector& selector) {
    if (selector.empty() || !can_evaluate || steps_ >= kSelectorStepsPerTurn) return false;
    if (!head) {
      head_.truncate(0);
      const amqp10::Outgoing outgoing{message.exchange, message.routing_key, message.properties, message.envelope,
                                      payload};
      const std::size_t bytes = amqp10::write_before_payload(head_, outgoing).head_bytes;
      steps_ += kStepsPerHeadByte * bytes;
      can_evaluate = !amqp10::decode_own_head(head_.view().substr(0, bytes), head.emplace());
    }
    steps_ += kStepsPerSelector;
    return can_evaluate &&
           !selector.matches(amqp10::SelectedMessage(*head, payload), services.loop.wall_clock().value, steps_);
  };
  selected_.clear();
  for (const QueueNumber number : queues) {
    const QueuePlace& place = vhost.place(number);
    if (!place.subscription || !(is_local(place, publisher) || is_rejected(place.subscription->selector)))
      selected_.push_back(number);
  }
  return selected_;
}

}  // namespace braid::amqp
