// Braid, Apache-2.0.
//
// How a fetch comes by its records, and where a group begins in a partition that it has never read.
#include <algorithm>
#include <utility>

#include "actors/groups/shares/share_actor.hpp"
#include "actors/log/client_topics.hpp"

namespace braid {

using kafka::ErrorCode;

namespace {
constexpr std::size_t kLooksAtOnce = 200;
constexpr std::int64_t kLeastShareRead = 16 << 10, kMostShareRead = 1 << 20, kOpenAgainMs = 1000;

std::int64_t timestamp_of(const ShareOffsetReset& reset, Timestamp now) {
  if (reset.to == ShareOffsetReset::To::by_duration) return std::max<std::int64_t>(now.value - reset.back_ms, 0);
  return reset.to == ShareOffsetReset::To::earliest ? kEarliestTimestamp : kLatestTimestamp;
}
}  // namespace

void ShareActor::go_on(Session& session) {
  const ExchangeRef fetch = session.fetch;
  fetch->is_at_work = true;
  for (std::size_t looks = 0; !fetch->wanted.is_met() && !session.line.empty(); ++looks) {
    // Nobody can ask for what it has gathered until it is answered, and each of a crowd may gather for long.
    if (fetch->wanted.has_some && !services_.budget.has_room_for(0)) break;
    if (looks == kLooksAtOnce)
      return loop().post(guard([this, number = session.number, fetch] {
        if (Session* still = find(number); still && still->fetch == fetch) go_on(*still);
      }));
    const SharedKey key = session.line.front();
    session.line.pop_front();
    if (look_at(session, key)) return;
  }
  fetch->is_at_work = false;
  // An error alone is no reason to hurry while other partitions are well: the client would ask again at once.
  if (fetch->is_due || fetch->wanted.has_some || fetch->served.size() == session.partitions.size()) end_fetch(session);
}

void ShareActor::end_fetch(Session& session) {
  const ExchangeRef fetch = std::move(session.fetch);
  fetch->deadline.cancel();
  session.line.insert(session.line.end(), fetch->served.begin(), fetch->served.end());
  one_part_done(*fetch);
}

std::optional<Offset> ShareActor::worth_reading(const Shared& shared) const {
  if (!shared.queue || shared.is_busy || shared.is_new) return std::nullopt;
  const auto from = shared.queue->wanted(rules_);
  return from && (!shared.parked_at || *from < *shared.parked_at) ? from : std::nullopt;
}

bool ShareActor::look_at(Session& session, const SharedKey& key) {
  Exchange& fetch = *session.fetch;
  const TopicRef topic = ClientTopics(services_.directory).find(key.topic);
  const PartitionPlacement* placement = topic ? topic->partition(PartitionIndex{key.partition}) : nullptr;
  ErrorCode error = !topic ? ErrorCode::unknown_topic_id : fetch.refusal ? fetch.refusal(topic->name) : ErrorCode::none;
  if (error == ErrorCode::none && !placement) error = ErrorCode::unknown_topic_or_partition;
  if (error != ErrorCode::none) {
    fetch.answer.partitions[key].error = error;
    fetch.served.push_back(key);
    if (find(key)) stir(key);
    return false;
  }
  const auto [place, is_new] = shared_.try_emplace(key);
  Shared& shared = place->second;
  if (is_new) {
    shared.key = by_partition_[placement->id] = key;
    shared.placement = *placement;
    open(shared, *topic);
  }
  const auto from = worth_reading(shared);
  if (from) read(session, shared, *from);
  if (!from) shared.waiting.insert(session.number);
  return from.has_value();
}

void ShareActor::read(Session& session, Shared& shared, Offset from) {
  const RecordsWanted& wanted = session.fetch->wanted;
  ReadBatches request;
  request.from = from;
  const std::int64_t likely_bytes = std::min(wanted.records, rules_.window) * shared.record_bytes * 5 / 4;
  request.max_bytes =
      static_cast<std::uint32_t>(std::clamp(std::min(likely_bytes, wanted.bytes), kLeastShareRead, kMostShareRead));
  request.park = WakeTarget(ShareActorHandle(this));
  request.token = shared.placement.id.value;
  request.committed_only = rules_.committed_only;
  shared.is_busy = true;
  shared.parked_at = from;  // before the answer, which a Wake may overtake
  session.fetch->served.push_back(shared.key);
  services_.partitions.request(
      this, shared.placement.id, std::move(request),
      [this, &shared, from, number = session.number, fetch = session.fetch](const BatchesRead& read) {
        Session* asker = find(number);
        if (asker && asker->fetch != fetch) asker = nullptr;
        have_read(shared, from, read, asker);
        if (asker) go_on(*asker);
      });
}

/// `session` is null when its fetch is over.
void ShareActor::have_read(Shared& shared, Offset from, const BatchesRead& read, Session* session) {
  shared.is_busy = false;
  if (!read.parked) shared.parked_at.reset();
  RecordsShared::Partition got;
  if (read.error == Errc::offset_out_of_range && from < read.log_start) {
    shared.queue->pass_over(read.log_start, rules_);
  } else if (read.error == Errc::damaged && shared.queue->wanted(rules_) == from) {
    report_damage(services_, shared.placement.shard, {shared.placement.id, from, Offset(read.readable_from.value - 1)});
    shared.queue->pass_over(read.readable_from, rules_);
  } else if (read.error != Errc::none) {
    got.error =
        read.error == Errc::unknown_outcome ? ErrorCode::not_leader_or_follower : kafka::to_error_code(read.error);
  } else if (read.batches.empty() && !read.parked && shared.queue->wanted(rules_) == from) {
    got.error = ErrorCode::kafka_storage_error;
  } else if (session) {
    shared.queue->acquire(from, read.batches, read.aborted, session->number, rules_, loop().now_ms(),
                          session->fetch->wanted, got);
  }
  if (!got.batches.empty())
    if (const auto header = read_batch_header(got.batches.front()))
      shared.record_bytes = static_cast<std::int64_t>(header->size()) / (header->last_offset_delta + 1ll) + 1;
  changed(shared, session ? std::span(&session->number, 1) : std::span<Holder>());
  if (!session) return;
  Exchange& fetch = *session->fetch;
  if (got.error == ErrorCode::none && got.acquired.empty()) {
    fetch.served.pop_back();
    if (!fetch.wanted.has_some || !worth_reading(shared)) return session->line.push_back(shared.key);
    fetch.wanted.records = 0;  // what it has does not fit behind the others: the next fetch begins with it
    return session->line.push_front(shared.key);
  }
  std::size_t bytes = 0;
  for (const Bytes& batch : got.batches) bytes += batch.size();
  fetch.bytes += bytes;
  gathered_.set(gathered_.bytes() + bytes);
  RecordsShared::Partition& place = fetch.answer.partitions[shared.key];
  got.verdicts_error = place.verdicts_error;
  place = std::move(got);
}

// -- sessions that wait -----------------------------------------------------------------------------------------------

void ShareActor::stir(const SharedKey& key) {
  if (stirred_.empty()) loop().post(guard([this] { hand_out_stirred(); }));
  stirred_.insert(key);
}

/// Sessions take turns. The first one with a fetch reads, and what it leaves stirs the partition again.
void ShareActor::hand_out_stirred() {
  for (std::size_t work = 0; !stirred_.empty(); ++work) {
    if (work >= kLooksAtOnce) return loop().post(guard([this] { hand_out_stirred(); }));
    Shared* shared = find(*stirred_.begin());
    const bool is_gone = shared && !shared->is_busy && !services_.directory.find(shared->key.topic);
    if (!shared || shared->waiting.empty() || (!is_gone && !worth_reading(*shared))) {
      stirred_.erase(stirred_.begin());
      if (is_gone) forget(*shared);
      continue;
    }
    const auto next = shared->waiting.upper_bound(shared->served_last);
    shared->served_last =
        shared->waiting.extract(next == shared->waiting.end() ? shared->waiting.begin() : next).value();
    Session& session = *find(shared->served_last);
    session.line.push_back(shared->key);
    if (session.fetch && !session.fetch->is_at_work) go_on(session);
  }
}

void ShareActor::forget(Shared& shared) {
  for (auto& [number, session] : sessions_)
    if (const auto held = session.held_in.extract(shared.key)) session.held -= held.mapped();
  count_memory(shared.bytes, 0);
  by_partition_.erase(shared.placement.id);
  sizes_at_first_.erase(shared.key.topic);
  shared_.erase(SharedKey(shared.key));
}

// -- where it begins --------------------------------------------------------------------------------------------------

std::int32_t topic_size_at_first(const OffsetTable& kept, std::string_view group, const Topic& topic) {
  if (const OffsetTable::Group* found = kept.find(group))
    if (const auto offsets = found->topics.find(topic.name); offsets != found->topics.end())
      for (const auto& [partition, state] : offsets->second)
        if (state.topic_id == topic.id && !state.window.empty())
          if (const auto size = SharePartition::topic_size_in(state.window)) return *size;
  return static_cast<std::int32_t>(topic.partitions.size());
}

void ShareActor::open(Shared& shared, const Topic& topic) {
  shared.is_busy = true;
  const auto [size, is_first] = sizes_at_first_.try_emplace(topic.id);
  if (is_first) size->second = topic_size_at_first(kept_, group_, topic);
  shared.size_at_first = size->second;
  const CommittedOffset* kept = kept_.find(group_, topic.name, shared.key.partition);
  if (!kept || kept->topic_id != topic.id) {
    // Producers learn of an added partition before members do, and all in it is younger than the group's beginning.
    if (shared.key.partition >= shared.size_at_first) return open_at(shared, kEarliestTimestamp);
    const auto reset = services_.directory.group_settings(group_).share_auto_offset_reset;
    return open_at(shared, timestamp_of(reset.value_or(ShareOffsetReset{}), loop().wall_clock()));
  }
  // With the power a topic that is not synced may have lost records that the group has finished.
  const LeaderEpoch epoch =
      kept->leader_epoch.value < 0 ? services_.leader_epoch(shared.placement) : kept->leader_epoch;
  services_.partitions.request(this, shared.placement.id, FindEpochEnd{epoch},
                               [this, &shared, first = kept->offset, window = kept->window](const EpochEndFound& end) {
                                 if (end.error != Errc::none) return opened(shared, std::nullopt, false);
                                 if (end.found.end.value < 0)
                                   return opened(shared, SharePartition(first, window), false);
                                 opened(shared, SharePartition(first, window, end.found.end), false);
                               });
}

void ShareActor::open_at(Shared& shared, std::int64_t timestamp) {
  services_.partitions.request(
      this, shared.placement.id, FindOffset{timestamp}, [this, &shared, timestamp](const OffsetFound& found) {
        if (found.error != Errc::none) return opened(shared, std::nullopt, false);
        if (found.offset.value < 0 && timestamp != kLatestTimestamp) return open_at(shared, kLatestTimestamp);
        opened(shared, SharePartition(rules_.committed_only ? std::min(found.offset, found.last_stable) : found.offset),
               true);
      });
}

void ShareActor::opened(Shared& shared, std::optional<SharePartition> queue, bool is_new) {
  shared.is_busy = false;
  shared.is_new = is_new;
  shared.queue = std::move(queue);
  if (shared.queue) return changed(shared, {});
  shared.expiry = after(kOpenAgainMs, [this, &shared] {
    const TopicRef topic = services_.directory.find(shared.key.topic);
    topic ? open(shared, *topic) : stir(shared.key);
  });
}

}  // namespace braid
