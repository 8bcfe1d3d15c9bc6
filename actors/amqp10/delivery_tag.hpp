// Braid, Apache-2.0.
//
// The tag of a delivery from a queue says which message it is. So a receiver that resumes its link brings along all
// that is needed to apply its outcomes, and the broker keeps nothing for it, not even over a restart.
//
//     offset (6 bytes) | priority (1) | check (5) | delivery-id (4)
//
// The check tells the message from one that has its place in another queue, or behind a crash that has cut the log.
#pragma once

#include <array>

#include "model/byte_io.hpp"
#include "model/ids.hpp"
#include "persistence/queue/message_run.hpp"
#include "persistence/queue/types.hpp"

namespace braid::amqp10 {

struct DeliveryTag {
  static constexpr std::size_t full_bytes = 16;
  /// Which message it is, ordered as a queue is read.
  struct Place {
    std::uint8_t priority = 0;
    std::int64_t offset = 0;
    std::uint64_t check = 0;
    friend auto operator<=>(const Place&, const Place&) = default;
  };

  static Place place_of(QueueId queue, std::uint8_t priority, const RecordView& record) {
    std::uint64_t check = 0;
    for (const std::uint64_t part : {queue.value, static_cast<std::uint64_t>(record.timestamp.value),
                                     std::uint64_t{record.value.value_or("").size()}})
      check = ((check ^ (check >> 32)) + part) * 0x9e37'79b9'7f4a'7c15;
    return {priority, record.offset.value, check >> 24};
  }
  /// Of a tag of `full_bytes`.
  static Place place_in(std::string_view tag) {
    const auto* from = reinterpret_cast<const std::uint8_t*>(tag.data());
    return {from[6], static_cast<std::int64_t>(load_big<std::uint64_t>(from) >> 16),
            load_big<std::uint64_t>(from + 7) >> 24};
  }

  static DeliveryTag of_message(const Place& place, std::uint32_t delivery_id) {
    DeliveryTag tag;
    store_big(tag.bytes.data(), static_cast<std::uint64_t>(place.offset) << 16);
    tag.bytes[6] = place.priority;
    store_big(tag.bytes.data() + 7, place.check << 24);
    store_big(tag.bytes.data() + 12, delivery_id);
    return tag;
  }
  /// For a delivery whose outcome changes nothing.
  static DeliveryTag of_number(std::uint32_t delivery_id, std::uint64_t session, std::size_t size) {
    DeliveryTag tag{.size = size};
    store_big(tag.bytes.data(), delivery_id);
    store_big(tag.bytes.data() + 8, session);
    return tag;
  }

  std::string_view view() const { return {reinterpret_cast<const char*>(bytes.data()), size}; }

  std::array<std::uint8_t, full_bytes> bytes = {};
  std::size_t size = full_bytes;
};

}  // namespace braid::amqp10
