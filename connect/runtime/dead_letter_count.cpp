// Braid, Apache-2.0.
#include "connect/runtime/dead_letter_count.hpp"

#include <algorithm>
#include <utility>

#include "connect/runtime/running_task.hpp"

namespace braid::connect {
namespace {

constexpr std::int64_t kLongestCountMs = 1000, kLookAgainMs = 5;
constexpr std::size_t kCountedAtOnceBytes = 1 << 20;
/// Neighbors are joined up to this many offsets, which are read again when the first waiting offset falls among them.
constexpr std::int64_t kOffsetsOfRange = 1000;

}  // namespace

struct DeadLetterCount::Round {
  ext::TopicInfo topic;
  std::function<void(std::int64_t)> done;  ///< It is empty once it has run.
  std::int64_t written = 0;
  std::map<std::int32_t, std::pair<std::int64_t, std::int64_t>> waiting = {};  ///< The offsets of each partition.
  std::uint64_t timer = 0, fetch = 0;
};

void DeadLetterCount::count(const std::string& topic, const std::function<void(std::int64_t)>& done) {
  const auto found = ground_.broker.find_topic(topic);
  if (!found) return done(0);
  if (std::exchange(topic_id_, found->id) != found->id) counted_.clear();
  const auto round = std::make_shared<Round>(Round{*found, done, ground_.dead_letters->load()});
  round->timer = ground_.shard.after(kLongestCountMs, alive([this, round] { finish(*round); }));
  measure_partition(round, 0);
}

void DeadLetterCount::measure_partition(const std::shared_ptr<Round>& round, std::int32_t partition) {
  if (round->done && partition == round->topic.partitions && found_ < round->written)
    return void(ground_.shard.after(kLookAgainMs, alive([this, round] { measure_partition(round, 0); })));
  if (!round->done || partition == round->topic.partitions) return finish(*round);
  const auto have_first = [this, round, partition](const ext::Status&, std::int64_t first) {
    const auto have_end = [this, round, partition, first](const ext::Status&, std::int64_t end) {
      const std::int64_t replayed = ground_.offset(Ground::kReplayed, {round->topic, partition}).value_or(0);
      round->waiting[partition] = {std::min(std::max(first, replayed), end), end};
      read_more(round, partition);
    };
    ground_.broker.find_offset(round->topic.name, partition, ext::Broker::kLatest, alive(have_end));
  };
  ground_.broker.find_offset(round->topic.name, partition, ext::Broker::kEarliest, alive(have_first));
}

void DeadLetterCount::read_more(const std::shared_ptr<Round>& round, std::int32_t partition) {
  if (!round->done || round->topic.id != topic_id_) return finish(*round);
  auto [from, end] = round->waiting.at(partition);
  Ranges& ranges = counted_[partition];
  ranges.erase(ranges.begin(), ranges.lower_bound(from));
  for (auto at = ranges.begin(); at != ranges.end() && at->first == from; ++at) from = at->second.end;
  if (from >= end) return measure_partition(round, partition + 1);
  const auto have_read = [this, round, partition, at = from](const std::shared_ptr<const ext::Fetched>& fetched) {
    round->fetch = 0;
    if (!fetched->status || fetched->next <= at || round->topic.id != topic_id_) return finish(*round);
    keep(counted_[partition], at, *fetched);
    read_more(round, partition);
  };
  round->fetch = ground_.broker.fetch(round->topic.name, partition, from, kCountedAtOnceBytes, alive(have_read));
}

void DeadLetterCount::keep(Ranges& ranges, std::int64_t from, const ext::Fetched& fetched) {
  const auto after = ranges.upper_bound(from);
  Counted* const before = after == ranges.begin() ? nullptr : &std::prev(after)->second;
  if (before && before->end > from) return;  // Another round has been faster.
  const std::int64_t end = after == ranges.end() ? fetched.next : std::min(fetched.next, after->first);
  const std::int64_t letters = std::ranges::count_if(fetched.records, [&](const ext::Record& it) {
    return it.offset < end && find_dead_headers(it, ground_.name).has_value();
  });
  found_ += letters;
  if (before && before->end == from && end - std::prev(after)->first <= kOffsetsOfRange)
    *before = {end, before->letters + letters};
  else
    ranges[from] = {end, letters};
}

void DeadLetterCount::finish(Round& round) {
  if (!round.done) return;
  ground_.shard.cancel(round.timer);
  ground_.shard.cancel(round.fetch);
  found_ = round.written;
  std::int64_t total = 0;
  for (const auto& [partition, offsets] : round.waiting) {
    total += offsets.second - offsets.first;
    for (const auto& [from, it] : counted_[partition])
      if (from >= offsets.first && from < offsets.second)
        total += it.letters - (std::min(it.end, offsets.second) - from);
  }
  std::exchange(round.done, nullptr)(total);
}

}  // namespace braid::connect
