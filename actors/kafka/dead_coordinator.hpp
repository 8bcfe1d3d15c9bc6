// Braid, Apache-2.0.
//
// A consumer of kafkajs keeps to a coordinator that does not answer until it has crashed, three quarters of a minute
// later. But it looks for the coordinator whenever a Fetch is told "not the leader", which any broker may say for a
// moment. So each of its connections is told that once when the data node has changed. Pure.
//
// It names no software. It is known by its version of Fetch, on a connection that has not asked which versions there
// are. Others are to be spared: kafka-go answers that error with a new connection, and sarama with a pause.
#pragma once

#include <algorithm>
#include <cstdint>
#include <optional>
#include <utility>

#include "cluster/member_link.hpp"

namespace braid::kafka {

class DeadCoordinator {
 public:
  void note_api_versions() { has_asked_versions_ = true; }
  bool may_be_kept_by(std::int16_t fetch_version) const {
    return fetch_version == kFetchOfKafkajs && !has_asked_versions_;
  }

  /// For each such Fetch. `epoch`: of the data node; `status`: null on a node alone.
  bool is_to_be_left(LeaderEpoch epoch, const cluster::MemberStatus* status, std::int64_t now_ms) {
    if (const auto before = std::exchange(fetched_in_, epoch)) return *before != epoch;
    // A new connection may be that of an old consumer.
    return status && std::ranges::any_of(status->reached_at_ms, [&](const auto& reached) {
             return reached.first != status->replica.replica.node && !status->replica.peers.contains(reached.first) &&
                    now_ms < reached.second + kComesWithinMs;
           });
  }

 private:
  static constexpr std::int16_t kFetchOfKafkajs = 11;
  /// It may sleep twice for five seconds before it fetches from a new leader.
  static constexpr std::int64_t kComesWithinMs = 20'000;

  bool has_asked_versions_ = false;
  std::optional<LeaderEpoch> fetched_in_;
};

}  // namespace braid::kafka
