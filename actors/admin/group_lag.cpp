// Braid, Apache-2.0.
#include "actors/admin/group_lag.hpp"

#include <algorithm>
#include <memory>
#include <utility>
#include <vector>

#include "actors/admin/stalled_shards.hpp"
#include "actors/groups/coordinator_of.hpp"
#include "model/internal_topics.hpp"
#include "model/record_batch.hpp"

namespace braid {
namespace {

Unexpected<AdminError> groups_not_there() {
  return {{Errc::overloaded, "groups are still being loaded, or the broker is stopping"}};
}

class LagSurvey : public std::enable_shared_from_this<LagSurvey> {
 public:
  LagSurvey(AdminAgent* self, GroupList groups, bool with_ages, AdminReply<GroupLags> reply, AssignedTopics assigned)
      : self_(self),
        groups_(std::move(groups)),
        assigned_(std::move(assigned)),
        with_ages_(with_ages),
        reply_(std::move(reply)) {}

  void next_group() {
    if (groups_.empty()) return reply_(std::move(lags_));
    const ListedGroup group = std::move(groups_.front());
    groups_.pop_front();
    group_ = group.group;
    const auto coordinator = coordinator_of(self_->services, self_->services.coordinators, group_);
    if (!coordinator) return reply_(groups_not_there());
    ask(
        self_, *coordinator, FetchOffsets{group_, true, {}, false, group.kind == GroupKind::share},
        [self = shared_from_this()](OffsetsFetched& fetched) {
          if (fetched.error != kafka::ErrorCode::none && fetched.error != kafka::ErrorCode::group_id_not_found)
            return self->reply_(groups_not_there());
          self->offsets_ = std::move(fetched.offsets);
          self->add_uncommitted_partitions();
          self->next_offset_ = 0;
          self->measure_some();
        },
        [self = shared_from_this()](const caf::error&) { self->reply_(groups_not_there()); });
  }

 private:
  /// Each brings a whole batch for the sake of its time.
  static constexpr std::size_t kReadsAtOnce = 8;

  /// Of the topics in which the group has an offset, and those that its members are assigned.
  void add_uncommitted_partitions() {
    std::erase_if(offsets_, [](const auto& it) { return it.second.offset.value < 0; });
    if (offsets_.empty()) return;
    std::map<OffsetKey, CommittedOffset> all(offsets_.begin(), offsets_.end());
    std::set<std::string> topics = std::move(assigned_[group_]);
    for (const auto& each : offsets_) topics.insert(each.first.topic);
    CommittedOffset none;
    none.offset = Offset(-1);
    none.committed = Timestamp{-1};
    for (const std::string& name : topics)
      if (const TopicRef topic = self_->services.directory.find(name))
        for (std::int32_t i = 0; i < std::ssize(topic->partitions); ++i) all.try_emplace({name, i}, none);
    offsets_.assign(all.begin(), all.end());
  }

  void measure_some() {
    if (next_offset_ == offsets_.size()) return next_group();
    std::vector<AdminAgent::LogFigures> logs;
    for (std::size_t left = AdminAgent::kPerStep; left > 0 && next_offset_ < offsets_.size(); --left) {
      const auto& [key, committed] = offsets_[next_offset_++];
      const TopicRef topic = self_->services.directory.find(key.topic);
      const PartitionPlacement* place = topic ? topic->partition(PartitionIndex{key.partition}) : nullptr;
      if (!place) continue;
      logs.push_back({place->shard, place->id});
      lags_.push_back({group_, key.topic, key.partition, 0, 0, committed.offset, Offset{0}, committed.committed});
    }
    self_->measure_logs(std::move(logs), [self = shared_from_this()](const auto& measured) { self->have(measured); });
  }

