// Braid, Apache-2.0.
//
// What tenants and users use in the cluster. Each node applies the limits to its own counts, so the result has the
// highest count of any node.
#pragma once

#include <functional>
#include <map>
#include <string>
#include <vector>

#include "actors/admin/call/all_nodes.hpp"

namespace braid::calls {

struct ReadUsage {
  bool is_of_users = false;
  /// These two select a page of users.
  std::string after = {};
  std::uint64_t limit = 0;
};
struct AccountUsage {
  std::string name;
  std::vector<std::int64_t> used = {}, limits = {};  ///< In the order of usage::kResources.
  std::uint64_t refusals = 0;
};
struct UsageRead {
  std::map<std::string, AccountUsage> accounts = {};  ///< By the tenant's name, or by "TENANT/USER".
};
template <>
struct CallOf<ReadUsage> : CallTraits<Kind::read_usage, UsageRead> {};

}  // namespace braid::calls

namespace braid {

/// Answers the other nodes' calls that come to the loop of `services`.
void serve_usage(const std::vector<Services*>& all, Services& services);

/// A page of users may have more than `limit`, but only its first `limit` are complete.
void read_cluster_usage(AdminAgent& agent, const calls::ReadUsage& request,
                        const std::function<void(const calls::UsageRead&)>& done);

}  // namespace braid
