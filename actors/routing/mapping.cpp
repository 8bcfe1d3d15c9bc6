// Braid, Apache-2.0.
#include "actors/routing/mapping.hpp"

#include <charconv>

#include "codecs/mqtt/sparkplug_payload.hpp"
#include "codecs/mqtt/topic.hpp"
#include "runtime/recycling_allocator.hpp"

namespace braid::mqtt {

std::string_view RecordEncoder::keep(std::string text) {
  return texts_.emplace_back(std::move(text));
}

bool RecordEncoder::add(BatchBuilder& batch, Timestamp now, std::string_view topic, std::string_view payload,
                        const Properties& properties, const HeaderView& mark) {
  headers_.clear();
  texts_.clear();
  if (properties.present != 0) {
    // Short strings live in texts_ itself: it must not move while headers_ points into it.
    texts_.reserve(properties.user_property_count + std::size_t{1});
    for (const auto& property : properties.all()) {
      if (property.id != PropertyId::user_property) continue;
      auto name = property.name;
      if (name.starts_with(header::reserved_prefix) && name != kSparkplugHeader)
        name = keep(std::string(header::user_prefix).append(name));
      headers_.push_back({name, property.text});
    }
    if (const auto text = properties.text(PropertyId::content_type)) headers_.push_back({header::content_type, *text});
    if (const auto text = properties.text(PropertyId::response_topic)) headers_.push_back({header::reply_to, *text});
    if (const auto text = properties.text(PropertyId::correlation_data))
      headers_.push_back({header::correlation_id, *text});
    if (properties.has(PropertyId::message_expiry_interval))
      headers_.push_back(
          {header::expiration, keep(std::to_string(std::uint64_t{properties.message_expiry_interval_s} * 1000))});
    if (properties.has(PropertyId::payload_format_indicator))
      headers_.push_back({header::payload_format, properties.payload_format_indicator == 0 ? "0" : "1"});
  }
  if (mark.value) headers_.push_back(mark);
  return batch.add(now, topic, payload, headers_);
}

bool RecordEncoder::add(BatchBuilder& batch, std::string_view topic, const Publication& message,
                        const HeaderView& mark) {
  Properties properties;
  if (parse_properties(message.properties.view(), place(PacketType::publish), Sender::client, UINT16_MAX, properties))
    return false;
  if (message.expiry_interval_s) {
    properties.present |= 1ull << static_cast<int>(PropertyId::message_expiry_interval);
    properties.message_expiry_interval_s = *message.expiry_interval_s;
  }
  return add(batch, message.published, topic, message.payload.view(), properties, mark);
}

namespace {

/// Expiry in whole seconds, rounded up so that a message never expires before its time.
std::optional<std::uint32_t> expiry_of(std::string_view text) {
  std::uint64_t ms = 0;
  const auto [end, error] = std::from_chars(text.data(), text.data() + text.size(), ms);
  if (error != std::errc{} || end != text.data() + text.size()) return std::nullopt;
  return static_cast<std::uint32_t>(std::min<std::uint64_t>(ms / 1000 + (ms % 1000 != 0), UINT32_MAX));
}

}  // namespace

std::shared_ptr<const Publication> to_publication(Bytes topic, const BatchWalker& walker, const RecordView& record,
                                                  std::uint8_t publish_flags, std::uint64_t publisher,
                                                  std::uint64_t name, const Topic* stored_in) {
  auto publication = std::allocate_shared<Publication>(RecyclingAllocator<Publication>());
  publication->topic = std::move(topic);
  if (record.value) publication->payload = walker.share(*record.value);
  publication->published = record.timestamp;
  publication->qos = publish_flags & PublishFlags::qos_mask;
  publication->retain = (publish_flags & PublishFlags::retain) != 0;
  publication->publisher = publisher;
  publication->name = name;
  if (stored_in) publication->stored_in = stored_in->id;
  if (const std::string_view key = record.key.value_or("");
      stored_in && publisher == 0 && key.size() <= kMaxShownKeyBytes)
    publication->record_key = key;
  if (record.headers.left() == 0) return publication;

  PropertyWriter writer;
  HeaderReader headers = record.headers;
  HeaderView one;
  std::uint64_t seen = 0;
  // A record from elsewhere may repeat a standard header; MQTT allows each once, so the first counts.
  auto first = [&seen](PropertyId id) {
    const std::uint64_t bit = 1ull << static_cast<int>(id);
    return (std::exchange(seen, seen | bit) & bit) == 0;
  };
  // No more than a bridge can read: one that it cannot would come to it again for ever.
  auto user = [&writer, left = UINT16_MAX](std::string_view key, std::string_view value) mutable {
    if (left-- > 0) writer.user(key, value);
  };
  // More than any client of MQTT may send. Half a kilobyte of zstd can be seven million.
  constexpr int most_headers = 66'000;
  for (int left = most_headers; left > 0 && headers.next(one); --left) {
    const std::string_view value = one.value.value_or(std::string_view{});
    if (!one.key.starts_with(header::reserved_prefix)) {
      user(one.key, value);
    } else if (one.key == header::content_type) {
      if (first(PropertyId::content_type)) writer.text(PropertyId::content_type, value);
    } else if (one.key == header::reply_to) {
      if (valid_topic_name(value) && first(PropertyId::response_topic)) writer.text(PropertyId::response_topic, value);
    } else if (one.key == header::correlation_id) {
      if (first(PropertyId::correlation_data)) writer.text(PropertyId::correlation_data, value);
    } else if (one.key == header::expiration) {
      publication->expiry_interval_s = expiry_of(value);
    } else if (one.key == header::payload_format) {
      if ((value == "0" || value == "1") && first(PropertyId::payload_format_indicator))
        writer.number(PropertyId::payload_format_indicator, value == "1");
    } else if (one.key.starts_with(header::user_prefix)) {
      user(one.key.substr(header::user_prefix.size()), value);
    }
  }
  if (writer.size() != 0) publication->properties = writer.finish();
  return publication;
}

std::optional<std::uint32_t> remaining_expiry_s(const Publication& publication, Timestamp now) {
  if (!publication.expiry_interval_s) return std::nullopt;
  if (publication.published.value < 0) return publication.expiry_interval_s;  // a record without a time has no age
  const std::int64_t waited_ms = std::max<std::int64_t>(0, now.value - publication.published.value);
  const std::int64_t left_ms = std::int64_t{*publication.expiry_interval_s} * 1000 - waited_ms;
  if (left_ms <= 0) return 0;
  return static_cast<std::uint32_t>((left_ms + 999) / 1000);
}

}  // namespace braid::mqtt
