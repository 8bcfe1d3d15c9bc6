// Braid, Apache-2.0.
#include "actors/admin/group_lag.hpp"

#include <algorithm>
#include <memory>
#include <utility>
#include <vector>

#include "actors/groups/coordinator_of.hpp"
#include "model/record_batch.hpp"

namespace braid {
namespace {

using kafka::ErrorCode;

/// Group by group, and some partitions at a time: each brings a whole batch for the sake of its time.
class LagSurvey : public std::enable_shared_from_this<LagSurvey> {
 public:
  LagSurvey(AdminAgent* self, Services& services, AdminReply<GroupLags> reply)
      : self_(self), services_(services), reply_(std::move(reply)) {}

  void survey(std::string group) {
    groups_.push_back(std::move(group));
    next_group();
  }
  void survey_all() {
    missing_ = services_.coordinators.size();
    for (const GroupCoordinator& coordinator : services_.coordinators)
      ask_coordinator<GroupsListed>(coordinator, ListGroups{}, [this](const GroupsListed& listed) {
        for (const ListedGroup& group : listed.groups) groups_.push_back(group.group);
        if (--missing_ != 0) return;
        next_group();
      });
  }

 private:
  static constexpr std::size_t kAtOnce = 8;

  template <class Reply, class Request, class Done>
  void ask_coordinator(const GroupCoordinator& coordinator, Request request, Done done) {
    ask(
        self_, coordinator, std::move(request),
        [self = shared_from_this(), done](const Reply& answer) {
          if (answer.error != ErrorCode::none) return self->fail(Errc::overloaded, "groups are still being read");
          done(answer);
        },
        [self = shared_from_this()](const caf::error&) { self->fail(Errc::shutting_down, "the broker stops"); });
  }
  void fail(Errc error, std::string text) {
    if (auto reply = std::exchange(reply_, nullptr)) reply(Unexpected{AdminError{error, std::move(text)}});
  }

  void next_group() {
    if (!reply_) return;
    if (groups_.empty()) return std::exchange(reply_, nullptr)(std::move(lags_));
    group_ = std::move(groups_.back());
    groups_.pop_back();
    const auto coordinator = coordinator_of(services_, services_.coordinators, group_);
    if (!coordinator) return fail(Errc::overloaded, "groups are still being read");
    ask_coordinator<OffsetsFetched>(*coordinator, FetchOffsets{group_, true, {}},
                                    [this](const OffsetsFetched& fetched) {
                                      offsets_ = fetched.offsets;
                                      next_offset_ = 0;
                                      measure_some();
                                    });
  }

  void measure_some() {
    for (; missing_ < kAtOnce && next_offset_ < offsets_.size(); ++next_offset_) {
      const auto& [key, committed] = offsets_[next_offset_];
      const TopicRef topic = services_.directory.find(key.topic);
      const PartitionPlacement* place = topic ? topic->partition(PartitionIndex{key.partition}) : nullptr;
      if (!place || committed.offset.value < 0) continue;
      ++missing_;
      read(place->id, committed.offset, lags_.size());
      lags_.push_back({group_, key.topic, key.partition});
    }
    if (missing_ == 0) next_group();
  }

  void read(PartitionId partition, Offset from, std::size_t place) {
    ReadBatches request;
    request.from = from;
    request.max_bytes = 1;
    services_.partitions.request(self_, partition, std::move(request),
                                 [self = shared_from_this(), partition, from, place](const BatchesRead& found) {
                                   // What the group has to read next may be gone; then it goes on with what is left.
                                   if (found.error == Errc::offset_out_of_range && from < found.log_start)
                                     return self->read(partition, found.log_start, place);
                                   self->measured(self->lags_[place], from, found);
                                   --self->missing_;
                                   self->measure_some();
                                 });
  }

  void measured(GroupLag& lag, Offset from, const BatchesRead& found) {
    lag.records = static_cast<std::uint64_t>(std::max<std::int64_t>(found.high_watermark.value - from.value, 0));
    if (found.batches.empty()) return;
    const auto header = read_batch_header(found.batches.front());
    if (!header) return;
    const bool by_arrival = header->timestamp_type() == TimestampType::log_append_time;
    const Timestamp time = by_arrival ? header->max_timestamp : header->base_timestamp;
    if (time.value >= 0) lag.age_ms = std::max<std::int64_t>(self_->loop().wall_clock().value - time.value, 0);
  }

  AdminAgent* self_;
  Services& services_;
  AdminReply<GroupLags> reply_;
  std::vector<std::string> groups_;  ///< still to be measured, the next one last
  std::string group_;
  std::vector<std::pair<OffsetKey, CommittedOffset>> offsets_;  ///< of that group
  std::size_t next_offset_ = 0;
  std::size_t missing_ = 0;  ///< answers
  GroupLags lags_;
};

}  // namespace

void measure_lag(AdminAgent* self, Services& services, std::optional<std::string> group, AdminReply<GroupLags> reply) {
  const auto survey = std::make_shared<LagSurvey>(self, services, std::move(reply));
  if (group)
    survey->survey(*std::move(group));
  else
    survey->survey_all();
}

}  // namespace braid
