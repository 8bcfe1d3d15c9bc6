// Braid, Apache-2.0.
//
// ListOffsets: first, last, by time, and where the disks' part begins and the object store's ends. For who reads
// committed records only the log ends at its last stable offset.
#include <unordered_map>
#include <utility>

#include "actors/kafka/handlers/fan_out.hpp"
#include "actors/kafka/handlers/handlers.hpp"

namespace braid::kafka {

namespace {

// Special timestamps, and the versions from which clients may use them.
constexpr std::int64_t kLatest = -1, kEarliest = -2, kMax = -3, kEarliestLocal = -4, kLatestTiered = -5,
                       kEarliestPendingUpload = -6;
constexpr std::int16_t kFirstListOffsetsWithMax = 7, kFirstListOffsetsWithLocal = 8, kFirstListOffsetsWithTiered = 9,
                       kFirstListOffsetsWithPendingUpload = 11, kFirstListOffsetsWithEpoch = 4;

bool may_ask_for(std::int64_t timestamp, std::int16_t version) {
  switch (timestamp) {
    case kMax:
      return version >= kFirstListOffsetsWithMax;
    case kEarliestLocal:
      return version >= kFirstListOffsetsWithLocal;
    case kLatestTiered:
      return version >= kFirstListOffsetsWithTiered;
    case kEarliestPendingUpload:
      return version >= kFirstListOffsetsWithPendingUpload;
    case kLatest:
    case kEarliest:
      return true;
    default:
      return timestamp >= 0;
  }
}

}  // namespace

void list_offsets(Session& session, const Call& call, ListOffsetsRequest request) {
  using Asked = ListOffsetsRequest;
  const auto work = std::make_shared<FanOut<ListOffsetsResponse>>(session, call);
  work->response.topics.resize(request.topics.size());
  visit_partitions(
      session, std::move(request.topics), &Asked::Topic::partitions,
      [work](std::size_t t, const Asked::Topic& asked) {
        work->response.topics[t].name = asked.name;
        work->response.topics[t].partitions.resize(asked.partitions.size());
        return work->session.access().open_topic(Verb::describe, asked.name.view());
      },
      [work, committed_only = request.isolation_level != 0,
       seen = std::unordered_map<PartitionId, std::pair<std::size_t, std::size_t>>{}](
          std::size_t t, std::size_t p, const OpenTopic& known, const Asked::Partition& wanted) mutable {
        ListOffsetsResponse::Partition& place = work->response.topics[t].partitions[p];
        place.partition_index = wanted.partition_index;
        const auto partition = known.partition(wanted.partition_index);
        if (!partition) {
          place.error_code = known.error();
          return;
        }
        // Kafka answers a partition that is named twice with an error, since the answers could not be told apart.
        if (const auto [first, is_new] = seen.try_emplace(partition->id, t, p); !is_new) {
          place.error_code = ErrorCode::invalid_request;
          work->response.topics[first->second.first].partitions[first->second.second] = place;
          return;
        }
        const std::int16_t version = work->call.version;
        FindOffset find{wanted.timestamp, epoch_or_none(wanted.current_leader_epoch)};
        if (!may_ask_for(find.timestamp, version)) {
          place.error_code = ErrorCode::unsupported_version;
          return;
        }
        place.error_code = ErrorCode::request_timed_out;
        work->ask(*partition, std::move(find),
                  [t, p, version, committed_only, latest = wanted.timestamp == kLatest](ListOffsetsResponse& response,
                                                                                        OffsetFound found) {
                    if (committed_only && found.offset >= found.last_stable) {
                      if (latest)
                        found.offset = found.last_stable;
                      else
                        found = {};
                    }
                    auto& answered = response.topics[t].partitions[p];
                    if (answered.error_code == ErrorCode::invalid_request) return;
                    answered.error_code = to_error_code(found.error);
                    answered.offset = found.offset.value;
                    answered.timestamp = found.timestamp.value;
                    if (version >= kFirstListOffsetsWithEpoch) answered.leader_epoch = found.leader_epoch.value;
                  });
      },
      [work, timeout_ms = request.timeout_ms] { work->asked_all(timeout_ms); });
}

}  // namespace braid::kafka
