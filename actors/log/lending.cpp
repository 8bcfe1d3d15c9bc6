// Braid, Apache-2.0.
#include "actors/log/lending.hpp"

#include "actors/log/reserved_offsets.hpp"
#include "actors/log/services.hpp"
#include "cluster/member_link.hpp"
#include "cluster/shards/lane.hpp"
#include "codecs/mqtt/topic.hpp"
#include "model/internal_topics.hpp"
#include "model/portion.hpp"
#include "runtime/rounds.hpp"

namespace braid {
namespace {

constexpr std::int64_t kLookEveryMs = 2000;
/// Of a shard that has come home unclaimed: who has sent it, or has used it at the data node before, is on the way.
constexpr std::int64_t kStaysAtLeastMs = 10'000;
constexpr std::size_t kSurveyedAtOnce = 2000;

PartitionId behind_partitions(const Topic& topic) {
  return PartitionId(topic.partitions.empty() ? 0 : topic.partitions.back().id.value + 1);
}

}  // namespace

void Lending::begin() {
  for (ShardId shard{0}; shard.value < services_.shard_homes.size(); ++shard.value)
    if (services_.has(shard)) tenure_changed(shard);
  // One loop hears of new topics and of new subscribers, and so in some order: none is missed between the two.
  if (services_.loop.index().value == 0)
    services_.directory.on_change([this](const DirectoryChange& change) { topics_changed(change); });
  services_.clients_may_come.when_open([this] { look_regularly(); });
}

void Lending::tenure_changed(ShardId shard) {
  if (!link_ || !services_.has_residents) return;
  const cluster::Loan loan = services_.loans->of(shard);
  if (loan.borrower || !services_.has_partitions_of(shard)) return link_->claims().left_home(shard);
  const std::int64_t stays_ms = std::min(kStaysAtLeastMs, services_.settings.cluster.spread_after_ms);
  link_->claims().came_home(shard, loan.epoch, loan.epoch.value == 0 ? INT64_MIN : services_.loop.now_ms() + stays_ms);
}

bool Lending::may_be_lent(const Topic& topic) const {
  const Settings& settings = services_.settings;
  return !needs_all_at_home(settings) && !topic.internal && needs_only_its_log(topic.settings) &&
         topic.name != kSchemasTopic && std::ranges::count(settings.routes, topic.name, &RouteSetting::topic) == 0;
}

bool Lending::is_bound(const Topic& topic) const {
  return !takes_part_in_loans(services_.settings) || !may_be_lent(topic) ||
         !services_.interested_loops(topic).empty() || demand_of_extensions() == Demand::all;
}

// -- claims -----------------------------------------------------------------------------------------------------------

bool Lending::claim(ShardId shard) {
  if (!link_ || (services_.has_residents && shard.value < services_.state_shards)) return true;
  using enum cluster::ShardClaims::Answer;
  const auto answer =
      link_->claims().claim(shard, services_.loop.now_ms() + services_.settings.cluster.spread_after_ms);
  if (answer == newly_awaited) tell_member();
  return answer == at_home || !services_.has_residents;
}

bool Lending::claim(const Topic& topic) {
  std::vector<bool> is_claimed(services_.shard_homes.size());
  bool are_at_home = true;
  for (const PartitionPlacement& partition : topic.partitions) {
    withhold(partition);
    if (is_claimed[partition.shard.value]) continue;
    is_claimed[partition.shard.value] = true;
    are_at_home &= claim(partition.shard) || is_withheld(partition);
  }
  return are_at_home;
}

bool Lending::claim(const InterestChanged& interest) {
  if (!interest.interested || !services_.has_residents || !services_.is_replicated()) return true;
  if (interest.wildcard_first) return claim_all();
  bool are_at_home = true;
  for (const Bytes& level : interest.first_levels)
    if (const TopicRef topic = services_.directory.find(level.view())) are_at_home &= claim(*topic);
  return are_at_home;
}

bool Lending::claim_all() {
  bool are_at_home = true;
  for (ShardId shard{0}; shard.value < services_.shard_homes.size(); ++shard.value) are_at_home &= claim(shard);
  return are_at_home;
}

bool Lending::is_withheld(const PartitionPlacement& partition) const {
  const cluster::ReplicaSet* set = services_.loans->set_of(partition.shard);
  return set && set->is_recalled && set->withheld_from && partition.id >= *set->withheld_from;
}

void Lending::withhold(const PartitionPlacement& partition) {
  if (services_.has_residents && services_.is_replicated() && partition.id >= services_.loans->vetted &&
      !services_.loans->shards.empty())
    link_->claims().withhold(partition.shard);
}

bool Lending::gather_for(std::string_view filter) {
  if (services_.loans->apart.empty() || !services_.has_residents) return true;
  const auto shared = mqtt::split_shared(filter);
  const std::string_view level = mqtt::first_level(shared ? shared->filter : filter);
  const TopicRef topic = services_.directory.find(level);
  return (!topic && level != "#" && level != "+") || gather(topic.get());
}

bool Lending::gather(const Topic* topic) {
  if (services_.loop.now_ms() >= gathered_until_ms_) {
    gathered_.clear();
    gathered_until_ms_ = services_.loop.now_ms() + kGatherAgainMs;
  }
  const auto [answer, is_new] = gathered_.try_emplace(topic ? topic->name : "");
  if (is_new) answer->second = topic ? claim(*topic) : claim_all();
  return answer->second;
}

void Lending::await_gathered(std::string filter, std::function<void(bool)> done, std::int64_t left_ms) {
  if (const bool is_gathered = gather_for(filter); is_gathered || left_ms <= 0) return done(is_gathered);
  services_.loop.after(kGatherAgainMs, [=, this] { await_gathered(filter, done, left_ms - kGatherAgainMs); });
}

void Lending::topics_changed(const DirectoryChange& change) {
  if (change.upserted.empty() || !services_.is_replicated()) return;
  for (const TopicRef& topic : change.upserted) {
    if (is_bound(*topic)) claim(*topic);
    end_of_changed_ = std::max(end_of_changed_, behind_partitions(*topic));
  }
  if (!has_surveyed_) return;
  link_->claims().vet(end_of_changed_);
  tell_member();
}

void Lending::tell_member() {
  if (services_.is_replicated()) link_->visit([](cluster::MemberRequests& member) { member.look_at_lanes(); });
}

// -- offers -----------------------------------------------------------------------------------------------------------

void Lending::look_regularly() {
  look();
  const std::int64_t every_ms = std::min(kLookEveryMs, services_.settings.cluster.spread_after_ms / 4);
  services_.loop.after(until_next_round(services_.loop, every_ms), [this] { look_regularly(); });
}

void Lending::look() {
  if (!services_.has_residents || !services_.is_replicated()) return;
  // Or their claims would lapse during a long copy.
  for (const auto& [shard, set] : services_.loans->apart) is_survey_due_ |= set.is_recalled || set.withheld_from;
  for (ShardId shard{services_.state_shards}; shard.value < services_.shard_homes.size(); ++shard.value)
    is_survey_due_ |= services_.has(shard) && link_->claims().is_idle(shard, services_.loop.now_ms());
  if (is_surveying_ || !std::exchange(is_survey_due_, false)) return;
  is_surveying_ = true;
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
    const bool binds = is_bound(topic);
    for (; it.partition < topic.partitions.size(); ++it.partition) {
      if (++things > portion(kSurveyedAtOnce)) return services_.loop.post([this, so_far] { survey(so_far); });
      const PartitionPlacement& partition = topic.partitions[it.partition];
      if (binds) withhold(partition);
      if (binds || has_more_than_records(partition)) it.is_needed[partition.shard.value] = true;
    }
    it.end = std::max(it.end, behind_partitions(topic));
  }
  conclude(it);
}

/// Records that were in memory only.
bool Lending::has_more_than_records(const PartitionPlacement& partition) const {
  if (!services_.has(partition.shard) || services_.loans->of(partition.shard).borrower) return false;
  return services_.log_of(partition.shard).knows(reservations_of(partition.id));
}

void Lending::conclude(const Survey& done) {
  is_surveying_ = false;
  has_surveyed_ = true;
  // Empty shards too: with `#` the next data node claims all, and must not wait for copies before it lets clients in.
  const Demand demand = demand_of_extensions();
  const bool needs_all =
      demand == Demand::all || (services_.settings.cluster.spreads_replicas && !services_.interest.loops("#").empty());
  for (ShardId shard{services_.state_shards}; shard.value < done.is_needed.size(); ++shard.value) {
    if (needs_all || done.is_needed[shard.value])
      claim(shard);
    else if (services_.has(shard) && demand == Demand::none)
      link_->claims().offer(shard, services_.loop.now_ms());
  }
  if (services_.loop.index().value == 0) link_->claims().vet(std::max(done.end, end_of_changed_));
  tell_member();
}

}  // namespace braid
