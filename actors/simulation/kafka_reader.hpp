// Braid, Apache-2.0.
//
// A consumer of what is committed: its fetches, and its offsets in a group.
#pragma once

#include "actors/simulation/kafka_client.hpp"
#include "codecs/kafka/committed_records.hpp"
#include "codecs/kafka/messages/offset_commit.hpp"
#include "codecs/kafka/messages/offset_fetch.hpp"

namespace braid::simulation {

/// What is the same for who reads alone and for a member of a group.
class KafkaReader : public KafkaClient {
 public:
  using KafkaClient::KafkaClient;

 protected:
  using Offsets = std::map<std::int32_t, std::int64_t>;  ///< by partition

  /// True with the first request of each connection.
  bool begins_connection() {
    if (!is_ready()) record({.kind = Event::Kind::subscribed, .to = plan.address});
    note_subscribed();
    return std::exchange(begun_on_, connections_) != connections_;
  }

  void fetch() {
    has_just_committed_ = false;
    // One leader after the other.
    std::set<std::int32_t> nodes;
    for (const auto& [partition, offset] : next_) nodes.insert(leaders_.at(partition));
    const auto behind = nodes.upper_bound(fetched_from_);
    fetched_from_ = behind == nodes.end() ? *nodes.begin() : *behind;
    kafka::FetchRequest request;
    request.max_wait_ms = 500 / static_cast<std::int32_t>(nodes.size());
    request.min_bytes = 1;
    request.isolation_level = 1;
    auto& wanted = request.topics.emplace_back(kafka::FetchRequest::Topic{plan.address, {}, {}}).partitions;
    for (const auto& [partition, offset] : next_)
      if (leaders_.at(partition) == fetched_from_)
        wanted.push_back({.partition = partition, .fetch_offset = offset, .partition_max_bytes = 1 << 20});
    ask_node<kafka::FetchResponse>(fetched_from_, request, 12, [this](const kafka::FetchResponse& answer) {
      if (has_failed(answer.error_code)) return;
      for (const auto& topic : answer.responses)
        for (const auto& fetched : topic.partitions) take_fetched(fetched);
    });
  }

  void ask_for_offsets(std::vector<std::int32_t> wanted, std::function<void(std::int32_t, std::int64_t)> take) {
    kafka::OffsetFetchRequest request;
    request.group_id = plan.group;
    request.topics->push_back({plan.address, std::move(wanted)});
    ask<kafka::OffsetFetchResponse>(request, 7, [this, take](const kafka::OffsetFetchResponse& answer) {
      if (has_failed(answer.error_code)) return;
      for (const auto& each : answer.topics.at(0).partitions)
        if (!has_failed(each.error_code)) take(each.partition_index, each.committed_offset);
    });
  }

  /// Between two fetches once. `epoch` -1: as no member.
  void commit_or_fetch(std::int32_t epoch, const std::string& member) {
    const auto is_behind = [this](const auto& each) { return each.second < committed_[each.first]; };
    if (std::ranges::any_of(next_, is_behind) || next_ == committed_ || std::exchange(has_just_committed_, true))
      return fetch();
    kafka::OffsetCommitRequest request;
    request.group_id = plan.group;
    request.generation_id_or_member_epoch = epoch;
    request.member_id = member;
    auto& offsets = request.topics.emplace_back(kafka::OffsetCommitRequest::Topic{plan.address, {}, {}}).partitions;
    for (const auto& [partition, offset] : next_) offsets.push_back({partition, offset});
    Event commit{Event::Kind::committed, plan.address};
    if (plan.sharing == Sharing::classic) {
      commit.generation = epoch;
      commit.asked_ms = stage_.loop.now_ms();
    }
    ask<kafka::OffsetCommitResponse>(request, 9, [this, commit](const kafka::OffsetCommitResponse& answer) {
      for (const auto& each : answer.topics.at(0).partitions) {
        Event done = commit;
        done.partition = each.partition_index;
        done.offset = next_.at(done.partition);
        if (!has_failed(each.error_code) && std::exchange(committed_[done.partition], done.offset) != done.offset)
          record(std::move(done));
      }
    });
  }

  Offsets next_, committed_;  ///< of the partitions that it reads

 private:
  void take_fetched(const kafka::FetchResponse::Partition& fetched) {
    const std::int32_t partition = fetched.partition_index;
    std::int64_t& next = next_.at(partition);
    const bool is_outside = fetched.error_code == ErrorCode::offset_out_of_range;
    if (is_outside && is_in_memory() && next < fetched.log_start_offset) return void(next = fetched.log_start_offset);
    if (is_outside)
      stage_.checker.violate("lost",
                             fmt::format("{} is told that partition {} has no offset {}", plan.name, partition, next));
    if (has_failed(fetched.error_code)) return;
    const auto take = [&](const RecordView& view) {
      Event event{Event::Kind::received, plan.address, {}, partition, view.offset.value};
      HeaderView known_as;
      if (stage_.scenario.compacted.contains(plan.address)) {
        event.key = view.key.value_or("");
        event.is_tombstone = !view.value;
        HeaderReader(view.headers).next(known_as);
      }
      note_received(std::move(event), view.value.value_or(known_as.value.value_or("")));
      return true;
    };
    if (kafka::walk_committed(fetched, next, take) == kafka::Walked::to_damage) hang_up_on_nonsense("a damaged batch");
  }

  std::uint64_t begun_on_ = 0;  ///< the connection
  std::int32_t fetched_from_ = 0;
  bool has_just_committed_ = false;
};

}  // namespace braid::simulation
