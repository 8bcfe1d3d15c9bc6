// Braid, Apache-2.0.
#include "model/usage/owner.hpp"

#include "model/usage/ledger.hpp"

namespace braid::usage {

std::int64_t Account::limit(Resource resource) {
  if (limits_version_.load(std::memory_order_acquire) != ledger_.version()) ledger_.refresh(*this);
  const std::int64_t limit = limits_[index_of(resource)].load(std::memory_order_relaxed);
  return limit == Ledger::kShareOfDisk ? ledger_.share_of_disk(used(resource)) : limit;
}

std::string Excess::text() const {
  const char* const kind = account->is_user() ? "user" : account->is_tenant() ? "tenant" : "vhost";
  return std::string("the ") + kind + " '" + account->name() + "' has reached its limit " +
         std::string(info_of(resource).quota) + " (" + std::to_string(limit) + ")";
}

std::optional<Excess> Owner::check(Resource resource, std::int64_t more) const {
  if (more <= 0) return std::nullopt;
  for (const AccountRef* each : {&user, &tenant}) {
    if (!*each) continue;
    const std::int64_t limit = (*each)->limit(resource);
    if (more <= limit - (*each)->used(resource)) continue;
    (*each)->note_refusal();
    return Excess{*each, resource, limit};
  }
  return std::nullopt;
}

}  // namespace braid::usage
