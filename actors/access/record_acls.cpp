// Braid, Apache-2.0.
#include "actors/access/record_acls.hpp"

#include <algorithm>

#include "codecs/mqtt/topic.hpp"
#include "codecs/rocketmq/message.hpp"
#include "codecs/rocketmq/names.hpp"
#include "model/reserved_topics.hpp"

namespace braid {
namespace {

bool holds_records_of_any_topic(std::string_view topic) {
  const auto is_of_group = [topic](const auto& prefixes) {
    return topic.starts_with(prefixes.second) || topic.substr(topic.find('.') + 1).starts_with(prefixes.second);
  };
  return is_reserved_as(kDeadLetterTopic, topic) || std::ranges::any_of(rocketmq::kTopicPrefixes, is_of_group);
}

/// The broker appends its own header last, so the last one counts. The name is within the tenant of the record's topic.
std::optional<std::string> original_topic(HeaderReader headers) {
  std::optional<std::string> topic;
  for (HeaderView each; headers.next(each);) {
    if (each.key == kDeadLetterSource) topic = each.value.value_or("");
    if (each.key == rocketmq::property::retry_topic) topic = rocketmq::braid_topic_of(each.value.value_or(""));
  }
  return topic;
}

/// A reader outside of the tenant sees "red._dead_letters", whose records are from topics such as "red.orders".
std::string tenant_prefix_of_copies(std::string_view topic) {
  return topic.starts_with('_') ? std::string() : std::string(topic.substr(0, topic.find('.') + 1));
}

}  // namespace

bool holds_copies(std::string_view topic) {
  return source_of_dead_letters(topic) || holds_records_of_any_topic(topic);
}

std::vector<std::string> RecordAcls::filters_of(std::string_view topic) const {
  std::vector<std::string> filters{std::string(topic) + "/#"};
  for (const std::string_view filter : routes_.filters_of(whole_name(tenant(), topic)))
    filters.push_back(mqtt_name_within(tenant(), filter).value_or(std::string(filter)));
  return filters;
}

security::Decision RecordAcls::find_denial(security::Verb verb, std::string_view topic) const {
  for (const std::string& filter : filters_of(topic))
    if (const auto decision = rights_.decide(verb, {security::Kind::mqtt, filter}); decision.is_forbidden())
      return decision;
  if (verb == security::Verb::write) return {};
  if (const auto source = source_of_dead_letters(topic)) return find_denial(verb, *source);
  if (!holds_records_of_any_topic(topic)) return {};
  const security::Decision of_topic = rights_.find_denial(verb, security::Kind::topic);
  return of_topic.is_forbidden() ? of_topic : rights_.find_denial(verb, security::Kind::mqtt);
}

security::Decision RecordAcls::decide_whole(security::Verb verb, std::string_view topic) const {
  const security::Decision decision = rights_.decide(verb, {security::Kind::topic, topic});
  if (!decision || !rights_.has_denial()) return decision;
  const security::Decision denial = find_denial(verb, topic);
  return denial.is_forbidden() ? denial : decision;
}

security::Decision RecordAcls::decide_some(security::Verb verb, std::string_view topic) const {
  const security::Decision by_topic = rights_.decide_topic(verb, topic);
  if (by_topic || by_topic.is_forbidden() || verb == security::Verb::write || is_inventory_topic(topic))
    return by_topic;
  for (const std::string& filter : filters_of(topic))
    if (const security::Decision by_name = rights_.decide_some(verb, filter)) return by_name;
  return {};
}

security::Decision RecordAcls::decide_by_name(security::Verb verb, std::string_view topic,
                                              std::optional<std::string_view> key) const {
  const std::string whole_topic = whole_name(tenant(), topic);
  const auto name = mqtt_name_within(tenant(), routes_.name_of(key, whole_topic));
  const security::Decision by_name = rights_.decide_kept(verb, name.value_or(std::string(topic)), topic);
  if (by_name.is_forbidden() || !key || key->empty() || routes_.naming_of(key, whole_topic) != Naming::by_topic)
    return by_name;
  // A key with a wildcard or a stray byte is no name, but must not escape the deny of the name that it begins like.
  if (routes_.home_of(whole_mqtt_name(tenant(), *key)) == whole_topic)
    if (const auto as_name = rights_.decide(verb, {security::Kind::mqtt, *key}); as_name.is_forbidden()) return as_name;
  return rights_.decide_kept(verb, std::string(topic).append("/").append(*key), topic);
}

security::Decision RecordAcls::decide_record(security::Verb verb, std::string_view topic,
                                             std::optional<std::string_view> key, HeaderReader headers) const {
  const security::Decision own = decide_by_name(verb, topic, key);
  if (!own || verb == security::Verb::write || !rights_.has_denial() || !holds_copies(topic)) return own;
  std::optional<std::string> original(source_of_dead_letters(topic));
  if (const auto named = original ? std::nullopt : original_topic(headers))
    original = tenant_prefix_of_copies(topic) + *named;
  // It may be a copy of anything, as when a whole stream is asked for.
  const security::Decision of_original = original ? decide_by_name(verb, *original, key) : find_denial(verb, topic);
  if (of_original.is_forbidden()) return of_original;
  // The key of a refused MQTT message is its name, also if no topic stores that.
  const security::Decision of_key = key ? rights_.decide(verb, {security::Kind::mqtt, *key}) : security::Decision{};
  return of_key.is_forbidden() ? of_key : own;
}

Grant RecordAcls::grant(security::Verb verb, std::string_view topic) const {
  if (decide_whole(verb, topic)) return {};
  if (!decide_some(verb, topic)) return Grant::nothing();
  return Grant([rights = rights_, routes = routes_, verb, name = std::string(topic)](
                   std::optional<std::string_view> key, HeaderReader headers) {
    return RecordAcls(rights, routes).decide_record(verb, name, key, headers).allowed;
  });
}

Grant RecordAcls::grant_of_retries() const {
  return Grant([rights = rights_, routes = routes_](std::optional<std::string_view> key, HeaderReader headers) {
    const auto original = original_topic(headers);
    return !original || RecordAcls(rights, routes).decide_record(security::Verb::replay, *original, key).allowed;
  });
}

}  // namespace braid
