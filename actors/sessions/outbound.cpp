// Braid, Apache-2.0.
#include "actors/sessions/outbound.hpp"

#include <algorithm>
#include <cassert>

#include "actors/routing/delivery_record.hpp"

namespace braid::mqtt {

namespace {
constexpr std::size_t kFirstSlots = 16, kMostSlots = 65536;
}  // namespace

void Outbound::connect(std::uint16_t receive_maximum, std::uint64_t max_kept_bytes) {
  receive_maximum_ = std::max<std::uint16_t>(receive_maximum, 1);
  max_kept_bytes_ = max_kept_bytes;
}

PacketId Outbound::begin(std::uint8_t qos) {
  if (count_ * 2 >= slots_.size() && slots_.size() < kMostSlots) resize(std::max(kFirstSlots, slots_.size() * 2));
  do {
    last_id_ = last_id_ == 65535 ? std::uint16_t{1} : static_cast<std::uint16_t>(last_id_ + 1);
  } while (slots_[last_id_ & mask()].id != 0);
  Slot& slot = slots_[last_id_ & mask()];
  slot = {next_order_++, last_id_, qos == 1 ? State::wants_puback : State::wants_pubrec};
  ++count_;
  return PacketId{last_id_};
}

void Outbound::keep(PacketId id, Delivery delivery) {
  if (kept_.empty()) kept_.resize(slots_.size());
  // A client that acknowledges little of much: each byte that it leaves would keep a batch.
  if (blocks_.out_of_proportion(kept_bytes_)) delivery.publication = mqtt::compact(std::move(delivery.publication));
  kept_bytes_ += queue_cost(delivery);
  slots_[id.value & mask()].run = blocks_.add(*delivery.publication);
  kept_[id.value & mask()] = std::move(delivery);
}

void Outbound::share_memory() {
  blocks_ = {};
  for (const auto id : publishes()) {
    const Delivery& delivery = kept_[id.value & mask()];
    slots_[id.value & mask()].run = blocks_.add(*delivery.publication, keepers_of(delivery));
  }
}

void Outbound::release(PacketId id) {
  if (kept_.empty()) return;
  Delivery& delivery = kept_[id.value & mask()];
  if (!delivery.publication) return;
  kept_bytes_ -= queue_cost(delivery);
  blocks_.release(slots_[id.value & mask()].run);
  delivery = Delivery{};
}

void Outbound::received(PacketId id) {
  Slot* slot = find(id);
  release(id);
  slot->state = State::wants_pubcomp;
}

void Outbound::finish(PacketId id) {
  Slot* slot = find(id);
  release(id);
  *slot = Slot{};
  --count_;
}

std::vector<PacketId> Outbound::publishes() const {
  if (kept_.empty()) return {};
  std::vector<const Slot*> found;
  // From the oldest identifier on they are in order, unless one of before was never acknowledged.
  for (std::size_t i = 1; i <= slots_.size(); ++i) {
    const std::size_t at = (last_id_ + i) & mask();
    if (slots_[at].id != 0 && slots_[at].state != State::wants_pubcomp && kept_[at].publication)
      found.push_back(&slots_[at]);
  }
  const auto earlier = [](const Slot* a, const Slot* b) { return a->order < b->order; };
  if (!std::is_sorted(found.begin(), found.end(), earlier)) std::sort(found.begin(), found.end(), earlier);
  std::vector<PacketId> ids;
  ids.reserve(found.size());
  for (const Slot* slot : found) ids.emplace_back(slot->id);
  return ids;
}

void Outbound::resize(std::size_t capacity) {
  std::vector<Slot> slots(capacity);
  std::vector<Delivery> kept(kept_.empty() ? 0 : capacity);
  for (std::size_t i = 0; i < slots_.size(); ++i) {
    if (slots_[i].id == 0) continue;
    const std::size_t to = slots_[i].id & (capacity - 1);
    assert(slots[to].id == 0);
    slots[to] = slots_[i];
    if (!kept_.empty()) kept[to] = std::move(kept_[i]);
  }
  slots_ = std::move(slots);
  kept_ = std::move(kept);
}

}  // namespace braid::mqtt
