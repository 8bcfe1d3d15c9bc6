// Braid, Apache-2.0.
//
// Subscriptions and temporary topics.
//
// A subscription is a queue that is bound to the exchange which the source names. The queue is the link's own, or for
// a durable or shared subscription (AMQP JMS Mapping, 5.3) it is named after the client and the link.
//
// A temporary topic is a key of amq.topic. An empty exclusive queue marks that it exists and which connection owns it.
#include <fmt/format.h>

#include "actors/amqp10/connection.hpp"
#include "actors/vhosts/definitions/queue_arguments.hpp"
#include "actors/vhosts/subscription_filter.hpp"

namespace braid::amqp10 {

namespace {
constexpr std::string_view kTemporaryTopicPrefix = "temporary-topic:", kGeneratedQueuePrefix = "amq.gen-";
}  // namespace

Node Connection::temporary_topic_of(std::string_view marker_queue) const {
  return {"amq.topic", fmt::format("{}{}", kTemporaryTopicPrefix, marker_queue.substr(kGeneratedQueuePrefix.size())),
          settings().bare_addresses};
}

std::optional<Error> Connection::check_temporary_topic(const Node& node, bool is_source) const {
  if (!node.key.starts_with(kTemporaryTopicPrefix) || node.exchange != "amq.topic") return {};
  const amqp::QueuePlace* marker =
      vhost_->find_queue(std::string(kGeneratedQueuePrefix) + node.key.substr(kTemporaryTopicPrefix.size()));
  if (!marker) return Error{condition::not_found, "the temporary topic is deleted"};
  if (is_source && !marker->usable_by(access_.connection(id())))
    return Error{condition::resource_locked, "only the connection that created a temporary topic can subscribe to it"};
  if (is_source && attaching_->terminus.is_durable)
    return Error{condition::not_allowed, "a subscription to a temporary topic cannot be durable"};
  return {};
}

std::string Connection::subscription_name(bool is_global, bool is_durable) const {
  // Behind the bar a JMS client tells its links of one subscription apart.
  const std::string& name = attaching_->link.name;
  return fmt::format("{}:{}:{}", is_durable ? "subscription" : "shared", is_global ? "" : percent_encoded(container_),
                     percent_encoded(name.substr(0, name.find('|'))));
}

std::vector<Node> Connection::bindings_of(std::string_view queue) const {
  std::vector<Node> bindings;
  const amqp::Vhost& topology = vhost_->topology();
  if (const auto number = topology.find_queue(queue))
    topology.each_binding_to(*number, [&](const amqp::Binding& binding) {
      bindings.push_back({std::string(topology.exchange_name(binding.source)), binding.key});
      return bindings.size() < 2;
    });
  return bindings;
}

amqp::DefineQueue Connection::subscription_request() {
  const Terminus& terminus = attaching_->terminus;
  const Filters& filters = attaching_->filters;
  const bool is_shared = terminus.capabilities.has_text("shared");
  amqp::DefineQueue request = queue_request({});
  amqp::TableWriter arguments;
  if (terminus.is_durable || is_shared) {
    request = queue_request(subscription_name(terminus.capabilities.has_text("global"), terminus.is_durable));
    request.durable = terminus.is_durable;
    request.auto_delete = !terminus.is_durable;
    attaching_->is_alone = !is_shared;
    // A link cannot name a type, so the virtual host's default must not come between it and its queue.
    const amqp::QueuePlace* there = vhost_->find_queue(request.name);
    arguments.put("x-queue-type", name_of(there ? there->type : amqp::QueueType::classic));
  }
  if (terminus.is_durable || filters.no_local)
    arguments.put(amqp::subscription_filter_argument, std::string_view(percent_encoded(filters.in_force)));
  if (filters.no_local) arguments.put(amqp::subscription_container_argument, std::string_view(container_));
  request.arguments = Bytes::copy(arguments.table().encoded());
  return request;
}

void Connection::subscribe(const Node& topic) {
  if (const auto refused = check_temporary_topic(topic, true)) return refuse_attach(*refused);
  const amqp::DefineQueue request = subscription_request();
  const auto declare = [this, topic, request](const amqp::QueueDropped& dropped) {
    if (dropped.refusal && dropped.refusal->code == amqp::ReplyCode::precondition_failed)
      return refuse_attach({condition::resource_locked, "the subscription is in use with another address or filter"});
    if (dropped.refusal) return refuse_attach(error_of(*dropped.refusal));
    define<amqp::QueueDefined>(request, [this, topic, request](const amqp::QueueDefined& declared) {
      if (declared.refusal) return refuse_attach(error_of(*declared.refusal));
      if (!request.auto_delete) attaching_->link.own_queue = declared.name;
      attaching_->link.own_queue_lasts = request.durable;
      bind_subscription(topic, declared.name);
    });
  };
  // The same name with another topic or filter is a new subscription. Earlier releases did not store the filter.
  const std::vector<Node> before = bindings_of(request.name);
  const amqp::QueuePlace* there = vhost_->find_queue(request.name);
  const bool has_other_topic =
      before.size() == 1 && (before[0].exchange != topic.exchange || before[0].key != topic.key);
  const bool has_other_filter =
      there && there->subscription && there->subscription->number != attaching_->filters.number;
  if (!has_other_topic && !has_other_filter) return declare({});
  // The old one keeps its messages if the new one cannot be.
  const auto may_bind =
      access_.define(amqp::DefineBinding{vhost_->name(), false, topic.exchange, request.name, topic.key});
  if (!may_bind) return refuse_attach(error_of(may_bind.error()));
  if (const auto missing = vhost_->topology().check_exchange(topic.exchange)) return refuse_attach(error_of(*missing));
  define<amqp::QueueDropped>(amqp::DropQueue{vhost_->name(), request.name, true, false, access_.connection(id())},
                             declare);
}

void Connection::bind_subscription(const Node& topic, const std::string& queue) {
  attaching_->link.exchange = topic.exchange;
  if (!std::exchange(has_subscriptions_, true)) watch();
  define<amqp::Defined>(
      amqp::DefineBinding{vhost_->name(), false, topic.exchange, queue, topic.key, {}, access_.connection(id())},
      [this, queue](const amqp::Defined& bound) {
        bound.refusal ? refuse_attach(error_of(*bound.refusal)) : consume(queue);
      });
}

/// A durable subscription keeps the messages that it has.
void Connection::detach_orphans() {
  std::vector<LinkNumber> orphans;
  for (const auto& [number, link] : links_)
    if (!link->exchange.empty() && !link->is_detached && !vhost_->topology().find_exchange(link->exchange))
      orphans.push_back(number);
  std::ranges::sort(orphans);
  for (const LinkNumber number : orphans)
    if (Link* const link = find(number)) fail(*link, {condition::resource_deleted, "the exchange is deleted"});
}

/// A receiver without a source asks for what its name stands for; JMS clients do, in order to close it.
void Connection::find_subscription() {
  const std::string queue = subscription_name(attaching_->attach.desired_capabilities.has_text("global"), true);
  if (!access_.consume(queue)) return refuse_attach(error_of(access_.refusal()));
  const std::vector<Node> bindings = bindings_of(queue);
  if (!vhost_->find_queue(queue))
    return refuse_attach({condition::not_found, "there is no durable subscription of this name"});
  // One whose exchange has been deleted still has its messages.
  attaching_->terminus.address = attaching_->address =
      address_of(bindings.empty() ? Node{{}, queue} : bindings.front());
  attaching_->terminus.is_durable = attaching_->link.own_queue_lasts = true;
  attaching_->link.own_queue = queue;
  consume(queue);
}

}  // namespace braid::amqp10
