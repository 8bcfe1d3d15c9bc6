// Braid, Apache-2.0.
//
// Finds the MQTT subscriptions of all nodes that match a topic name.
#pragma once

#include <functional>
#include <map>
#include <string>
#include <vector>

#include "actors/admin/call/all_nodes.hpp"
#include "actors/routing/interface.hpp"

namespace braid::calls {

struct MatchSubscribers {
  std::string topic;
  std::uint32_t limit = 0;  ///< For each router.
};
template <>
struct CallOf<MatchSubscribers> : CallTraits<Kind::match_subscribers, SubscribersListed> {};

/// Routers know clients only by their numbers. The leader of a client's shard knows its identifier.
struct IdentifyClients {
  std::vector<std::uint64_t> numbers;  ///< In ascending order.
  std::string topic = {};              ///< The whole name of the message.
};
struct ClientsIdentified {
  std::vector<std::string> client_ids = {};
  std::map<std::uint64_t, std::string> denials = {};  ///< Why a connection of this node would not get it, by number.
};
template <>
struct CallOf<IdentifyClients> : CallTraits<Kind::identify_clients, ClientsIdentified> {};

}  // namespace braid::calls

namespace braid {

struct Subscribers {
  SubscribersListed listed;
  std::map<std::uint64_t, std::string> client_ids;  ///< By number. The broker's own subscribers have none.
  std::map<std::uint64_t, std::string> denials;
};

/// Answers the other nodes' calls that come to the loop of `services`.
void serve_subscribers(const std::vector<Services*>& all, Services& services);

void find_subscribers(AdminAgent& agent, const calls::MatchSubscribers& request,
                      const std::function<void(const Subscribers&)>& done);

}  // namespace braid
