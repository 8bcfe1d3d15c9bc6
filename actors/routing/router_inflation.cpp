// Braid, Apache-2.0.
//
// Some kilobytes of one request can be gigabytes of messages, and to inflate them is quicker than to route or store
// them. To read no more from their producer comes too late, so compressed batches wait as they are until there is room.
#include "actors/core/inflation.hpp"
#include "actors/routing/router.hpp"

namespace braid {

namespace {
/// Well under what a lane takes uncommitted.
constexpr std::uint64_t kMostGrownBytes = 32u << 20;
constexpr std::int64_t kInflatesAnywayAfterMs = 2000;
}  // namespace

bool Router::has_room_to_inflate() const {
  return unrouted_bytes_ + unstored_bytes_ < std::min(kMostGrownBytes, services_.budget.cache_bytes(services_.loops));
}

void Router::inflate_if_room() {
  if (inflations_.empty() || is_inflating_) return;
  if (has_room_to_inflate()) return inflate_next();
  if (next_look_.running()) return;
  // What has the room may stand behind a change of subscriptions that waits for one of these.
  has_routed_inflated_ = false;
  next_look_ = after(kInflatesAnywayAfterMs,
                     [this] { has_routed_inflated_ || unstored_bytes_ > 0 ? inflate_if_room() : inflate_next(); });
}

void Router::inflate_next() {
  next_look_.cancel();
  is_inflating_ = true;
  const std::shared_ptr<Routing> routing = inflations_.front();
  const PublishBatch& batch = *routing->batch;
  const auto header = read_batch_header(batch.batch.span());
  const std::size_t most = max_inflated_bytes(batch.topic ? batch.topic->settings : TopicSettings(), services_.budget);
  count_memory(*routing, batch.batch.size() + most);
  inflate_elsewhere(this, batch.batch, *header, most,
                    [this, routing, header = *header](Result<Bytes, BatchError> records) {
                      routing->inflated_bytes = records ? records->size() : 0;
                      unrouted_bytes_ += routing->inflated_bytes;
                      count_memory(*routing, routing->batch->batch.size() + routing->inflated_bytes);
                      have_records(*routing, header, std::move(records));
                      inflations_.pop_front();
                      is_inflating_ = false;
                      inflate_if_room();
                      go_on();
                    });
}

}  // namespace braid
