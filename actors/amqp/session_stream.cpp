// Braid, Apache-2.0.
//
// A topic is a stream queue of its name in the virtual host "/" (and `dev.orders` is `orders` in "dev"), for those who
// read: consumers say where they begin (x-stream-offset), get as much as their prefetch, and their acknowledgements
// make room for more. Nothing is taken out of the topic. A queue that was declared under the same name goes first.
#include <fmt/format.h>

#include "actors/amqp/session.hpp"
#include "actors/vhosts/traffic/reader_limits.hpp"

namespace braid::amqp {

bool Session::find_undeclared_stream(Channel& channel, const QueueDeclare& method) {
  if (!method.passive || method.queue.empty() || vhost_->find_queue(method.queue) || !access_.find_stream(method.queue))
    return false;
  channel.last_queue = method.queue;
  if (!method.nowait) write(channel.number, QueueDeclareOk{method.queue, 0, 0});
  return true;
}

void Session::consume_stream(Channel& channel, const BasicConsume& method, const std::string& name) {
  constexpr MethodId id_of_method = BasicConsume::info.id;
  if (method.no_ack)
    return fail(
        channel, ReplyCode::not_implemented,
        fmt::format("automatic acknowledgement not supported by stream queue '{}' in vhost '{}'", name, vhost_->name()),
        id_of_method);
  if (channel.prefetch == 0)
    return fail(
        channel, ReplyCode::precondition_failed,
        fmt::format("consumer prefetch count is not set for stream queue '{}' in vhost '{}'", name, vhost_->name()),
        id_of_method);
  StreamOffset begin;
  if (const auto offset = method.arguments.find("x-stream-offset")) {
    const auto parsed = parse_stream_offset(*offset, loop().wall_clock());
    if (!parsed) {
      std::string text;
      offset->print(text);
      return fail(channel, ReplyCode::precondition_failed, fmt::format("invalid arg 'x-stream-offset': {}", text),
                  id_of_method);
    }
    begin = *parsed;
  }
  const auto start = [this, name, begin,
                      tag = method.consumer_tag.empty() ? make_tag() : std::string(method.consumer_tag),
                      nowait = method.nowait](Channel& there) { start_stream(there, name, tag, begin, nowait); };
  if (abandoned_readers_ < kMostAbandonedReaders) return start(channel);
  send_what_waits();
  channel.busy = true;
  waiting_for_readers_.push_back({0, channel.number, channel.serial, start, 0});
}

void Session::start_stream(Channel& channel, const std::string& name, const std::string& tag, StreamOffset begin,
                           bool nowait) {
  const TopicRef topic = access_.find_stream(name);
  if (!topic) return fail(channel, vhost_->no_queue(name), BasicConsume::info.id);
  auto consumer = std::make_unique<Consumer>();
  consumer->number = next_consumer_++;
  consumer->channel = channel.number;
  consumer->tag = tag;
  consumer->queue_name = name;
  consumer->loop = stream_loop;
  consumer->timeout_ms = settings().consumer_timeout_ms;
  note_timeout(consumer->timeout_ms);
  const std::uint64_t number = consumer->number;
  const StreamReader reader = access_.read_stream(name, {nullptr, begin, QueueConsumer(SessionActor(this)), number, 0});
  if (!reader) return fail(channel, access_.refusal(), BasicConsume::info.id);
  consumer->stream = reader;
  consumer->stream_bytes = topic->partitions.size() * kStreamPartitionBytes;
  channel.stream_bytes += consumer->stream_bytes;
  access_.announce_subscription(name);
  channel.consumers.emplace(consumer->tag, number);
  consumers_.emplace(number, std::move(consumer));
  ++services_.metrics.amqp_consumers;
  await<StreamBegun>(channel, reader, AwaitStream{},
                     [this, reader, number, nowait](Channel& there, const StreamBegun&) {
                       started(there, number, {}, nowait);
                       send(reader, GrantCredit{QueueId(0), id(), number, there.prefetch, 0});
                     });
}

void Session::stop_stream(const StreamReader& reader) {
  ++abandoned_readers_;
  monitor(reader);
  send(reader, StopStream{});
}

void Session::stream_stopped() {
  if (--abandoned_readers_ >= kMostAbandonedReaders) return;
  for (const Waiting& each : std::exchange(waiting_for_readers_, {})) answered(each.channel, each.serial, each.work);
}

}  // namespace braid::amqp
