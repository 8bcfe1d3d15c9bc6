// Braid, Apache-2.0.
//
// In a cluster, a client of an extension's protocol joins shared subscriptions as a clean MQTT session does: it claims
// a client identifier of its own at a proxy (actors/sessions/remote/). The proxy keeps it in its groups while
// leaders change.
#pragma once

#include <functional>
#include <string>
#include <utility>
#include <vector>

#include "actors/routing/interface.hpp"
#include "actors/sessions/remote/proxy.hpp"
#include "runtime/pinned.hpp"

namespace braid {

class ExtensionAgent;

class SharedMember {
 public:
  /// Call all functions in the agent's context, because the proxy knows its sessions by the senders of messages.
  explicit SharedMember(ExtensionAgent& agent);

  /// `done` gets false if the subscription has failed.
  void join(Subscribe request, std::function<void(bool)> done);
  void leave(const Bytes& filter);
  /// Leaves all groups, and gives up the client identifier. The next `join` claims it again.
  void release();

 private:
  void claim();
  /// The proxy takes no other request until the claim is granted.
  void when_claimed(std::function<void()> work);

  ExtensionAgent& agent_;
  const std::string client_id_;
  const mqtt::SessionProxy proxy_;
  bool is_claimed_ = false;
  std::uint64_t releases_ = 0;  ///< The answer to a claim from before the last release is ignored.
  std::vector<std::function<void()>> waiting_;
  Timer retry_;
};

}  // namespace braid
