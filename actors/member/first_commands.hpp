// Braid, Apache-2.0.
//
// What a start puts into the catalog, alone or in a cluster.
#pragma once

#include "cluster/nodes/roster.hpp"
#include "persistence/catalog/cluster_settings.hpp"
#include "persistence/catalog/commands.hpp"
#include "persistence/catalog/state.hpp"
#include "runtime/loop.hpp"
#include "security/accounts.hpp"

namespace braid::member {

TopicId random_topic_id(Loop& loop);

/// Returns how many of all shards hold the broker's own state. Clients' topics get the other half.
constexpr std::uint32_t state_shards_of(std::uint32_t shards) {
  return (shards + 1) / 2;
}

/// Of leaders that begin with that command of the catalog. Past the largest epoch it stands still, and clients don't
/// notice any more.
constexpr LeaderEpoch epoch_of_index(std::uint64_t index) {
  return LeaderEpoch{static_cast<std::int32_t>(std::min<std::uint64_t>(index, INT32_MAX))};
}

/// The broker's own topics. Those that are there are refused one by one, and the catalog's index moves all the same,
/// which makes each start a new epoch.
Bytes create_own_topics(const Settings& settings, std::uint32_t state_shards, Loop& loop);
/// Of a cluster, before any of its nodes opens a port: a topic that comes sooner lies among them.
Bytes create_own_topics(const Settings& settings, const CatalogState& state, Loop& loop);

/// Gives the cluster this node's value of each shared setting that it has none for. Empty if there is none.
Bytes share_settings(const Settings& own, const SharedSettings& shared);

/// A user who is to be an administrator, whatever was there under that name.
struct Administrator {
  std::string name;
  security::User user;
  std::string random_password{};  ///< to be shown once; empty if somebody chose it
  bool requires_login = false;    ///< See Accounts::has_required_login.

  static Administrator with(std::string name, const std::string& password, const Settings& settings);
  /// The one that a start with these settings makes, if it has to.
  static std::optional<Administrator> first(const Settings& settings, const security::Accounts& accounts);

  bool is_in(const security::Accounts& accounts) const;
  /// The error is a sentence about the name.
  Result<Bytes, std::string> command(const security::Accounts& accounts) const;
};

}  // namespace braid::member
