// Braid, Apache-2.0.
//
// Decides whether a change of a policy can delete messages. Only one policy applies to a queue, so adding or deleting
// one can also expose a queue to the limits of another. The broker's own code computes the limits before and after.
#pragma once

#include "actors/vhosts/definitions/policy.hpp"
#include "apps/braid/declarative/resource.hpp"

namespace braid::cli::declarative {

/// These are in amqp_kinds.cpp. They throw Invalid for what the broker would reject.
std::shared_ptr<const amqp::Policy> policy_of(const Resource& policy);
amqp::QueueDefinition definition_of(const Resource& queue);

/// As Kind::deletion_by.
std::string deletion_by_policy_change(const Outlook& outlook, const Change& change, std::span<const Change> earlier);

/// Returns which messages would be lost if nothing were bound to the exchange of this id, or an empty text.
std::string messages_routed_by(const Outlook& outlook, const std::string& exchange, std::span<const Change> earlier);

}  // namespace braid::cli::declarative
