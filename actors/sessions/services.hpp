// Braid, Apache-2.0.
//
// What keeps MQTT's sessions, and all that it stands on.
#pragma once

#include <map>

#include "actors/log/calls/reattachment.hpp"
#include "actors/log/interest/table.hpp"
#include "actors/routing/services.hpp"
#include "actors/sessions/clients.hpp"
#include "actors/sessions/remote/proxy.hpp"
#include "actors/sessions/shares/share_link.hpp"

namespace braid {

/// A shard whose sessions the registry has read and subscribed, so that connections may attach.
struct SessionShard {
  SessionShard(ShardEpochRef its_epoch, std::uint64_t its_life)
      : epoch(std::move(its_epoch)), life(its_life), reattachment(epoch->former_leader) {}

  const ShardEpochRef epoch;
  const std::uint64_t life;  ///< As in interest::ShardLoad.
  calls::Reattachment reattachment;
};

struct SessionServices : virtual RoutingServices {
  // Spelt out: GCC 12 copies the arguments of a constructor that is inherited from a virtual base.
  SessionServices(Loop& at, std::size_t count, const Settings& given, const RouteTable& table, MemoryBudget& memory)
      : RoutingServices(at, count, given, table, memory) {}

  std::vector<mqtt::ClientRegistry> clients;  ///< by loop
  std::vector<mqtt::SessionProxy> proxies;    ///< By loop. Each serves the clients of its loop's shards.
  mqtt::ShareLink share_link;
  std::map<ShardId, std::shared_ptr<SessionShard>> session_shards;  ///< Of this loop.
  Listeners<ShardId> session_shard_loaded;

  /// The newest life of a shard of this loop that connections can attach to, here or on another node.
  std::optional<interest::Destination> find_session_leader(ShardId shard) {
    const auto& leaders = cluster_interest.leaders();
    std::optional<interest::Destination> leader = leaders ? leaders->loaded[shard.value] : std::nullopt;
    const auto own = session_shards.find(shard);
    if (own == session_shards.end()) return leader;
    const interest::Destination here{NodeId{settings.node_id}, own->second->epoch->epoch, own->second->life};
    return !leader || leader->rank() < here.rank() ? here : leader;
  }
};

}  // namespace braid
