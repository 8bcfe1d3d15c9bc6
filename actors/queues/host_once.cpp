// Braid, Apache-2.0.
//
// A dead letter leaves its queue only after it has arrived, so a new leader of that queue may send it again. It has the
// same name then, and a replicated queue stores each name once (actors/log/publish_names.hpp).
#include <algorithm>

#include "actors/queues/publish_job.hpp"

namespace braid {
namespace {

/// SplitMix64's step. Queue ids and offsets differ in few bits, which must not cancel each other.
std::uint64_t mix_into_name(std::uint64_t name, std::uint64_t part) {
  name = (name ^ part) + 0x9e3779b97f4a7c15ull;
  name = (name ^ name >> 30) * 0xbf58476d1ce4e5b9ull;
  name = (name ^ name >> 27) * 0x94d049bb133111ebull;
  return name ^ name >> 31;
}

std::vector<std::uint64_t> names_in_queue(std::span<const std::uint64_t> names, QueueId queue) {
  std::vector<std::uint64_t> all;
  for (const std::uint64_t name : names) all.push_back(mix_into_name(name, queue.value));
  return all;
}

}  // namespace

/// With the time, because the offsets of a queue that is kept in memory are given out again after a restart.
std::uint64_t DeadLetters::name_of(const MessageRun& run, const RecordView& record) const {
  std::uint64_t mixed = mix_into_name(0, queue.value);
  for (const std::int64_t part : {std::int64_t{run.priority}, record.offset.value, record.timestamp.value})
    mixed = mix_into_name(mixed, static_cast<std::uint64_t>(part));
  return mixed;
}

bool QueueHostActor::skip_known(const std::shared_ptr<PublishJob>& job, const Row& row,
                                const PublishToQueues& request) {
  const auto is_known = [&](std::uint64_t name) {
    const std::uint64_t here = mix_into_name(name, row.id.value);
    return services_.publish_names.has(here) || services_.recent_names.contains(here);
  };
  const auto first_new = std::ranges::find_if_not(job->names, is_known);
  if (first_new == job->names.end()) return true;
  if (arriving_names_.contains(mix_into_name(*first_new, row.id.value))) {
    job->reply.error = QueueErrc::unknown_outcome;  // The first copy may yet fail.
    return true;
  }
  const auto known = static_cast<std::uint32_t>(first_new - job->names.begin());
  if (known == 0) return false;

  std::vector<bool> is_new(job->names.size(), true);
  std::fill_n(is_new.begin(), known, false);
  PublishToQueues rest = request;
  rest.batch = select_records(request.batch, is_new);
  rest.queues = {row.id};
  rest.names.assign(first_new, job->names.end());
  ++job->left;
  const auto answered = [job, known](const Published& reply) {
    if (reply.error != QueueErrc::none) job->reply.error = reply.error;
    for (const Published::Refusal& each : reply.refused) job->reply.refused.push_back({each.queue, known + each.from});
    job->reply.unknown.insert(job->reply.unknown.end(), reply.unknown.begin(), reply.unknown.end());
    job->finish_one();
  };
  ask(this, QueueHost(this), std::move(rest), answered, [answered](const caf::error&) {
    answered({QueueErrc::unknown_outcome, {}, {}});
  });
  return true;
}

Errc QueueHostActor::note_names(const PublishJob& job, const Appending& appending) {
  if (job.names.empty()) return Errc::none;
  for (const PublishPart& part : appending.parts)
    if (const Errc refused = services_.log_of(shard_of(part.queue)).refusal_to_insist(); refused != Errc::none)
      return refused;
  for (const PublishPart& part : appending.parts) {
    if (!part.awaits_commit) continue;
    const auto names = names_in_queue(std::span(job.names).first(appending.count), part.queue);
    const PartitionId partition = queue_partition(part.queue, part.priority);
    ShardLog& log = services_.log_of(shard_of(part.queue));
    // Should the log refuse it after all, the letters are stored without a note.
    (void)services_.publish_names.note(log, names, services_.expiry_clock.now(), {partition, log.state(partition).end});
    arriving_names_.insert(names.begin(), names.end());
  }
  return Errc::none;
}

void QueueHostActor::settle_names(const PublishJob& job, const Appending& appending, bool is_stored) {
  if (job.names.empty()) return;
  for (const PublishPart& part : appending.parts) {
    if (!part.awaits_commit) continue;
    const auto names = names_in_queue(std::span(job.names).first(appending.count), part.queue);
    for (const std::uint64_t name : names) arriving_names_.erase(name);
    const ShardId shard = shard_of(part.queue);
    // In a shard that is lost, the next leader finds out from the log whether the names count.
    const auto is_lost = [shard](const ShardEpochRef& epoch) { return epoch->shard == shard && epoch->is_over(); };
    if (std::ranges::any_of(appending.epochs, is_lost)) continue;
    if (!is_stored)
      services_.publish_names.revoke(services_.log_of(shard), names, services_.expiry_clock.now());
    else
      for (const std::uint64_t name : names) services_.recent_names.add(name);
  }
}

}  // namespace braid
