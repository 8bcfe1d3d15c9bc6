// Braid, Apache-2.0.
#include "actors/admin/usage/cluster_usage.hpp"

#include "model/usage/ledger.hpp"

namespace braid {
namespace {

calls::AccountUsage usage_of(usage::Account& account) {
  calls::AccountUsage found{.name = account.name(), .refusals = account.refusals()};
  for (const usage::ResourceInfo& each : usage::kResources) {
    found.used.push_back(account.used(each.resource));
    found.limits.push_back(account.limit(each.resource));
  }
  return found;
}

void read_here(AdminAgent& agent, const calls::ReadUsage& request, const TakeReply<calls::ReadUsage>& done) {
  calls::UsageRead read;
  if (request.is_of_users) {
    for (const usage::Owner& each : agent.services.usage->users(request.after, request.limit))
      read.accounts[each.key] = usage_of(*each.user);
  } else {
    for (const usage::AccountRef& each : agent.services.usage->tenants()) read.accounts[each->name()] = usage_of(*each);
  }
  done(read);
}

/// Default limits depend on a node's resources, so each count keeps the limit of the node that has it.
void merge(calls::UsageRead& all, const calls::UsageRead& more) {
  for (const auto& [key, its] : more.accounts) {
    if (its.used.size() != usage::kResources.size() || its.limits.size() != its.used.size()) continue;
    const auto [at, is_new] = all.accounts.try_emplace(key, its);
    if (is_new) continue;
    calls::AccountUsage& known = at->second;
    known.refusals += its.refusals;
    for (std::size_t i = 0; i < its.used.size(); ++i) {
      if (its.used[i] <= known.used[i]) continue;
      known.used[i] = its.used[i];
      known.limits[i] = its.limits[i];
    }
  }
}

}  // namespace

void serve_usage(const std::vector<Services*>& all, Services& services) {
  serve_with_agent<calls::ReadUsage>(all, services, read_here);
}

void read_cluster_usage(AdminAgent& agent, const calls::ReadUsage& request,
                        const std::function<void(const calls::UsageRead&)>& done) {
  const auto all = std::make_shared<calls::UsageRead>();
  ask_all_nodes(
      agent, request, read_here, [all](NodeId, const calls::UsageRead& its) { merge(*all, its); },
      [all, done] { done(*all); });
}

}  // namespace braid
