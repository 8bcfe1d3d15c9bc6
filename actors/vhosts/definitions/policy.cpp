// Braid, Apache-2.0.
//
// The one source that includes PCRE2: patterns mean what they mean to RabbitMQ, whose users write look-aheads
// ("^(?!amq\.)"), and a limit on the work of a match keeps a bad pattern from stopping a loop.
#include "actors/vhosts/definitions/policy.hpp"

#include "actors/vhosts/definitions/delayed_retry.hpp"

#define PCRE2_CODE_UNIT_WIDTH 8
#include <pcre2.h>

#include <algorithm>
#include <array>

#include "actors/vhosts/interval.hpp"
#include "runtime/log.hpp"

namespace braid::amqp {

namespace {

constexpr std::size_t kMaxPatternBytes = 4096;
/// Of one match, in PCRE's steps: some hundreds are much for a name, and these take about a tenth of a millisecond.
constexpr std::uint32_t kMatchLimit = 2'000, kMatchHeapKib = 1024;
constexpr std::array<std::string_view, 6> kTargetNames{"all",           "queues",    "classic_queues",
                                                       "quorum_queues", "exchanges", "streams"};

/// Takes a value of a definition into the rules; false when it is not one.
using TakeValue = bool (*)(const FieldValue&, PolicyRules&);

bool is_number(const FieldValue& value, std::int64_t least, std::int64_t most) {
  return value.is_integer() && value.as_integer() >= least && value.as_integer() <= most;
}
bool take_text(const FieldValue& value, std::optional<std::string>& into) {
  if (!value.is_text()) return false;
  into = value.as_text();
  return true;
}
template <class T>
bool take_number(const FieldValue& value, std::int64_t least, std::int64_t most, std::optional<T>& into) {
  if (!is_number(value, least, most)) return false;
  into = static_cast<T>(value.as_integer());
  return true;
}

struct PolicyKey {
  std::string_view name;
  std::string_view what;  ///< "V is not a valid ..."
  bool for_operators;     ///< an operator policy may say it
  TakeValue take;
};
constexpr std::array kPolicyKeys{
    PolicyKey{"message-ttl", "message TTL", true,
              [](const FieldValue& value, PolicyRules& rules) {
                return take_number(value, 0, longest_life_ms, rules.message_ttl_ms);
              }},
    PolicyKey{"expires", "queue expiry", true,
              [](const FieldValue& value, PolicyRules& rules) {
                return take_number(value, 1, longest_life_ms, rules.expires_ms);
              }},
    PolicyKey{
        "max-length", "maximum length", true,
        [](const FieldValue& value, PolicyRules& rules) { return take_number(value, 0, INT64_MAX, rules.max_length); }},
    PolicyKey{"max-length-bytes", "maximum length in bytes", true,
              [](const FieldValue& value, PolicyRules& rules) {
                return take_number(value, 0, INT64_MAX, rules.max_length_bytes);
              }},
    PolicyKey{"max-age", "maximum age", false,
              [](const FieldValue& value, PolicyRules& rules) {
                return take_text(value, rules.max_age) && parse_interval_ms(*rules.max_age).value_or(0) > 0;
              }},
    PolicyKey{"overflow", "overflow value", true,
              [](const FieldValue& value, PolicyRules& rules) {
                const auto overflow = value.is_text() ? overflow_of(value.as_text()) : std::nullopt;
                rules.overflow = overflow;
                return overflow.has_value();
              }},
    PolicyKey{"dead-letter-exchange", "dead letter exchange name", false,
              [](const FieldValue& value, PolicyRules& rules) { return take_text(value, rules.dead_letter_exchange); }},
    PolicyKey{
        "dead-letter-routing-key", "dead letter routing key", false,
        [](const FieldValue& value, PolicyRules& rules) { return take_text(value, rules.dead_letter_routing_key); }},
    PolicyKey{"dead-letter-strategy", "dead letter strategy", false,
              [](const FieldValue& value, PolicyRules& rules) {
                return take_text(value, rules.dead_letter_strategy) &&
                       std::find(dead_letter_strategies.begin(), dead_letter_strategies.end(),
                                 *rules.dead_letter_strategy) != dead_letter_strategies.end();
              }},
    PolicyKey{"delivery-limit", "delivery limit", true,
              [](const FieldValue& value, PolicyRules& rules) {
                return take_number(value, INT32_MIN, UINT32_MAX, rules.delivery_limit);
              }},
    PolicyKey{"consumer-timeout", "consumer timeout", false,
              [](const FieldValue& value, PolicyRules& rules) {
                return take_number(value, 1, INT64_MAX, rules.consumer_timeout_ms);
              }},
    PolicyKey{"delayed-retry-type", "delayed retry type", false,
              [](const FieldValue& value, PolicyRules& rules) {
                return take_text(value, rules.retry_type) && retry_type_of(*rules.retry_type).has_value();
              }},
    PolicyKey{"delayed-retry-min", "minimum retry delay", false,
              [](const FieldValue& value, PolicyRules& rules) {
                return take_number(value, 0, longest_life_ms, rules.retry_min_ms);
              }},
    PolicyKey{"delayed-retry-max", "maximum retry delay", false,
              [](const FieldValue& value, PolicyRules& rules) {
                return take_number(value, 0, longest_life_ms, rules.retry_max_ms);
              }},
    PolicyKey{"alternate-exchange", "alternate exchange name", false,
              [](const FieldValue& value, PolicyRules& rules) { return take_text(value, rules.alternate_exchange); }},
};

/// What real policies say as well, of where and how queues are kept: it is taken and changes nothing here.
constexpr std::array<std::string_view, 16> kKeysWithoutEffect{"queue-mode",
                                                              "stream-max-segment-size-bytes",
                                                              "stream-filter-size-bytes",
                                                              "queue-version",
                                                              "queue-master-locator",
                                                              "queue-leader-locator",
                                                              "ha-mode",
                                                              "ha-params",
                                                              "ha-sync-mode",
                                                              "ha-sync-batch-size",
                                                              "ha-promote-on-failure",
                                                              "ha-promote-on-shutdown",
                                                              "max-in-memory-length",
                                                              "max-in-memory-bytes",
                                                              "target-group-size",
                                                              "initial-cluster-size"};

std::string all_keys(bool of_operator) {
  std::string text;
  for (const PolicyKey& key : kPolicyKeys)
    if (!of_operator || key.for_operators) text += (text.empty() ? "" : ", ") + std::string(key.name);
  return text;
}

bool has_no_effect(std::string_view key) {
  return std::find(kKeysWithoutEffect.begin(), kKeysWithoutEffect.end(), key) != kKeysWithoutEffect.end();
}
/// Null when there is none.
const PolicyKey* find_key(std::string_view name, bool of_operator) {
  for (const PolicyKey& key : kPolicyKeys)
    if (key.name == name && (!of_operator || key.for_operators)) return &key;
  return nullptr;
}

std::optional<std::string> read_rules(const Table& definition, bool of_operator, PolicyRules& rules) {
  if (definition.empty()) return "no policy provided: the definition is empty";
  for (const Field& field : definition) {
    if (has_no_effect(field.name)) continue;
    const PolicyKey* const key = find_key(field.name, of_operator);
    if (!key)
      return "'" + std::string(field.name) + "' is not a recognised " + (of_operator ? "operator " : "") +
             "policy setting; there are " + all_keys(of_operator);
    if (key->take(field.value, rules)) continue;
    std::string value;
    field.value.print(value);
    return value + " is not a valid " + std::string(key->what);
  }
  return {};
}

}  // namespace

bool is_policy_key(std::string_view name, bool of_operator) {
  return has_no_effect(name) || find_key(name, of_operator);
}

std::string_view name_of(PolicyTarget target) {
  return kTargetNames[static_cast<std::size_t>(target)];
}

std::optional<PolicyTarget> policy_target(std::string_view name) {
  const auto* found = std::find(kTargetNames.begin(), kTargetNames.end(), name);
  if (found == kTargetNames.end()) return std::nullopt;
  return static_cast<PolicyTarget>(found - kTargetNames.begin());
}

// -- patterns ---------------------------------------------------------------------------------------------------------

struct Policy::Pattern {
  pcre2_code* code = nullptr;
  pcre2_match_data* match = nullptr;
  pcre2_match_context* limits = nullptr;
  ~Pattern() {
    pcre2_match_context_free(limits);
    pcre2_match_data_free(match);
    pcre2_code_free(code);
  }
};

Policy::Policy(const DefinePolicy& definition) : definition_(definition), pattern_(std::make_unique<Pattern>()) {}
Policy::~Policy() = default;

Result<std::shared_ptr<const Policy>, std::string> Policy::make(const DefinePolicy& definition) {
  if (definition.name.empty() || definition.name.size() > 255)
    return Unexpected{std::string("a policy name must be 1 to 255 bytes")};
  if (definition.pattern.size() > kMaxPatternBytes)
    return Unexpected{"the pattern is longer than " + std::to_string(kMaxPatternBytes) + " bytes"};
  std::shared_ptr<Policy> policy(new Policy(definition));
  if (auto problem = read_rules(Table(definition.definition.view()), definition.of_operator, policy->rules_))
    return Unexpected{std::move(*problem)};
  policy->stream_rules_.max_age = std::exchange(policy->rules_.max_age, std::nullopt);
  policy->stream_rules_.max_stream_bytes = policy->rules_.max_length_bytes;
  for (PolicyRules* rules : {&policy->rules_, &policy->stream_rules_})
    (definition.of_operator ? rules->operator_policy : rules->policy) = definition.name;
  int error = 0;
  PCRE2_SIZE at = 0;
  Pattern& pattern = *policy->pattern_;
  pattern.code = pcre2_compile(reinterpret_cast<PCRE2_SPTR>(definition.pattern.data()), definition.pattern.size(), 0,
                               &error, &at, nullptr);
  if (!pattern.code) {
    std::array<PCRE2_UCHAR, 256> text{};
    pcre2_get_error_message(error, text.data(), text.size());
    return Unexpected{"the pattern is not a valid regular expression: " +
                      std::string(reinterpret_cast<const char*>(text.data())) + " at position " + std::to_string(at)};
  }
  pattern.match = pcre2_match_data_create(1, nullptr);
  pattern.limits = pcre2_match_context_create(nullptr);
  pcre2_set_match_limit(pattern.limits, kMatchLimit);
  pcre2_set_heap_limit(pattern.limits, kMatchHeapKib);
  return std::shared_ptr<const Policy>(std::move(policy));
}

/// A match that takes too much work is none. What was matched before has no say: a successor has to find the same.
bool Policy::matches(std::string_view name) const {
  const int result = pcre2_match(pattern_->code, reinterpret_cast<PCRE2_SPTR>(name.data()), name.size(), 0, 0,
                                 pattern_->match, pattern_->limits);
  if (result == PCRE2_ERROR_MATCHLIMIT || result == PCRE2_ERROR_HEAPLIMIT)
    BRAID_LOG_LIMITED(warning, "amqp", {{"vhost", definition_.vhost}, {"policy", definition_.name}},
                      "the pattern takes too much work with the name '{}' and does not apply to it", name);
  return result >= 0;
}

bool Policy::is_for_queue(std::string_view name, QueueType type) const {
  if (type == QueueType::stream && !definition_.covers_streams) return false;
  switch (definition_.apply_to) {
    case PolicyTarget::exchanges:
      return false;
    case PolicyTarget::classic_queues:
      return type == QueueType::classic && matches(name);
    case PolicyTarget::quorum_queues:
      return type == QueueType::quorum && matches(name);
    case PolicyTarget::streams:
      return type == QueueType::stream && matches(name);
    case PolicyTarget::all:
    case PolicyTarget::queues:
      return matches(name);
  }
  return false;
}

bool Policy::is_for_exchange(std::string_view name) const {
  return (definition_.apply_to == PolicyTarget::all || definition_.apply_to == PolicyTarget::exchanges) &&
         !name.empty() && matches(name);
}

// -- with arguments ---------------------------------------------------------------------------------------------------

namespace {

template <class T, class From>
void lower(std::optional<T>& limit, const std::optional<From>& by) {
  if (by) limit = limit ? std::min<T>(*limit, static_cast<T>(*by)) : static_cast<T>(*by);
}

}  // namespace

PolicyRules merged(const PolicyRules& policy, const PolicyRules& of_operator) {
  PolicyRules rules = policy;
  lower(rules.message_ttl_ms, of_operator.message_ttl_ms);
  lower(rules.expires_ms, of_operator.expires_ms);
  lower(rules.max_length, of_operator.max_length);
  lower(rules.max_length_bytes, of_operator.max_length_bytes);
  lower(rules.max_stream_bytes, of_operator.max_stream_bytes);
  rules.operator_policy = of_operator.operator_policy;
  const auto limit = of_operator.delivery_limit;
  // One below 0 is none, so the other one is the smaller.
  if (limit && rules.delivery_limit && std::min(*limit, *rules.delivery_limit) < 0)
    rules.delivery_limit = std::max(*limit, *rules.delivery_limit);
  else
    lower(rules.delivery_limit, limit);
  if (of_operator.overflow) rules.overflow = of_operator.overflow;
  return rules;
}

QueueSettings with_policy(const QueueDefinition& queue, const QueueSettings& of_arguments, const PolicyRules& rules) {
  QueueSettings settings = of_arguments;
  const Table arguments = queue.table();
  lower(settings.message_ttl_ms, rules.message_ttl_ms);
  lower(settings.expires_ms, rules.expires_ms);
  lower(settings.max_length, rules.max_length);
  lower(settings.max_length_bytes, rules.max_length_bytes);
  if (rules.delivery_limit) {
    // What a queue of its type has unless told otherwise is no limit of its own.
    if (!arguments.find("x-delivery-limit")) settings.delivery_limit.reset();
    if (*rules.delivery_limit >= 0) lower(settings.delivery_limit, rules.delivery_limit);
  }
  if (rules.overflow && !arguments.find("x-overflow")) settings.overflow = *rules.overflow;
  if (rules.dead_letter_exchange) settings.dead_letter = true;
  if (type_of(queue) != QueueType::stream) settings.delayed_retry = delayed_retry_of(arguments, rules);
  const auto strategy = arguments.find("x-dead-letter-strategy");
  if (strategy || rules.dead_letter_strategy)
    settings.keep_dead_letters =
        keeps_dead_letters(strategy ? strategy->as_text() : *rules.dead_letter_strategy, type_of(queue), settings);
  return settings;
}

std::optional<DeadLetterTarget> dead_letter_target(const QueueDefinition& queue, const PolicyRules& rules) {
  const Table arguments = queue.table();
  const auto text = [&arguments](std::string_view name,
                                 const std::optional<std::string>& otherwise) -> std::optional<std::string_view> {
    if (const auto value = arguments.find(name); value && value->is_text()) return value->as_text();
    if (otherwise) return *otherwise;
    return std::nullopt;
  };
  const auto exchange = text("x-dead-letter-exchange", rules.dead_letter_exchange);
  if (!exchange) return std::nullopt;
  return DeadLetterTarget{*exchange, text("x-dead-letter-routing-key", rules.dead_letter_routing_key)};
}

std::optional<DeadLetterTarget> dead_letter_target(const QueuePlace& place) {
  const auto text = [&place](auto argument, auto rule) -> std::optional<std::string_view> {
    if (place.dead_letters && (*place.dead_letters).*argument) return *((*place.dead_letters).*argument);
    if (place.rules && (*place.rules).*rule) return *((*place.rules).*rule);
    return std::nullopt;
  };
  const auto exchange = text(&DeadLetterArguments::exchange, &PolicyRules::dead_letter_exchange);
  if (!exchange) return std::nullopt;
  return DeadLetterTarget{*exchange, text(&DeadLetterArguments::routing_key, &PolicyRules::dead_letter_routing_key)};
}

std::shared_ptr<const DeadLetterArguments> dead_letter_arguments(const QueueDefinition& queue) {
  const auto text = [arguments = queue.table()](std::string_view name) {
    const auto value = arguments.find(name);
    return value && value->is_text() ? std::optional<std::string>(value->as_text()) : std::nullopt;
  };
  DeadLetterArguments said{text("x-dead-letter-exchange"), text("x-dead-letter-routing-key")};
  return said.exchange || said.routing_key ? std::make_shared<const DeadLetterArguments>(std::move(said)) : nullptr;
}

}  // namespace braid::amqp
