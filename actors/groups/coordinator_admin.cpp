// Braid, Apache-2.0.
//
// What administrators ask a coordinator: which groups there are, what one looks like, and to be rid of a group or of
// some of its offsets. A group that nobody has joined for a while is known by its offsets only.
#include "actors/groups/commit.hpp"
#include "actors/groups/coordinator.hpp"
#include "actors/groups/offsets_records.hpp"

namespace braid {

using kafka::ErrorCode;

namespace {
/// A millisecond of work or less.
constexpr std::size_t kListedAtOnce = 1000;
}  // namespace

caf::result<GroupDescription> GroupCoordinatorActor::describe(const DescribeGroup& request) {
  GroupDescription description;
  Shard* shard = shard_of(request.group, description.error);
  if (!shard) return description;
  if (Entry* entry = occupied(request.group, *shard)) {
    ++entry->sent;
    return delegate(entry->actor, request);
  }
  const OffsetTable::Group* group = shard->table.find(request.group);
  if (!group || !group->consumers.empty()) return description;
  description.state = GroupState::empty;
  description.protocol_type = group->protocol_type;
  return description;
}

caf::result<ConsumersDescribed> GroupCoordinatorActor::describe(const DescribeConsumers& request) {
  ConsumersDescribed refused;
  Shard* shard = shard_of(request.group, refused.error);
  if (!shard) return refused;
  const OffsetTable::Group* group = shard->table.find(request.group);
  if (!group || group->kind() != request.kind) return ConsumersDescribed{ErrorCode::group_id_not_found};
  Entry& entry = open(request.group, *shard);
  ++entry.sent;
  return delegate(entry.actor, request);
}

/// A list of all groups that is being written, some of them each turn.
struct GroupCoordinatorActor::Listing {
  explicit Listing(GroupCoordinatorActor* self) : promise(self) {}
  GroupsListed groups;
  std::int32_t shard = 0;            ///< that it has come to
  std::optional<std::string> after;  ///< the last one of that shard
  Promise<GroupsListed> promise;
};

caf::result<GroupsListed> GroupCoordinatorActor::list() {
  const auto listing = std::make_shared<Listing>(this);
  auto later = listing->promise.later();
  go_on_listing(listing);
  return later;
}

void GroupCoordinatorActor::go_on_listing(const std::shared_ptr<Listing>& listing) {
  GroupsListed& listed = listing->groups;
  std::size_t left = kListedAtOnce;
  for (auto shard = shards_.lower_bound(listing->shard); shard != shards_.end(); ++shard) {
    if (shard->first != listing->shard) listing->after.reset();
    listing->shard = shard->first;
    const Shard::State state = shard->second.state;
    if (state == Shard::State::loading) listed.error = ErrorCode::coordinator_load_in_progress;
    if (state == Shard::State::failed) listed.error = ErrorCode::coordinator_not_available;
    if (listed.error != ErrorCode::none) break;
    const auto& groups = shard->second.table.groups();
    for (auto group = listing->after ? groups.upper_bound(*listing->after) : groups.begin(); group != groups.end();
         ++group, --left) {
      const auto& [name, kept] = *group;
      if (left == 0) return loop().post(guard([this, listing] { go_on_listing(listing); }));
      if (const auto entry = groups_.find(name); entry != groups_.end())
        listed.groups.push_back({name, entry->second.is.protocol_type, entry->second.is.state, entry->second.is.kind});
      else
        listed.groups.push_back(
            {name, kept.protocol_type, kept.has_members ? GroupState::stable : GroupState::empty, kept.kind()});
      listing->after = name;
    }
  }
  listing->promise.deliver(std::move(listed));
}

std::vector<StateChange> GroupCoordinatorActor::take_offsets(
    Shard& shard, const std::string& group,
    const std::function<bool(const std::string& topic, std::int32_t partition)>& matches) {
  std::vector<StateChange> tombstones = shard.table.remove_offsets(group, matches);
  for (const auto& commit : shard.in_flight) {
    if (commit->request.group != group) continue;
    for (std::size_t i = 0; i < commit->errors.size(); ++i) {
      const OffsetKey& key = commit->request.offsets[i].first;
      if (commit->errors[i] != ErrorCode::none || commit->taken_back[i] || !matches(key.topic, key.partition)) continue;
      commit->taken_back[i] = true;
      tombstones.push_back(offset_tombstone(group, key.topic, key.partition));
    }
  }
  // Or they would be back when their transactions commit.
  PendingOffsets& pending = shard.table.pending();
  std::vector<PendingOffsets::Key> ended;
  for (auto line = pending.lines().lower_bound({group, {}});
       line != pending.lines().end() && line->first.first == group; ++line)
    if (const OffsetKey& of = line->first.second; matches(of.topic, of.partition))
      pending.add_earlier(group, of, ProducerId{-1}, ended);
  for (const PendingOffsets::Key& key : ended) {
    tombstones.push_back(pending_record(key, nullptr));
    pending.erase(key);
  }
  return tombstones;
}

caf::result<GroupError> GroupCoordinatorActor::remove(const DeleteGroup& request) {
  GroupError refused;
  Shard* shard = shard_of(request.group, refused.error);
  if (!shard) return refused;
  Entry* entry = occupied(request.group, *shard);
  refused.error = ErrorCode::group_id_not_found;
  if (!entry && !shard->table.find(request.group)) return refused;
  Promise<GroupError> promise(this);
  auto later = promise.later();
  if (!entry) {
    delete_group(*shard, request.group, std::move(promise));
    return later;
  }
  ++entry->sent;
  auto shared = std::make_shared<Promise<GroupError>>(std::move(promise));
  ask(
      this, entry->actor, CloseIfEmpty{},
      [this, shard, group = request.group, shared](const GroupError& closed) {
        if (closed.error != ErrorCode::none) return shared->deliver(closed);
        let_go(group);
        delete_group(*shard, group, std::move(*shared));
      },
      [shared](const caf::error&) { shared->deliver(GroupError{ErrorCode::coordinator_not_available}); });
  return later;
}

void GroupCoordinatorActor::delete_group(Shard& shard, const std::string& group, Promise<GroupError> promise) {
  end_shares(group);
  auto tombstones = take_offsets(shard, group, [](const std::string&, std::int32_t) { return true; });
  tombstones.push_back(group_tombstone(group));  // in any case, so that the answer comes behind what is under way
  shard.table.forget_group(group);
  auto shared = std::make_shared<Promise<GroupError>>(std::move(promise));
  shard.log->put(this, std::move(tombstones), loop().wall_clock(), [shared](Errc result) {
    shared->deliver(GroupError{result == Errc::none ? ErrorCode::none : ErrorCode::coordinator_not_available});
  });
}

caf::result<OffsetsDeleted> GroupCoordinatorActor::remove_offsets(const DeleteOffsets& request) {
  OffsetsDeleted answer;
  Shard* shard = shard_of_unshared(request.group, answer.error, ErrorCode::group_id_not_found);
  if (!shard) return answer;
  const Entry* entry = occupied(request.group, *shard);
  if (!entry && !shard->table.find(request.group)) answer.error = ErrorCode::group_id_not_found;
  // Without knowing what the members read nothing can be taken from under them.
  const bool occupied = entry && entry->is.occupied;
  if (occupied && entry->is.kind == GroupKind::classic && entry->is.protocol_type != "consumer")
    answer.error = ErrorCode::non_empty_group;
  if (answer.error != ErrorCode::none) return answer;

  std::set<OffsetKey> wanted;
  for (const OffsetKey& key : request.keys) {
    const bool subscribed =
        occupied && (!entry->is.subscribed_topics || is_among(*entry->is.subscribed_topics, request.group, key.topic));
    answer.errors.push_back(subscribed ? ErrorCode::group_subscribed_to_topic : ErrorCode::none);
    if (!subscribed) wanted.insert(key);
  }
  auto tombstones = take_offsets(*shard, request.group, [&](const std::string& topic, std::int32_t partition) {
    return wanted.count(OffsetKey{topic, partition}) > 0;
  });
  // One that is not there may have been taken by a request whose write is under way, or has failed.
  if (tombstones.size() < wanted.size())
    for (const OffsetKey& key : wanted) tombstones.push_back(offset_tombstone(request.group, key.topic, key.partition));
  return write_removals(*shard, std::move(tombstones), std::move(answer));
}

caf::result<OffsetsDeleted> GroupCoordinatorActor::write_removals(Shard& shard, std::vector<StateChange> tombstones,
                                                                  OffsetsDeleted answer) {
  if (tombstones.empty()) return answer;
  auto promise = std::make_shared<Promise<OffsetsDeleted>>(this);
  auto later = promise->later();
  shard.log->put(this, std::move(tombstones), loop().wall_clock(), [promise, answer](Errc result) mutable {
    if (result != Errc::none) answer.error = ErrorCode::coordinator_not_available;
    promise->deliver(std::move(answer));
  });
  return later;
}

}  // namespace braid
