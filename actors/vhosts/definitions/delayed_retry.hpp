// Braid, Apache-2.0.
//
// Reads a queue's delayed retry from its arguments and its policy. The names are those of RabbitMQ 4.3.
#pragma once

#include <optional>
#include <string>
#include <string_view>

#include "actors/vhosts/definitions/policy.hpp"

namespace braid::amqp {

std::optional<RetryType> retry_type_of(std::string_view name);

/// Earlier releases stored these arguments unchecked, so an invalid value is ignored here.
DelayedRetry delayed_retry_of(const Table& arguments, const PolicyRules& rules);

/// For a new queue. Returns the name of the argument that is wrong, and a description of the problem.
std::optional<std::pair<std::string_view, std::string_view>> check_delayed_retry(const Table& arguments);

}  // namespace braid::amqp
