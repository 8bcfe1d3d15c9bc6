// Braid, Apache-2.0.
//
// What the keeper, the packer, a check and a restore ask of a tier (tier_calls.hpp).
#include "actors/tier/keeper.hpp"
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

std::optional<TierReply> acknowledged_if(bool is_kept) {
  return is_kept ? std::optional(TierReply{Acknowledged{}}) : std::nullopt;
}

}  // namespace

void Tier::serve_calls() {
  calls::serve<CountObjectUses>(this, services,
                                [this](const calls::Caller&, CountObjectUses& request, const auto& responder) {
                                  responder.reply(archive_.inventory.count_uses(request.objects, loop().now_ms()));
                                });
  calls::serve<TierRequest>(
      this, services,
      [this](const calls::Caller& caller, TierRequest& call, const calls::Responder<TierRequest>& responder) {
        if (!folder_ || !is_assigned_here(caller.shard)) return responder.refuse(Errc::not_leader);
        const Answer reply = [responder, epoch = manifests_.at(caller.shard).epoch](std::optional<TierReply> given) {
          given && !epoch->is_over() ? responder.reply(*given) : responder.refuse(Errc::not_leader);
        };
        std::visit([&](const auto& request) { this->answer(caller.shard, request, reply); }, call.request);
      });
}

// -- for the keeper ---------------------------------------------------------------------------------------------------

void Tier::answer(ShardId shard, const DescribeLogs& request, const Answer& reply) {
  LogsDescribed described;
  const std::set<PartitionId>& partitions = manifests_.at(shard).partitions;
  auto at = partitions.lower_bound(request.first);
  for (; at != partitions.end() && described.logs.size() < kChangesAtOnce; ++at) {
    const auto place = services.directory.find_partition(*at);
    if (!place) continue;
    const Log& log = logs_.at(*at);
    DescribedLog& it =
        described.logs.emplace_back(DescribedLog{*at, place->topic->id, place->index, {log.start}, log.has_references});
    for (const Extent& extent : log.extents.all()) {
      if (extent.folder == folder_) break;
      if (extent.object_folder() != folder_) it.partition.inherited[extent.object_folder()] = extent.end;
    }
  }
  described.is_last = at == partitions.end();
  reply(TierReply{std::move(described)});
}

void Tier::answer(ShardId shard, const FlushAhead& request, const Answer& reply) {
  Manifest& manifest = manifests_.at(shard);
  const bool begins = std::exchange(manifest.flush_mark, request.mark) != request.mark;
  if (begins) {
    manifest.unflushed.clear();
    for (const auto& [store, line] : lines_)
      if (line.round_name) manifest.unflushed.push_back(*line.round_name);
  }
  AheadFlushed flushed{!manifest.is_damaged, manifest.unflushed};
  for (const PartitionId partition : manifest.partitions) {
    Log& log = logs_.at(partition);
    const auto place = services.directory.find_partition(partition);
    if (!place || (!log.has_references && place->topic->settings.storage != TopicStorage::object)) continue;
    if (begins) log.flush_to = ahead_end(partition, log);
    flushed.is_flushed &= uploaded_end(partition, log) >= std::min(log.flush_to, ahead_end(partition, log));
  }
  reply(TierReply{std::move(flushed)});
}

void Tier::answer(ShardId, const FindDescribed&, const Answer& reply) {
  archive_.keeper->work_if_due(loop().now_ms());
  reply(TierReply{archive_.keeper->described()});
}

// -- for the packer ---------------------------------------------------------------------------------------------------

std::vector<Tier::Live> Tier::find_live(std::span<const Extent> extents) const {
  constexpr std::int64_t kLongestSpanMs = 7 * 24 * 3600'000, kSpansOfRetention = 8;
  std::vector<Live> found;
  for (const Extent& extent : extents) {
    const auto partition = partition_of(extent);
    const Log* log = partition ? find_log(*partition) : nullptr;
    if (!log || !log->extents.contains(extent)) continue;
    const TopicRef topic = services.directory.find(extent.topic);
    const std::int64_t kept_ms = topic->settings.retention_ms < 0 ? INT64_MAX : topic->settings.retention_ms;
    found.push_back({{*partition, log->shard, extent, epoch_of(*log)},
                     topic->name,
                     std::clamp<std::int64_t>(kept_ms / kSpansOfRetention, 1, kLongestSpanMs)});
  }
  return found;
}

// -- for a check ------------------------------------------------------------------------------------------------------

void Tier::answer(ShardId shard, const SetHold& request, const Answer& reply) {
  const auto noted = [this, shard, reply](bool is_kept) {
    if (is_kept) note_holds(shard), sweep_later();
    reply(acknowledged_if(is_kept));
  };
  const auto* const text = std::ranges::find(kHoldTexts, request.hold, &HoldText::hold);
  if (text == std::end(kHoldTexts)) return reply(std::nullopt);
  if (request.hold != kDamaged) {
    const auto value = request.is_on ? std::optional(Bytes::literal("1")) : std::nullopt;
    return change(shard, {{Bytes::copy(std::string_view(text->problem)), value}}, noted);
  }
  if (Manifest& manifest = manifests_.at(shard); std::exchange(manifest.is_damaged, false)) write_snapshot(manifest);
  noted(true);
}