  void have(const std::vector<AdminAgent::LogFigures>& logs) {
    auto lag = lags_.end() - std::ssize(logs), asked = lag;
    for (const AdminAgent::LogFigures& log : logs) {
      GroupLag own = std::move(*asked++);
      if (!log.is_known) continue;
      *lag = std::move(own);
      // What the group has to read next may be gone; then it goes on with what is left.
      const Offset from = std::clamp(lag->committed, log.start, log.end);
      lag->end = log.end;
      lag->records = static_cast<std::uint64_t>(log.end.value - from.value);
      if (with_ages_ && lag->records != 0) behind_.push_back({&*lag, log.partition, from});
      ++lag;
    }
    lags_.erase(lag, lags_.end());
    read_some();
  }

  void read_some() {
    if (behind_.empty() && reading_ == 0) return self_->later([self = shared_from_this()] { self->measure_some(); });
    while (!behind_.empty() && reading_ < kReadsAtOnce) {
      const Behind one = behind_.back();
      behind_.pop_back();
      ++reading_;
      look_at(self_, self_->services, one.partition, ReadBatches{one.from, 1},
              [self = shared_from_this(), lag = one.lag](const BatchesRead& found) {
                if (!found.batches.empty()) lag->age_ms = self->age_ms(found.batches.front());
                --self->reading_;
                self->read_some();
              });
    }
  }

  std::int64_t age_ms(const Bytes& batch) const {
    const auto header = read_batch_header(batch);
    if (!header) return 0;
    const bool by_arrival = header->timestamp_type() == TimestampType::log_append_time;
    const Timestamp time = by_arrival ? header->max_timestamp : header->base_timestamp;
    return time.value < 0 ? 0 : std::max<std::int64_t>(self_->loop().wall_clock().value - time.value, 0);
  }

  struct Behind {
    GroupLag* lag;
    PartitionId partition;
    Offset from;
  };
  AdminAgent* self_;
  GroupList groups_;  ///< still to be measured
  AssignedTopics assigned_;
  const bool with_ages_;
  AdminReply<GroupLags> reply_;
  std::string group_;
  std::vector<std::pair<OffsetKey, CommittedOffset>> offsets_;  ///< of that group
  std::size_t next_offset_ = 0;
  std::vector<Behind> behind_;  ///< whose age is not known yet
  std::size_t reading_ = 0;
  GroupLags lags_;
};

}  // namespace

void list_groups(AdminAgent* self, AdminReply<GroupList> reply) {
  const auto all = std::make_shared<GroupList>();
  const auto add = [self, all, reply](ShardId shard, GroupsListed& listed, const AdminAgent::Then& next) {
    if (listed.error == kafka::ErrorCode::coordinator_not_available && !self->services.is_leader_of(shard))
      self->note_unanswered(self->services.leader_of(shard));
    if (listed.error != kafka::ErrorCode::none) return reply(groups_not_there());
    const auto more = std::make_shared<std::vector<ListedGroup>>(std::move(listed.groups));
    self->elsewhere([all, more] { std::ranges::move(std::exchange(*more, {}), std::back_inserter(*all)); }, next);
  };
  std::vector<ShardId> shards;
  if (const TopicRef offsets = self->services.directory.find(kOffsetsTopic))
    for (const PartitionPlacement& partition : offsets->partitions)
      if (std::ranges::count(shards, partition.shard) == 0) shards.push_back(partition.shard);
  std::erase_if(shards, [stalled = StalledShards(*self)](ShardId shard) { return stalled.skip(shard); });
  self->one_by_one(
      shards.size(),
      [self, add, reply, shards](std::size_t i, const AdminAgent::Then& next) {
        ask(
            self, self->services.coordinators.at(self->services.loop_of(shards[i])), ListGroups{shards[i]},
            [add, shard = shards[i], next](GroupsListed& listed) { add(shard, listed, next); },
            [reply](const caf::error&) { reply(groups_not_there()); });
      },
      [all, reply] { reply(std::move(*all)); });
}

void measure_groups(AdminAgent* self, GroupList groups, bool with_ages, AdminReply<GroupLags> reply,
                    AssignedTopics assigned) {
  std::make_shared<LagSurvey>(self, std::move(groups), with_ages, std::move(reply), std::move(assigned))->next_group();
}

}  // namespace braid
