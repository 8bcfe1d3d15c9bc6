// Braid, Apache-2.0.
//
// The resources of a node that all tenants share. The table in pools.cpp gives each its size, the quota that is a
// tenant's share of it, its metric and its health problem.
#pragma once

#include <cstdint>
#include <string_view>
#include <vector>

#include "model/usage/owner.hpp"

namespace braid {

struct LogServices;
struct LoopMetrics;

/// In the order of the table.
enum class SharedPool : std::uint8_t {
  connections,
  offline_sessions,
  retained_messages,
  retained_bytes,
  session_bytes,
  metadata_bytes,
  stream_index_bytes,
  rocketmq_member_bytes,
  rocketmq_transaction_bytes,
  actor_state_bytes,
};

struct PoolLevel {
  std::string_view name;
  std::uint64_t used = 0, size = 0;  ///< The size is 0 if there is no limit.
};

/// Returns 0 if there is no limit. For `actor_state_bytes` it is the size for one shard.
std::uint64_t pool_size(const LogServices& services, SharedPool pool);
/// `all` is the sum over the node's loops. The result is in the order of `SharedPool`.
std::vector<PoolLevel> pool_levels(const LogServices& services, const LoopMetrics& all);
/// Lets the tenants' shares follow the settings.
void update_pool_shares(const LogServices& services);
/// Makes a health problem of each pool that is used up.
void check_pools(const LogServices& services, const LoopMetrics& all);
/// Makes a health problem of a pool that has just refused something.
void report_full_pool(const LogServices& services, SharedPool pool);

/// An amount that counts against a pool, and against the share of a tenant, until this is destroyed.
class PoolCharge {
 public:
  /// The tenant is that of the name, such as "red.orders". `services` must be there whenever `fits` is called.
  PoolCharge(const LogServices& services, SharedPool pool, std::string_view whole_name);
  PoolCharge(PoolCharge&& other) noexcept;
  PoolCharge& operator=(PoolCharge&&) = delete;
  ~PoolCharge() { set(0); }

  /// Returns whether `more` fits into that percentage of both limits. Otherwise it counts and reports the refusal.
  bool fits(std::int64_t more, std::int64_t percent = 100) const;
  void set(std::uint64_t amount);
  std::int64_t amount() const { return amount_; }

 private:
  const LogServices& services_;
  const SharedPool pool_;
  const usage::Resource resource_;
  const std::shared_ptr<usage::Ledger> ledger_;
  const usage::AccountRef tenant_;
  std::int64_t amount_ = 0;
};

}  // namespace braid