void Tier::answer(ShardId shard, const FindUnuploaded& request, const Answer& reply) {
  UnuploadedFound found;
  const std::set<PartitionId>& partitions = manifests_.at(shard).partitions;
  for (auto at = partitions.lower_bound(request.first); at != partitions.end() && found.logs.size() < kChangesAtOnce;
       ++at) {
    const Log& log = logs_.at(*at);
    const auto place = log.has_references ? services.directory.find_partition(*at) : std::nullopt;
    if (!place) continue;
    const Offset from = uploaded_end(*at, log);
    found.logs.push_back({*at, shard, {{*folder_, place->topic->id, place->index, from, from, {}, {}}, {}}});
  }
  reply(TierReply{std::move(found)});
}

void Tier::answer(ShardId shard, const PassReferences& request, const Answer& reply) {
  if (services.find_shard(request.partition) != shard) return reply(TierReply{Acknowledged{}});
  const auto passed = guard([reply](Errc error) { reply(acknowledged_if(error == Errc::none)); });
  if (services.log_of(shard).set_log_start(request.partition, request.end, passed) != Errc::none) reply(std::nullopt);
}

void Tier::answer(ShardId shard, const ListNamed& request, const Answer& reply) {
  NamedListed named;
  const std::map<std::string, std::string>& records = manifests_.at(shard).records;
  for (auto at = records.upper_bound(request.after); at != records.end() && named.extents.size() < kChangesAtOnce; ++at)
    if (const auto record = read_record(Bytes::copy(at->first), Bytes::copy(at->second)); record && record->extent)
      named.extents.push_back({at->first, *record->extent, record->state == ObjectState::live});
  reply(TierReply{std::move(named)});
}

std::optional<Hole> Tier::find_hole(const objects::ObjectName& name) const {
  const auto partition = partition_of(name);
  const Log* log = partition ? find_log(*partition) : nullptr;
  if (!log) return std::nullopt;
  Hole hole{log->extents.covered_from(std::max(name.first, log->start)),
            std::min(name.end, local_start(*partition, *log))};
  if (const auto next = log->extents.behind(hole.first); next != log->extents.all().end())
    hole.end = std::min(hole.end, next->first);
  return hole.first < hole.end ? std::optional(hole) : std::nullopt;
}

void Tier::answer(ShardId, const FindHole& request, const Answer& reply) {
  reply(TierReply{HoleFound{find_hole(request.name)}});
}

void Tier::answer(ShardId shard, const Relist& request, const Answer& reply) {
  const auto partition = partition_of(request.extent);
  if (!partition || services.find_shard(*partition) != shard) return reply(TierReply{Acknowledged{}});
  change(shard, {object_record(*partition, request.extent, request.is_listed ? ObjectState::live : ObjectState::gone)},
         [reply](bool is_kept) { reply(acknowledged_if(is_kept)); });
}

// -- for a restore ----------------------------------------------------------------------------------------------------

void Tier::answer(ShardId shard, const Inherit& request, const Answer& reply) {
  const PartitionId partition = request.partition;
  const Offset end = request.end;
  if (services.find_shard(partition) != shard) return reply(std::nullopt);
  ShardLog& local = services.log_of(shard);
  local.create(partition);
  const LogState state = local.state(partition);
  // The last two: a restore that broke off has been here.
  if (state.end.value != 0 && state.end != end && state.log_start < end) return reply(TierReply{Inherited{false}});
  for (Offset at = state.end; at < end;) {
    const auto delta = static_cast<std::int32_t>(std::min<std::int64_t>(end.value - at.value, 1 << 30) - 1);
    const AppendRequest filler{.partition = partition,
                               .batch = batch_of_nothing(at, delta),
                               .base_offset = at,
                               .last_offset = Offset(at.value + delta)};
    if (local.append(filler, [](Errc) {}) != Errc::none) return reply(std::nullopt);
    at = Offset(filler.last_offset.value + 1);
  }
  // The manifest only when this is durable: if the disk took that alone, offsets would begin at 0 again.
  if (state.log_start < end) {
    const auto go_on = guard([=, this, epoch = manifests_.at(shard).epoch](Errc error) {
      later(error == Errc::none ? 0 : kInheritAgainMs,
            [=, this] { epoch->has_ended() ? reply(std::nullopt) : answer(shard, request, reply); });
    });
    if (local.set_log_start(partition, end, go_on) != Errc::none) reply(std::nullopt);
    return;
  }
  std::vector changes{start_record(partition, request.start)};
  for (const Extent& extent : request.extents) changes.push_back(object_record(partition, extent, ObjectState::live));
  change(shard, changes,
         [reply](bool is_kept) { reply(is_kept ? std::optional(TierReply{Inherited{true}}) : std::nullopt); });
}

}  // namespace braid::tier
