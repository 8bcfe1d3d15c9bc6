// Braid, Apache-2.0.
//
// Requests: to the group's actor when there is one, to the table of offsets otherwise. Loading, expiry and what the
// catalog changes: `coordinator_upkeep.cpp`.
#include "actors/groups/coordinator.hpp"

#include <algorithm>

#include "actors/groups/commit.hpp"
#include "actors/groups/coordinator_of.hpp"
#include "actors/groups/offsets_records.hpp"
#include "actors/hooks/hooks.hpp"
#include "actors/log/health/node_health.hpp"
#include "model/portion.hpp"

namespace braid {

using kafka::ErrorCode;

namespace {

/// Offsets are kept for days, whatever memory costs: while it is short, with no more than this that clients add to
/// them.
constexpr std::uint64_t kShortMetadataBytes = 128;
/// A millisecond of work or less.
constexpr std::size_t kFetchedAtOnce = 1000, kEndedAtOnce = 250;
/// Of offsets that are pending, while offsets take too much memory.
constexpr std::uint64_t kFewPendingBytes = 1u << 20;
/// That wait for one shard's log past the memory budget. Sessions cannot hold them back: heartbeats come behind them.
constexpr std::size_t kFewCommits = 32;

/// A group's name is in the record of each of its offsets, and these may have to be deleted in one go. So what it has
/// beyond a usual length goes for only so many, as in one request (actors/kafka/long_names.hpp).
std::size_t room_for_new_offsets(const auto& shard, const std::string& group) {
  constexpr std::size_t free_bytes = 1024, most_bytes = 1u << 20;
  if (group.size() <= free_bytes) return SIZE_MAX;
  std::size_t held = 0;
  if (const OffsetTable::Group* known = shard.table.find(group))
    for (const auto& topic : known->topics) held += topic.second.size();
  for (const auto& commit : shard.in_flight)
    if (commit->request.group == group) held += commit->request.offsets.size();
  const auto& lines = shard.table.pending().lines();
  for (auto line = lines.lower_bound(PendingOffsets::Partition{group, OffsetKey{}});
       line != lines.end() && line->first.first == group; ++line)
    ++held;
  const std::size_t most = most_bytes / (group.size() - free_bytes);
  return most - std::min(most, held);
}

GroupLimits group_limits(const KafkaSettings& settings, const GroupSettings& own, GroupKind kind) {
  GroupLimits limits;
  limits.initial_rebalance_delay_ms = settings.group_initial_rebalance_delay_ms;
  limits.min_session_timeout_ms = settings.group_min_session_timeout_ms;
  limits.max_session_timeout_ms = settings.group_max_session_timeout_ms;
  limits.max_members = static_cast<std::size_t>(std::max(settings.group_max_size, 1));
  const auto set_times = [&](std::int64_t session_ms, std::int64_t heartbeat_ms) {
    limits.consumer_session_timeout_ms = session_ms;
    limits.consumer_heartbeat_interval_ms = std::min(heartbeat_ms, session_ms / 3);
  };
  if (kind == GroupKind::share) {
    set_times(own.share_session_timeout_ms.value_or(settings.group_share_session_timeout_ms),
              own.share_heartbeat_interval_ms.value_or(settings.group_share_heartbeat_interval_ms));
  } else if (kind == GroupKind::streams) {
    set_times(own.streams_session_timeout_ms.value_or(settings.group_consumer_session_timeout_ms),
              own.streams_heartbeat_interval_ms.value_or(settings.group_consumer_heartbeat_interval_ms));
    limits.max_members = std::min(limits.max_members, StreamsGroup::kMostMembers);
    limits.standbys = static_cast<std::size_t>(own.streams_standby_replicas.value_or(0));
  } else {
    set_times(own.consumer_session_timeout_ms.value_or(settings.group_consumer_session_timeout_ms),
              own.consumer_heartbeat_interval_ms.value_or(settings.group_consumer_heartbeat_interval_ms));
  }
  return limits;
}

ErrorCode commit_error(Errc error) {
  return error == Errc::batch_too_large ? ErrorCode::invalid_commit_offset_size : coordinator_error(error);
}

}  // namespace

GroupCoordinatorActor::GroupCoordinatorActor(caf::actor_config& config, Loop& loop, LogServices& services,
                                             ShardId shard)
    : Pinned(config, loop),
      services_(services),
      own_shard_(shard),
      life_(services.shard_lives.of(shard)),
      memory_(services.budget, MemoryOf::offsets),
      is_reading_(services.shard_life.phase() == ShardLife::Phase::loading) {
  if (is_reading_) services_.health->reads("committed offsets");
}

GroupCoordinator spawn_group_coordinator(LogServices& services, ShardId shard) {
  return spawn_on<GroupCoordinatorActor>(services.loop, services, shard);
}

GroupCoordinatorActor::behavior_type GroupCoordinatorActor::make_behavior() {
  set_down_handler([this](const caf::down_msg& down) { ended(down); });
  services_.directory.on_change(guard([this](const DirectoryChange& change) { topics_changed(change); }),
                                life_.epoch());
  adopt_partitions();
  sweep_all();
  life_.wait_in_drain_for(
      [this] {
        return life_.takes_requests() ||
               std::ranges::all_of(shards_, [](const auto& each) { return each.second.log->is_idle(); });
      },
      life_.epoch());
  services_.when_disk_is_low.add(guard([this] {
                                   for (auto& [index, shard] : shards_)
                                     if (shard.state == Shard::State::ready && shard.log->snapshot_makes_room())
                                       snapshot(shard);
                                 }),
                                 life_.epoch());
  return {
      [this](const JoinGroup& request) { return join(request); },
      [this](const SyncGroup& request) { return sync(request); },
      [this](const GroupHeartbeat& request) { return heartbeat(request); },
      [this](const LeaveGroup& request) { return leave(request); },
      [this](const CommitOffsets& request) { return commit(request); },
      [this](const CheckFetcher& request) { return check(request); },
      [this](const FetchOffsets& request) { return fetch(request); },
      [this](const GroupIdle& idle) {
        Entry* entry = known(idle.group);
        if (!entry || entry->sent != idle.handled) return;  // a request is on its way to it
        let_go(idle.group);
      },
      [this](const GroupChanged& message) {
        if (Entry* entry = known(message.group)) entry->is = message;
        if (services_.hooks)
          services_.hooks->tell({ext::Event::Kind::group_changed, nullptr, message.group, to_string(message.state)});
      },
      [this](const KeepGroup& request) { return keep(request); },
      [this](const DescribeGroup& request) { return describe(request); },
      [this](const ListGroups&) { return list(); },
      [this](const DeleteGroup& request) { return remove(request); },
      [this](const DeleteOffsets& request) { return remove_offsets(request); },
      [this](const EndPendingOffsets& request) { return end_pending(request); },
      [this](const ConsumerHeartbeat& request) { return heartbeat(request); },
      [this](const DescribeConsumers& request) { return describe(request); },
      [this](const KeepConsumers& request) { return keep(request); },
      [this](const ShareRecords& request) { return share_records(request); },
      [this](const KeepShares& request) { return keep(request); },
      [this](const DeleteShareOffsets& request) { return remove_offsets(request); },
  };
}

GroupCoordinatorActor::Shard* GroupCoordinatorActor::shard_of(const std::string& group, ErrorCode& error) {
  error = ErrorCode::not_coordinator;
  if (partitions_ == 0) {
    error = ErrorCode::coordinator_not_available;
    return nullptr;
  }
  const auto found = shards_.find(offsets_partition(group, partitions_).value);
  if (found == shards_.end()) return nullptr;
  if (found->second.state == Shard::State::ready) {
    error = ErrorCode::none;
    return &found->second;
  }
  error = found->second.state == Shard::State::loading ? ErrorCode::coordinator_load_in_progress
                                                       : ErrorCode::coordinator_not_available;
  return nullptr;
}

GroupCoordinatorActor::Shard* GroupCoordinatorActor::shard_of_unshared(const std::string& group, ErrorCode& error,
                                                                       ErrorCode otherwise) {
  Shard* shard = shard_of(group, error);
  if (!shard || !shard->table.is_share_group(group)) return shard;
  error = otherwise;
  return nullptr;
}

GroupCoordinatorActor::Entry* GroupCoordinatorActor::known(const std::string& group) {
  const auto found = groups_.find(group);
  return found == groups_.end() ? nullptr : &found->second;
}

GroupCoordinatorActor::Entry* GroupCoordinatorActor::occupied(const std::string& group, Shard& shard) {
  if (Entry* entry = known(group)) return entry;
  return shard.table.has_members(group) ? &open(group, shard) : nullptr;
}

GroupCoordinatorActor::Entry& GroupCoordinatorActor::open(const std::string& group, Shard& shard) {
  Entry& entry = groups_[group];
  if (entry.actor) return entry;
  shard.table.add_group(group);
  const OffsetTable::Group* kept = shard.table.find(group);
  if (!kept->record.empty()) {
    // Until the group says so itself.
    entry.is.protocol_type = kept->protocol_type;
    entry.is.state = kept->has_members ? GroupState::stable : GroupState::empty;
    entry.is.occupied = kept->has_members;
    entry.is.kind = kept->kind();
  }
  const auto limits = [&services = services_, group](GroupKind kind) {
    GroupLimits its = group_limits(services.settings.kafka_protocol, services.directory.group_settings(group), kind);
    if (services.hooks && services.hooks->assignor())
      its.assignor = std::make_shared<PluggedAssignor>(PluggedAssignor{*services.hooks, group, services.settings.rack});
    return its;
  };
  entry.actor = spawn_on<GroupActor>(loop(), group, limits, GroupOwner(this), services_.budget, services_.directory,
                                     kept->record, kept->consumers);
  life_.add_service(entry.actor);
  monitor(entry.actor);
  by_actor_[entry.actor.id()] = group;
  return entry;
}

void GroupCoordinatorActor::let_go(const std::string& group) {
  const auto found = groups_.find(group);
  if (found == groups_.end()) return;
  const GroupActorHandle& actor = found->second.actor;
  demonitor(actor.address());
  by_actor_.erase(actor.id());
  send(actor, EndGroup{});
  groups_.erase(found);
}

caf::result<JoinedGroup> GroupCoordinatorActor::join(const JoinGroup& request) {
  JoinedGroup refused;
  refused.member = request.member;
  Shard* shard = shard_of_unshared(request.group, refused.error, ErrorCode::inconsistent_group_protocol);
  if (!shard) return refused;
  Entry* entry = occupied(request.group, *shard);
  if (!entry && !request.member.empty()) {
    refused.error = ErrorCode::unknown_member_id;
    return refused;
  }
  if (!entry) entry = &open(request.group, *shard);
  ++entry->sent;
  return delegate(entry->actor, request);
}

caf::result<SyncedGroup> GroupCoordinatorActor::sync(const SyncGroup& request) {
  SyncedGroup refused;
  Shard* shard = shard_of_unshared(request.group, refused.error, ErrorCode::unknown_member_id);
  if (!shard) return refused;
  Entry* entry = occupied(request.group, *shard);
  refused.error = ErrorCode::unknown_member_id;
  if (!entry) return refused;
  ++entry->sent;
  return delegate(entry->actor, request);
}

caf::result<GroupError> GroupCoordinatorActor::heartbeat(const GroupHeartbeat& request) {
  GroupError refused;
  Shard* shard = shard_of_unshared(request.group, refused.error, ErrorCode::unknown_member_id);
  if (!shard) return refused;
  Entry* entry = occupied(request.group, *shard);
  refused.error = ErrorCode::unknown_member_id;
  if (!entry) return refused;
  ++entry->sent;
  return delegate(entry->actor, request);
}

caf::result<ConsumerTold> GroupCoordinatorActor::heartbeat(const ConsumerHeartbeat& request) {
  ConsumerTold refused;
  const bool joins = request.epoch == ConsumerHeartbeat::kJoins;
  Shard* shard = request.kind == GroupKind::share
                     ? shard_of_share_group(request.group, refused.error, joins)
                     : shard_of_unshared(request.group, refused.error, ErrorCode::group_id_not_found);
  if (refused.error == ErrorCode::group_id_not_found) {
    // No join waits for a new group's record, so that may have gone with the last coordinator. Told that their group is
    // not there, members would give up; told this, they join again.
    if (ErrorCode none = ErrorCode::none; !shard_of(request.group, none)->table.find(request.group))
      return ConsumerTold{ErrorCode::unknown_member_id};
    refused.reason = "the name belongs to a group of another type";
  }
  if (!shard) return refused;
  Entry* entry = joins ? &open(request.group, *shard) : occupied(request.group, *shard);
  if (!entry) return ConsumerTold{ErrorCode::unknown_member_id};
  ++entry->sent;
  return delegate(entry->actor, request);
}

caf::result<LeftGroup> GroupCoordinatorActor::leave(const LeaveGroup& request) {
  LeftGroup refused;
  Shard* shard = shard_of_unshared(request.group, refused.error, ErrorCode::unknown_member_id);
  if (!shard) return refused;
  Entry* entry = occupied(request.group, *shard);
  refused.member_errors.assign(request.members.size(), ErrorCode::unknown_member_id);
  if (!entry) return refused;
  ++entry->sent;
  return delegate(entry->actor, request);
}

// -- offsets ----------------------------------------------------------------------------------------------------------

caf::result<OffsetsCommitted> GroupCoordinatorActor::commit(const CommitOffsets& request) {
  if (request.of_share_group) return alter_share_offsets(request);
  OffsetsCommitted refused;
  ErrorCode error = ErrorCode::none;
  Shard* shard = shard_of_unshared(request.group, error, ErrorCode::group_id_not_found);
  Entry* entry = shard ? occupied(request.group, *shard) : nullptr;
  // A generation of a group that nobody is in. Consumers of KIP-848 know only the first of the two errors.
  if (shard && !entry && request.generation >= 0)
    error = shard->table.find(request.group) ? ErrorCode::unknown_member_id : ErrorCode::illegal_generation;
  else if (shard && shard->in_flight.size() >= kFewCommits && services_.budget.exceeded())
    error = ErrorCode::coordinator_load_in_progress;  // clients try again, and keep their coordinator
  if (error != ErrorCode::none) {
    refused.errors.assign(request.offsets.size(), error);
    return refused;
  }

  auto commit = begin_commit(request);
  auto later = commit->promise.later();
  if (!entry) {
    store(*shard, std::move(commit));
    return later;
  }
  ++entry->sent;
  ask(
      this, entry->actor, CheckCommit{{commit, &commit->request}},
      [this, shard, commit](const GroupError& checked) {
        if (checked.error != ErrorCode::none) return commit->fail(checked.error);
        store(*shard, commit);
      },
      [commit](const caf::error&) { commit->fail(ErrorCode::coordinator_not_available); });
  return later;
}

std::shared_ptr<GroupCoordinatorActor::Commit> GroupCoordinatorActor::begin_commit(const CommitOffsets& request) {
  auto commit = std::make_shared<Commit>();
  commit->request = request;
  commit->errors.assign(request.offsets.size(), ErrorCode::none);
  commit->taken_back.assign(request.offsets.size(), false);
  commit->promise = Promise<OffsetsCommitted>(this);
  return commit;
}

void GroupCoordinatorActor::store(Shard& shard, std::shared_ptr<Commit> commit, std::vector<StateChange> changes) {
  const Timestamp now = loop().wall_clock();
  const std::uint64_t allowed = services_.settings.kafka_protocol.offset_metadata_max_bytes;
  const bool is_full = memory_.is_full() || usage::check_metadata(*services_.usage, commit->request.group);
  const std::uint64_t most_metadata =
      is_full || services_.budget.exceeded() ? std::min(allowed, kShortMetadataBytes) : allowed;
  const ProducerId producer = commit->request.producer;
  const bool is_pending = producer.value >= 0;
  std::size_t room = is_full ? 0 : room_for_new_offsets(shard, commit->request.group);
  for (std::size_t i = 0; i < commit->request.offsets.size(); ++i) {
    auto& [key, committed] = commit->request.offsets[i];
    if (committed.metadata.size() > most_metadata) {
      commit->errors[i] = ErrorCode::offset_metadata_too_large;
      continue;
    }
    const bool is_new = !shard.table.find(commit->request.group, key.topic, key.partition);
    if ((is_new && room == 0) || (is_full && is_pending && shard.table.pending().bytes() > kFewPendingBytes)) {
      commit->errors[i] = ErrorCode::invalid_commit_offset_size;
      continue;
    }
    if (is_new) --room;
    if (committed.committed.value < 0) committed.committed = now;
    if (!is_pending) {
      changes.push_back(offset_record(commit->request.group, key.topic, key.partition, committed));
      shard.table.pending().add_earlier(commit->request.group, key, producer, commit->ended);
      continue;
    }
    // At once: from the group's check on nobody may take the partition over from the offset before.
    PendingOffsets::Key pending{producer, commit->request.group, key};
    if (!shard.table.pending().has_room_for(pending)) {
      commit->errors[i] = ErrorCode::invalid_commit_offset_size;
      continue;
    }
    changes.push_back(pending_record(pending, &committed));
    shard.table.pending().put(std::move(pending), committed);
    commit->taken_back[i] = true;
  }
  if (changes.empty()) return commit->promise.deliver(OffsetsCommitted{commit->errors});
  commit->add_tombstones_of_ended(shard.table.pending(), changes);
  const auto place = shard.in_flight.insert(shard.in_flight.end(), commit);
  append(shard, commit->request.group, std::move(changes), [this, &shard, commit, place](Errc result) {
    shard.in_flight.erase(place);
    const ErrorCode error = commit_error(result);
    if (error == ErrorCode::none) commit->erase_ended(shard.table.pending());
    for (std::size_t i = 0; i < commit->errors.size(); ++i) {
      if (commit->errors[i] != ErrorCode::none) continue;
      commit->errors[i] = error;
      if (error != ErrorCode::none || commit->taken_back[i]) continue;
      auto& [key, committed] = commit->request.offsets[i];
      shard.table.commit(commit->request.group, key.topic, key.partition, std::move(committed));
    }
    commit->promise.deliver(OffsetsCommitted{commit->errors});
    count_memory();
    if (shard.log->snapshot_due()) snapshot(shard);
  });
}

caf::result<GroupError> GroupCoordinatorActor::end_pending(const EndPendingOffsets& request) {
  const auto shard = shards_.find(request.partition.value);
  if (shard == shards_.end() || shard->second.state != Shard::State::ready)
    return GroupError{ErrorCode::coordinator_load_in_progress};
  auto promise = std::make_shared<Promise<GroupError>>(this);
  auto later = promise->later();
  end_some_pending(shard->second, request, std::move(promise));
  return later;
}

/// In one write an offset is committed and no longer pending. After a crash the rest is asked for again.
void GroupCoordinatorActor::end_some_pending(Shard& shard, const EndPendingOffsets& request,
                                             std::shared_ptr<Promise<GroupError>> promise) {
  // A later commit that is being written has taken the place of one: this would come behind it. It is asked again.
  for (const auto& other : shard.in_flight)
    if (std::ranges::any_of(other->ended, [&](const auto& key) { return key.producer == request.producer; }))
      return promise->deliver({ErrorCode::coordinator_load_in_progress});
  const auto commit = std::make_shared<Commit>();
  commit->request = shard.table.pending().some_of(request.producer, portion(kEndedAtOnce));
  const auto& offsets = commit->request.offsets;
  if (offsets.empty()) return promise->deliver({});
  commit->errors.assign(offsets.size(), ErrorCode::none);
  commit->taken_back.assign(offsets.size(), request.marker == Marker::abort);
  std::vector<StateChange> changes;
  for (const auto& [key, committed] : offsets) {
    commit->ended.push_back({request.producer, commit->request.group, key});
    if (request.marker == Marker::abort) continue;
    changes.push_back(offset_record(commit->request.group, key.topic, key.partition, committed));
    shard.table.pending().add_earlier(commit->request.group, key, request.producer, commit->ended);
  }
  commit->add_tombstones_of_ended(shard.table.pending(), changes);
  const auto place = shard.in_flight.insert(shard.in_flight.end(), commit);
  append(shard, commit->request.group, std::move(changes),
         [this, &shard, request, promise, commit, place](Errc result) {
           shard.in_flight.erase(place);
           if (result != Errc::none) return promise->deliver({commit_error(result)});
           for (std::size_t i = 0; i < commit->request.offsets.size(); ++i) {
             const auto& [key, committed] = commit->request.offsets[i];
             if (!commit->taken_back[i]) shard.table.commit(commit->request.group, key.topic, key.partition, committed);
           }
           commit->erase_ended(shard.table.pending());
           count_memory();
           end_some_pending(shard, request, promise);
           if (shard.log->snapshot_due()) snapshot(shard);
         });
}

CommittedOffset GroupCoordinatorActor::as_fetched(const Shard& shard, const std::string& group, const OffsetKey& key,
                                                  const CommittedOffset* committed, bool stable_only) const {
  CommittedOffset none;
  none.is_unstable = stable_only && shard.table.pending().has(group, key);
  return committed && !none.is_unstable && has_topic(key.topic, *committed) ? *committed : none;
}

caf::result<GroupError> GroupCoordinatorActor::check(const CheckFetcher& request) {
  GroupError answer;
  Shard* shard = shard_of(request.group, answer.error);
  Entry* entry = shard ? occupied(request.group, *shard) : nullptr;
  if (!entry) return answer;
  ++entry->sent;
  return delegate(entry->actor, request);
}

/// All offsets of a group, gathered some each turn.
struct GroupCoordinatorActor::Fetching {
  Fetching(GroupCoordinatorActor* self, std::string of) : group(std::move(of)), promise(self) {}
  const std::string group;
  bool stable_only = false;
  OffsetKey last{"", -1};  ///< that was looked at
  OffsetsFetched offsets;
  Promise<OffsetsFetched> promise;
};

caf::result<OffsetsFetched> GroupCoordinatorActor::fetch(const FetchOffsets& request) {
  OffsetsFetched fetched;
  const Shard* shard = shard_of(request.group, fetched.error);
  if (!shard) return fetched;
  const bool is_of_that_kind = shard->table.is_share_group(request.group) == request.of_share_group;
  if (request.all && is_of_that_kind) {
    const auto fetching = std::make_shared<Fetching>(this, request.group);
    fetching->stable_only = request.stable_only;
    auto later = fetching->promise.later();
    go_on_fetching(fetching);
    return later;
  }
  fetched.offsets.reserve(request.keys.size());
  for (const OffsetKey& key : request.keys) {
    const CommittedOffset* committed =
        is_of_that_kind ? shard->table.find(request.group, key.topic, key.partition) : nullptr;
    fetched.offsets.emplace_back(key, as_fetched(*shard, request.group, key, committed, request.stable_only));
  }
  return fetched;
}

void GroupCoordinatorActor::go_on_fetching(const std::shared_ptr<Fetching>& fetching) {
  auto& [name, partition] = fetching->last;
  const Shard* shard = shard_of(fetching->group, fetching->offsets.error);
  const OffsetTable::Group* group = shard ? shard->table.find(fetching->group) : nullptr;
  if (!group) return fetching->promise.deliver(std::move(fetching->offsets));
  std::size_t left = portion(kFetchedAtOnce);
  for (auto topic = group->topics.lower_bound(name); topic != group->topics.end(); ++topic) {
    if (topic->first != name) fetching->last = {topic->first, -1};
    for (auto at = topic->second.upper_bound(partition); at != topic->second.end(); ++at, --left) {
      if (left == 0) return loop().post(guard([this, fetching] { go_on_fetching(fetching); }));
      partition = at->first;
      if (has_topic(name, at->second))
        fetching->offsets.offsets.emplace_back(
            fetching->last, as_fetched(*shard, fetching->group, fetching->last, &at->second, fetching->stable_only));
    }
  }
  fetching->promise.deliver(std::move(fetching->offsets));
}

}  // namespace braid
