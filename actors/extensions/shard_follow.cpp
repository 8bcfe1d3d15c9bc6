// Braid, Apache-2.0.
//
// Reading a topic exactly once: what some records have brought about is committed with the position behind them.
//
// A topic that is not synced may lose its end in a crash, and give those offsets to other records. So the leader epoch
// of what was read is kept beside the position, and reading resumes where that epoch ends now, if that is earlier
// (KIP-320).
#include "actors/extensions/shard.hpp"

namespace braid {
namespace {

constexpr std::int64_t kFollowAgainMs = 1000;

/// The epoch, plus one, is kept as the position in a partition that no topic has.
std::int32_t place_of_epoch(std::int32_t partition) {
  return -1 - 2 * partition;
}
/// And so is the position that it belongs to: `advance`, or a node of an earlier version, moves that without the epoch.
std::int32_t place_of_followed(std::int32_t partition) {
  return -2 - 2 * partition;
}

}  // namespace

void ShardState::follow(std::string topic, MakeHandler make_handler) {
  Followed& followed = followed_.emplace_back(Followed{std::move(topic), std::move(make_handler)});
  it_.services.directory.on_change(it_.guard([this, &followed](const DirectoryChange&) { find_partitions(followed); }),
                                   it_.lifetime());
  it_.soon([this, &followed] { find_partitions(followed); });
}

void ShardState::find_partitions(Followed& followed) {
  const TopicRef topic = it_.services.directory.find(followed.topic);
  for (std::size_t i = it_.place_.index; topic && i < topic->partitions.size(); i += it_.place_.count)
    if (const auto partition = static_cast<std::int32_t>(i); followed.partitions.emplace(partition, topic->id).second) {
      followed.handlers[partition] = followed.make_handler(position_key(followed.topic, partition));
      resume_following(followed, partition, topic->partitions[i].id);
    }
}

void ShardState::resume_following(Followed& followed, std::int32_t partition, PartitionId log) {
  const Offset from(position(followed.topic, partition));
  const LeaderEpoch epoch(static_cast<std::int32_t>(position(followed.topic, place_of_epoch(partition)) - 1));
  if (epoch.value < 0 || position(followed.topic, place_of_followed(partition)) != from.value)
    return read_next(followed, partition, from);
  it_.services.partitions.request(&it_, log, FindEpochEnd{epoch},
                                  [this, &followed, partition, from](const EpochEndFound& answer) {
                                    if (answer.error != Errc::none)
                                      return try_again(followed, partition, status_from(answer.error));
                                    const Offset end = answer.found.end;
                                    read_next(followed, partition, end.value < 0 ? from : std::min(from, end));
                                  });
}

void ShardState::read_next(Followed& followed, std::int32_t partition, Offset from) {
  it_.read_topic(followed.topic, partition, from, [this, &followed, partition](const Records& read) {
    read->status ? work_through(followed, read, 0) : try_again(followed, partition, read->status);
  });
}

void ShardState::work_through(Followed& followed, const Records& read, std::size_t first) {
  const std::int32_t partition = read->records.front().partition;
  PartitionHandler& handler = *followed.handlers.at(partition);
  const auto behind = std::make_shared<std::optional<std::size_t>>();
  const auto fill = [=, this, &followed, &handler](ext::Transaction& transaction) {
    // The offsets of a topic that is gone say nothing of the one that has its name now.
    const TopicRef topic = it_.services.directory.find(followed.topic);
    if (!topic || topic->id != followed.partitions.at(partition)) return;
    const std::size_t end = first + handler.handle(std::span(read->records).subspan(first), transaction);
    *behind = end;
    if (end == first) return;
    const std::int64_t next = end < read->records.size() ? read->records[end].offset : read->next.value;
    transaction.advance(followed.topic, partition, next);
    transaction.advance(followed.topic, place_of_followed(partition), next);
    if (position(followed.topic, place_of_epoch(partition)) != read->epoch.value + 1)
      transaction.advance(followed.topic, place_of_epoch(partition), read->epoch.value + 1);
  };
  commit(fill, [=, this, &followed, &handler](const ext::Status& status) {
    if (!*behind) return try_again(followed, partition, {ext::Status::Code::not_found, "it was deleted"});
    const auto go_on = [=, this, &followed, next = status ? **behind : first] {
      next < read->records.size() ? work_through(followed, read, next) : read_next(followed, partition, read->next);
    };
    const std::int64_t delay_ms = handler.conclude(status);
    delay_ms == 0 ? go_on() : void(it_.start_timer(delay_ms, go_on));
  });
}

void ShardState::try_again(Followed& followed, std::int32_t partition, const ext::Status& status) {
  it_.extension.say(log::Level::warning, fmt::format("cannot continue reading '{}': {}", followed.topic, status.text));
  it_.start_timer(kFollowAgainMs, [this, &followed, partition] {
    followed.partitions.erase(partition);
    find_partitions(followed);
  });
}

}  // namespace braid
