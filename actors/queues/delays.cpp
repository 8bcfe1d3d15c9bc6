// Braid, Apache-2.0.
#include "actors/queues/delays.hpp"

#include <algorithm>
#include <memory>

#include "actors/queues/services.hpp"
#include "runtime/pinned.hpp"

namespace braid {

namespace {

constexpr std::string_view kAmqpDelayPrefix = "amqp-delay:", kTopicDelayPrefix = "topic-delay:";
/// A queue of delays that nobody has asked for goes this long after the last that was put into it has left.
constexpr std::int64_t kIdleDelayMs = 3600'000;

QueueSettings settings_of_delay(std::int64_t delay_ms) {
  QueueSettings settings;
  settings.dead_letter = true;
  settings.message_ttl_ms = delay_ms;
  settings.expires_ms = delay_ms + kIdleDelayMs;
  return settings;
}

class Delays : public Pinned<DelayActor::base> {
 public:
  Delays(caf::actor_config& config, Loop& loop, QueueServices& services) : Pinned(config, loop), services_(services) {}
  const char* name() const override { return "delays"; }

 protected:
  behavior_type make_behavior() override {
    return {[this](const DelayMessages& request) {
      auto promise = std::make_shared<Promise<Published>>(this);
      const auto later = promise->later();
      declare(request, std::move(promise));
      return later;
    }};
  }

 private:
  using Answer = std::shared_ptr<Promise<Published>>;

  /// Declared each time, which is cheap where it is there, and tells its host that it is in use.
  void declare(const DelayMessages& request, Answer answer) {
    DeclareQueue queue;
    queue.name = delay_queue_name(request);
    queue.owner = request.owner;
    queue.settings = settings_of_delay(rounded_delay_ms(request.delay_ms));
    if (request.owner == QueueOwner::topics) {
      queue.settings.max_length_bytes = services_.settings.limits.max_delayed_bytes;
      queue.settings.overflow = Overflow::reject_publish;
    }
    const auto host = services_.queues[queue_loop(services_, queue.name)];
    ask(
        this, host, std::move(queue),
        [this, request, host, answer](const QueueDeclared& declared) {
          if (declared.error != QueueErrc::none) return fail(declared.error, answer);
          publish(request, host, declared.queue, answer);
        },
        [answer](const caf::error&) { fail(QueueErrc::shutting_down, answer); });
  }

  void publish(const DelayMessages& request, const QueueHost& host, QueueId queue, Answer answer) {
    ask(
        this, host, PublishToQueues{request.batch, {queue}, 0, request.persistent, false, request.retention},
        [this, request, answer](const Published& published) {
          if (!published.unknown.empty()) return declare(request, answer);  // it has just gone: there will be another
          answer->deliver(published);
        },
        [answer](const caf::error&) { fail(QueueErrc::shutting_down, answer); });
  }

  static void fail(QueueErrc error, const Answer& answer) {
    Published failed;
    failed.error = error;
    answer->deliver(std::move(failed));
  }

  QueueServices& services_;
};

}  // namespace

DelayActor spawn_delays(QueueServices& services) {
  return spawn_on<Delays>(services.loop, services);
}

std::int64_t rounded_delay_ms(std::int64_t delay_ms) {
  delay_ms = std::clamp<std::int64_t>(delay_ms, 0, longest_delay_ms);
  std::int64_t step = 1;
  while (delay_ms / step >= 10000) step *= 10;
  return std::min((delay_ms + step - 1) / step * step, longest_delay_ms);
}

std::string delay_queue_prefix(QueueOwner owner, std::string_view space) {
  return std::string(owner == QueueOwner::amqp ? kAmqpDelayPrefix : kTopicDelayPrefix).append(space) + '\0';
}

std::string delay_queue_name(const DelayMessages& messages) {
  return delay_queue_prefix(messages.owner, messages.space) + messages.destination + '\0' +
         std::to_string(rounded_delay_ms(messages.delay_ms));
}

std::optional<DelayQueue> parse_delay_queue_name(std::string_view name) {
  if (!name.starts_with(kAmqpDelayPrefix) && !name.starts_with(kTopicDelayPrefix)) return std::nullopt;
  name.remove_prefix(name.find(':') + 1);
  const auto first = name.find('\0'), last = name.rfind('\0');
  if (first == last) return std::nullopt;
  return DelayQueue{name.substr(0, first), name.substr(first + 1, last - first - 1)};
}

}  // namespace braid
