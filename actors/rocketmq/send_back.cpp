// Braid, Apache-2.0.
//
// A consumer has failed on a message, and names it by its physical offset. A copy goes to the group's retry topic after
// a delay, or to its dead-letter topic.
#include "actors/rocketmq/handlers.hpp"
#include "actors/rocketmq/memberships.hpp"
#include "actors/rocketmq/page_reading.hpp"
#include "actors/rocketmq/sends.hpp"

namespace braid::rocketmq {
namespace {

constexpr std::int64_t kFirstRetryLevel = 3;

/// The property goes first, so that it is never the one that has no space.
void set_unless_present(Message& message, std::string_view name, std::string_view value) {
  if (!find_property(message.properties, name).empty()) return;
  std::string properties;
  append_property(properties, name, value);
  PropertyReader reader(message.properties);
  for (std::string_view key, text; reader.next(key, text);) append_property(properties, key, text);
  message.properties = std::move(properties);
}

}  // namespace

void send_back(Session& session, const Call& call, const Command& request) {
  const auto group = session.access.open_group(Verb::read, request.text("group"));
  if (is_refused(session, call, group)) return;
  const auto physical = require_number(session, call, request, "offset");
  if (!physical) return;
  const std::int64_t level = request.number("delayLevel").value_or(0),
                     max_retries =
                         request.number("maxReconsumeTimes").value_or(session.memberships().max_retries(*group));
  // The message may be large, and nothing counts it before it is read.
  session.hold();
  read_message(session, *physical, [=, &session](const auto& found) {
    if (is_refused(session, call, found)) return session.release();
    Message message = decode_stored(found->second);
    set_unless_present(message, property::origin_id, message_id(session.store_host(), *physical));
    set_unless_present(message, property::retry_topic, found->first.topic);
    const std::int32_t retries = std::clamp(message.reconsume_times, 0, INT32_MAX - 1);
    message.reconsume_times = retries + 1;
    Outgoing outgoing{{call, session.loop().now_us()}, {std::move(message)}};
    outgoing.delay_ms = delay_of_level(session, level == 0 ? kFirstRetryLevel + retries : level);
    session.recount(outgoing.receipt.call, call.bytes + found->second.size());
    session.sends().store_for_group(*group, level < 0 || retries >= max_retries, std::move(outgoing));
    session.sends().flush();
    session.release();
  });
}

}  // namespace braid::rocketmq
