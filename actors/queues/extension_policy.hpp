// Braid, Apache-2.0.
//
// How extensions take part in the life of an AMQP queue: their policy for it, and its events (<braid/policies.hpp>).
#pragma once

#include <braid/policies.hpp>
#include <cstdint>
#include <span>
#include <string_view>

#include "actors/core/services.hpp"
#include "persistence/queue/queue.hpp"

namespace braid {

/// Returns how many of the messages, from the first on, the policy admits. `host_name` is the queue's.
std::uint32_t count_admitted(const LoopServices& services, std::string_view host_name, const Queue& queue,
                             std::span<const std::uint32_t> sizes);

/// Returns an empty function if no extension drops from this queue. It is valid for one pump.
Queue::DropPolicy find_drop_policy(const LoopServices& services, std::string_view host_name, const Queue& queue,
                                   Timestamp now);

void report_queue_event(const LoopServices& services, ext::ActorEvent::Kind kind, std::string_view host_name);

}  // namespace braid
