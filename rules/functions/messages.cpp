// Braid, Apache-2.0.
//
// What is asked of the message and its surroundings: fields, chance, schemas.
#include <algorithm>
#include <cstring>

#include "rules/functions/function.hpp"
#include "rules/jq/jq.hpp"

namespace braid::rules {

namespace {

template <Field field>
Value field_of_message(const Call& call) {
  return call.evaluation.field(field);
}

Value topic_or_level(const Call& call) {
  const Value topic = call.evaluation.field(Field::topic);
  if (!call.has(0) || topic.is_missing()) return topic;
  std::string_view rest = topic.text();
  call.evaluation.spend(6 * rest.size());
  for (std::size_t level = call.size(0, 1); level > 1; --level) {
    const std::size_t slash = rest.find('/');
    if (slash == std::string_view::npos) return {};
    rest.remove_prefix(slash + 1);
  }
  return Value::of_text(rest.substr(0, rest.find('/')));
}

Value flags_of_message(const Call& call) {
  const Member retain{"retain", call.evaluation.field(Field::retain)};
  return new_map_of({&retain, 1}, call.evaluation);
}

std::uint64_t dice(const Call& call) {
  const auto number = call.evaluation.surroundings().roll_dice();
  if (!number) fail("random values are not available here");
  return *number;
}

/// RFC 9562, 5.4.
Value new_uuid(const Call& call, std::string_view hyphen) {
  const std::uint64_t halves[] = {dice(call), dice(call)};
  char bytes[16];
  std::memcpy(bytes, halves, sizeof bytes);
  bytes[6] = static_cast<char>((bytes[6] & 0x0f) | 0x40);
  bytes[8] = static_cast<char>((bytes[8] & 0x3f) | 0x80);
  std::string_view digits = as_hexadecimal({bytes, sizeof bytes}, false, call.evaluation).text();
  TextBuilder to = call.builder();
  for (const std::size_t size : {8U, 4U, 4U, 4U}) {
    to.add(digits.substr(0, size)).add(hyphen);
    digits.remove_prefix(size);
  }
  return to.add(digits).value();
}

Result<Json, std::string> by_schema(const Call& call) {
  return call.evaluation.surroundings().decode(call.text(0), call.text(1), call.has(2) ? call.text(2) : "",
                                               call.evaluation);
}

/// Its time counts as work, and it waits for another process. So it runs only with a budget that no event loop has.
Value by_jq(const Call& call) {
  constexpr std::uint64_t kStepsPerMs = 1'000'000, kLeastSteps = 100 * kStepsPerMs, kMaxMs = 1000;
  Evaluation& evaluation = call.evaluation;
  if (evaluation.steps_left() < kLeastSteps) evaluation.fail_over_budget("time to run jq here");
  const std::uint64_t wanted_ms = call.has(2) ? call.size(2, 1) : kMaxMs;
  const std::uint64_t timeout_ms = std::min({wanted_ms, kMaxMs, evaluation.steps_left() / kStepsPerMs - 1});
  const JqOutcome outcome = run_jq(call.text(0), call.builder().add_plain(call[1]).take(),
                                   static_cast<std::int64_t>(timeout_ms), evaluation.room() / 2);
  evaluation.spend(std::min(outcome.took_us * 1000, timeout_ms * kStepsPerMs));
  if (!outcome.is_done) fail(outcome.text);
  return read_json(evaluation.copy(outcome.text).text(), evaluation);
}

constexpr Function kMessageFunctions[] = {
    {"jq", 2, 3, 1, by_jq, true},
    {"clientid", 0, 0, 0, field_of_message<Field::clientid>},
    {"username", 0, 0, 0, field_of_message<Field::username>},
    {"peerhost", 0, 0, 0, field_of_message<Field::peerhost>},
    {"clientip", 0, 0, 0, field_of_message<Field::peerhost>},
    {"qos", 0, 0, 0, field_of_message<Field::qos>},
    {"msgid", 0, 0, 0, field_of_message<Field::id>},
    {"topic", 0, 1, 0, topic_or_level},
    {"flags", 0, 0, 0, flags_of_message},
    {"flag", 1, 1, 0, [](const Call& c) { return member_of(flags_of_message(c), c.text(0), c.evaluation); }},
    {"random", 0, 0, 0, [](const Call& c) { return Value::of_real(static_cast<double>(dice(c) >> 11) * 0x1p-53); },
     true},
    {"uuid_v4", 0, 0, 0, [](const Call& c) { return new_uuid(c, "-"); }, true},
    {"uuid_v4_no_hyphen", 0, 0, 0, [](const Call& c) { return new_uuid(c, ""); }, true},
    {"schema_check", 2, 3, 1, [](const Call& c) { return Value::of_boolean(by_schema(c).has_value()); }},
    {"schema_decode", 2, 3, 1,
     [](const Call& c) {
       const auto decoded = by_schema(c);
       if (!decoded) fail(decoded.error());
       return c.evaluation.from_json(*decoded);
     }},
};

}  // namespace

std::span<const Function> message_functions() {
  return kMessageFunctions;
}

}  // namespace braid::rules
