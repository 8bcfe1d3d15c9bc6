// Braid, Apache-2.0.
#include "actors/log/pools.hpp"

#include <cassert>

#include "actors/log/health/node_health.hpp"
#include "actors/log/services.hpp"
#include "model/usage/ledger.hpp"
#include "persistence/catalog/room.hpp"

namespace braid {
namespace {

using usage::Resource;

struct PoolDeclaration {
  std::string_view name;
  std::optional<Resource> share;  ///< Extensions belong to no tenant, so their state has none.
  std::uint64_t (*size)(const LogServices&);
  std::uint64_t (*used)(const LogServices&, const LoopMetrics&);
  std::string_view setting;  ///< It makes the pool larger. Without one, the pool grows when memory is free.
};

template <std::uint64_t divisor>
std::uint64_t part_of_budget(const LogServices& services) {
  return services.budget.limit_bytes() / divisor;
}

template <std::uint64_t LoopMetrics::*gauge>
std::uint64_t measured(const LogServices&, const LoopMetrics& all) {
  return all.*gauge;
}

template <Resource resource>
std::uint64_t charged(const LogServices& services, const LoopMetrics&) {
  return static_cast<std::uint64_t>(services.usage->total(resource).load(std::memory_order_relaxed));
}

/// The limit on open files may have lowered the setting, so the node has told the ledger.
std::uint64_t max_connections(const LogServices& services) {
  const std::int64_t size = services.usage->pool(Resource::connections);
  return size == usage::kUnlimited ? 0 : static_cast<std::uint64_t>(size);
}

constexpr std::string_view kBudgetSetting = "limits.memory_budget_bytes";

/// The parts of the budget are explained in runtime/memory_budget.hpp.
constexpr PoolDeclaration kPools[] = {
    {"connections", Resource::connections, max_connections, measured<&LoopMetrics::connections>,
     "limits.max_connections"},
    {"offline_sessions", Resource::sessions,
     [](const LogServices& it) -> std::uint64_t { return it.settings.mqtt_protocol.max_offline_sessions; },
     measured<&LoopMetrics::mqtt_away>, "mqtt.max_offline_sessions"},
    {"retained_messages", Resource::retained_messages,
     [](const LogServices& it) -> std::uint64_t { return it.settings.mqtt_protocol.max_retained_messages; },
     [](const LogServices&, const LoopMetrics& all) { return all.mqtt_retained - all.mqtt_retained_own; },
     "mqtt.max_retained_messages"},
    {"retained_bytes", Resource::retained_bytes,
     [](const LogServices& it) -> std::uint64_t { return it.settings.mqtt_protocol.max_retained_bytes; },
     measured<&LoopMetrics::mqtt_retained_bytes>, "mqtt.max_retained_bytes"},
    {"session_bytes",
     Resource::session_bytes,
     [](const LogServices& it) { return 3 * part_of_budget<16>(it); },
     [](const LogServices& it, const LoopMetrics&) { return it.budget.kept_bytes(); },
     {}},
    {"metadata_bytes", Resource::metadata_bytes,
     [](const LogServices& it) -> std::uint64_t {
       return it.is_replicated() ? room_in_catalog(it.budget.limit_bytes()) : part_of_budget<4>(it);
     },
     [](const LogServices& it, const LoopMetrics&) { return it.budget.defined_bytes(); }, kBudgetSetting},
    {"stream_index_bytes", Resource::stream_index_bytes,
     [](const LogServices& it) -> std::uint64_t {
       return it.settings.streams.max_index_bytes != 0 ? it.settings.streams.max_index_bytes : part_of_budget<4>(it);
     },
     charged<Resource::stream_index_bytes>, "streams.max_index_size"},
    {"rocketmq_member_bytes", Resource::rocketmq_member_bytes, part_of_budget<16>,
     charged<Resource::rocketmq_member_bytes>, kBudgetSetting},
    // All of a group's transactions are in one shard's state, a fifth of which is kept for locks.
    {"rocketmq_transaction_bytes", Resource::rocketmq_transaction_bytes, part_of_budget<20>,
     charged<Resource::rocketmq_transaction_bytes>, kBudgetSetting},
    {"actor_state_bytes", std::nullopt, part_of_budget<16>, measured<&LoopMetrics::shard_state_bytes>, kBudgetSetting},
};
static_assert(std::size(kPools) == static_cast<std::size_t>(SharedPool::actor_state_bytes) + 1);

const PoolDeclaration& declaration_of(SharedPool pool) {
  return kPools[static_cast<std::size_t>(pool)];
}

Resource share_of(SharedPool pool) {
  const std::optional<Resource> share = declaration_of(pool).share;
  assert(share && "only a pool that tenants have shares of is charged");
  return share.value_or(Resource::metadata_bytes);
}

}  // namespace

std::uint64_t pool_size(const LogServices& services, SharedPool pool) {
  return declaration_of(pool).size(services);
}

std::vector<PoolLevel> pool_levels(const LogServices& services, const LoopMetrics& all) {
  std::vector<PoolLevel> levels;
  for (const PoolDeclaration& each : kPools)
    levels.push_back({each.name, each.used(services, all), each.size(services)});
  levels[static_cast<std::size_t>(SharedPool::actor_state_bytes)].size *= all.state_shards;
  return levels;
}

void update_pool_shares(const LogServices& services) {
  for (const PoolDeclaration& each : kPools)
    if (const auto size = static_cast<std::int64_t>(each.size(services)); each.share)
      services.usage->set_pool(*each.share, size == 0 ? usage::kUnlimited : size);
}

void check_pools(const LogServices& services, const LoopMetrics& all) {
  const std::vector<PoolLevel> levels = pool_levels(services, all);
  for (std::size_t i = 0; i < levels.size(); ++i)
    if (levels[i].size != 0 && levels[i].used >= levels[i].size && !kPools[i].setting.empty())
      report_full_pool(services, static_cast<SharedPool>(i));
}

void report_full_pool(const LogServices& services, SharedPool pool) {
  const std::string name(declaration_of(pool).name);
  services.health->report_for_a_while(
      "pools", name, "the pool " + name + " is full: raise " + std::string(declaration_of(pool).setting),
      services.loop.now_ms());
}

PoolCharge::PoolCharge(const LogServices& services, SharedPool pool, std::string_view whole_name)
    : services_(services),
      pool_(pool),
      resource_(share_of(pool)),
      ledger_(services.usage),
      tenant_(ledger_->tenant_of(whole_name)) {}

PoolCharge::PoolCharge(PoolCharge&& other) noexcept
    : services_(other.services_),
      pool_(other.pool_),
      resource_(other.resource_),
      ledger_(other.ledger_),
      tenant_(other.tenant_),
      amount_(std::exchange(other.amount_, 0)) {}

bool PoolCharge::fits(std::int64_t more, std::int64_t percent) const {
  const auto exceeds = [more, percent](std::int64_t used, std::int64_t limit) {
    return limit < usage::kUnlimited / percent && used + more > limit * percent / 100;
  };
  if (tenant_ && exceeds(tenant_->used(resource_), tenant_->limit(resource_))) {
    tenant_->note_refusal();
    return false;
  }
  const auto size = static_cast<std::int64_t>(pool_size(services_, pool_));
  if (!exceeds(ledger_->total(resource_).load(std::memory_order_relaxed), size)) return true;
  report_full_pool(services_, pool_);
  return false;
}

void PoolCharge::set(std::uint64_t amount) {
  const auto wanted = static_cast<std::int64_t>(amount);
  const std::int64_t more = wanted - std::exchange(amount_, wanted);
  ledger_->total(resource_).fetch_add(more, std::memory_order_relaxed);
  if (tenant_) tenant_->add(resource_, more);
}

}  // namespace braid
