// Braid, Apache-2.0.
#include "cluster/shards/queue_merge.hpp"

#include <algorithm>
#include <cassert>

#include "cluster/shards/records.hpp"
#include "model/portion.hpp"
#include "model/record_batch.hpp"
#include "runtime/loop.hpp"

namespace braid::cluster {
namespace {

/// Of a step: they are handed out, and written by the follower, in one handler.
constexpr std::size_t most_step_targets = 2000;
constexpr std::size_t listed_in_a_turn = 256, most_unanswered = 64;
/// Batches, of all logs and of one.
constexpr std::size_t most_listed = 1 << 17, most_listed_each = 256;
constexpr std::int64_t moment_ms = 4;

}  // namespace

std::shared_ptr<QueueMerge::Part> QueueMerge::add(Journal& journal, std::span<const LogRange> logs) {
  const auto number = static_cast<std::size_t>(std::ranges::find(journals_, &journal) - journals_.begin());
  if (number == journals_.size()) journals_.push_back(&journal);
  const auto part = std::make_shared<Part>(Part{logs.size(), {}});
  for (const LogRange& log : logs) unlisted_.push_back(std::make_shared<Log>(Log{part, number, log, log.start}));
  return part;
}

void QueueMerge::step(std::size_t most_bytes, std::function<void(std::size_t)> done) {
  assert(!done_);
  done_ = std::move(done);
  most_bytes_ = most_bytes;
  planned_bytes_ = planned_targets_ = 0;
  is_planned_ = false;
  loop_.post([this] { go_on(); });
}

/// A queue's batches bear their time of arrival, which stays when the rewriter shuffles their places. Within a moment
/// the place knows better: publishers on several loops overtake each other.
bool QueueMerge::is_later(const LogRef& one, const LogRef& other) {
  const auto key = [](const Log& it) {
    const BatchPlace& next = it.ahead.back();
    return std::tuple(it.journal, next.max_timestamp.value / moment_ms, next.place, it.rest.partition);
  };
  return key(*one) > key(*other);
}

Offset QueueMerge::first_wanted(const Log& log) const {
  const Journal& journal = *journals_[log.journal];
  if (log.has_stopped || log.part.expired() || !journal.knows(log.rest.partition)) return log.rest.end;
  return journal.state(log.rest.partition).log_start;
}

/// Which batch is the earliest is known only when every log has one listed.
void QueueMerge::go_on() {
  for (std::size_t left = portion(listed_in_a_turn); !is_planned_ && left > 0 && unanswered_ < most_unanswered;) {
    if (unlisted_.empty()) {
      if (unanswered_ > 0) break;
      is_planned_ = !plan_body();
      continue;
    }
    const LogRef log = std::move(unlisted_.back());
    unlisted_.pop_back();
    list(log);
    --left;
  }
  if (!is_planned_ || read_missing()) {
    is_waiting_ = true;
    ++unanswered_;
    return one_answered();
  }
  std::size_t bytes = 0;
  for (Body& body : std::exchange(bodies_, {})) {
    hand_out(body);
    bytes += body.bytes.size();
  }
  std::exchange(done_, nullptr)(bytes);
}

void QueueMerge::one_answered() {
  if (--unanswered_ == 0 && std::exchange(is_waiting_, false)) loop_.post([this] { go_on(); });
}

void QueueMerge::list(const LogRef& log) {
  const auto have = [this, log](std::vector<BatchPlace> found) {
    std::erase_if(found, [&](const BatchPlace& it) { return it.last_offset >= log->rest.end; });
    if (!found.empty()) {
      log->rest.start = Offset(found.back().last_offset.value + 1);
      log->ahead.assign(found.rbegin(), found.rend());
      put_in_line(log);
    } else if (const auto part = log->part.lock()) {
      --part->open_logs;
    }
    one_answered();
  };
  ++unanswered_;
  const Offset from = std::max(log->rest.start, first_wanted(*log));
  if (from >= log->rest.end) return have({});
  const std::size_t share = most_listed / (1 + unlisted_.size() + listed_.size());
  journals_[log->journal]->list_batches(log->rest.partition, from,
                                        portion(std::clamp<std::size_t>(share, 2, most_listed_each)), have);
}

void QueueMerge::put_in_line(LogRef log) {
  if (log->ahead.empty() || log->part.expired()) return unlisted_.push_back(std::move(log));
  listed_.push_back(std::move(log));
  std::ranges::push_heap(listed_, is_later);
}

bool QueueMerge::plan_body() {
  if (listed_.empty() || planned_targets_ >= portion(most_step_targets, 32)) return false;
  const BatchPlace first = listed_.front()->ahead.back();
  const std::size_t journal = listed_.front()->journal;
  if (!bodies_.empty() && planned_bytes_ + first.bytes > most_bytes_) return false;
  std::vector<Target>& targets = bodies_.emplace_back().targets;
  do {
    std::ranges::pop_heap(listed_, is_later);
    targets.push_back({listed_.back(), listed_.back()->ahead.back()});
    listed_.pop_back();
  } while (first.place != 0 && !listed_.empty() && listed_.front()->journal == journal &&
           listed_.front()->ahead.back().place == first.place);
  for (const Target& target : targets) {
    target.log->ahead.pop_back();
    put_in_line(target.log);
  }
  planned_bytes_ += first.bytes;
  planned_targets_ += targets.size();
  return true;
}

bool QueueMerge::read_missing() {
  std::vector<std::vector<Body*>> runs;
  for (Body& body : bodies_) {
    std::vector<Target>& targets = body.targets;
    if (!body.bytes.empty()) continue;
    while (!targets.empty() && targets.back().batch.last_offset < first_wanted(*targets.back().log)) targets.pop_back();
    if (targets.empty()) continue;
    const auto run = std::ranges::find_if(runs, [&next = targets.back()](const std::vector<Body*>& it) {
      const Target& last = it.back()->targets.back();
      return last.log == next.log && last.batch.last_offset.value + 1 == next.batch.base_offset.value;
    });
    if (run != runs.end())
      run->push_back(&body);
    else if (runs.size() < most_unanswered)
      runs.push_back({&body});
  }
  for (auto& run : runs) read(std::move(run));
  return !runs.empty();
}

void QueueMerge::read(std::vector<Body*> run) {
  const Target first = run.front()->targets.back();
  const ReadRequest request{.partition = first.log->rest.partition,
                            .from = first.batch.last_offset,  // the log's start may lie within it
                            .limit = Offset(run.back()->targets.back().batch.last_offset.value + 1),
                            .with_base_offsets = true};
  ++unanswered_;
  journals_[first.log->journal]->read(request, [this, first, run = std::move(run)](const ReadResult& got) {
    for (std::size_t i = 0; i < std::min(run.size(), got.batches.size()); ++i) {
      const BatchPlace& listed = run[i]->targets.back().batch;
      const auto header = read_batch_header(got.batches[i]);
      if (!header || got.base_offsets[i] != listed.base_offset ||
          header->last_offset_delta != listed.last_offset.value - listed.base_offset.value)
        break;
      run[i]->bytes = got.batches[i].compact();
    }
    // Unless its start has passed that. Another log may still have the batch.
    if (run.front()->bytes.empty() && first_wanted(*first.log) <= first.batch.last_offset)
      first.log->has_stopped = true;
    one_answered();
  });
}

void QueueMerge::hand_out(Body& body) {
  if (body.bytes.empty()) return;
  const BatchHeader header = *read_batch_header(body.bytes);
  std::vector<std::pair<std::shared_ptr<Part>, ShardBatch>> by_part;
  for (const auto& [log, batch] : body.targets) {
    const Offset start = first_wanted(*log);
    if (batch.last_offset < start) continue;
    log->has_stopped = batch.base_offset != log->given_end && batch.base_offset > start;
    if (log->has_stopped) continue;
    log->given_end = Offset(batch.last_offset.value + 1);
    // Mostly the last. But a shard has two parts while a former replica on that node still has its offer.
    const auto part = log->part.lock();
    const auto known = std::find_if(by_part.rbegin(), by_part.rend(), [&](const auto& it) { return it.first == part; });
    auto& own = known != by_part.rend()
                    ? *known
                    : by_part.emplace_back(part, ShardBatch{{}, {}, header.last_offset_delta, header.max_timestamp});
    own.second.targets.push_back({log->rest.partition, batch.base_offset});
  }
  const auto shared = std::make_shared<const raft::SharedBody>(raft::SharedBody{body.bytes, ++bodies_given_});
  for (auto& [part, batch] : by_part)
    part->entries.push_back({{}, encode_without_bytes(std::move(batch)), nullptr, shared});
}

}  // namespace braid::cluster
