// Braid, Apache-2.0.
//
// What a coordinator does beside answering: reads its partitions at start, drops what has expired or what was committed
// for topics that are gone, and notices groups that fail.
#include <algorithm>

#include <unordered_set>

#include "actors/groups/commit.hpp"
#include "actors/groups/coordinator.hpp"
#include "actors/groups/offsets_records.hpp"
#include "actors/groups/old_records.hpp"
#include "actors/log/health/health_watch.hpp"
#include "actors/log/health/node_health.hpp"
#include "model/internal_topics.hpp"
#include "model/portion.hpp"
#include "runtime/log.hpp"
#include "runtime/rounds.hpp"

namespace braid {

namespace {
constexpr std::int64_t kRetryLoad_ms = 5'000;
constexpr std::int64_t kLongestSweepInterval_ms = 600'000;
/// Groups looked at in a turn; one that begins counts as a hundredth of that.
constexpr std::size_t kRestoreWork = 5000;
}  // namespace

void GroupCoordinatorActor::adopt_partitions() {
  const TopicRef offsets = services_.directory.find(kOffsetsTopic);
  if (!offsets || partitions_ != 0) return;
  partitions_ = static_cast<std::int32_t>(offsets->partitions.size());
  for (std::int32_t i = 0; i < partitions_; ++i) {
    const PartitionPlacement& placement = offsets->partitions[static_cast<std::size_t>(i)];
    if (placement.shard != own_shard_) continue;
    Shard& shard = shards_[i];
    shard.partition = placement.id;
    shard.shard = placement.shard;
    load(shard);
  }
  tell_whether_read();
}

void GroupCoordinatorActor::tell_whether_read() {
  const auto is_ready = [](const auto& shard) { return shard.second.state == Shard::State::ready; };
  if (std::all_of(shards_.begin(), shards_.end(), is_ready)) stop_reading();
}

void GroupCoordinatorActor::stop_reading() {
  if (std::exchange(is_reading_, false)) services_.health->has_read("committed offsets");
}

void GroupCoordinatorActor::load(Shard& shard) {
  shard.state = Shard::State::loading;
  shard.table = OffsetTable(*services_.usage);
  shard.strange_records = shard.old_records = 0;
  shard.log =
      std::make_unique<StateLog>(services_.own_partitions, shard.partition, StateLog::Limits{}, life_.leadership());
  shard.log->recover(
      this,
      [this, &shard](const Bytes& key, const std::optional<Bytes>& value) {
        const bool old = is_old_record(key);
        shard.old_records += old ? 1 : 0;
        const bool known =
            old ? take_over_old_record(key, value, loop().wall_clock(), shard.table) : shard.table.apply(key, value);
        if (!known) ++shard.strange_records;
      },
      [this, &shard](const DamagedRange& range) { report_damage(services_, shard.shard, range); },
      [this, &shard](Errc error) { loaded(shard, error); });
}

void GroupCoordinatorActor::loaded(Shard& shard, Errc error) {
  if (error != Errc::none) {
    if (error != Errc::not_leader)  // Otherwise the shard has moved, and this actor is about to end.
      log::error("group", {{"partition", shard.partition.value}}, "cannot read committed offsets: {}; trying again",
                 to_string(error));
    shard.state = Shard::State::failed;
    shard.retry = after(kRetryLoad_ms, [this, &shard] { load(shard); });
    return;
  }
  if (shard.strange_records != 0)
    log::error("group", {{"partition", shard.partition.value}},
               "{} records of committed offsets have a format that this version does not know; they are left unchanged",
               shard.strange_records);
  shard.state = Shard::State::ready;
  log::debug("group", {{"partition", shard.partition.value}}, "{} groups read", shard.table.groups().size());
  shard.restored.emplace();
  // In a turn of its own: the last record may have had ten thousand members. Their sessions begin when they can come.
  const auto restore = [&home = loop(), work = guard([this, &shard] { restore_groups(shard); })] { home.post(work); };
  life_.leadership()->is_initial ? services_.shard_life.when_not_loading(restore) : restore();
  if (shard.old_records != 0) {
    log::info("group", {{"partition", shard.partition.value}},
              "rewriting {} records from an older version of Braid in Kafka's format", shard.old_records);
    snapshot(shard);
  }
  // Topics may have gone, or come again under the same name, while nobody was here to notice.
  sweep(shard);
  tell_whether_read();
}

/// Members of before the restart that do not come back are out after their sessions, so each of their groups has to
/// begin, some each turn; the others when somebody asks for them.
void GroupCoordinatorActor::restore_groups(Shard& shard) {
  const auto& groups = shard.table.groups();
  std::size_t work = 0;
  for (auto group = groups.lower_bound(*shard.restored); group != groups.end(); ++group, ++work) {
    if (work >= portion(kRestoreWork)) {
      shard.restored = group->first;
      return loop().post(guard([this, &shard] { restore_groups(shard); }));
    }
    if (!group->second.has_members || known(group->first)) continue;
    open(group->first, shard);
    work += kRestoreWork / 100 + group->second.record.size() / 128 + 4 * group->second.consumers.size();
  }
  shard.restored.reset();
}

/// Upkeep that need not be answered: what a failure leaves undone is done again after the next start.
void GroupCoordinatorActor::put(Shard& shard, std::vector<StateChange> changes) {
  if (changes.empty()) return;
  shard.log->put(this, std::move(changes), loop().wall_clock(), [&shard](Errc error) {
    if (error != Errc::none && error != Errc::not_leader)
      BRAID_LOG_LIMITED(warning, "group", {{"partition", shard.partition.value}},
                        "group maintenance records could not be written: {}", to_string(error));
  });
}

void GroupCoordinatorActor::snapshot(Shard& shard) {
  shard.log->snapshot(this, [&table = shard.table, place = OffsetTable::Place()](StateSlice& slice) mutable {
    return table.add_live(place, slice);
  });
}

caf::result<GroupError> GroupCoordinatorActor::keep(const KeepGroup& request) {
  GroupError refused;
  Shard* shard = shard_of(request.group, refused.error);
  if (!shard) return refused;
  return write(*shard, request.group, note_generation(*shard, request.group, request.generation, request.record));
}

caf::result<GroupError> GroupCoordinatorActor::keep(const KeepConsumers& request) {
  GroupError refused;
  Shard* shard = shard_of(request.group, refused.error);
  if (!shard) return refused;
  return write(*shard, request.group, note_consumers(*shard, request));
}

std::vector<StateChange> GroupCoordinatorActor::note_consumers(Shard& shard, const KeepConsumers& request) {
  Generation generation;
  generation.generation = request.epoch;
  generation.protocol_type = to_string(request.kind);
  generation.since = loop().wall_clock();
  const Bytes record = encode_group(generation);
  shard.table.keep_group(request.group, outline_of(generation), record);
  std::vector<StateChange> changes{group_record(request.group, record)};
  const auto add = [&](const std::string& member, const std::optional<Bytes>& encoded) {
    shard.table.keep_consumer(request.group, member, encoded);
    changes.push_back(member_record(request.group, member, encoded));
  };
  if (request.kind != GroupKind::streams) add({}, Bytes());
  for (const auto& [member, encoded] : request.members) add(member, encoded);
  return changes;
}

caf::result<GroupError> GroupCoordinatorActor::write(Shard& shard, const std::string& group,
                                                     std::vector<StateChange> changes) {
  if (changes.empty()) return GroupError{};
  auto promise = std::make_shared<Promise<GroupError>>(this);
  auto later = promise->later();
  append(shard, group, std::move(changes), [this, &shard, promise](Errc error) {
    promise->deliver(GroupError{coordinator_error(error)});
    count_memory();
    if (shard.log->snapshot_due()) snapshot(shard);
  });
  return later;
}

std::vector<StateChange> GroupCoordinatorActor::note_generation(Shard& shard, const std::string& group,
                                                                const Generation& generation, Bytes record) {
  const OffsetTable::Group* last = shard.table.find(group);
  if (generation.members.empty() && (!last || (last->record.empty() && last->topics.empty()))) return {};
  std::vector<StateChange> changes;
  if (last && !last->consumers.empty()) {  // it is a classic group again
    changes.push_back(group_tombstone(group));
    shard.table.forget_group(group);
  }
  changes.push_back(group_record(group, record));
  shard.table.keep_group(group, outline_of(generation), std::move(record));
  return changes;
}

void GroupCoordinatorActor::ended(const caf::down_msg& down) {
  const auto which = by_actor_.find(down.source.id());
  if (which == by_actor_.end()) return;
  const std::string group = which->second;
  by_actor_.erase(which);
  if (const auto shares = shares_.find(group); shares != shares_.end() && shares->second.id() == down.source.id())
    return void(shares_.erase(shares));
  log::error("group", {{"group", group}}, "the group failed: {}; its members join again", braid::describe(down.reason));
  groups_.erase(group);
  kafka::ErrorCode error = kafka::ErrorCode::none;
  Shard* shard = shard_of(group, error);
  if (!shard || !shard->table.has_members(group)) return;
  if (const OffsetTable::Group& kept = *shard->table.find(group); kept.kind() != GroupKind::classic) {
    KeepConsumers nobody{group, decode_group(kept.record).value_or(Generation{}).generation, {}, kept.kind()};
    for (const auto& [member, record] : kept.consumers)
      if (!member.empty()) nobody.members[member];
    return put(*shard, note_consumers(*shard, nobody));
  }
  Generation last = decode_group(shard->table.find(group)->record).value_or(Generation{});
  last.members.clear();
  last.since = loop().wall_clock();
  put(*shard, note_generation(*shard, group, last, encode_group(last)));
}

void GroupCoordinatorActor::topics_changed(const DirectoryChange& change) {
  adopt_partitions();
  if (change.removed.empty()) return;
  for (auto& [index, shard] : shards_) sweep(shard);
}

void GroupCoordinatorActor::sweep_all() {
  for (auto& [index, shard] : shards_) sweep(shard);
  const std::int64_t retention_ms = services_.settings.kafka_protocol.offsets_retention_ms;
  const auto period_ms = std::clamp<std::int64_t>(retention_ms / 4, 1'000, kLongestSweepInterval_ms);
  next_sweep_ = after(until_next_round(loop(), period_ms), [this] { sweep_all(); });
}

/// Takes out what has expired and what was committed for topics that are gone, some of it each turn.
void GroupCoordinatorActor::sweep(Shard& shard) {
  if (shard.state != Shard::State::ready) return;  // done when it is loaded
  shard.sweep_again = shard.sweep.has_value();
  if (shard.sweep_again) return;
  shard.sweep.emplace();
  go_on_sweeping(shard);
}

void GroupCoordinatorActor::go_on_sweeping(Shard& shard) {
  const Timestamp now = services_.expiry_clock.now();
  const std::int64_t retention_ms = services_.settings.kafka_protocol.offsets_retention_ms;
  // The table has their offsets of before, and a tombstone would come behind the new ones in the log.
  std::unordered_set<std::string_view> committing;
  for (const auto& commit : shard.in_flight) committing.insert(commit->request.group);
  std::vector<StateChange> tombstones;
  const bool more = shard.table.sweep(
      *shard.sweep,
      {.is_due =
           [&](const std::string& name, const OffsetTable::Group& group, const std::string& topic,
               const CommittedOffset& committed) {
             if (committing.contains(name)) return false;
             return !has_topic(topic, committed) ||
                    has_expired(group, committed, use_of(name, group.has_members, topic), now, retention_ms);
           },
       .is_in_use =
           [&](const std::string& name) {
             return known(name) || shares_.contains(name) ||
                    (shard.table.is_share_group(name) && is_committing(shard, name));
           }},
      tombstones);
  put(shard, std::move(tombstones));
  if (more) return loop().post(guard([this, &shard] { go_on_sweeping(shard); }));
  shard.sweep.reset();
  count_memory();
  if (std::exchange(shard.sweep_again, false)) sweep(shard);
}

void GroupCoordinatorActor::count_memory() {
  std::uint64_t bytes = 0;
  for (const auto& [index, shard] : shards_) bytes += shard.table.bytes();
  memory_.set(bytes);
}

TopicUse GroupCoordinatorActor::use_of(const std::string& group, bool has_members, const std::string& topic) {
  const Entry* entry = known(group);
  if (entry ? !entry->is.occupied : !has_members) return TopicUse::nobody_here;
  // While members come and go nobody knows what they will read.
  if (!entry || entry->is.state != GroupState::stable || !entry->is.subscribed_topics) return TopicUse::read;
  return is_among(*entry->is.subscribed_topics, group, topic) ? TopicUse::read : TopicUse::not_read;
}

bool GroupCoordinatorActor::has_topic(const std::string& name, const CommittedOffset& committed) const {
  const TopicRef topic = services_.directory.find(name);
  return topic && topic->id == committed.topic_id;
}

}  // namespace braid
