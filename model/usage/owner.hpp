// Braid, Apache-2.0.
//
// Whom something is counted for. Whoever keeps a thing holds a Charge for it, on any thread, so the totals are sums
// that need no messages between actors. Two threads that check a limit at the same moment may both pass it.
#pragma once

#include <atomic>
#include <memory>
#include <string>
#include <utility>

#include "model/usage/resource.hpp"

namespace braid::usage {

class Ledger;

/// What one user, tenant or virtual host uses. A tenant and its virtual host have the same account.
class Account {
 public:
  Account(Ledger& ledger, bool is_user, std::string name)
      : ledger_(ledger), is_user_(is_user), name_(std::move(name)) {}

  const std::string& name() const { return name_; }
  bool is_user() const { return is_user_; }
  bool is_tenant() const { return is_tenant_.load(std::memory_order_relaxed); }
  std::int64_t used(Resource resource) const { return used_[index_of(resource)].load(std::memory_order_relaxed); }
  void add(Resource resource, std::int64_t amount) {
    if (amount != 0) used_[index_of(resource)].fetch_add(amount, std::memory_order_relaxed);
  }
  /// The ledger must still exist.
  std::int64_t limit(Resource resource);
  void note_refusal() { refusals_.fetch_add(1, std::memory_order_relaxed); }
  std::uint64_t refusals() const { return refusals_.load(std::memory_order_relaxed); }

 private:
  friend class Ledger;
  using Amounts = std::array<std::atomic<std::int64_t>, kResources.size()>;

  Ledger& ledger_;
  const bool is_user_;
  std::atomic<bool> is_tenant_{false};
  const std::string name_;
  std::atomic<std::uint64_t> limits_version_{0}, refusals_{0};
  Amounts used_{}, limits_{};
};
using AccountRef = std::shared_ptr<Account>;

/// The limit that a request would exceed.
struct Excess {
  AccountRef account;
  Resource resource;
  std::int64_t limit = 0;
  /// For example: "the tenant 'red' has reached its limit max_queues (100)".
  std::string text() const;
};

struct Owner {
  AccountRef tenant, user;  ///< Either may be null.
  /// "TENANT/USER", for storing it. Empty if there is no user.
  std::string key;

  void add(Resource resource, std::int64_t amount) const {
    if (tenant) tenant->add(resource, amount);
    if (user) user->add(resource, amount);
  }
  /// Counts a refusal if `more` does not fit. Whatever does not grow always fits, since limits may have been lowered.
  std::optional<Excess> check(Resource resource, std::int64_t more = 1) const;
};
using OwnerRef = std::shared_ptr<const Owner>;

/// Everything fits if there is no owner.
inline std::optional<Excess> check(const OwnerRef& owner, Resource resource, std::int64_t more = 1) {
  return owner ? owner->check(resource, more) : std::nullopt;
}

/// An amount that is counted for an owner until this is destroyed.
class Charge {
 public:
  Charge() = default;
  Charge(OwnerRef owner, Resource resource, std::int64_t amount = 1) : owner_(std::move(owner)), resource_(resource) {
    set(amount);
  }
  Charge(Charge&& other) noexcept { *this = std::move(other); }
  Charge& operator=(Charge&& other) noexcept {
    set(0);
    owner_ = std::move(other.owner_);
    resource_ = other.resource_;
    amount_ = std::exchange(other.amount_, 0);
    return *this;
  }
  ~Charge() { set(0); }

  void set(std::int64_t amount) {
    if (owner_) owner_->add(resource_, amount - amount_);
    amount_ = amount;
  }
  std::int64_t amount() const { return amount_; }
  const OwnerRef& owner() const { return owner_; }
  /// Whether it may become `amount`.
  std::optional<Excess> check(std::int64_t amount) const { return usage::check(owner_, resource_, amount - amount_); }

 private:
  OwnerRef owner_;
  std::int64_t amount_ = 0;
  Resource resource_ = Resource::connections;
};

}  // namespace braid::usage
