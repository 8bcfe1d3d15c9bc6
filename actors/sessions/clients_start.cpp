// Braid, Apache-2.0.
//
// A single node lets clients in when the registries of all loops have opened their shards. So whatever is published
// from then on finds the sessions. In a cluster, the start of the cluster's services waits only for AMQP's bindings.
#include <algorithm>

#include "actors/log/health/node_health.hpp"
#include "actors/sessions/client_registry.hpp"
#include "cluster/shards/loans.hpp"
#include "runtime/log.hpp"

namespace braid::mqtt {

void Registry::follow_start() {
  const ShardLife& life = services_.shard_life;
  if (life.phase() != ShardLife::Phase::loading) {
    if (std::exchange(start_.is_reading, false)) services_.health->has_read("MQTT sessions");
    if (!life.is_here()) start_ = {};
    return;
  }
  if (std::exchange(start_.has_begun, true)) return;
  if (services_.is_starting_alone() && !std::exchange(start_.is_reading, true))
    services_.health->reads("MQTT sessions");
  start_.epoch = services_.service_host.epoch;
  for (const ShardId shard : services_.shard_lives.shards()) {
    // In a cluster, each leader reads its shard's names.
    if (shard.value < services_.state_shards || !services_.is_starting_alone()) continue;
    ++start_.unread_names;
    load_names(shard, [this, epoch = start_.epoch](const std::vector<std::uint64_t>& names) {
      if (start_.epoch != epoch) return;
      start_.names.insert(start_.names.end(), names.begin(), names.end());
      --start_.unread_names;
    });
  }
  start_timer_ = when([this] { return has_restored_all(); }, [this] { tell_restored(); });
}

bool Registry::has_restored_all() const {
  if (!services_.is_starting_alone()) return true;
  const auto is_done = [this](ShardId id) {
    return id.value >= services_.state_shards || (shards_[id.value] && shards_[id.value]->opened.is_open()) ||
           !services_.shard_lives.of(id).is_here();
  };
  return start_.unread_names == 0 && std::ranges::all_of(services_.shard_lives.shards(), is_done) &&
         services_.subscriber_shards->is_open(services_.common_shard());
}

void Registry::tell_restored() {
  if (!start_.has_begun || start_.has_told_restored) return;
  start_.has_told_restored = true;
  const SessionsRestored restored{start_.epoch, std::exchange(start_.names, {})};
  for (const auto& registry : services_.clients) send(registry, restored);
}

void Registry::restored(const SessionsRestored& told) {
  follow_start();
  if (told.epoch != start_.epoch) return;
  if (told.wills_are_out) {
    ++start_.registries_with_wills_out;
    for (const ShardRef& shard : shards_)
      if (shard) release_claimers(*shard);
    return;
  }
  services_.publish_names.know(told.names, services_.expiry_clock.now());
  if (++start_.registries_restored > services_.clients.size()) let_clients_come();  // and the node, for AMQP's bindings
}

void Registry::let_clients_come() {
  away_at_start_ = services_.lasting_sessions->away;
  started_at_ms_ = loop().now_ms();
  if (loop().index().value == 0) warn_if_sessions_exceed_budget();
  services_.shard_life.begin_serving();
  follow_start();
  tell_if_wills_are_out();
}

void Registry::warn_if_sessions_exceed_budget() {
  const bool is_exceeded = services_.budget.has_inherited_too_much();
  if (std::exchange(has_warned_of_budget_, is_exceeded) || !is_exceeded) return;
  log::warning(
      "mqtt",
      "stored sessions take {} bytes, over half of limits.memory_budget_bytes: all stay, and none may grow large",
      services_.budget.inherited_bytes());
}

void Registry::note_old_wills(Shard& shard) {
  if (shard.are_old_wills_out || !shard.knows_all_connections) return;
  if (!shard.due.empty() && shard.due.next_us() <= loop().now_us()) return;
  shard.are_old_wills_out = true;
  release_claimers(shard);
  tell_if_wills_are_out();
}

void Registry::tell_if_wills_are_out() {
  const auto has_wills = [](const ShardRef& it) { return it && it->holds_up_start && !it->are_old_wills_out; };
  if (!start_.has_told_restored || start_.has_told_wills_out || std::ranges::any_of(shards_, has_wills)) return;
  start_.has_told_wills_out = true;
  for (const auto& registry : services_.clients) send(registry, SessionsRestored{start_.epoch, {}, true});
}

bool Registry::awaits_old_wills(const Shard& shard) const {
  return !shard.are_old_wills_out ||
         (shard.holds_up_start && start_.registries_with_wills_out < services_.clients.size());
}

}  // namespace braid::mqtt
