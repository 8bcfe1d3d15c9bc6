// Braid, Apache-2.0.
//
// The route from which another cluster's mirror reads.
#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "actors/access/kafka_access.hpp"
#include "actors/admin/call/call.hpp"
#include "actors/admin/routes.hpp"
#include "actors/mirrors/fetch_answer.hpp"

namespace braid {
namespace {

/// Describes all partitions at once, and then reads one after the other until the answer is full.
class BatchReading {
 public:
  explicit BatchReading(AdminCall& call) : call_(call), positions_(call.given.body().items("positions")) {}

  void begin() {
    if (positions_.size() > mirrors::kMaxPositions) return call_.invalid("a request has at most 1000 positions");
    answers_.resize(positions_.size());
    partitions_.resize(positions_.size());
    read_.resize(positions_.size());
    auto& access = call_.access<kafka::Access>();
    for (std::size_t i = 0; i < positions_.size(); ++i) describe(access, i);
    note_described();
  }

 private:
  void describe(kafka::Access& access, std::size_t index) {
    const kafka::OpenTopic topic = access.open_topic(Verb::read, positions_[index].text("topic"));
    const auto place = topic.partition(static_cast<std::int32_t>(mirrors::integer_of(positions_[index], "partition")));
    if (!place || format_topic_id(topic->id) != positions_[index].text("id")) {
      answers_[index].error =
          topic.is_denied() ? "the mirror's user may not read the topic" : "the source has no such partition";
      return;
    }
    partitions_[index] = place->id;
    ++undescribed_;
    call_.inquire_partition(place->id, DescribeLog{}, [this, index](const LogDescription& log) {
      answers_[index] = {error_of(log.error), log.leader_epoch.value, log.log_start.value, log.high_watermark.value};
      note_described();
    });
  }

  static std::string error_of(Errc error) {
    return error == Errc::none ? "" : "the source answers: " + std::string(to_string(error));
  }

  void note_described() {
    if (--undescribed_ == 0) read_from(0);
  }

  void read_from(std::size_t index) {
    for (; index < positions_.size() && bytes_ < static_cast<std::size_t>(mirrors::kFetchBytes); ++index) {
      const mirrors::Fetched& known = answers_[index];
      const std::int64_t offset = mirrors::integer_of(positions_[index], "offset");
      if (!known.error.empty() || offset < known.start || offset >= known.end) continue;
      const ReadBatches request{Offset(offset), mirrors::kPartitionFetchBytes, true, LeaderEpoch(known.leader_epoch)};
      return call_.inquire_partition(partitions_[index], request, [this, index](const BatchesRead& read) {
        answers_[index].error = error_of(read.error);
        answers_[index].end = std::max(answers_[index].end, read.high_watermark.value);
        read_[index] = read.batches;
        bytes_ += read.bytes;
        if (call_.count_memory(2 * read.bytes)) read_from(index + 1);
      });
    }
    AdminResponse response;
    response.text_type = "application/octet-stream";
    response.make_body = [answers = std::move(answers_), read = std::move(read_)](AdminResponse& made) {
      made.text = mirrors::encode_fetch_answer(answers, read);
    };
    call_.answer(std::move(response));
  }

  AdminCall& call_;
  const std::span<const Json> positions_;
  std::vector<PartitionId> partitions_;
  std::vector<mirrors::Fetched> answers_;
  std::vector<std::vector<Bytes>> read_;
  std::size_t undescribed_ = 1, bytes_ = 0;
};

void read_batches_for_mirror(AdminCall& call) {
  call.keep<BatchReading>(call).begin();
}

constexpr AdminRoute kMirrorRoutes[] = {
    // Stored batches pass no delivery hook and include aborted records, so reading the topic is not permission enough.
    {"POST",
     "/api/v1/batches",
     {Need::Of::cluster, Verb::cluster_action},
     task<read_batches_for_mirror>,
     AdminRoute::Body::needed,
     512 << 10},
};

}  // namespace

std::span<const AdminRoute> mirror_routes() {
  return kMirrorRoutes;
}

}  // namespace braid
