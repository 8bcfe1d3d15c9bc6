// Braid, Apache-2.0.
//
// What the other nodes tell a new leader: the messages that their consumers hold or have settled, and the batches for
// which their publishers have had no answer.
#include <algorithm>

#include "actors/queues/host.hpp"

namespace braid {

void QueueHostActor::restore_deliveries(const RestoreDeliveries& request, Promise<DeliveriesRestored> promise) {
  const auto restore_some = [this, rest = std::make_shared<RestoreDeliveries>(request),
                             held = std::make_shared<Promise<DeliveriesRestored>>(std::move(promise))] {
    for (auto& ranges = rest->ranges; !ranges.empty();) {
      if (gate_.steps_left() == 0) return false;
      Settle::Range& range = ranges.back();
      const auto count = static_cast<std::uint32_t>(std::min<std::size_t>(range.count, gate_.steps_left()));
      gate_.spend(1 + count);
      Row* const row = range.first.value >= INT64_MAX - UINT32_MAX ? nullptr
                       : is_session_queue(range.queue)             ? session_row(range.queue)
                                                                   : find(range.queue);
      if (row && rest->session) {
        activate(*row).queue.hold_again({session_of(*rest), range.consumer}, range.priority, range.first, count);
        session(rest->session, session_of(*rest)).consumers.insert({row->id, range.consumer});
      } else if (row) {
        activate(*row).queue.settle_again(range.priority, range.first, count, range.settlement);
      }
      if (row) {
        range.first.value += count;
        mark_dirty(*row);
        schedule_pump(*row);
      }
      if (!row || (range.count -= count) == 0) ranges.pop_back();
    }
    held->deliver({});
    return true;
  };
  if (!restore_some()) gate_.go_on(this, restore_some);
}

/// The logs are searched one after the other, each from the first batch that is not older than the wanted ones.
struct QueueHostActor::BatchSearch {
  FindBatches request;
  Promise<BatchesFound> promise;
  std::vector<std::pair<QueueId, std::uint8_t>> logs = {};  ///< The last one is being searched.
  BatchesFound found = {};
};

void QueueHostActor::find_batches(const FindBatches& request, Promise<BatchesFound> promise) {
  const auto search = std::make_shared<BatchSearch>(BatchSearch{request, std::move(promise)});
  const auto add = [&](const Row& row) {
    for (unsigned priority = 0; priority <= row.queue.settings.max_priority; ++priority)
      search->logs.emplace_back(row.id, priority);
  };
  for (const QueueId id : request.queues)
    if (const Row* row = find(id)) add(*row);
  for (const std::string& name : request.names)
    if (const auto named = by_name_.find(name); named != by_name_.end()) add(*named->second);
  search_next_log(search);
}

void QueueHostActor::search_next_log(const std::shared_ptr<BatchSearch>& search) {
  for (; !search->logs.empty(); search->logs.pop_back()) {
    const auto [id, priority] = search->logs.back();
    const Row* const row = find(id);
    if (!row) continue;
    const PartitionId partition = queue_partition(id, priority);
    const LogState log = row->shard->logs->state(partition);
    if (log.log_start == log.end || log.max_timestamp < search->request.since) continue;
    return row->shard->logs->batch_for_timestamp(
        partition, log.log_start, search->request.since,
        guard([this, search, log](Errc error, std::optional<Offset> first) {
          search_from(search, error != Errc::none ? log.log_start : first.value_or(log.end));
        }));
  }
  search->promise.deliver(std::move(search->found));
}

/// What cannot be read counts as not found: its publisher's node sends it again, and nothing is lost.
void QueueHostActor::search_from(const std::shared_ptr<BatchSearch>& search, Offset from) {
  const auto [id, priority] = search->logs.back();
  const Row* const row = find(id);
  const PartitionId partition = queue_partition(id, priority);
  const LogState log = row ? row->shard->logs->state(partition) : LogState{};
  from = std::max(from, log.log_start);
  if (from >= log.end) {
    search->logs.pop_back();
    return loop().post(guard([this, search] { search_next_log(search); }));
  }
  const auto look_through = [this, search, id = id, priority = priority, end = log.end](const ReadResult& read) {
    Offset next = end;
    Row* const searched = find(id);
    for (std::size_t i = 0; searched && i < read.batches.size() && i < read.base_offsets.size(); ++i) {
      const auto header = read_batch_header(read.batches[i]);
      if (!header) break;
      next = Offset(read.base_offsets[i].value + header->last_offset_delta + 1);
      const auto mark = mark_of(read.batches[i]);
      if (!mark || !std::ranges::binary_search(search->request.marks, *mark)) continue;
      search->found.copies.push_back({*mark, id, static_cast<std::uint32_t>(header->record_count)});
      activate(*searched).retained.push_back({search->request.retention, priority, read.base_offsets[i]});
    }
    loop().post(guard([this, search, next] { search_from(search, next); }));
  };
  row->shard->logs->read({.partition = partition, .from = from, .limit = log.end, .with_base_offsets = true},
                         guard(look_through));
}

}  // namespace braid
