// Braid, Apache-2.0.
//
// Consumers, and messages one at a time (basic.get). A consumer's prefetch is the credit that its queue's host gives
// it; what a channel may have in all is kept and shared out here (session_deliver.cpp).
#include <fmt/format.h>

#include <algorithm>

#include "actors/access/hooked_forms.hpp"
#include "actors/amqp/session.hpp"
#include "actors/core/spans.hpp"
#include "actors/vhosts/traffic/settle_timeout.hpp"

namespace braid::amqp {

void Session::handle(Channel& channel, const BasicQos& method) {
  if (method.prefetch_size != 0)
    return fail(channel, ReplyCode::not_implemented, fmt::format("prefetch_size!=0 ({})", method.prefetch_size),
                BasicQos::info.id);
  if (method.global)
    channel.prefetch_all = method.prefetch_count;
  else
    channel.prefetch = method.prefetch_count;
  write(channel.number, BasicQosOk{});
  deliver_parked(channel);
}

std::string Session::make_tag() {
  return fmt::format("amq.ctag-{:016x}{:016x}", loop().random(), loop().random());
}

void Session::handle(Channel& channel, const BasicConsume& method) {
  constexpr MethodId id_of_method = BasicConsume::info.id;
  if (method.queue == reply_queue) return consume_replies(channel, method);
  const auto name = queue_name(channel, method.queue, id_of_method);
  if (!name) return;
  const auto hosts = access_.consume(*name);
  if (!hosts) return fail(channel, hosts.error(), id_of_method);
  has_consumed_ = true;
  const QueuePlace* place = vhost_->find_queue(*name);
  const bool is_stream = !place || place->type == QueueType::stream;
  if (is_stream && !access_.find_stream(*name)) return fail(channel, vhost_->no_queue(*name), id_of_method);
  const auto refused = place ? vhost_->check_access(*name, *place, access_.connection(id())) : std::nullopt;
  if (refused) return fail(channel, *refused, id_of_method);
  if (!method.consumer_tag.empty() && (channel.consumers.find(method.consumer_tag) != channel.consumers.end() ||
                                       (channel.takes_replies && channel.reply_tag == method.consumer_tag)))
    return fail(channel, ReplyCode::not_allowed, fmt::format("attempt to reuse consumer tag '{}'", method.consumer_tag),
                id_of_method);
  if (channel.consumers.size() >= settings().max_consumers)
    return fail(channel, ReplyCode::not_allowed,
                fmt::format("reached maximum ({}) of consumers per channel", settings().max_consumers), id_of_method);
  if (is_stream) return consume_stream(channel, method, *name);
  if (place->single_active_consumer && method.exclusive)
    return fail(channel, ReplyCode::access_refused,
                fmt::format("queue '{}' in vhost '{}' in exclusive use", *name, vhost_->name()), id_of_method);

  StartConsuming request;
  if (const auto priority = method.arguments.find("x-priority")) {
    if (!priority->is_integer() || priority->as_integer() < INT32_MIN || priority->as_integer() > INT32_MAX)
      return fail(channel, ReplyCode::precondition_failed,
                  fmt::format("invalid arg 'x-priority' for queue '{}' in vhost '{}': expected a 32-bit integer", *name,
                              vhost_->name()),
                  id_of_method);
    request.priority = static_cast<std::int32_t>(priority->as_integer());
  }
  std::int64_t timeout_ms = settle_timeout_ms(*place, settings());
  if (const auto own = method.arguments.find("x-consumer-timeout")) {
    if (!own->is_integer() || own->as_integer() <= 0)
      return fail(
          channel, ReplyCode::precondition_failed,
          fmt::format(
              "invalid arg 'x-consumer-timeout' for queue '{}' in vhost '{}': expected a number of milliseconds", *name,
              vhost_->name()),
          id_of_method);
    timeout_ms = own->as_integer();
  }
  auto made = std::make_unique<Consumer>();
  Consumer& consumer = *made;
  consumer.number = next_consumer_++;
  consumer.channel = channel.number;
  consumer.tag = method.consumer_tag.empty() ? make_tag() : std::string(method.consumer_tag);
  consumer.queue_name = *name;
  consumer.queue = place->queue;
  consumer.loop = place->loop;
  consumer.no_ack = method.no_ack;
  consumer.exclusive = method.exclusive;
  consumer.prefetch = channel.prefetch;
  consumer.timeout_ms = timeout_ms;
  note_timeout(timeout_ms);
  consumer.counts_returns = place->type == QueueType::quorum;
  request.queue = place->queue;
  request.session = QueueConsumer(SessionActor(this));
  request.consumer = consumer.number;
  request.no_ack = method.no_ack && channel.prefetch_all == 0 && !services_.delivery_hooks;
  request.exclusive = method.exclusive;
  std::uint32_t prefetch = settings().max_unacknowledged;
  if (channel.prefetch != 0 && (!method.no_ack || channel.prefetch_all != 0))
    prefetch = std::min<std::uint32_t>(prefetch, channel.prefetch);
  consumer.on_demand = request.on_demand = channel.prefetch_all != 0;
  // What others of the channel hold keeps messages from a consumer without acknowledgements too, and so does a gate. So
  // that they are still there if it goes meanwhile, the queue gets an acknowledgement when they are written.
  consumer.settled_here = method.no_ack && !request.no_ack;
  request.prefetch = prefetch;
  request.window_bytes = settings().delivery_window_bytes;
  access_.announce_subscription(consumer.queue_name);
  channel.consumers.emplace(consumer.tag, consumer.number);
  consumers_.emplace(consumer.number, std::move(made));
  ++services_.metrics.amqp_consumers;
  await<ConsumeStarted>(channel, (**hosts)[consumer.loop], std::move(request),
                        [this, number = consumer.number, nowait = method.nowait](
                            Channel& there, const ConsumeStarted& reply) { started(there, number, reply, nowait); });
}

void Session::started(Channel& channel, std::uint64_t number, const ConsumeStarted& reply, bool nowait) {
  const auto found = consumers_.find(number);
  if (found == consumers_.end()) return;
  Consumer& consumer = *found->second;
  if (reply.error == QueueErrc::none) {
    if (!nowait) write(channel.number, BasicConsumeOk{consumer.tag});
    return;
  }
  const std::string name = consumer.queue_name;
  channel.consumers.erase(consumer.tag);
  consumers_.erase(found);
  --services_.metrics.amqp_consumers;
  constexpr MethodId method = BasicConsume::info.id;
  if (reply.error == QueueErrc::in_use)
    return fail(channel, ReplyCode::access_refused,
                fmt::format("queue '{}' in vhost '{}' in exclusive use", name, vhost_->name()), method);
  if (reply.error == QueueErrc::unknown_queue) return fail(channel, vhost_->no_queue(name), method);
  fail(channel, ReplyCode::resource_error, fmt::format("queue '{}' accepts no more consumers", name), method);
}

void Session::handle(Channel& channel, const BasicCancel& method) {
  const std::string tag(method.consumer_tag);
  const bool nowait = method.nowait;
  if (channel.takes_replies && channel.reply_tag == tag) {
    stop_replies(channel);
    if (!nowait) write(channel.number, BasicCancelOk{tag});
    return;
  }
  const auto known = channel.consumers.find(tag);
  if (known == channel.consumers.end()) {
    if (!nowait) write(channel.number, BasicCancelOk{tag});
    return;
  }
  const std::uint64_t number = known->second;
  const Consumer& consumer = *consumers_.at(number);
  access_.announce_unsubscription(consumer.queue_name);
  give_back_parked(channel, number);
  if (consumer.stream) {
    stop_consuming(consumer, false);
    erase_consumer(channel, number);
    if (!nowait) write(channel.number, BasicCancelOk{tag});
    return;
  }
  // What was on its way may still be delivered, until the answer; what was delivered stays the client's to settle.
  await<ConsumeStopped>(channel, access_.queue_host(consumer.loop),
                        StopConsuming{consumer.queue, id(), number, false, false},
                        [this, number, tag, nowait](Channel& there, const ConsumeStopped&) {
                          give_back_parked(there, number);
                          erase_consumer(there, number);
                          if (!nowait) write(there.number, BasicCancelOk{tag});
                        });
}

void Session::erase_consumer(Channel& channel, std::uint64_t number) {
  const auto found = consumers_.find(number);
  if (found == consumers_.end()) return;
  channel.promised -= found->second->promised;
  channel.stream_bytes -= found->second->stream_bytes;
  touch(channel);
  channel.consumers.erase(found->second->tag);
  consumers_.erase(found);
  --services_.metrics.amqp_consumers;
  note_room(channel);
}

void Session::cancelled(const ConsumerCancelled& message) {
  if (deletions_ > 0) return late_notices_.push_back(message);
  const auto found = consumers_.find(message.consumer);
  if (found == consumers_.end()) return;
  Channel* channel = find(found->second->channel);
  const std::string tag = found->second->tag;
  if (!channel || !channel->consumers.contains(tag)) {  // it is among those that end
    consumers_.erase(found);
    --services_.metrics.amqp_consumers;
    return;
  }
  erase_consumer(*channel, message.consumer);
  if (channel->parked)
    std::erase_if(*channel->parked, [&](const Parked& each) {
      if (each.consumer != message.consumer) return false;
      channel->parked_bytes -= each.run.records.pinned();
      return true;
    });
  if (wants_cancel_notice_ && is_open()) write(channel->number, BasicCancel{tag, true});
}

// -- one at a time ----------------------------------------------------------------------------------------------------

void Session::handle(Channel& channel, const BasicGet& method) {
  const auto name = queue_name(channel, method.queue, BasicGet::info.id);
  if (!name) return;
  if (channel.unacknowledged.size() >= settings().max_unacknowledged)
    return fail(channel, ReplyCode::precondition_failed,
                fmt::format("reached maximum ({}) of unacknowledged deliveries", settings().max_unacknowledged),
                BasicGet::info.id);
  after_publishes(channel, [this, name = *name, no_ack = method.no_ack](Channel& there) {
    const auto hosts = access_.consume(name);
    if (!hosts) return fail(there, hosts.error(), BasicGet::info.id);
    has_consumed_ = true;
    const QueuePlace* place = vhost_->find_queue(name);
    if ((!place || place->type == QueueType::stream) && access_.find_stream(name))
      return fail(
          there, ReplyCode::not_implemented,
          fmt::format("basic.get not supported by stream queues queue '{}' in vhost '{}'", name, vhost_->name()),
          BasicGet::info.id);
    if (!place) return fail(there, vhost_->no_queue(name), BasicGet::info.id);
    if (const auto refused = vhost_->check_access(name, *place, access_.connection(id())))
      return fail(there, *refused, BasicGet::info.id);
    const bool is_held = !no_ack || services_.delivery_hooks;
    const auto put_back = [this, host = place->loop, queue = place->queue, getter = there.getter,
                           is_held](const MessageGot& reply) {
      if (!is_held || reply.runs.empty()) return;
      const MessageRun& run = reply.runs.front();
      settlements_.add(Held{0, 1, run.priority, host, false, run.first, queue, getter, 0},
                       Settlement::requeue_uncounted);
    };
    await<MessageGot>(
        there, (**hosts)[place->loop],
        GetMessage{place->queue, QueueConsumer(SessionActor(this)), there.getter, !is_held},
        [this, name, where = *place, no_ack, is_held](Channel& still, const MessageGot& reply) {
          got(still, name, where, no_ack, is_held, reply);
        },
        put_back);
  });
}

void Session::got(Channel& channel, const std::string& name, const QueuePlace& place, bool no_ack, bool is_held,
                  const MessageGot& reply) {
  switch (reply.error) {
    case QueueErrc::none:
      break;
    case QueueErrc::unknown_queue:
      return fail(channel, vhost_->no_queue(name), BasicGet::info.id);
    case QueueErrc::single_active:
      return fail(
          channel, ReplyCode::resource_locked,
          fmt::format("cannot obtain access to queue '{}' in vhost '{}'. basic.get operations are not supported "
                      "by queues with single active consumer",
                      name, vhost_->name()),
          BasicGet::info.id);
    default:
      return fail(channel, ReplyCode::internal_error, fmt::format("queue '{}' cannot be read", name),
                  BasicGet::info.id);
  }
  if (reply.runs.empty()) return write(channel.number, BasicGetEmpty{});
  if (services_.delivery_hooks || (no_ack && is_held)) return hook_got(channel, name, place, no_ack, is_held, reply);
  write_got(channel, place, no_ack, reply, nullptr);
}

void Session::write_got(Channel& channel, const QueuePlace& place, bool no_ack, const MessageGot& reply,
                        const HookedMessage* judged) {
  const MessageRun& run = reply.runs.front();
  RunWalker walker(run);
  RecordView record;
  if (!walker.next(record)) return write(channel.number, BasicGetEmpty{});
  MessageRecord message;
  record_reader_.read(record, run.amendment, message);
  const std::uint64_t tag = channel.next_tag++;
  if (!no_ack) {
    const std::int64_t timeout_ms = settle_timeout_ms(place, settings());
    channel.unacknowledged.add(
        {tag, 1, run.priority, place.loop, false, run.first, place.queue, channel.getter, loop().now_ms(), timeout_ms});
    note_timeout(timeout_ms);
  }
  if (judged) revise(message, *judged, revised_properties_, revised_body_);
  BasicGetOk answer;
  answer.delivery_tag = {tag};
  answer.redelivered = run.redelivered;
  answer.exchange = message.exchange;
  answer.routing_key = message.routing_key;
  answer.message_count = static_cast<std::uint32_t>(std::min<std::uint64_t>(reply.ready, UINT32_MAX));
  encode_content(out(message.body.size()), channel.number, frame_max_, answer,
                 told_of_returns(message.properties, run, place.type == QueueType::quorum),
                 share_body(walker, message.body));
  ++services_.metrics.amqp_delivered;
  if (services_.spans) [[unlikely]]
    services_.spans->note_amqp(SpanRecorder::Step::deliver, message.exchange, message.routing_key, message.properties,
                               {id(), channel.number, no_ack ? 0 : tag});
  if (run.redelivered) ++services_.metrics.amqp_redelivered;
}

}  // namespace braid::amqp
