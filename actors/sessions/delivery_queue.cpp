// Braid, Apache-2.0.
#include "actors/sessions/delivery_queue.hpp"

#include "model/portion.hpp"

namespace braid::mqtt {

bool DeliveryQueue::push(Delivery delivery) {
  const std::uint64_t cost = queue_cost(delivery);
  if (messages_ + 1 > limits_.max_messages || bytes_ + cost > limits_.max_bytes) return false;
  ++messages_;
  bytes_ += cost;
  if (!spilled() && memory_bytes_ + cost <= limits_.memory_bytes) {
    put(std::move(delivery), Offset{-1});
  } else {
    note_unwritten(static_cast<std::int64_t>(cost));
    spill_.push_back(std::move(delivery));
  }
  return true;
}

void DeliveryQueue::put(Delivery delivery, Offset offset) {
  if (blocks_.out_of_proportion(memory_bytes_)) delivery.publication = compact(std::move(delivery.publication));
  memory_bytes_ += queue_cost(delivery);
  const auto run = blocks_.add(*delivery.publication);
  memory_.push_back({std::move(delivery), offset, run});
}

void DeliveryQueue::share_memory() {
  blocks_ = {};
  for (auto& item : memory_) item.run = blocks_.add(*item.delivery.publication, keepers_of(item.delivery));
}

void DeliveryQueue::release(const Item& item) {
  memory_bytes_ -= queue_cost(item.delivery);
  blocks_.release(item.run);
}

Delivery DeliveryQueue::pop() {
  Item item = memory_.pop_front();
  release(item);
  forget(1, queue_cost(item.delivery));
  return std::move(item.delivery);
}

std::vector<Delivery> DeliveryQueue::take_memory() {
  std::vector<Delivery> taken;
  while (!memory_.empty()) taken.push_back(pop());
  for (auto& delivery : spill_) {
    note_unwritten(-static_cast<std::int64_t>(queue_cost(delivery)));
    forget(1, queue_cost(delivery));
    taken.push_back(std::move(delivery));
  }
  spill_.clear();
  return taken;
}

std::vector<DeliveryQueue::Sealed> DeliveryQueue::seal(Timestamp now) {
  std::vector<Sealed> result;
  BatchBuilder builder;
  Sealed one;
  const auto finish = [&] {
    if (builder.empty()) return;
    one.batch = builder.finish();
    result.push_back(std::exchange(one, Sealed{}));
  };
  for (const auto& delivery : spill_) {
    if (builder.bytes() > portion(kGoodBatchBytes, 128)) finish();
    if (!add_delivery(builder, now, delivery)) {
      finish();
      add_delivery(builder, now, delivery);
    }
    ++one.records;
    one.bytes += queue_cost(delivery);
    if (delivery.share != 0) ++one.shared;
  }
  finish();
  spill_.clear();
  return result;
}

void DeliveryQueue::came_back(const BatchWalker& walker, const RecordView& record) {
  auto delivery = read_delivery(walker, record);
  if (!delivery) return lose(1, 0);
  if (delivery->share != 0 && shared_on_log_ != 0) --shared_on_log_;
  put(std::move(*delivery), record.offset);
}

Offset DeliveryQueue::needed() const {
  for (const auto& item : memory_)
    if (item.offset.value >= 0) return item.offset;
  return log_->next();
}

void DeliveryQueue::forget(std::uint64_t messages, std::uint64_t bytes) {
  messages_ -= std::min(messages_, messages);
  bytes_ = messages_ == 0 ? 0 : bytes_ - std::min(bytes_, bytes);
}

void DeliveryQueue::lose(std::uint64_t messages, std::uint64_t bytes) {
  lost_ += messages;
  forget(messages, bytes);
}

void DeliveryQueue::lose_spill() {
  for (const auto& delivery : spill_) {
    note_unwritten(-static_cast<std::int64_t>(queue_cost(delivery)));
    lose(1, queue_cost(delivery));
  }
  spill_.clear();
}

}  // namespace braid::mqtt
