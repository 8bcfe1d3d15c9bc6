// Braid, Apache-2.0.
#include "actors/log/lending.hpp"

#include "actors/log/services.hpp"
#include "cluster/member_link.hpp"
#include "cluster/shards/lane.hpp"
#include "model/internal_topics.hpp"
#include "model/portion.hpp"
#include "runtime/rounds.hpp"

namespace braid {
namespace {

constexpr std::int64_t kLookEveryMs = 2000;
constexpr std::size_t kSurveyedAtOnce = 2000;

/// The others of the broker's own topics are written by services of the data node.
bool moves_with_its_shard(std::string_view name) {
  return name == kQueuesTopic || name == kSessionsTopic || name == kOffsetsTopic || name == kTransactionsTopic ||
         name == kAuditTopic || name == kRetainedTopic || name == kSchemasTopic || name == kTierTopic ||
         name.starts_with(kExtensionTopics);
}

}  // namespace

void Lending::begin() {
  for (ShardId shard{0}; shard.value < services_.shard_homes.size(); ++shard.value)
    if (services_.has(shard)) tenure_changed(shard);
  if (std::exchange(has_begun_, true)) return services_.shard_life.when_loaded([this] { look(); });
  if (services_.loop.index().value == 0)
    services_.directory.on_change([this](const DirectoryChange& change) { topics_changed(change); });
  services_.shard_life.when_loaded([this] { look_regularly(); });
}

void Lending::tenure_changed(ShardId shard) {
  if (!link_ || !services_.shard_life.is_here()) return;
  const cluster::Loan loan = services_.loans->of(shard);
  const bool leads = !loan.borrower && services_.has_partitions_of(shard);
  link_->pins().note_led(shard, leads ? std::optional(loan.epoch) : std::nullopt);
}

bool Lending::may_be_lent(const Topic& topic) {
  return !topic.internal || moves_with_its_shard(topic.name);
}

bool Lending::is_bound(const Topic& topic) const {
  return !services_.settings.cluster.spreads_leaders || !may_be_lent(topic);
}

// -- pinning ----------------------------------------------------------------------------------------------------------

bool Lending::pin(ShardId shard) {
  if (!link_ || !services_.shard_life.is_here() || !services_.is_replicated()) return true;
  if (link_->pins().pin(shard, services_.loop.now_ms() + services_.settings.cluster.spread_after_ms)) return true;
  tell_member();
  return false;
}

bool Lending::pin_all() {
  bool are_at_home = true;
  for (ShardId shard{0}; shard.value < services_.shard_homes.size(); ++shard.value) are_at_home &= pin(shard);
  return are_at_home;
}

void Lending::topics_changed(const DirectoryChange& change) {
  if (!services_.is_replicated()) return;
  for (const TopicRef& topic : change.upserted)
    if (is_bound(*topic) && !is_spill_topic(*topic))
      for (const PartitionPlacement& partition : topic->partitions) pin(partition.shard);
}

/// Thousands of partitions may ask at once, and again every few milliseconds.
void Lending::tell_member() {
  if (std::exchange(is_telling_, true)) return;
  link_->visit([](cluster::MemberRequests& member) { member.look_at_lanes(); });
  services_.loop.after(kAskAgainMs, [this] { is_telling_ = false; });
}

// -- releasing --------------------------------------------------------------------------------------------------------

void Lending::look_regularly() {
  look();
  const std::int64_t every_ms = std::min(kLookEveryMs, services_.settings.cluster.spread_after_ms / 4);
  services_.loop.after(until_next_round(services_.loop, every_ms), [this] { look_regularly(); });
}

void Lending::look() {
  if (!services_.shard_life.has_loaded() || !services_.is_replicated() || is_surveying_) return;
  if (!services_.settings.cluster.spreads_leaders) return void(pin_all());
  for (ShardId shard{0}; shard.value < services_.shard_homes.size(); ++shard.value)
    is_surveying_ |= services_.has(shard) && link_->pins().may_be_released(shard, services_.loop.now_ms());
  if (is_surveying_)
    survey(std::make_shared<Survey>(Survey{.is_needed = std::vector<bool>(services_.shard_homes.size())}));
}

void Lending::survey(const std::shared_ptr<Survey>& so_far) {
  Survey& it = *so_far;
  const std::vector<TopicRef>& topics = services_.directory.places();
  std::size_t things = 0;
  for (; it.place < topics.size(); ++it.place, it.partition = 0, ++things) {
    if (things >= portion(kSurveyedAtOnce)) return services_.loop.post([this, so_far] { survey(so_far); });
    if (!topics[it.place]) continue;
    const Topic& topic = *topics[it.place];
    const bool binds = is_bound(topic) && !is_spill_topic(topic);
    for (; it.partition < topic.partitions.size(); ++it.partition) {
      if (++things > portion(kSurveyedAtOnce)) return services_.loop.post([this, so_far] { survey(so_far); });
      const PartitionPlacement& partition = topic.partitions[it.partition];
      if (binds || has_spilled_messages(topic, partition)) it.is_needed[partition.shard.value] = true;
    }
  }
  conclude(it);
}

/// Only sessions that have connected while the node was alone have any.
bool Lending::has_spilled_messages(const Topic& topic, const PartitionPlacement& partition) const {
  if (!is_spill_topic(topic) || !services_.has(partition.shard) || services_.loans->of(partition.shard).borrower)
    return false;
  const LogState log = services_.log_of(partition.shard).state(partition.id);
  return log.log_start < log.end;
}

void Lending::conclude(const Survey& done) {
  is_surveying_ = false;
  if (!services_.shard_life.has_loaded()) return;
  bool has_released = false;
  for (ShardId shard{0}; shard.value < done.is_needed.size(); ++shard.value) {
    if (!services_.has(shard)) continue;
    // The first shard makes its leader the data node.
    if (done.is_needed[shard.value] || shard.value == 0)
      pin(shard);
    else
      has_released |= link_->pins().release(shard, services_.loop.now_ms());
  }
  if (has_released) tell_member();
}

}  // namespace braid
