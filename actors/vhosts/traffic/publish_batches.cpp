// Braid, Apache-2.0.
#include "actors/vhosts/traffic/publish_batches.hpp"

#include <algorithm>
#include <cassert>

#include "model/portion.hpp"
#include "model/record_batch.hpp"

namespace braid::amqp {

namespace {

/// Each request costs more than the one before in the same handler; and a new time needs a new checksum.
constexpr std::size_t kRequestsInPortion = 256, kBytesInPortion = 4u << 20, kLookUpsInPortion = 4096;

void add_target(std::vector<SealedBatch::Target>& targets, std::uint32_t loop, QueueId queue) {
  auto target = std::ranges::find(targets, loop, &SealedBatch::Target::loop);
  if (target == targets.end()) target = targets.insert(targets.end(), {loop, {}});
  target->queues.push_back(queue);
}

bool overlap(const std::vector<std::uint32_t>& a, const std::vector<std::uint32_t>& b) {
  for (auto x = a.begin(), y = b.begin(); x != a.end() && y != b.end();) {
    if (*x == *y) return true;
    *x < *y ? ++x : ++y;
  }
  return false;
}

void set_arrival(Bytes& batch, Timestamp now) {
  auto header = read_batch_header(batch);
  assert(header && header->base_timestamp == header->max_timestamp);
  header->base_timestamp = header->max_timestamp = now;
  write_batch_header(batch.stamp(), *header);
}

}  // namespace

PublishBatches PublishBatches::for_transaction() {
  PublishBatches batches;
  batches.successors_ = std::make_unique<QueueSuccessors>();
  return batches;
}

bool PublishBatches::add(const VhostView& vhost, std::span<const QueueNumber> queues, const Message& message,
                         Timestamp arrived, const Receipt* receipt) {
  Open* open = &open_for(vhost, queues, message.priority);
  if (!encoder_.add(open->builder, arrived, message.publish)) {
    if (open->builder.empty()) return false;
    seal(*open);
    open = &make(vhost, queues, message.priority);
    if (!encoder_.add(open->builder, arrived, message.publish)) return false;
  }
  // One that may be lost in the company of one that may not is kept as well.
  open->persistent = open->persistent || message.persistent;
  if (receipt) note(*open, *receipt);
  return true;
}

bool PublishBatches::add_delayed(std::string_view exchange, std::int64_t delay_ms, const Message& message,
                                 Timestamp arrived, const Receipt* receipt) {
  auto publish = message.publish;
  publish.expiration = {};  // its time to live begins when it has waited
  BatchBuilder builder;
  if (!encoder_.add(builder, arrived, publish)) return false;
  SealedBatch sealed;
  sealed.batch = builder.finish();
  sealed.targets.emplace_back();
  sealed.persistent = message.persistent;
  sealed.count = 1;
  sealed.delay_ms = delay_ms;
  sealed.delayed_at = exchange;
  if (receipt) {
    sealed.receipts.push_back(*receipt);
    sealed.receipts.back().count = 1;
    sealed.receipts.back().record = 0;
  }
  sealed_bytes_ += sealed.batch.size();
  sealed_.push_back(std::move(sealed));
  return true;
}

bool PublishBatches::add_scheduled(const VhostView& vhost, std::span<const QueueNumber> queues, std::int64_t delay_ms,
                                   std::optional<std::int64_t> ttl_ms, Message message, Timestamp arrived,
                                   const Receipt* receipt) {
  TableWriter plan;
  plan.open_array("");
  if (ttl_ms) plan.add(FieldValue::integer(*ttl_ms));
  for (const QueueNumber number : queues) plan.add(FieldValue::text(vhost.topology().queue_name(number)));
  plan.close();
  message.publish.bcc = (*plan.table().begin()).value.as_array();
  return add_delayed(scheduled_destination, delay_ms, message, arrived, receipt);
}

void PublishBatches::note(Open& open, const Receipt& receipt) {
  const auto record = static_cast<std::uint32_t>(open.builder.count() - 1);
  if (!open.receipts.empty()) {
    Receipt& last = open.receipts.back();
    const bool follows = receipt.first == 0 ? last.first == 0 : last.first + last.count == receipt.first;
    if (last.serial == receipt.serial && follows && last.record + last.count == record) {
      ++last.count;
      return;
    }
  }
  open.receipts.push_back(receipt);
  open.receipts.back().count = 1;
  open.receipts.back().record = record;
}

PublishBatches::Open& PublishBatches::open_for(const VhostView& vhost, std::span<const QueueNumber> queues,
                                               std::uint8_t priority) {
  const auto same = [queues](const Open& open) {
    return std::equal(open.queues.begin(), open.queues.end(), queues.begin(), queues.end());
  };
  for (Open& open : open_) {
    if (!same(open)) continue;
    if (open.version != vhost.version()) break;
    if (open.has_priorities && open.priority != priority) break;
    if (open.builder.bytes() > good_batch_bytes) break;
    return open;
  }
  return make(vhost, queues, priority);
}

PublishBatches::Open& PublishBatches::make(const VhostView& vhost, std::span<const QueueNumber> queues,
                                           std::uint8_t priority) {
  Open made;
  made.version = vhost.version();
  made.queues.assign(queues.begin(), queues.end());
  made.by_number.reserve(queues.size());
  for (const QueueNumber number : queues) {
    made.by_number.push_back(static_cast<std::uint32_t>(number));
    const QueuePlace& place = vhost.place(number);
    made.has_priorities = made.has_priorities || place.max_priority > 0;
    add_target(made.targets, place.loop, place.queue);
    if (successors_) successors_->note(vhost, number);
  }
  std::sort(made.by_number.begin(), made.by_number.end());
  made.priority = made.has_priorities ? priority : 0;
  const bool full = open_.size() >= max_open;
  for (Open& open : open_)
    if (full || overlap(open.by_number, made.by_number)) seal(open);
  std::erase_if(open_, [](const Open& open) { return open.builder.empty(); });
  return open_.emplace_back(std::move(made));
}

void PublishBatches::seal(Open& open) {
  if (open.builder.empty()) return;
  SealedBatch sealed;
  sealed.count = static_cast<std::uint32_t>(open.builder.count());
  sealed.batch = open.builder.finish();
  sealed.targets = open.targets;
  sealed.priority = open.priority;
  sealed.persistent = open.persistent;
  sealed.receipts = std::move(open.receipts);
  open.receipts.clear();
  sealed_bytes_ += sealed.batch.size();
  sealed_.push_back(std::move(sealed));
}

std::vector<SealedBatch> PublishBatches::take() {
  for (Open& open : open_) seal(open);
  open_.clear();
  sealed_bytes_ = 0;
  return std::exchange(sealed_, {});
}

std::size_t PublishBatches::readdress(const VhostView& vhost, SealedBatch& sealed) const {
  if (sealed.delay_ms > 0 || !successors_->may_have_any(vhost)) return 0;
  std::size_t queues = 0;
  for (const SealedBatch::Target& target : std::exchange(sealed.targets, {})) {
    queues += target.queues.size();
    for (const QueueId queue : target.queues) {
      const QueuePlace* now = successors_->find(vhost, queue);
      add_target(sealed.targets, now ? now->loop : target.loop, now ? now->queue : queue);
    }
  }
  return queues;
}

std::vector<SealedBatch> PublishBatches::take_portion(const VhostView& vhost, Timestamp now) {
  for (Open& open : open_) seal(open);
  open_.clear();
  std::vector<SealedBatch> some;
  std::size_t requests = 0, bytes = 0, look_ups = 0;
  while (taken_ < sealed_.size() && requests < portion(kRequestsInPortion) && bytes < kBytesInPortion &&
         look_ups < kLookUpsInPortion) {
    SealedBatch& sealed = some.emplace_back(std::move(sealed_[taken_++]));
    set_arrival(sealed.batch, now);
    look_ups += readdress(vhost, sealed);
    requests += sealed.targets.size();
    bytes += sealed.batch.size();
  }
  sealed_bytes_ -= bytes;
  if (taken_ == sealed_.size()) clear();
  return some;
}

std::uint64_t PublishBatches::bytes() const {
  std::uint64_t bytes = sealed_bytes_ + (successors_ ? successors_->bytes() : 0);
  for (const Open& open : open_) bytes += open.builder.bytes();
  return bytes;
}

void PublishBatches::clear() {
  open_.clear();
  sealed_ = std::vector<SealedBatch>();
  if (successors_) *successors_ = {};
  taken_ = 0;
  sealed_bytes_ = 0;
}

}  // namespace braid::amqp
