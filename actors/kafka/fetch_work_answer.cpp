// Braid, Apache-2.0.
//
// The answer to a Fetch whose reads are back: what hooks leave of its batches, which partitions it has to name, and the
// fetch session that it begins.
#include <utility>

#include "actors/core/spans.hpp"
#include "actors/kafka/fetch_work.hpp"
#include "actors/kafka/hooked_records.hpp"
#include "actors/kafka/large_requests.hpp"
#include "actors/kafka/old_news.hpp"
#include "actors/kafka/record_count.hpp"
#include "actors/kafka/session.hpp"
#include "actors/kafka/small_batches.hpp"

namespace braid::kafka {

void FetchWork::answer() {
  if (answered_) return;
  answered_ = true;
  // A batch beyond the limits has come on top of what others brought. The last ones make room, never the first.
  for (auto last = sources_.rbegin(); budget_ < 0 && last != sources_.rend(); ++last) {
    std::int64_t bytes = 0;
    for (const Bytes& batches : last->batches) bytes += static_cast<std::int64_t>(batches.size());
    if (bytes >= bytes_) break;
    last->batches.clear();
    budget_ += bytes;
    bytes_ -= bytes;
  }
  if (kept_session_) response_.session_id = kept_session_->id;
  // Nothing can have changed.
  if (quiet_ && !is_overtaken()) {
    session_.keep_quiet_fetch(shared_from_this());
    return respond();
  }
  wants_session_ ? keep_new_session() : pass_all_hooks();
}

void FetchWork::pass_all_hooks() {
  if (!session_.services().delivery_hooks) return join_batches();
  in_slices(session_, [this, self = shared_from_this(), i = std::size_t{0}]() mutable -> Next {
    if (i == sources_.size()) {
      join_batches();
      return {.more = false};
    }
    if (session_.services().delivery_hooks || hooked_)
      if (Next next = pass_hooks(sources_[i]); next.more) return next;
    ++i;
    return {};
  });
}

void FetchWork::join_batches() {
  constexpr std::size_t most_on_loop = 2000;  // are written in less than a millisecond
  std::size_t batches = 0;
  for (const Source& source : sources_) batches += source.batches.size();
  if (batches <= portion(most_on_loop)) {
    std::uint64_t records = 0;
    for (const Source& source : sources_)
      for (const Bytes& slice : source.batches) records += count_records(slice);
    return fill_response(records);
  }
  struct Joined {
    std::vector<std::vector<Bytes>> of_sources;
    std::uint64_t records = 0;  ///< counting them takes as many steps as there were batches
  };
  const auto all = std::make_shared<Joined>();
  for (Source& source : sources_) all->of_sources.push_back(std::move(source.batches));
  session_.hold_requests();
  work_elsewhere(
      &session_,
      [all] {
        for (std::vector<Bytes>& each : all->of_sources) {
          each = join_small_batches(each);
          for (const Bytes& slice : each) all->records += count_records(slice);
        }
      },
      [this, self = shared_from_this(), all] {
        if (session_.is_ended()) return;
        for (std::size_t i = 0; i < sources_.size(); ++i) sources_[i].batches = std::move(all->of_sources[i]);
        fill_response(all->records);
        session_.release_requests();
      });
}

void FetchWork::fill_response(std::uint64_t records) {
  if (!is_overtaken()) session_.services().metrics.kafka_fetched += records;
  // A topic that is asked for without partitions has its place in a full answer too.
  const std::size_t named = kept_session_ ? 0 : topics_.size();
  response_.responses.reserve(named);
  in_slices(session_,
            [this, self = shared_from_this(), named, t = std::size_t{0}, i = std::size_t{0}]() mutable -> Next {
              if (is_overtaken()) {
                response_ = {};
                response_.error_code = ErrorCode::invalid_fetch_session_epoch;
              } else if (t < named) {
                place_of(t).partitions.reserve(request_.topics[t].partitions.size());
                ++t;
                return {};
              } else if (i < sources_.size()) {
                tell_of(sources_[i++]);
                return {};
              } else if (kept_session_ && response_.responses.empty() && parked_everywhere()) {
                session_.keep_quiet_fetch(self);
              }
              respond();
              return {.more = false};
            });
}

FetchResponse::Topic& FetchWork::place_of(std::size_t topic) {
  TopicName& named = topics_[topic];
  if (!named.place) {
    named.place = response_.responses.size();
    response_.responses.push_back({named.name, named.id, {}});
  }
  return response_.responses[*named.place];
}

Next FetchWork::pass_hooks(Source& source) {
  // Of many partitions the rest is left for the next fetch. A client that gave up waiting would ask for the same again.
  constexpr std::int64_t most_ms = 1000;
  if (!hooked_ && hooked_since_ms_ && session_.loop().now_ms() - *hooked_since_ms_ >= most_ms) source.batches.clear();
  if (!hooked_ && source.batches.empty()) return {.more = false};
  if (!hooked_since_ms_) hooked_since_ms_ = session_.loop().now_ms();
  if (!hooked_)
    hooked_ =
        std::make_shared<HookedFetch>(session_, open_topic(topics_[source.topic]), source.batches, source.from, true);
  Next next = hooked_->step();
  if (next.more || !std::exchange(hooked_, nullptr)->is_shut()) return next;
  source.batches.clear();
  source.failed = true;
  source.place.error_code = ErrorCode::kafka_storage_error;  // which every client tries again, from where it is
  return next;
}

void FetchWork::tell_of(Source& source) {
  if (source.traced) [[unlikely]]
    for (const Bytes& batches : source.batches)
      session_.services().recorder->note_batches(SpanRecorder::Step::deliver, session_.id(), source.traced->first->name,
                                                 source.place.partition_index, batches, source.traced->second.value);
  source.place.records = Records(std::move(source.batches));
  if (source.kept) {
    const bool has_records = !source.place.records->empty();
    if (!must_tell(source)) return;
    if (has_records) kept_session_->move_to_end(*source.kept);
  }
  place_of(source.topic).partitions.push_back(std::move(source.place));
}

bool FetchWork::must_tell(Source& source) {
  const FetchResponse::Partition& place = source.place;
  FetchSession::Partition& kept = *source.kept;
  const bool changed =
      place.high_watermark != kept.told_high_watermark || place.log_start_offset != kept.told_log_start;
  kept.told_high_watermark = place.high_watermark;
  kept.told_log_start = place.log_start_offset;
  // What is wrong is said until it is not wrong any more, and then the partition is named once more.
  if (source.failed) kept.told_high_watermark = -1;
  return changed || source.failed || !place.records->empty();
}

/// The client has been told all of this answer when it sends the session's next fetch.
void FetchWork::keep_new_session() {
  const FetchSessionRef made = session_.fetch_sessions().create(request_, by_id(), session_.loop().now_ms());
  if (!made) return pass_all_hooks();
  in_slices(session_,
            [this, self = shared_from_this(), made, served = std::vector<FetchSession::Partition*>(),
             i = std::size_t{0}, p = std::size_t{0}]() mutable -> Next {
              if (i < sources_.size()) {
                if (i > 0 && sources_[i].topic != sources_[i - 1].topic) p = 0;
                const Source& source = sources_[i++];
                const FetchRequest::Topic& named = request_.topics[source.topic];
                FetchSession::Partition& kept = made->put(named, named.partitions[p++]);
                kept.told_high_watermark = source.failed ? -1 : source.place.high_watermark;
                kept.told_log_start = source.place.log_start_offset;
                if (!source.batches.empty()) served.push_back(&kept);
                if (i % kStepsPerSlice == 0) count_session(*made);  // the connection may end before the next slice
                return {};
              }
              for (FetchSession::Partition* each : served) made->move_to_end(*each);
              // Last: until it has an owner nobody finds it.
              made->owner = whole_name(session_.access().tenant(), session_.access().principal().name);
              count_session(*made);
              response_.session_id = made->id;
              pass_all_hooks();
              return {.more = false};
            });
}

void FetchWork::respond() {
  const auto self = shared_from_this();
  if (ends_for_old_news(session_, response_.responses, &FetchResponse::Topic::partitions)) return;
  session_.give_way(has_cold_);
  if (given_up_) session_.keep_quiet_fetch(nullptr);
  session_.respond(call_, response_);
  session_.fetch_finished();
}

}  // namespace braid::kafka
