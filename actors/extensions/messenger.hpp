// Braid, Apache-2.0.
//
// Carries a message from an instance, which is not durable, to an actor of its extension or of the broker.
#pragma once

#include <braid/actor_interface.hpp>

#include "actors/extensions/broker_requests.hpp"

namespace braid {

class ExtensionMessenger final : public ext::Broker::Messenger {
 public:
  explicit ExtensionMessenger(ExtensionInstance& instance) : instance_(instance) {}
  virtual ~ExtensionMessenger() = default;

  void ask(const ext::Addressed& question, std::int64_t deadline_ms, TakeReply done) override;

 private:
  void ask_own_actor(const ext::Addressed& question, const TakeReply& done);

  ExtensionInstance& instance_;
};

}  // namespace braid
