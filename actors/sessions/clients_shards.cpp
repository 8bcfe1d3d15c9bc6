// Braid, Apache-2.0.
//
// Sessions and wills pin their shard at the data node (actors/log/lending.hpp). So a shard that another node leads has
// none, and the registry loads it only when a client is to store one there.
#include <algorithm>

#include "actors/sessions/client_registry.hpp"
#include "cluster/shards/loans.hpp"
#include "model/internal_topics.hpp"
#include "runtime/log.hpp"

namespace braid::mqtt {

void Registry::adopt_shards() {
  const auto topic = services_.directory.find(kSessionsTopic);
  shards_.resize(topic ? topic->partitions.size() : 0);
  for (std::size_t i = 0; i < shards_.size(); ++i) {
    const auto& placement = topic->partitions[i];
    if (!services_.has(placement.shard)) continue;
    auto& shard = shards_.at(placement.shard.value);
    shard = std::make_unique<Shard>();
    shard->id = placement.shard;
    shard->partition = placement.id;
    shard->holds_up_start = true;
    ++reading_;
  }
  look_at_awaited_shards();
  services_.shard_lives.watch(guard([this](ShardId id) { follow_shard(id); }), services_.shard_life.epoch());
  services_.lending.has_bound_state = [this](ShardId id) {
    return id.value < shards_.size() && shards_[id.value] && has_stored_state(*shards_[id.value]);
  };
}

bool Registry::begin_loading(Shard& shard) {
  const ShardLife& life = services_.shard_lives.of(shard.id);
  if (!life.is_here() || !life.leadership()->is_of_data_node || life.leadership()->has_ended()) return false;
  shard.epoch = life.leadership();
  load(shard);
  return true;
}

void Registry::end_loading(Shard& shard) {
  if (std::exchange(shard.holds_up_start, false)) return read_one();
  if (!restoring_.empty() && missing_ == 0) subscribe_some();
}

void Registry::follow_shard(ShardId id) {
  Shard* const shard = id.value < shards_.size() ? shards_[id.value].get() : nullptr;
  if (!shard || !shard->epoch || !shard->epoch->has_ended()) return;
  if (shard->is_loaded && has_stored_state(*shard)) {
    log::error("mqtt", "shard {} has moved although it has sessions", id.value);
    return quit(caf::make_error(caf::exit_reason::unhandled_exception));
  }
  shard->epoch = nullptr;
  shard->retry = {};
  shard->loading.clear();
  shard->log.reset();
  shard->is_loaded = false;
  look_at_shards_later();
}

bool Registry::pin(Shard& shard) {
  if (!services_.lending.pin(shard.id)) return false;
  if (!shard.epoch) begin_loading(shard);
  return shard.is_loaded && !shard.epoch->has_ended();
}

void Registry::await_shard(Shard& shard, Entry& entry) {
  if (!std::exchange(entry.second.presence->is_in_line, true)) shard.claimers.push_back(entry.first);
  look_at_shards_later();
}

void Registry::look_at_shards_later() {
  if (!shard_timer_.running()) shard_timer_ = after(Lending::kAskAgainMs, [this] { look_at_awaited_shards(); });
}

void Registry::look_at_awaited_shards() {
  bool has_claimers = false;
  for (const auto& shard : shards_) {
    if (shard && shard->holds_up_start && !shard->epoch && !begin_loading(*shard))
      services_.loans->of(shard->id).borrower ? end_loading(*shard) : look_at_shards_later();
    if (!shard || shard->claimers.empty()) continue;
    if (!pin(*shard)) {
      look_at_shards_later();
      continue;
    }
    for (std::string& client_id : std::exchange(shard->claimers, {})) waiting_.push_back(std::move(client_id));
    has_claimers = true;
  }
  if (has_claimers) let_in();
}

bool Registry::has_stored_state(const Shard& shard) {
  if (!shard.epoch) return false;
  if (!shard.is_loaded || !shard.draining.empty() || shard.gathered.bytes != 0 || !shard.log->is_idle()) return true;
  return std::ranges::any_of(shard.clients, [](const Entry& entry) {
    const Client& client = entry.second;
    return client.session || client.has_lone_will() || client.is_opening() || client.is_ending() ||
           client.has_will_under_way();
  });
}

}  // namespace braid::mqtt
