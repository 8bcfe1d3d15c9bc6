// Braid, Apache-2.0.
#include "codecs/rocketmq/filter.hpp"

#include <charconv>
#include <cmath>

#include "codecs/rocketmq/message.hpp"
#include "rules/evaluation.hpp"

namespace braid::rocketmq {
namespace {

/// Calls `visit` with each part of the text that is not blank, without the spaces around it.
template <class Visit>
void each_part(std::string_view text, std::string_view separator, Visit visit) {
  while (!text.empty()) {
    std::string_view part = text.substr(0, text.find(separator));
    text.remove_prefix(std::min(part.size() + separator.size(), text.size()));
    while (part.starts_with(' ')) part.remove_prefix(1);
    while (part.ends_with(' ')) part.remove_suffix(1);
    if (!part.empty()) visit(part);
  }
}

template <class Number>
bool read_number(std::string_view text, Number& number) {
  const auto [end, error] = std::from_chars(text.begin(), text.end(), number);
  return error == std::errc() && end == text.end();
}

class PropertiesOfMessage final : public rules::Message {
 public:
  explicit PropertiesOfMessage(std::string_view properties) : properties_(properties) {}

  rules::Value property(const rules::Property& wanted, rules::Evaluation& evaluation) const override {
    evaluation.spend(properties_.size() / 8);
    const std::string_view text = find_property(properties_, wanted.name);
    const auto kind = static_cast<rules::ComparedWith>(wanted.number);
    if (text.empty()) return {};
    if (kind == rules::ComparedWith::text) return rules::Value::of_text(text);
    if (kind == rules::ComparedWith::boolean)
      return rules::Value::of_boolean(text == "true" || text == "TRUE" || text == "True");
    if (std::int64_t integer = 0; read_number(text, integer)) return rules::Value::of_integer(integer);
    double real = 0;
    return read_number(text, real) && std::isfinite(real) ? rules::Value::of_real(real) : rules::Value();
  }

 private:
  std::string_view properties_;
};

Result<rules::Property, std::string> name_property(rules::Dialect, std::string_view, std::string_view name) {
  return rules::Property{static_cast<std::int32_t>(rules::ComparedWith::text), std::string(name)};
}

}  // namespace

Result<Filter, std::string> Filter::parse(std::string_view type, std::string_view expression) {
  Filter filter;
  if (expression.size() > rules::Selector::max_sql_bytes)
    return Unexpected{std::string("the filter is longer than 4,096 bytes")};
  if (type == kSqlFilter) {
    if (const auto problem = filter.selector_.require_sql(expression, rules::Dialect::rocketmq, name_property))
      return Unexpected{"the filter is invalid: " + problem->text};
  } else if (!type.empty() && type != "TAG") {
    return Unexpected{std::string("the filter's type must be TAG or SQL92")};
  } else if (expression != "*") {
    each_part(expression, "||", [&](std::string_view tag) { filter.tags_.emplace(tag); });
  }
  return filter;
}

Filter Filter::of_key(std::string key) {
  Filter filter;
  filter.key_ = std::move(key);
  return filter;
}

bool Filter::matches(std::string_view properties) const {
  if (!tags_.empty()) return tags_.contains(find_property(properties, property::tags));
  if (!key_.empty()) {
    bool has_key = find_property(properties, property::unique_key) == key_;
    each_part(find_property(properties, property::keys), " ", [&](std::string_view key) { has_key |= key == key_; });
    return has_key;
  }
  std::uint64_t steps = 0;
  return selector_.matches(PropertiesOfMessage(properties), 0, steps);
}

std::size_t Filter::memory_bytes() const {
  constexpr std::size_t kBytesOfNode = 80;
  std::size_t bytes = sizeof *this + selector_.memory_bytes();
  for (const std::string& tag : tags_) bytes += kBytesOfNode + tag.size();
  return bytes;
}

}  // namespace braid::rocketmq
