// Braid, Apache-2.0.
#include "actors/mirrors/copier.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <cassert>
#include <utility>

#include "actors/mirrors/fetch_answer.hpp"
#include "clients/socket.hpp"
#include "model/record_batch.hpp"

namespace braid::mirrors {
namespace {

/// A new leader can show an older end for a moment.
constexpr std::int64_t kShorterForMs = 10'000;
/// After a longer pause, the source may have been restored without any request failing.
constexpr std::int64_t kTrustedForMs = 5000;

Copier::Partition& partition_at(Copier::Topic& topic, const Position& position) {
  return topic.partitions.at(static_cast<std::size_t>(position.partition));
}

void forget_position(Copier::Partition& partition, std::string error) {
  partition.is_located = partition.is_verified = false;
  partition.error = std::move(error);
}

bool has_gap(const Bytes& batches, std::int64_t from) {
  for (BatchSequence each(batches); each.next(); from = std::max(from, each.header().next_offset().value)) {
    const BatchHeader& header = each.header();
    if (header.next_offset().value > from &&
        (header.base_offset.value > from || header.record_count <= header.last_offset_delta))
      return true;
  }
  return false;
}

}  // namespace

void Copier::trim(const std::string& name) {
  std::vector<Partition>& partitions = topics.at(name).partitions;
  for (std::size_t index = 0; index < partitions.size(); ++index) {
    Partition& it = partitions[index];
    const std::int64_t start = std::min(it.source_start, it.end);
    if (!it.is_verified || start <= it.start) continue;
    local_.delete_before(name, static_cast<std::int32_t>(index), start);
    it.start = start;
  }
}

void Copier::distrust() {
  for (auto& [name, topic] : topics)
    for (Partition& partition : topic.partitions) forget_position(partition, partition.error);
}

bool Copier::copy_some(Source& source) {
  std::vector<Position> positions;
  for (auto& [name, topic] : topics)
    for (std::size_t index = 0; index < topic.partitions.size() && topic.divergence.empty() && !topic.is_held; ++index)
      positions.push_back({name, topic.source_id, static_cast<std::int32_t>(index)});
  if (positions.empty()) return false;
  // An answer has a limited size, so each partition has to come first in its turn.
  std::rotate(positions.begin(), positions.begin() + static_cast<std::ptrdiff_t>(rounds_++ % positions.size()),
              positions.end());
  const std::vector<Fetched> fetched = fetch(source, positions);
  std::vector<CommitGate::Answer> answers;
  for (std::size_t i = 0; i < positions.size(); ++i) {
    Topic& topic = topics.at(positions[i].topic);
    Partition& partition = partition_at(topic, positions[i]);
    bool is_usable = false;
    try {
      is_usable = (fetched[i].end >= 0 || !fetched[i].error.empty()) && take(positions[i], fetched[i], topic);
    } catch (const Failure& failure) {
      forget_position(partition, failure.what());
    }
    answers.push_back({partition.transactions, is_usable, partition.end, fetched[i].end, fetched[i].batches});
  }
  gate_.pass(answers, clients::steady_ms());

  std::vector<LocalCluster::Append> appends;
  for (std::size_t i = 0; i < positions.size(); ++i) try {
      if (!answers[i].is_usable) continue;
      Partition& partition = partition_at(topics.at(positions[i].topic), positions[i]);
      assert(partition.is_located && partition.is_verified && "the last local batch is compared before any append");
      for (Run& run : runs_of(answers[i].batches, partition.end))
        appends.push_back({positions[i].topic, positions[i].partition, std::move(run)});
    } catch (const Failure& failure) {
      forget_position(partition_at(topics.at(positions[i].topic), positions[i]), failure.what());
      gate_.note_failed_append();
    }
  if (gate_.splits()) note_splits(true);
  const bool has_advanced = append(appends);
  note_splits(gate_.splits());
  return has_advanced;
}

void Copier::note_splits(bool splits) {
  if (splits != is_split_stored_) store_splits_(splits);
  is_split_stored_ = splits;
}

bool Copier::has_new_commits() const {
  constexpr std::int64_t kNewForMs = 1000;
  const auto since_ms = gate_.held_since_ms();
  return since_ms && clients::steady_ms() - *since_ms < kNewForMs;
}

void Copier::locate(const Position& position, Topic& topic) {
  Partition& partition = partition_at(topic, position);
  const LogDescription log = local_.describe(position.topic, position.partition);
  if (log.end != log.high_watermark) throw Failure("earlier appends are still being committed");
  partition.start = log.log_start.value;
  partition.end = log.end.value;
  partition.is_empty = log.log_start == log.end;
  partition.last_batch =
      partition.is_empty ? Bytes() : local_.read_batches(position.topic, position.partition, partition.end - 1);
  if (const auto header = read_batch_header(partition.last_batch))
    topic.newest_ms = std::max(topic.newest_ms, header->max_timestamp.value);
  partition.transactions = {};
  for (const ProducerDescription& each : local_.open_transactions(position.topic, position.partition))
    partition.transactions.open[each.id.value] = {each.epoch, each.transaction_from.value};
  partition.is_located = true;
}

std::vector<Fetched> Copier::fetch(Source& source, std::vector<Position>& positions) {
  std::vector<std::size_t> located;
  for (std::size_t i = 0; i < positions.size(); ++i) {
    Position& position = positions[i];
    Topic& topic = topics.at(position.topic);
    Partition& partition = partition_at(topic, position);
    if (partition.is_verified && clients::steady_ms() - partition.fetched_ms > kTrustedForMs)
      forget_position(partition, {});
    try {
      if (!partition.is_located) locate(position, topic);
    } catch (const Failure& failure) {
      forget_position(partition, failure.what());
    }
    position.offset = partition.end - (partition.last_batch.empty() ? 0 : 1);
    if (partition.is_located) located.push_back(i);
  }
  std::vector<Fetched> answers(positions.size(), {.error = {}, .end = -1});
  std::size_t bytes = 0;
  for (std::size_t first = 0; first < located.size() && bytes < kFetchBytes; first += kMaxPositions) {
    std::vector<Position> part;
    for (std::size_t i = first; i < std::min(located.size(), first + kMaxPositions); ++i)
      part.push_back(positions[located[i]]);
    std::size_t next = first;
    for (Fetched& each : source.fetch(part)) {
      bytes += each.batches.size();
      answers[located[next++]] = std::move(each);
    }
  }
  return answers;
}

bool Copier::append(const std::vector<LocalCluster::Append>& appends) {
  const std::vector<std::string> errors = local_.append(appends);
  bool has_advanced = false;
  for (std::size_t i = 0; i < appends.size(); ++i) {
    Topic& topic = topics.at(appends[i].topic);
    Partition& partition = topic.partitions.at(static_cast<std::size_t>(appends[i].partition));
    if (!partition.is_located) continue;
    if (!errors[i].empty()) {
      forget_position(partition, "the append here has not worked: " + errors[i]);
      gate_.note_failed_append();
      continue;
    }
    partition.transactions.note_appended(appends[i].run.batches);
    partition.end = appends[i].run.next;
    partition.is_empty = false;
    topic.newest_ms = std::max(topic.newest_ms, appends[i].run.newest_ms);
    has_advanced = true;
  }
  return has_advanced;
}

bool Copier::take(const Position& position, const Fetched& fetched, Topic& topic) {
  Partition& partition = partition_at(topic, position);
  if (!fetched.error.empty()) throw Failure(fetched.error);
  partition.error.clear();
  partition.source_end = fetched.end;
  partition.fetched_ms = clients::steady_ms();
  if (!verify(position, fetched, topic)) return false;
  partition.source_start = fetched.start;
  if (fetched.start <= partition.end) {
    topic.has_met_gap |= !partition.is_empty && has_gap(fetched.batches, partition.end);
    return true;
  }
  if (!partition.is_empty) {
    topic.divergence =
        fmt::format("the source has deleted the offsets {} to {} of partition {} before they were copied",
                    partition.end, fetched.start - 1, position.partition);
    return false;
  }
  // A log without records starts where the source's does.
  for (Run& run : runs_of_gap(partition.end, fetched.start))
    if (const std::string error = local_.append({{position.topic, position.partition, std::move(run)}}).front();
        !error.empty())
      throw Failure(error);
  local_.delete_before(position.topic, position.partition, fetched.start);
  partition.end = fetched.start;
  return false;
}

bool Copier::verify(const Position& position, const Fetched& fetched, Topic& topic) {
  Partition& partition = partition_at(topic, position);
  // A new leader may have another log, so what it has sent is dropped, and the last batch is compared first.
  if (std::exchange(partition.leader_epoch, fetched.leader_epoch) != fetched.leader_epoch && partition.is_verified) {
    forget_position(partition, {});
    return false;
  }
  if (fetched.end < partition.end) {
    if (partition.shorter_since_ms == 0) partition.shorter_since_ms = partition.fetched_ms;
    const std::string sentence =
        fmt::format("the source has lost the end of partition {}: it ends at {}, and the copy at {}",
                    position.partition, fetched.end, partition.end);
    if (partition.fetched_ms - partition.shorter_since_ms > kShorterForMs) topic.divergence = sentence;
    throw Failure(sentence);
  }
  partition.shorter_since_ms = 0;
  if (partition.is_verified) return true;
  // The answer may have had no room for this partition.
  if (!partition.last_batch.empty() && position.offset >= fetched.start && !BatchSequence(fetched.batches).next())
    return false;
  if (contradicts(fetched.batches, partition.last_batch)) {
    topic.divergence = fmt::format("the source has other records than the copy before offset {} of partition {}",
                                   partition.end, position.partition);
    return false;
  }
  partition.last_batch = {};
  partition.is_verified = true;
  return true;
}

}  // namespace braid::mirrors
