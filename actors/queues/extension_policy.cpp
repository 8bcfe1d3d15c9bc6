// Braid, Apache-2.0.
#include "actors/queues/extension_policy.hpp"

#include <algorithm>

#include "actors/hooks/hooks.hpp"
#include "actors/queues/amqp_names.hpp"

namespace braid {
namespace {

/// Returns nothing for the broker's own queues, such as the one between amq.topic and MQTT.
std::optional<amqp::QueueName> find_client_queue(std::string_view host_name) {
  const auto name = amqp::parse_host_name(host_name);
  return name && (!name->queue.starts_with("amq.") || name->queue.starts_with("amq.gen-")) ? name : std::nullopt;
}

const Hooks::QueuePolicy* find_queue_policy(const LoopServices& services, std::string_view host_name) {
  if (!services.hooks || services.hooks->queue_policies.empty()) return nullptr;
  const auto name = find_client_queue(host_name);
  for (const Hooks::QueuePolicy& each : services.hooks->queue_policies)
    if (name && name->queue.starts_with(each.policy.prefix)) return &each;
  return nullptr;
}

ext::QueueView view_of(std::string_view host_name, const Queue& queue) {
  const amqp::QueueName name = amqp::parse_host_name(host_name).value_or(amqp::QueueName{});
  return {name.vhost, name.queue, queue.ready(), queue.bytes(), queue.held(), queue.consumers()};
}

}  // namespace

std::uint32_t count_admitted(const LoopServices& services, std::string_view host_name, const Queue& queue,
                             std::span<const std::uint32_t> sizes) {
  const Hooks::QueuePolicy* found = find_queue_policy(services, host_name);
  if (!found || !found->policy.admit) return static_cast<std::uint32_t>(sizes.size());
  ext::QueueView view = view_of(host_name, queue);
  view.ready += queue.expected();
  view.ready_bytes += queue.expected_bytes();
  std::uint32_t admitted = 0;
  for (const std::uint32_t bytes : sizes) {
    bool admits = !found->owner->code().fails_closed;
    found->owner->call(services.loop, [&] { admits = found->policy.admit(view, bytes); });
    if (!admits) break;
    ++admitted;
    ++view.ready;
    view.ready_bytes += bytes;
  }
  found->owner->refused += sizes.size() - admitted;
  return admitted;
}

Queue::DropPolicy find_drop_policy(const LoopServices& services, std::string_view host_name, const Queue& queue,
                                   Timestamp now) {
  const Hooks::QueuePolicy* found = find_queue_policy(services, host_name);
  if (!found || !found->policy.drop) return {};
  return [&services, &queue, found, host_name, now](const MessageReader::Message& message) {
    const ext::QueueHead head{std::max<std::int64_t>(now.value - message.arrived.value, 0), message.bytes};
    bool drops = false;
    found->owner->call(services.loop, [&] { drops = found->policy.drop(view_of(host_name, queue), head); });
    if (drops) ++found->owner->dropped;
    return drops;
  };
}

void report_queue_event(const LoopServices& services, ext::ActorEvent::Kind kind, std::string_view host_name) {
  if (!services.hooks) return;
  if (const auto name = find_client_queue(host_name)) services.hooks->tell_observers({kind, name->queue, name->vhost});
}

}  // namespace braid
