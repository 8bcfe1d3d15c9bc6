// Braid, Apache-2.0.
#include "apps/braid/declarative/policy_changes.hpp"

#include "actors/vhosts/interval.hpp"
#include "apps/braid/declarative/kinds.hpp"
#include "apps/braid/declarative/target.hpp"

namespace braid::cli::declarative {
namespace {

/// The policies of one virtual host by id, so in the order of their names.
using Policies = std::map<std::string, std::shared_ptr<const amqp::Policy>>;

void apply_to_policies(Policies& policies, const Change& change) {
  if (change.action == Change::Action::remove)
    policies.erase(change.resource.id);
  else if (change.action != Change::Action::keep)
    policies[change.resource.id] = policy_of(change.resource);
}

amqp::PolicyRules rules_of_queue(const Policies& policies, const std::string& queue, amqp::QueueType type) {
  const auto rules_of_best = [&](bool of_operator) {
    const amqp::Policy* best = nullptr;
    const auto rank = [](const amqp::Policy& it) {
      return std::pair(-std::int64_t{it.definition().priority}, std::string_view(it.definition().name));
    };
    for (const auto& [id, policy] : policies)
      if (policy->definition().of_operator == of_operator && (!best || rank(*policy) < rank(*best)) &&
          policy->is_for_queue(queue, type))
        best = policy.get();
    return best ? best->rules(type == amqp::QueueType::stream) : amqp::PolicyRules();
  };
  return amqp::merged(rules_of_best(false), rules_of_best(true));
}

template <class Number>
bool is_tighter(const std::optional<Number>& before, const std::optional<Number>& after) {
  return after && (!before || *after < *before);
}

std::string_view deletion_in_stream(const amqp::PolicyRules& before, const amqp::PolicyRules& after) {
  const auto age_ms = [](const amqp::PolicyRules& it) { return amqp::parse_interval_ms(it.max_age.value_or("")); };
  if (is_tighter(age_ms(before), age_ms(after))) return "gets a lower max-age";
  return is_tighter(before.max_stream_bytes, after.max_stream_bytes) ? "gets a lower max-length-bytes" : "";
}

/// Returns the id, or an empty text if there is none or it is the default exchange.
std::string find_dead_letter_exchange(const Resource& queue, const amqp::PolicyRules& rules) {
  const amqp::QueueDefinition definition = definition_of(queue);
  const auto target = amqp::dead_letter_target(definition, rules);
  return target && !target->exchange.empty() ? id_of("exchange", {queue.get("vhost"), Json(target->exchange)}) : "";
}

Policies policies_after(Target& target, const Json& vhost, std::span<const Change> changes) {
  Policies all;
  for (const auto& [id, policy] : target.live(policy_kind()))
    if (policy.get("vhost") == vhost) all[id] = policy_of(policy);
  for (const Change& each : changes)
    if (each.resource.kind == &policy_kind() && each.resource.get("vhost") == vhost) apply_to_policies(all, each);
  return all;
}

std::string_view deletion_in_queue(const QueueSettings& before, const QueueSettings& after) {
  const auto dropping = [](const QueueSettings& it, auto limit) {
    return it.overflow == Overflow::drop_head ? it.*limit : std::nullopt;
  };
  for (const auto limit : {&QueueSettings::max_length, &QueueSettings::max_length_bytes})
    if (is_tighter(dropping(before, limit), dropping(after, limit))) return "drops its oldest messages sooner";
  if (is_tighter(before.message_ttl_ms, after.message_ttl_ms)) return "gets a lower message-ttl";
  if (is_tighter(before.expires_ms, after.expires_ms)) return "is deleted sooner when it is unused";
  if (is_tighter(before.delivery_limit, after.delivery_limit)) return "gets a lower delivery-limit";
  if (before.keep_dead_letters && !after.keep_dead_letters) return "no longer keeps its dead letters";
  const bool has_limit = after.message_ttl_ms || after.max_length || after.max_length_bytes || after.delivery_limit;
  return has_limit && before.dead_letter && !after.dead_letter ? "loses its dead-letter exchange" : "";
}

std::string_view deletion_in(const Outlook& outlook, const Resource& queue, const Policies& before,
                             const Policies& after) {
  const amqp::QueueType type = amqp::queue_type(queue.text("type")).value_or(amqp::QueueType::classic);
  const amqp::PolicyRules old_rules = rules_of_queue(before, queue.text("name"), type),
                          new_rules = rules_of_queue(after, queue.text("name"), type);
  if (type == amqp::QueueType::stream) return deletion_in_stream(old_rules, new_rules);
  const amqp::QueueDefinition definition = definition_of(queue);
  const QueueSettings own = amqp::check_queue(definition, queue.id, false).value_or({}).settings;
  const auto settings_under = [&](const amqp::PolicyRules& rules) {
    QueueSettings settings = amqp::with_policy(definition, own, rules);
    const std::string exchange = find_dead_letter_exchange(queue, rules);
    if (!exchange.empty() && !outlook.find(exchange)) settings.dead_letter = false;
    return settings;
  };
  return deletion_in_queue(settings_under(old_rules), settings_under(new_rules));
}

}  // namespace

std::string messages_routed_by(const Outlook& outlook, const std::string& exchange, std::span<const Change> earlier) {
  if (const Resource* live = outlook.target.find(exchange); live && live->text("type") == "x-delayed-message")
    return "the delayed messages of the " + exchange;
  if (!outlook.dead_letter_sources) {
    auto& sources = outlook.dead_letter_sources.emplace();
    std::map<std::string, Policies> by_vhost;
    const auto add = [&](const Resource& queue) {
      const auto [policies, is_new] = by_vhost.try_emplace(queue.text("vhost"));
      if (is_new) policies->second = policies_after(outlook.target, queue.get("vhost"), earlier);
      const auto type = amqp::queue_type(queue.text("type")).value_or(amqp::QueueType::classic);
      sources.emplace(find_dead_letter_exchange(queue, rules_of_queue(policies->second, queue.text("name"), type)),
                      queue.id);
    };
    for (const auto& [id, queue] : outlook.target.live(queue_kind())) add(queue);
    for (const auto& [id, resource] : outlook.wanted)
      if (resource.kind == &queue_kind()) add(resource);
  }
  const auto found = outlook.dead_letter_sources->find(exchange);
  return found == outlook.dead_letter_sources->end() ? "" : "the dead letters of the " + found->second;
}

std::string deletion_by_policy_change(const Outlook& outlook, const Change& change, std::span<const Change> earlier) {
  Target& target = outlook.target;
  const auto is_in_vhost = [&](const Resource& it) { return it.get("vhost") == change.resource.get("vhost"); };
  const Policies before = policies_after(target, change.resource.get("vhost"), earlier);
  Policies after = before;
  apply_to_policies(after, change);

  for (const auto& [id, queue] : target.live(queue_kind())) {
    const auto is_matched_in = [&, &queue = queue](const Policies& all) {
      const auto changed = all.find(change.resource.id);
      const auto type = amqp::queue_type(queue.text("type")).value_or(amqp::QueueType::classic);
      return changed != all.end() && changed->second->is_for_queue(queue.text("name"), type);
    };
    if (!is_in_vhost(queue) || (!is_matched_in(before) && !is_matched_in(after))) continue;
    // The operator creates a queue and its policy in any order.
    if (queue.is_empty && change.action == Change::Action::create) continue;
    if (const std::string_view how = deletion_in(outlook, queue, before, after); !how.empty())
      return "the " + id + ' ' + std::string(how);
  }
  return {};
}

}  // namespace braid::cli::declarative
