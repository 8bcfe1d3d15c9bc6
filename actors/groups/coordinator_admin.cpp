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
constexpr std::size_t kListedAtOnce = 1000, kRemovedAgainAtOnce = 1000;
constexpr std::int64_t kRemoveAgainMs = 1000;

/// A group's first offsets may still be pending when their producer has been told of the commit.
bool has_anything_of(const OffsetTable& table, const std::string& group) {
  return table.find(group) || table.pending().has_any_of(group);
}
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
  const auto shared = std::make_shared<Promise<GroupError>>(this);
  auto later = shared->later();
  if (!entry && !has_anything_of(shard->table, request.group) && !shard->refused.contains(request.group)) {
    write_tombstones(*shard, request.group, {}, [shared](ErrorCode error) {
      shared->deliver(GroupError{error == ErrorCode::none ? ErrorCode::group_id_not_found : error});
    });
    return later;
  }
  if (!entry) {
    delete_group(*shard, request.group, std::move(*shared));
    return later;
  }
  ++entry->sent;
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
  write_tombstones(shard, group, tombstones, [shared](ErrorCode error) { shared->deliver(GroupError{error}); });
}

caf::result<OffsetsDeleted> GroupCoordinatorActor::remove_offsets(const DeleteOffsets& request) {
  OffsetsDeleted answer;
  Shard* shard = shard_of_unshared(request.group, answer.error, ErrorCode::group_id_not_found);
  if (!shard) return answer;
  const Entry* entry = occupied(request.group, *shard);
  if (!entry && !has_anything_of(shard->table, request.group)) answer.error = ErrorCode::group_id_not_found;
  // Without knowing what the members read nothing can be taken from under them.
  const bool occupied = entry && entry->is.occupied;
  if (occupied && entry->is.kind == GroupKind::classic && entry->is.protocol_type != "consumer")
    answer.error = ErrorCode::non_empty_group;
  if (answer.error != ErrorCode::none) return write_removals(*shard, request.group, {}, std::move(answer));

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
  return write_removals(*shard, request.group, std::move(tombstones), std::move(answer));
}

caf::result<OffsetsDeleted> GroupCoordinatorActor::write_removals(Shard& shard, const std::string& group,
                                                                  std::vector<StateChange> tombstones,
                                                                  OffsetsDeleted answer) {
  auto promise = std::make_shared<Promise<OffsetsDeleted>>(this);
  auto later = promise->later();
  write_tombstones(shard, group, tombstones, [promise, answer](ErrorCode error) mutable {
    if (error != ErrorCode::none) answer.error = error;
    promise->deliver(std::move(answer));
  });
  return later;
}

// -- tombstones that are not durable yet ------------------------------------------------------------------------------

void GroupCoordinatorActor::write_tombstones(Shard& shard, const std::string& group,
                                             const std::vector<StateChange>& tombstones, Removed answer) {
  if (tombstones.empty() && !shard.refused.contains(group)) {
    const auto last = shard.removing.find(group);
    return last == shard.removing.end() ? answer(ErrorCode::none) : last->second->push_back(std::move(answer));
  }
  const auto answers = shard.removing[group] = std::make_shared<std::vector<Removed>>(1, answer);
  append(shard, group, tombstones, [this, &shard, group, tombstones, answers](Errc result) {
    if (const auto last = shard.removing.find(group); last != shard.removing.end() && last->second == answers)
      shard.removing.erase(last);
    if (result != Errc::none)
      for (const StateChange& tombstone : tombstones) shard.refused[group].emplace(tombstone.key.view());
    write_refused_later(shard);
    const bool is_durable = result == Errc::none && !shard.refused.contains(group);
    for (const Removed& each : *answers) each(is_durable ? ErrorCode::none : ErrorCode::coordinator_not_available);
  });
}

void GroupCoordinatorActor::append(Shard& shard, const std::string& group, std::vector<StateChange> changes,
                                   StateLog::Done answer) {
  if (!shard.refused.contains(group))
    return shard.log->put(this, std::move(changes), loop().wall_clock(), std::move(answer));
  std::vector<StateChange> all;
  const std::vector<std::string> keys = add_refused(shard, group, all);
  all.insert(all.end(), changes.begin(), changes.end());
  shard.log->put(
      this, std::move(all), loop().wall_clock(), [this, &shard, group, keys, answer = std::move(answer)](Errc result) {
        if (const auto left = shard.refused.find(group); result == Errc::none && left != shard.refused.end()) {
          for (const std::string& key : keys) left->second.erase(key);
          if (left->second.empty()) shard.refused.erase(left);
        }
        write_refused_later(shard);
        answer(result);
      });
}

std::vector<std::string> GroupCoordinatorActor::add_refused(const Shard& shard, const std::string& group,
                                                            std::vector<StateChange>& to) {
  // Whether these still need their tombstones is known when their writes have ended.
  std::set<OffsetKey> committing;
  for (const auto& commit : shard.in_flight)
    for (std::size_t i = 0; commit->request.group == group && i < commit->errors.size(); ++i)
      if (commit->errors[i] == ErrorCode::none && !commit->taken_back[i])
        committing.insert(commit->request.offsets[i].first);
  std::vector<std::string> keys;
  for (const std::string& key : shard.refused.at(group)) {
    const StateChange tombstone{Bytes::copy(key), std::nullopt};
    const OffsetsRecord record = read_offsets_record(tombstone.key, tombstone.value);
    if (const auto* offset = std::get_if<OffsetRecord>(&record)) {
      const OffsetKey of{offset->topic, offset->partition};
      const bool is_pending = offset->producer.value >= 0;
      const bool is_back = is_pending ? shard.table.pending().contains({offset->producer, group, of})
                                      : shard.table.find(group, of.topic, of.partition) != nullptr;
      if (!is_back && !is_pending && committing.contains(of)) continue;
      if (!is_back) to.push_back(tombstone);
    } else {
      to.push_back(tombstone);
      add_group_records(shard, group, to);  // of one that has taken the name since
    }
    keys.push_back(key);
  }
  return keys;
}

void GroupCoordinatorActor::add_group_records(const Shard& shard, const std::string& group,
                                              std::vector<StateChange>& to) {
  const OffsetTable::Group* kept = shard.table.find(group);
  if (!kept) return;
  if (!kept->record.empty()) to.push_back(group_record(group, kept->record));
  for (const auto& [member, record] : kept->consumers) to.push_back(member_record(group, member, record));
}

/// For groups that write nothing more.
void GroupCoordinatorActor::write_refused_later(Shard& shard) {
  if (shard.refused.empty() || shard.write_again) return;
  shard.write_again = after(kRemoveAgainMs, [this, &shard] {
    std::vector<std::string> groups;
    std::size_t keys = 0;
    for (auto at = shard.refused.begin(); at != shard.refused.end() && keys < kRemovedAgainAtOnce; ++at) {
      groups.push_back(at->first);
      keys += at->second.size();
    }
    for (const std::string& group : groups) append(shard, group, {}, [](Errc) {});
  });
}

}  // namespace braid
