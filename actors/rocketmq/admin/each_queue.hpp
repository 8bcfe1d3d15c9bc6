// Braid, Apache-2.0.
//
// Work for each of many queues, of which a few are under way at a time.
#pragma once

#include "actors/rocketmq/handlers.hpp"

namespace braid::rocketmq {

using QueueDone = std::function<void(std::optional<Refusal>)>;

/// Calls `work(index, done)` for each index below `count`, and then `finish`. The first refusal answers the call
/// instead.
void for_each_queue(Session& session, const Call& call, std::size_t count,
                    std::function<void(std::size_t, QueueDone)> work, std::function<void()> finish);

std::vector<OpenQueue> queues_of(const std::string& name, const kafka::OpenTopic& topic);

/// RocketMQ writes a map from queues as JSON whose keys are objects.
std::string offset_table(const std::vector<OpenQueue>& queues, const std::vector<Json>& values);

}  // namespace braid::rocketmq
