// Braid, Apache-2.0.
//
// Share groups at their coordinator. Their members are kept as those of a consumer group are, and where they stand as
// committed offsets; so snapshots, sweeps and deletions know nothing of them. An actor of its own has the records
// (shares/share_actor.hpp), and is the only one that commits.
#include "actors/groups/commit.hpp"
#include "actors/groups/coordinator.hpp"

namespace braid {

using kafka::ErrorCode;

GroupCoordinatorActor::Shard* GroupCoordinatorActor::shard_of_share_group(const std::string& group, ErrorCode& error,
                                                                          bool makes) {
  Shard* shard = shard_of(group, error);
  if (!shard || shard->table.is_share_group(group)) return shard;
  if (!makes || shard->table.find(group)) return error = ErrorCode::group_id_not_found, nullptr;
  put(*shard, note_consumers(*shard, {group, 0, {}, GroupKind::share}));
  return shard;
}

caf::result<RecordsShared> GroupCoordinatorActor::share_records(const ShareRecords& request) {
  if (const auto known = shares_.find(request.group); known != shares_.end()) return delegate(known->second, request);
  RecordsShared refused;
  Shard* shard = shard_of_share_group(request.group, refused.error, false);
  if (!shard) return refused;
  if (request.epoch != ShareRecords::kOpens) return RecordsShared{ErrorCode::share_session_not_found};
  if (is_committing(*shard, request.group)) return RecordsShared{ErrorCode::coordinator_load_in_progress};
  const ShareActorHandle actor = shares_[request.group] =
      spawn_on<ShareActor>(loop(), services_, request.group, ShareOwner(this), shard->table);
  life_.add_service(actor);
  monitor(actor);
  by_actor_[actor.id()] = request.group;
  return delegate(actor, request);
}

caf::result<OffsetsCommitted> GroupCoordinatorActor::keep(const KeepShares& request) {
  const auto commit = begin_commit(request.changed);
  auto later = commit->promise.later();
  const auto known = shares_.find(request.changed.group);
  ErrorCode error = ErrorCode::none;
  if (known != shares_.end() && known->second.id() == request.actor)
    store(*shard_of(request.changed.group, error), commit);
  else
    commit->fail(ErrorCode::fenced_state_epoch);
  return later;
}

bool GroupCoordinatorActor::is_committing(const Shard& shard, const std::string& group) {
  return std::ranges::any_of(shard.in_flight, [&](const auto& commit) { return commit->request.group == group; });
}

void GroupCoordinatorActor::end_shares(const std::string& group) {
  const auto known = shares_.extract(group);
  if (known.empty()) return;
  demonitor(known.mapped().address());
  by_actor_.erase(known.mapped().id());
  send(known.mapped(), EndGroup{});
}

caf::result<OffsetsCommitted> GroupCoordinatorActor::alter_share_offsets(const CommitOffsets& request) {
  ErrorCode error = ErrorCode::none;
  Shard* shard = shard_of_share_group(request.group, error, true);
  if (shard && shard->table.has_members(request.group)) error = ErrorCode::non_empty_group;
  if (error != ErrorCode::none) return OffsetsCommitted{std::vector(request.offsets.size(), error)};
  end_shares(request.group);
  const auto commit = begin_commit(request);
  auto later = commit->promise.later();
  std::map<TopicId, Bytes> windows;
  for (auto& [key, start] : commit->request.offsets) {
    const auto [window, is_first] = windows.try_emplace(start.topic_id);
    if (const TopicRef topic = is_first ? services_.directory.find(start.topic_id) : nullptr)
      window->second = SharePartition::with_topic_size({}, topic_size_at_first(shard->table, request.group, *topic));
    start.window = window->second;
  }
  // The disk may have refused them before, and without them these are the offsets of a classic group.
  std::vector<StateChange> of_group;
  add_group_records(*shard, request.group, of_group);
  store(*shard, commit, std::move(of_group));
  return later;
}

caf::result<OffsetsDeleted> GroupCoordinatorActor::remove_offsets(const DeleteShareOffsets& request) {
  OffsetsDeleted answer;
  Shard* shard = shard_of(request.group, answer.error);
  if (!shard) return answer;
  if (shard->table.has_members(request.group)) answer.error = ErrorCode::non_empty_group;
  if (!shard->table.is_share_group(request.group)) answer.error = ErrorCode::group_id_not_found;
  if (answer.error != ErrorCode::none) return write_removals(*shard, request.group, {}, std::move(answer));
  end_shares(request.group);
  const OffsetTable::Topics& kept = shard->table.find(request.group)->topics;
  for (const std::string& topic : request.topics)
    answer.errors.push_back(kept.contains(topic) ? ErrorCode::none : ErrorCode::unknown_topic_or_partition);
  const std::set<std::string_view> topics(request.topics.begin(), request.topics.end());
  auto tombstones = take_offsets(*shard, request.group,
                                 [&](const std::string& topic, std::int32_t) { return topics.contains(topic); });
  return write_removals(*shard, request.group, std::move(tombstones), std::move(answer));
}

}  // namespace braid
