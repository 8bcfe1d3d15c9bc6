// Braid, Apache-2.0.
//
// The accounts of one node, and their limits. Any thread may use it. Finding an account takes a lock, so it is done
// when a client logs in or something is created, and never for each message.
//
// The limit of an account is its own quota, else the quota for all tenants or all users. A tenant without either may
// use a share of the pool that the resource comes from.
#pragma once

#include <map>
#include <mutex>
#include <vector>

#include "model/usage/owner.hpp"

namespace braid::usage {

using Limits = std::map<Resource, std::int64_t>;
/// The empty name stands for all who have no limit of their own.
using LimitsByName = std::map<std::string, Limits, std::less<>>;

class Ledger {
 public:
  /// Either name may be empty. Null if both are.
  OwnerRef owner(std::string_view tenant, std::string_view user);
  /// For a stored `Owner::key`, which may be empty. Without a tenant in it, the tenant is that of the whole name.
  OwnerRef owner_of(std::string_view key, std::string_view whole_name = {});
  /// The same user, with the account of a virtual host in place of the tenant's.
  OwnerRef owner_in_vhost(std::string_view vhost, const OwnerRef& creator);
  /// The known tenant that a name such as "red.orders" or "$red.app/7" belongs to, or null.
  AccountRef tenant_of(std::string_view whole_name);

  void add_tenant(std::string_view name);
  /// It only grows.
  std::size_t tenant_count() const { return tenant_count_.load(std::memory_order_relaxed); }
  /// Whether any account can have a limit on its disk space.
  bool limits_disk() const { return tenant_count() != 0 || has_disk_quota_.load(std::memory_order_relaxed); }

  void set_limits(LimitsByName of_tenants, LimitsByName of_users);
  /// `percent` is a tenant's share of each pool. With 100 there are no default limits.
  void set_share(std::int64_t percent);
  void set_pool(Resource resource, std::int64_t size);
  std::int64_t pool(Resource resource);
  /// What all tenants and all others have together. It is counted only for the pools that no other part sums up.
  std::atomic<std::int64_t>& total(Resource resource) { return totals_[index_of(resource)]; }
  /// The disk is shared with other programs, so its pool is the free space plus what the tenant already has.
  void set_free_disk(std::int64_t bytes) { free_disk_.store(bytes, std::memory_order_relaxed); }

  /// The tenants, and the virtual hosts that have a limit.
  std::vector<AccountRef> tenants();
  /// At most `most` of the users after the one whose key is `after`, in the order of their keys.
  std::vector<Owner> users(std::string_view after, std::size_t most);

 private:
  friend class Account;
  using Accounts = std::map<std::string, AccountRef, std::less<>>;
  /// In place of a limit that `share_of_disk` computes.
  static constexpr std::int64_t kShareOfDisk = -1;

  std::uint64_t version() const { return version_.load(std::memory_order_relaxed); }
  void refresh(Account& account);
  std::int64_t share_of_disk(std::int64_t used) const;
  // These need the lock.
  std::int64_t limit_of(const Account& account, Resource resource) const;
  const AccountRef& open_vhost(std::string_view name);
  const AccountRef& open_tenant(std::string_view name);
  void forget_some_idle_users();

  std::mutex mutex_;
  Accounts vhosts_, users_;
  std::string next_to_forget_;
  LimitsByName tenant_limits_, user_limits_;
  Limits pools_;
  std::array<std::atomic<std::int64_t>, kResources.size()> totals_{};
  std::atomic<std::int64_t> percent_{100}, free_disk_{kUnlimited};
  std::atomic<std::uint64_t> version_{1};
  std::atomic<std::size_t> tenant_count_{0};
  std::atomic<bool> has_disk_quota_{false};
};

/// Metadata that has no owner but a name, such as a group's offsets. It is counted for the tenant of that name, until
/// this is destroyed. One thread at a time may use it.
class NamedMetadata {
 public:
  /// Without a ledger nothing is counted.
  explicit NamedMetadata(Ledger* ledger = nullptr) : ledger_(ledger) {}
  void add(std::string_view whole_name, std::int64_t bytes);

 private:
  Ledger* ledger_;
  std::map<const Account*, Charge> by_tenant_;
};

/// Whether the tenant of that name, if it has one, may keep more metadata.
std::optional<Excess> check_metadata(Ledger& ledger, std::string_view whole_name);

}  // namespace braid::usage
