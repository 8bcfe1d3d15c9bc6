// Braid, Apache-2.0.
//
// Runs the function of Shard::follow on the records of one partition. If the function throws, the shard's instance
// ends, which rolls the transaction back. The next instance finds the failure in ShardFailures.
#pragma once

#include <braid/extension.hpp>
#include <functional>
#include <memory>
#include <string>

#include "actors/extensions/partition_handler.hpp"

namespace braid {

class ExtensionInstance;

using FollowFunction = std::function<void(const ext::Record&, ext::Transaction&)>;

std::unique_ptr<PartitionHandler> make_supervised_follower(ExtensionInstance& instance,
                                                           std::shared_ptr<const FollowFunction> each,
                                                           const std::string& partition_name);

}  // namespace braid
