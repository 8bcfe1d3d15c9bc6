// Braid, Apache-2.0.
#include "actors/admin/queues/queued_message.hpp"

#include <fmt/format.h>

#include "actors/vhosts/topic_names.hpp"
#include "config/units.hpp"
#include "security/text.hpp"

namespace braid {

std::string message_id(std::uint8_t priority, Offset offset) {
  return fmt::format("{}-{}", priority, offset.value);
}

std::optional<std::pair<std::uint8_t, Offset>> parse_message_id(std::string_view id) {
  const auto priority = parse_integer(security::take_until(id, '-')), offset = parse_integer(id);
  if (!priority || !offset || *priority > UINT8_MAX || *offset < 0) return std::nullopt;
  return std::pair(static_cast<std::uint8_t>(*priority), Offset(*offset));
}

QueuedMessage::QueuedMessage(const MessageRun& run) : run_(run) {
  RunWalker(run).next(record_);
  reader_.read(record_, run.amendment, message);
  if (decode_properties(message.properties, amqp::stored_limits, properties)) properties = {};
}

std::optional<QueuedMessage::Death> QueuedMessage::death() const {
  const auto deaths = message.dead_lettered ? properties.headers.find("x-death") : std::nullopt;
  if (!deaths || deaths->type() != amqp::FieldType::array || deaths->as_array().empty()) return std::nullopt;
  const amqp::FieldValue latest = deaths->as_array().begin()->value;
  if (latest.type() != amqp::FieldType::table) return std::nullopt;
  const auto field = [&](std::string_view name) { return latest.as_table().find(name).value_or(amqp::FieldValue()); };
  const auto text = [](const amqp::FieldValue& value) {
    return value.is_bytes() ? value.as_text().substr(0, 255) : std::string_view();
  };
  const amqp::FieldValue keys = field("routing-keys");
  const bool has_key = keys.type() == amqp::FieldType::array && !keys.as_array().empty();
  return Death{text(field("queue")),        text(field("reason")),
               text(field("exchange")),     has_key ? text(keys.as_array().begin()->value) : std::string_view(),
               field("count").as_integer(), field("time").as_integer()};
}

SeenMessage QueuedMessage::seen() const {
  SeenMessage seen{came_by_amqp(record_) ? "amqp" : "",
                   record_.timestamp,
                   message.routing_key,
                   message.body,
                   amqp::to_topic_name(message.routing_key).value_or(""),
                   {},
                   {{"id", message_id(run_.priority, run_.first)},
                    {"redelivered", run_.redelivered},
                    {"deliveries", std::int32_t{run_.deliveries}}}};
  see_amqp(record_, seen);
  if (const auto its = death())
    seen.whereabouts.emplace_back(
        "death", Json::Object{{"queue", its->queue},
                              {"reason", its->reason},
                              {"count", its->count},
                              {"exchange", its->exchange},
                              {"routing_key", its->routing_key},
                              {"time", std::clamp<std::int64_t>(its->time_s, 0, INT64_MAX / 1000) * 1000}});
  return seen;
}

}  // namespace braid
