// Braid, Apache-2.0.
#include "actors/vhosts/definitions/delayed_retry.hpp"

#include <algorithm>
#include <array>

#include "actors/vhosts/interval.hpp"

namespace braid::amqp {
namespace {

constexpr std::string_view kRetryTypeArgument = "x-delayed-retry-type", kRetryMinArgument = "x-delayed-retry-min",
                           kRetryMaxArgument = "x-delayed-retry-max";

std::optional<RetryType> retry_type_in(const Table& arguments) {
  const auto value = arguments.find(kRetryTypeArgument);
  return value && value->is_text() ? retry_type_of(value->as_text()) : std::nullopt;
}

std::optional<std::int64_t> retry_delay_in(const Table& arguments, std::string_view name) {
  const auto value = arguments.find(name);
  if (!value || !value->is_integer() || value->as_integer() < 0 || value->as_integer() > longest_life_ms)
    return std::nullopt;
  return value->as_integer();
}

}  // namespace

std::optional<RetryType> retry_type_of(std::string_view name) {
  constexpr std::array<std::string_view, 4> kNames{"disabled", "all", "failed", "returned"};
  const auto* const found = std::find(kNames.begin(), kNames.end(), name);
  return found == kNames.end() ? std::nullopt : std::optional(static_cast<RetryType>(found - kNames.begin()));
}

DelayedRetry delayed_retry_of(const Table& arguments, const PolicyRules& rules) {
  const RetryType type =
      retry_type_in(arguments).value_or(retry_type_of(rules.retry_type.value_or("")).value_or(RetryType::disabled));
  const std::int64_t min_ms = retry_delay_in(arguments, kRetryMinArgument).value_or(rules.retry_min_ms.value_or(0));
  if (type == RetryType::disabled || min_ms == 0) return {};
  return {type, min_ms, retry_delay_in(arguments, kRetryMaxArgument).value_or(rules.retry_max_ms.value_or(min_ms))};
}

std::optional<std::pair<std::string_view, std::string_view>> check_delayed_retry(const Table& arguments) {
  if (arguments.find(kRetryTypeArgument) && !retry_type_in(arguments))
    return {{kRetryTypeArgument, "expected disabled, all, failed or returned"}};
  for (const std::string_view name : {kRetryMinArgument, kRetryMaxArgument})
    if (arguments.find(name) && !retry_delay_in(arguments, name)) return {{name, "expected a number of milliseconds"}};
  return std::nullopt;
}

}  // namespace braid::amqp
