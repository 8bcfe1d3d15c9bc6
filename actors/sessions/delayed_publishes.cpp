// Braid, Apache-2.0.
//
// A record that waits has the name as its key, and two headers: its PublishFlags, and the property block as it came. So
// its expiry means nothing to the queue, and begins when it has waited.
#include "actors/sessions/delayed_publishes.hpp"

#include <array>
#include <charconv>

namespace braid::mqtt {

std::optional<DelayedName> split_delayed(std::string_view rest) {
  const std::string_view number = first_level(rest);
  std::uint32_t seconds = 0;
  const auto [end, error] = std::from_chars(number.begin(), number.end(), seconds);
  if (error != std::errc{} || end != number.end() || rest.size() <= number.size() + 1) return std::nullopt;
  return DelayedName{std::int64_t{seconds} * 1000, rest.substr(number.size() + 1)};
}

std::optional<Publish> read_delayed(const RecordView& record) {
  HeaderReader headers = record.headers;
  HeaderView flags, block;
  Publish publish;
  if (!record.key || !headers.next(flags) || !headers.next(block) || flags.value.value_or("").size() != 1 ||
      parse_properties(block.value.value_or(""), place(PacketType::publish), Sender::client, UINT16_MAX,
                       publish.properties))
    return std::nullopt;
  publish.topic = *record.key;
  publish.payload = record.value.value_or("");
  publish.qos = static_cast<QoS>(flags.value->front() & PublishFlags::qos_mask);
  publish.retain = (flags.value->front() & PublishFlags::retain) != 0;
  return publish;
}

void DelayedPublishes::add(const DelayedName& delayed, const Publish& publish, Acknowledger::Receipt receipt,
                           Timestamp now) {
  const std::int64_t delay_ms = rounded_delay_ms(delayed.delay_ms);
  auto same = std::ranges::find(gathered_, delay_ms, &Gathered::delay_ms);
  if (same == gathered_.end()) same = gathered_.insert(same, Gathered{delay_ms});
  const auto flags = static_cast<char>(static_cast<int>(publish.qos) | (publish.retain ? PublishFlags::retain : 0));
  const std::array headers{HeaderView{"f", std::string_view(&flags, 1)}, HeaderView{"p", publish.properties.block}};
  same->batch.add(now, delayed.name, publish.payload, headers);
  same->receipts.push_back(receipt);
}

std::ptrdiff_t DelayedPublishes::count_taken(const Published& reply, std::size_t messages) {
  const std::size_t taken = reply.error != QueueErrc::none ? 0
                            : reply.refused.empty()        ? messages
                                                           : reply.refused[0].from;
  services_.metrics.delayed_taken += taken;
  services_.metrics.delayed_refused += messages - taken;
  return static_cast<std::ptrdiff_t>(taken);
}

ReasonCode DelayedPublishes::refusal_of(const Published& reply) {
  const bool is_full = reply.error == QueueErrc::none || reply.error == QueueErrc::overloaded;
  return is_full ? ReasonCode::quota_exceeded : ReasonCode::unspecified_error;
}

}  // namespace braid::mqtt
