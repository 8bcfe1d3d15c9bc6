// Braid, Apache-2.0.
#include "actors/groups/offset_table.hpp"

#include <algorithm>

namespace braid {

namespace {
/// A millisecond of work or less.
constexpr std::size_t kSweepOffsets = 4000;

std::uint64_t bytes_of_consumer(const OffsetTable::Consumers::value_type& consumer) {
  return 128 + consumer.first.size() + consumer.second.pinned();
}
bool has_consumers(const OffsetTable::Group& group) {
  return !group.consumers.empty() && !group.consumers.rbegin()->first.empty();
}
}  // namespace

bool OffsetTable::apply(const Bytes& key, const std::optional<Bytes>& value) {
  const OffsetsRecord record = read_offsets_record(key, value);
  if (const auto* offset = std::get_if<OffsetRecord>(&record)) {
    if (offset->producer.value >= 0) {
      const PendingOffsets::Key of{offset->producer, offset->group, {offset->topic, offset->partition}};
      offset->committed ? pending_.put(of, *offset->committed) : pending_.erase(of);
    } else if (offset->committed)
      commit(offset->group, offset->topic, offset->partition, *offset->committed);
    else
      remove(offset->group, offset->topic, offset->partition);
    return true;
  }
  if (const auto* group = std::get_if<GroupRecord>(&record)) {
    if (group->outline)
      keep_group(group->group, *group->outline, *value);
    else
      forget_group(group->group);
    return true;
  }
  const auto* member = std::get_if<MemberRecord>(&record);
  if (member) keep_consumer(member->group, member->member, value);
  return member != nullptr;
}

OffsetTable::Group& OffsetTable::add(const std::string& name) {
  const auto [group, fresh] = groups_.try_emplace(name);
  if (fresh) bytes_ += kGroupBytes + name.size();
  count(name);
  return group->second;
}

OffsetTable::Groups::iterator OffsetTable::erase(Groups::iterator group) {
  forget_consumers(group->second);
  bytes_ -= kGroupBytes + group->first.size() + group->second.record.pinned();
  count(group->first);
  return groups_.erase(group);
}

template <class Matches>
OffsetTable::Topics::iterator OffsetTable::erase_matching(Group& group, Topics::iterator topic, Matches matches) {
  std::erase_if(topic->second, [&](const auto& entry) {
    if (!matches(entry.first, entry.second)) return false;
    bytes_ -= bytes_of(entry.second);
    return true;
  });
  if (!topic->second.empty()) return std::next(topic);
  bytes_ -= kTopicBytes;
  return group.topics.erase(topic);
}

void OffsetTable::commit(const std::string& group, const std::string& topic, std::int32_t partition,
                         CommittedOffset committed) {
  const auto [offsets, fresh_topic] = add(group).topics.try_emplace(topic);
  if (fresh_topic) bytes_ += kTopicBytes;
  const auto [place, fresh] = offsets->second.try_emplace(partition);
  if (!fresh) bytes_ -= bytes_of(place->second);
  bytes_ += bytes_of(committed);
  place->second = std::move(committed);
  count(group);
}

void OffsetTable::remove(std::string_view name, std::string_view topic, std::int32_t partition) {
  const auto group = groups_.find(name);
  if (group == groups_.end()) return;
  const auto offsets = group->second.topics.find(topic);
  if (offsets == group->second.topics.end()) return;
  if (const auto gone = offsets->second.extract(partition)) bytes_ -= bytes_of(gone.mapped());
  if (offsets->second.empty()) {
    bytes_ -= kTopicBytes;
    group->second.topics.erase(offsets);
  }
  count(name);
  if (group->second.topics.empty() && group->second.record.empty() && group->second.consumers.empty()) erase(group);
}

const OffsetTable::Group* OffsetTable::find(std::string_view group) const {
  const auto found = groups_.find(group);
  return found == groups_.end() ? nullptr : &found->second;
}

const CommittedOffset* OffsetTable::find(std::string_view group, std::string_view topic, std::int32_t partition) const {
  const Group* found = find(group);
  if (!found) return nullptr;
  const auto offsets = found->topics.find(topic);
  if (offsets == found->topics.end()) return nullptr;
  const auto committed = offsets->second.find(partition);
  return committed == offsets->second.end() ? nullptr : &committed->second;
}

bool OffsetTable::has_members(std::string_view group) const {
  const Group* found = find(group);
  return found && found->has_members;
}

bool OffsetTable::is_share_group(std::string_view group) const {
  const Group* found = find(group);
  return found && found->kind() == GroupKind::share;
}

void OffsetTable::keep_group(const std::string& name, const GroupOutline& outline, Bytes record) {
  Group& group = add(name);
  record = record.compact();
  bytes_ += record.pinned() - group.record.pinned();
  group.record = std::move(record);
  if (outline.has_members) forget_consumers(group);
  group.has_members = outline.has_members || has_consumers(group);
  group.protocol_type = outline.protocol_type;
  group.since = outline.since;
  count(name);
}

void OffsetTable::keep_consumer(const std::string& name, const std::string& member,
                                const std::optional<Bytes>& record) {
  Group& group = add(name);
  if (const auto old = group.consumers.find(member); old != group.consumers.end()) {
    bytes_ -= bytes_of_consumer(*old);
    group.consumers.erase(old);
  }
  if (record) bytes_ += bytes_of_consumer(*group.consumers.emplace(member, record->compact()).first);
  group.has_members = has_consumers(group);
  count(name);
}

void OffsetTable::forget_consumers(Group& group) {
  for (const auto& consumer : std::exchange(group.consumers, {})) bytes_ -= bytes_of_consumer(consumer);
}

void OffsetTable::forget_group(std::string_view name) {
  const auto group = groups_.find(name);
  if (group == groups_.end()) return;
  if (group->second.topics.empty()) return void(erase(group));
  forget_consumers(group->second);
  bytes_ -= group->second.record.pinned();
  count(name);
  auto topics = std::move(group->second.topics);
  group->second = Group();
  group->second.topics = std::move(topics);
}

std::vector<StateChange> OffsetTable::remove_offsets(
    const std::string& name, const std::function<bool(const std::string& topic, std::int32_t partition)>& matches) {
  std::vector<StateChange> tombstones;
  const auto group = groups_.find(name);
  if (group == groups_.end()) return tombstones;
  auto& topics = group->second.topics;
  for (auto topic = topics.begin(); topic != topics.end();) {
    topic = erase_matching(group->second, topic, [&](std::int32_t partition, const CommittedOffset&) {
      if (!matches(topic->first, partition)) return false;
      tombstones.push_back(offset_tombstone(name, topic->first, partition));
      return true;
    });
  }
  count(name);
  return tombstones;
}

bool OffsetTable::sweep(Place& place, const Rules& rules, std::vector<StateChange>& tombstones) {
  std::size_t seen = 0;
  for (auto group = groups_.lower_bound(place.group); group != groups_.end(); ++seen) {
    const std::string& name = group->first;
    if (seen >= kSweepOffsets) return place = {name, {}}, true;
    if (name != place.group) place = {name, {}};
    auto& topics = group->second.topics;
    if (topics.empty() && !group->second.has_members && !rules.is_in_use(name)) {
      if (!group->second.record.empty()) tombstones.push_back(group_tombstone(name));
      group = erase(group);
      continue;
    }
    for (auto topic = topics.lower_bound(place.topic); topic != topics.end();) {
      if (seen >= kSweepOffsets) return place.topic = topic->first, true;
      seen += topic->second.size();
      topic = erase_matching(group->second, topic, [&](std::int32_t partition, const CommittedOffset& committed) {
        if (!rules.is_due(name, group->second, topic->first, committed)) return false;
        tombstones.push_back(offset_tombstone(name, topic->first, partition));
        return true;
      });
      count(name);
    }
    ++group;
  }
  return false;
}

bool OffsetTable::add_live(Place& place, StateSlice& slice) const {
  if (!place.pending && add_live_groups(place, slice)) return true;
  if (!place.pending) place.pending.emplace();
  for (auto line = pending_.lines().upper_bound(*place.pending); line != pending_.lines().end(); ++line) {
    if (slice.is_full()) return true;
    for (const auto& [number, producer] : line->second) {
      const PendingOffsets::Key key{producer, line->first.first, line->first.second};
      slice.add(pending_record(key, &pending_.at(key)));
    }
    place.pending = line->first;
  }
  return false;
}

bool OffsetTable::add_live_groups(Place& place, StateSlice& slice) const {
  for (auto group = groups_.lower_bound(place.group); group != groups_.end(); ++group) {
    const auto& [name, state] = *group;
    if (name != place.group) place = {name, {}};
    if (!place.past_record && !state.record.empty()) {
      if (slice.is_full()) return true;
      slice.add(group_record(name, state.record));
    }
    place.past_record = true;
    for (auto at = place.consumer ? state.consumers.upper_bound(*place.consumer) : state.consumers.begin();
         at != state.consumers.end(); ++at) {
      if (slice.is_full()) return true;
      slice.add(member_record(name, at->first, at->second));
      place.consumer = at->first;
    }
    for (auto topic = state.topics.lower_bound(place.topic); topic != state.topics.end(); ++topic) {
      if (topic->first != place.topic) place.topic = topic->first, place.partition = -1;
      for (auto at = topic->second.upper_bound(place.partition); at != topic->second.end(); ++at) {
        if (slice.is_full()) return true;
        slice.add(offset_record(name, topic->first, at->first, at->second));
        place.partition = at->first;
      }
    }
  }
  return false;
}

bool has_expired(const OffsetTable::Group& group, const CommittedOffset& committed, TopicUse use, Timestamp now,
                 std::int64_t retention_ms) {
  if (use == TopicUse::read || group.kind() == GroupKind::share) return false;
  if (committed.expires.value >= 0) return committed.expires <= now;
  const bool left = use == TopicUse::nobody_here && !group.record.empty();
  const Timestamp begin = left ? std::max(group.since, committed.committed) : committed.committed;
  return begin.value + retention_ms <= now.value;
}

}  // namespace braid
