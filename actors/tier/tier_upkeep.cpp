// Braid, Apache-2.0.
//
// What the keeper, a check and a restore ask of a tier.
#include "actors/tier/records.hpp"
#include "actors/tier/tier.hpp"
#include "persistence/journal/shard_log.hpp"

namespace braid::tier {
namespace {

constexpr std::int64_t kInheritAgainMs = 1000;

/// Stands for offsets that only objects have, so that the log goes on behind them on every replica.
Bytes batch_of_nothing(Offset base, std::int32_t last_offset_delta) {
  ByteWriter out(kBatchHeaderBytes);
  write_batch_header(out.grow(kBatchHeaderBytes), {.base_offset = base,
                                                   .batch_length = kBatchHeaderBytes - kBatchPrefixBytes,
                                                   .partition_leader_epoch = LeaderEpoch{0},
                                                   .last_offset_delta = last_offset_delta});
  return out.finish();
}

}  // namespace

std::vector<Tier::Described> Tier::describe_from(PartitionId first) const {
  std::vector<Described> described;
  for (auto at = logs_.lower_bound(first); at != logs_.end() && described.size() < kChangesAtOnce; ++at) {
    const auto place = services.directory.find_partition(at->first);
    if (!place) continue;
    described.push_back({place->topic, place->index, {at->second.start}});
    for (const Extent& extent : at->second.extents.all()) {
      if (extent.folder == folder_) break;
      if (extent.object_folder() != folder_) described.back().partition.inherited[extent.object_folder()] = extent.end;
    }
  }
  return described;
}

std::int64_t Tier::flush() {
  for (auto& [partition, log] : logs_)
    if (const auto place = services.directory.find_partition(partition);
        place && (log.has_references || place->topic->settings.storage == TopicStorage::object))
      log.flush_to = ahead_end(partition, log);
  std::int64_t under_way = INT64_MAX;
  for (const auto& [store, line] : lines_)
    if (line.round_number != 0) under_way = std::min(under_way, line.round_number);
  return under_way;
}

bool Tier::is_flushed() const {
  return std::ranges::all_of(logs_, [this](const auto& it) {
    const auto& [partition, log] = it;
    const auto place = log.flush_to.value > 0 ? services.directory.find_partition(partition) : std::nullopt;
    return !place || (!log.has_references && place->topic->settings.storage != TopicStorage::object) ||
           uploaded_end(partition, log) >= std::min(log.flush_to, ahead_end(partition, log));
  });
}

std::vector<Tier::Live> Tier::find_live(std::span<const Extent> extents) const {
  constexpr std::int64_t kLongestSpanMs = 7 * 24 * 3600'000, kSpansOfRetention = 8;
  std::vector<Live> found;
  for (const Extent& extent : extents) {
    const auto partition = partition_of(extent);
    const Log* log = partition ? find_log(*partition) : nullptr;
    if (!log || !log->extents.contains(extent)) continue;
    const TopicRef topic = services.directory.find(extent.topic);
    const std::int64_t kept_ms = topic->settings.retention_ms < 0 ? INT64_MAX : topic->settings.retention_ms;
    found.push_back({{*partition, log->shard, extent},
                     topic->name,
                     std::clamp<std::int64_t>(kept_ms / kSpansOfRetention, 1, kLongestSpanMs)});
  }
  return found;
}

void Tier::set_hold(Hold hold, bool is_on, Then then) {
  const auto noted = [this, then = std::move(then)] { note_holds(), sweep_later(), then(); };
  for (auto& [shard, manifest] : manifests_)
    if (hold == kDamaged && std::exchange(manifest.is_damaged, false)) write_snapshot(manifest);
  if (hold == kDamaged || !manifests_.contains(ShardId{0})) return noted();
  const Bytes key = Bytes::copy(std::string_view(std::ranges::find(kHoldTexts, hold, &HoldText::hold)->problem));
  change(ShardId{0}, {{key, is_on ? std::optional(Bytes::literal("1")) : std::nullopt}}, noted);
}

std::vector<Tier::Placed> Tier::find_unuploaded(PartitionId first) const {
  std::vector<Placed> found;
  for (auto at = logs_.lower_bound(first); at != logs_.end() && found.size() < kChangesAtOnce; ++at) {
    const auto place = at->second.has_references ? services.directory.find_partition(at->first) : std::nullopt;
    if (!place) continue;
    const Offset from = uploaded_end(at->first, at->second);
    found.push_back(
        {at->first, at->second.shard, {{*folder_, place->topic->id, place->index, from, from, {}, {}}, {}}});
  }
  return found;
}

void Tier::pass_references(const Placed& log, Offset end, Then then) {
  const auto passed = guard([then](Errc) { then(); });
  if (services.log_of(log.shard).set_log_start(log.partition, end, passed) != Errc::none) then();
}

std::vector<Tier::Named> Tier::list_named(ShardId shard, const std::string& after) const {
  std::vector<Named> named;
  if (!folder_) return named;
  const std::map<std::string, std::string>& records = manifests_.at(shard).records;
  for (auto at = records.upper_bound(after); at != records.end() && named.size() < kChangesAtOnce; ++at)
    if (const auto record = read_record(Bytes::copy(at->first), Bytes::copy(at->second)); record && record->extent)
      named.push_back({at->first, *record->extent, record->state == ObjectState::live});
  return named;
}

void Tier::confirm_term(ShardId shard, Then then) {
  folder_ ? change(shard, {{Bytes::literal("term"), std::nullopt}}, std::move(then)) : then();
}

std::optional<Tier::Hole> Tier::find_hole(const objects::ObjectName& name) const {
  const auto partition = partition_of(name);
  const Log* log = partition ? find_log(*partition) : nullptr;
  if (!log) return std::nullopt;
  Hole hole{log->extents.covered_from(std::max(name.first, log->start)),
            std::min(name.end, local_start(*partition, *log))};
  if (const auto next = log->extents.behind(hole.first); next != log->extents.all().end())
    hole.end = std::min(hole.end, next->first);
  return hole.first < hole.end ? std::optional(hole) : std::nullopt;
}

void Tier::inherit(PartitionId partition, Offset start, Offset end, const std::vector<Extent>& extents,
                   std::function<void(bool)> then) {
  const auto shard = services.find_shard(partition);
  if (!shard) return then(false);
  ShardLog& local = services.log_of(*shard);
  local.create(partition);
  const LogState state = local.state(partition);
  // The last two: a restore that broke off has been here.
  if (state.end.value != 0 && state.end != end && state.log_start < end) return then(false);
  for (Offset at = state.end; at < end;) {
    const auto delta = static_cast<std::int32_t>(std::min<std::int64_t>(end.value - at.value, 1 << 30) - 1);
    const AppendRequest filler{.partition = partition,
                               .batch = batch_of_nothing(at, delta),
                               .base_offset = at,
                               .last_offset = Offset(at.value + delta)};
    if (local.append(filler, [](Errc) {}) != Errc::none) return then(false);
    at = Offset(filler.last_offset.value + 1);
  }
  // The manifest only when this is durable: if the disk took that alone, offsets would begin at 0 again.
  if (state.log_start < end) {
    const auto go_on = guard([=, this](Errc error) {
      later(error == Errc::none ? 0 : kInheritAgainMs, [=, this] { inherit(partition, start, end, extents, then); });
    });
    if (local.set_log_start(partition, end, go_on) != Errc::none) then(false);
    return;
  }
  std::vector changes{start_record(partition, start)};
  for (const Extent& extent : extents) changes.push_back(object_record(partition, extent, ObjectState::live));
  change(*shard, std::move(changes), [then] { then(true); });
}

void Tier::relist(const Extent& extent, bool is_listed, Then then) {
  const auto partition = partition_of(extent);
  if (!partition) return then();
  change(*services.find_shard(*partition),
         {object_record(*partition, extent, is_listed ? ObjectState::live : ObjectState::gone)}, std::move(then));
}

}  // namespace braid::tier
