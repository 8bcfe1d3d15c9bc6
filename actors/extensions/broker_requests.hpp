// Braid, Apache-2.0.
//
// Answers the requests of <braid/requests.hpp>. Each is a call of the admin API, which finds the partition, queue,
// group or session on whichever node leads it.
#pragma once

#include <braid/extension.hpp>
#include <functional>
#include <string_view>

namespace braid {

class ExtensionInstance;

using TakeReply = std::function<void(const ext::Status& status, std::string_view reply)>;

/// `done` runs once, in a later turn of the instance.
void ask_broker_actor(ExtensionInstance& instance, std::string_view name, std::string_view payload,
                      const TakeReply& done);

}  // namespace braid
