// Braid, Apache-2.0.
#include "model/usage/ledger.hpp"

#include <algorithm>

namespace braid::usage {
namespace {

std::optional<std::int64_t> find_limit(const LimitsByName& all, std::string_view name, Resource resource) {
  const auto limits = all.find(name);
  if (limits == all.end() || !limits->second.contains(resource)) return std::nullopt;
  return limits->second.at(resource);
}

bool has_disk_limit(const LimitsByName& all) {
  return std::ranges::any_of(all, [](const auto& each) { return each.second.contains(Resource::disk_bytes); });
}

}  // namespace

const AccountRef& Ledger::open_vhost(std::string_view name) {
  auto at = vhosts_.find(name);
  if (at == vhosts_.end()) at = vhosts_.emplace(name, std::make_shared<Account>(*this, false, std::string(name))).first;
  return at->second;
}

const AccountRef& Ledger::open_tenant(std::string_view name) {
  const AccountRef& account = open_vhost(name);
  if (account->is_tenant_.exchange(true)) return account;
  account->limits_version_ = 0;
  ++tenant_count_;
  return account;
}

/// It looks at more accounts than are added meanwhile, so that idle ones cannot pile up.
void Ledger::forget_some_idle_users() {
  constexpr int looked_at = 4;
  auto at = users_.lower_bound(next_to_forget_);
  for (int i = 0; i < looked_at && at != users_.end(); ++i)
    at = at->second.use_count() == 1 ? users_.erase(at) : std::next(at);
  next_to_forget_ = at == users_.end() ? "" : at->first;
}

OwnerRef Ledger::owner(std::string_view tenant, std::string_view user) {
  if (tenant.empty() && user.empty()) return nullptr;
  auto made = std::make_shared<Owner>();
  if (!user.empty()) made->key = std::string(tenant) + '/' + std::string(user);
  const std::lock_guard lock(mutex_);
  if (!tenant.empty()) made->tenant = open_tenant(tenant);
  if (user.empty()) return made;
  const auto [at, is_new] = users_.try_emplace(made->key);
  if (is_new) at->second = std::make_shared<Account>(*this, true, std::string(user));
  made->user = at->second;
  if (is_new) forget_some_idle_users();
  return made;
}

OwnerRef Ledger::owner_of(std::string_view key, std::string_view whole_name) {
  const std::size_t slash = key.find('/');
  OwnerRef stored = slash == std::string_view::npos ? nullptr : owner(key.substr(0, slash), key.substr(slash + 1));
  AccountRef tenant = stored && stored->tenant ? nullptr : tenant_of(whole_name);
  if (!tenant) return stored;
  return std::make_shared<Owner>(Owner{std::move(tenant), stored ? stored->user : nullptr, std::string(key)});
}

OwnerRef Ledger::owner_in_vhost(std::string_view vhost, const OwnerRef& creator) {
  if (creator && creator->tenant && creator->tenant->name() == vhost) return creator;
  auto made = std::make_shared<Owner>(creator ? *creator : Owner());
  const std::lock_guard lock(mutex_);
  made->tenant = open_vhost(vhost);
  return made;
}

AccountRef Ledger::tenant_of(std::string_view whole_name) {
  if (tenant_count() == 0) return nullptr;
  if (whole_name.starts_with('$')) whole_name.remove_prefix(1);
  const std::size_t dot = whole_name.find('.');
  if (dot == std::string_view::npos) return nullptr;
  const std::lock_guard lock(mutex_);
  const auto at = vhosts_.find(whole_name.substr(0, dot));
  return at != vhosts_.end() && at->second->is_tenant() ? at->second : nullptr;
}

void Ledger::add_tenant(std::string_view name) {
  const std::lock_guard lock(mutex_);
  open_tenant(name);
}

void Ledger::set_limits(LimitsByName of_tenants, LimitsByName of_users) {
  const std::lock_guard lock(mutex_);
  has_disk_quota_ = has_disk_limit(of_tenants) || has_disk_limit(of_users);
  tenant_limits_ = std::move(of_tenants);
  user_limits_ = std::move(of_users);
  for (const auto& [name, limits] : tenant_limits_)
    if (!name.empty()) open_vhost(name);
  ++version_;
}

void Ledger::set_share(std::int64_t percent) {
  const std::lock_guard lock(mutex_);
  if (percent_.exchange(percent) != percent) ++version_;
}

void Ledger::set_pool(Resource resource, std::int64_t size) {
  const std::lock_guard lock(mutex_);
  if (std::exchange(pools_.try_emplace(resource, kUnlimited).first->second, size) != size) ++version_;
}

std::int64_t Ledger::pool(Resource resource) {
  const std::lock_guard lock(mutex_);
  const auto found = pools_.find(resource);
  return found == pools_.end() ? kUnlimited : found->second;
}

std::int64_t Ledger::limit_of(const Account& account, Resource resource) const {
  const LimitsByName& quotas = account.is_user() ? user_limits_ : tenant_limits_;
  if (const auto own = find_limit(quotas, account.name(), resource)) return *own;
  if (!account.is_user() && !account.is_tenant()) return kUnlimited;
  if (const auto of_all = find_limit(quotas, "", resource)) return *of_all;
  if (account.is_user() || percent_ >= 100) return kUnlimited;
  if (resource == Resource::disk_bytes) return kShareOfDisk;
  const auto pool = pools_.find(resource);
  if (pool == pools_.end() || pool->second == kUnlimited) return kUnlimited;
  return std::max<std::int64_t>(pool->second / 100 * percent_ + pool->second % 100 * percent_ / 100, 1);
}

void Ledger::refresh(Account& account) {
  const std::lock_guard lock(mutex_);
  for (const ResourceInfo& each : kResources)
    account.limits_[index_of(each.resource)].store(limit_of(account, each.resource), std::memory_order_relaxed);
  account.limits_version_.store(version(), std::memory_order_release);
}

std::int64_t Ledger::share_of_disk(std::int64_t used) const {
  const std::int64_t free = free_disk_.load(std::memory_order_relaxed);
  return free == kUnlimited ? kUnlimited : (free + used) / 100 * percent_.load(std::memory_order_relaxed);
}

std::vector<AccountRef> Ledger::tenants() {
  std::vector<AccountRef> found;
  const std::lock_guard lock(mutex_);
  for (const auto& [name, account] : vhosts_)
    if (account->is_tenant() || tenant_limits_.contains(name)) found.push_back(account);
  return found;
}

std::vector<Owner> Ledger::users(std::string_view after, std::size_t most) {
  std::vector<Owner> found;
  const std::lock_guard lock(mutex_);
  for (auto at = users_.upper_bound(after); at != users_.end() && found.size() < most; ++at)
    found.push_back({nullptr, at->second, at->first});
  return found;
}

void NamedMetadata::add(std::string_view whole_name, std::int64_t bytes) {
  const AccountRef tenant = ledger_ && bytes != 0 ? ledger_->tenant_of(whole_name) : nullptr;
  if (!tenant) return;
  Charge& charge = by_tenant_[tenant.get()];
  if (!charge.owner())
    charge = Charge(std::make_shared<Owner>(Owner{tenant, nullptr, {}}), Resource::metadata_bytes, 0);
  // Some of it may be older than the tenant, and was never counted.
  charge.set(std::max<std::int64_t>(charge.amount() + bytes, 0));
}

std::optional<Excess> check_metadata(Ledger& ledger, std::string_view whole_name) {
  return Owner{ledger.tenant_of(whole_name), nullptr, {}}.check(Resource::metadata_bytes);
}

}  // namespace braid::usage
