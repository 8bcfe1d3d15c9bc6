// Braid, Apache-2.0.
#include "security/rights.hpp"

#include <algorithm>
#include "codecs/mqtt/topic.hpp"
#include "model/names.hpp"
#include "model/reserved_topics.hpp"
#include "security/effort.hpp"

namespace braid::security {

namespace {

bool is_reading(Verb verb) {
  return verb == Verb::read || verb == Verb::replay;
}

/// As in Kafka, who may use a thing may see it; but a deny takes only what it names.
bool is_about(const Rule& rule, Verb verb) {
  // History is a part of reading a topic. For MQTT topics only an ACL that names it allows it, and `all` does not.
  if (verb == Verb::replay && rule.verb != Verb::replay)
    return !(rule.allows && rule.kind == Kind::mqtt) && is_about(rule, Verb::read);
  if (rule.verb == Verb::all || rule.verb == verb) return true;
  if (!rule.allows) return false;
  if (verb == Verb::read) return rule.verb == Verb::replay;
  if (verb == Verb::describe_configs) return rule.verb == Verb::alter_configs;
  return verb == Verb::describe &&
         (rule.verb == Verb::read || rule.verb == Verb::write || rule.verb == Verb::remove || rule.verb == Verb::alter);
}

}  // namespace

Principal complete(Principal principal, const Accounts& accounts) {
  if (const User* user = accounts.find_user(principal.name)) {
    principal.serial = user->serial;
    principal.tenant = user->tenant;
    principal.generation = user->generation_of(principal.credential);
  }
  return principal;
}

std::string Decision::why() const {
  if (rule) return to_string(subject, *rule);
  if (!subject.empty() && !allowed)
    return std::string(subject) +
           " may write only some of its MQTT topics, and a whole batch is not checked key by key";
  if (!subject.empty()) return "the role " + std::string(subject);
  return allowed ? "no ACL limits it" : "no ACL allows it";
}

Rights::Rights(Principal principal, AddressRange from, const Accounts& accounts)
    : principal_(std::move(principal)), from_(from) {
  refresh(accounts);
}

const Rights& Rights::unlimited() {
  static const Rights all({.roles = {std::string(kAdministrator)}}, {}, {});
  return all;
}

bool Rights::refresh(const Accounts& accounts) {
  if (revoked_) return false;
  const User* user = accounts.find_user(principal_.name);
  // Also when a user is made under the name that a source vouched for: that may be somebody else.
  revoked_ = user ? user->serial != principal_.serial || user->tenant != principal_.tenant || user->is_disabled ||
                        user->generation_of(principal_.credential) != principal_.generation
                  : !principal_.serial.empty();
  Roles roles = principal_.roles;
  if (user) roles.insert(user->roles.begin(), user->roles.end());
  administrator_ = roles.contains(kAdministrator);
  monitor_ = roles.contains(kMonitoring);

  std::vector<Held> held;
  const auto hold = [&](std::string subject) {
    if (auto account = accounts.find(subject)) held.push_back({std::move(subject), std::move(account)});
  };
  hold(user_subject(principal_.name));
  for (const std::string& role : roles) hold(role_subject(role));
  hold(std::string(kEverybody));
  // Decisions point into it, and are kept for as long as nothing is otherwise.
  if (held == held_) return revoked_;
  held_ = std::move(held);
  return true;
}

Roles Rights::roles() const {
  Roles all = principal_.roles;
  for (const Held& held : held_)
    if (const auto& user = held.account->user) all.insert(user->roles.begin(), user->roles.end());
  return all;
}

bool Rights::applies(const Rule& rule, const Resource& resource) const {
  return rule.from.contains(from_) && rule.exchange == resource.exchange &&
         (rule.vhost == resource.vhost || rule.vhost == "*" || (rule.vhost == "/" && !principal_.tenant.empty()));
}

PatternValues Rights::values(const Resource& resource) const {
  return {principal_.name == kAnonymous ? std::string_view() : principal_.name, client_, resource.vhost};
}

Decision Rights::by_role(Verb verb) const {
  if (administrator_) return {true, kAdministrator};
  if (monitor_ && (verb == Verb::describe || verb == Verb::describe_configs)) return {true, kMonitoring};
  return {};
}

Decision Rights::by_rules(Verb verb, const Resource& resource, Overlap to_allow, Overlap to_deny) const {
  if (revoked_) return {};
  const bool is_topic = resource.kind == Kind::topic;
  if (const auto source = is_topic && is_reading(verb) ? source_of_dead_letters(resource.name) : std::nullopt)
    if (const Decision of_source = decide_topic(verb, *source); of_source.is_forbidden()) return of_source;
  const bool needs_own_acl = is_topic && is_inventory_topic(resource.name);
  Decision decision = by_role(verb);
  for (const Held& held : held_) {
    const auto consider = [&](const Rule& rule) {
      ++rules_tried;
      if (decision.is_forbidden() || (decision.allowed && rule.allows) || !is_about(rule, verb) ||
          !applies(rule, resource))
        return;
      if (needs_own_acl && rule.allows && rule.names.form() != Pattern::Form::literal) return;
      if (rule.names.overlap(resource.name, values(resource)) >= (rule.allows ? to_allow : to_deny))
        decision = {rule.allows, held.subject, &rule};
    };
    const RuleSet& rules = held.account->rules;
    if (rules.empty()) continue;
    held.account->each_pattern(resource.kind, consider);
    if (resource.kind == Kind::mqtt) continue;
    const Rule first{resource.kind, Pattern::literal(std::string(resource.name))};
    for (auto at = rules.lower_bound(first); at != rules.end() && at->kind == first.kind && at->names == first.names;
         ++at)
      consider(*at);
  }
  return decision;
}

template <class Test>
Decision Rights::first_rule(const Resource& resource, Test test) const {
  for (const auto& [subject, account] : held_)
    for (auto at = account->rules.lower_bound(Rule{resource.kind});
         at != account->rules.end() && at->kind == resource.kind; ++at) {
      ++rules_tried;
      if (test(*at)) return {at->allows, subject, &*at};
    }
  return {};
}

bool Rights::narrows(std::string_view subject, std::string_view topic) const {
  const std::string all_names = std::string(topic) + "/#";
  // Other protocols have no client identifier; this one is no topic's name.
  const PatternValues own{values({}).user, "any client"};
  bool some = false;
  for (const Held& held : held_)
    if (held.subject == subject)
      held.account->each_pattern(Kind::mqtt, [&](const Rule& rule) {
        some =
            some || (rule.allows && is_about(rule, Verb::write) && rule.names.overlap(all_names, own) != Overlap::none);
      });
  return some && !decide(Verb::write, {Kind::mqtt, all_names});
}

Decision Rights::decide(Verb verb, const Resource& resource) const {
  if (revoked_) return {};
  if (resource.kind == Kind::cluster) {
    if (!principal_.tenant.empty()) return {};
    // Else one rule for everybody could never be taken back.
    if (administrator_) return by_role(verb);
  }
  const Decision decision = by_rules(verb, resource, Overlap::all, Overlap::some);
  // A record's key is any name that its writer likes.
  if (verb == Verb::write && resource.kind == Kind::topic && decision && narrows(decision.subject, resource.name))
    return {false, decision.subject};
  if (verb == Verb::create && resource.kind == Kind::topic && !decision && !decision.rule)
    return decide(verb, kCluster);  // as in Kafka
  if (resource.kind != Kind::routing_key || decision.allowed || decision.rule) return decision;
  // From wherever the rule holds: coming from elsewhere must not lift the limit.
  return {!first_rule(resource, [&](Rule rule) {
    rule.from = {};
    return rule.allows && is_about(rule, verb) && applies(rule, resource);
  })};
}

Decision Rights::decide_topic(Verb verb, std::string_view topic) const {
  return by_rules(verb, {Kind::topic, topic}, Overlap::all, Overlap::some);
}

bool Rights::has_denial() const {
  return std::ranges::any_of(held_, [](const Held& each) { return each.account->rules.has_denial(); });
}

Decision Rights::find_denial(Verb verb, Kind kind) const {
  return first_rule({kind},
                    [&](const Rule& rule) { return !rule.allows && is_about(rule, verb) && applies(rule, {kind}); });
}

Decision Rights::decide_kept(Verb verb, std::string_view names, std::string_view topic) const {
  const Resource asked{Kind::mqtt, names};
  const Decision by_name = decide(verb, asked), by_topic = decide_topic(verb, topic);
  if (by_name.is_forbidden()) return by_name;
  if (by_topic.is_forbidden() || (!by_topic && (verb == Verb::write || is_inventory_topic(topic)))) return by_topic;
  if (by_name || !by_topic) return by_name;
  if (is_reading(verb)) return by_topic;
  // For a writer the topic's ACL is enough, unless ACLs of MQTT say which of its names are meant.
  const std::string all_names = std::string(mqtt::first_level(names)) + "/#";
  const Decision narrowed = first_rule(asked, [&](const Rule& rule) {
    return rule.allows && is_about(rule, verb) && rule.names.overlap(all_names, values(asked)) != Overlap::none;
  });
  return narrowed ? Decision{} : by_topic;
}

Decision Rights::decide_live(Verb verb, std::string_view names, std::string_view topic) const {
  const Decision by_topic = decide_topic(verb, topic);
  return by_topic.is_forbidden() && is_valid_topic_name(topic) ? by_topic : decide(verb, {Kind::mqtt, names});
}

Decision Rights::decide_some(Verb verb, std::string_view filter) const {
  return by_rules(verb, {Kind::mqtt, filter}, mqtt::has_wildcard(filter) ? Overlap::some : Overlap::all, Overlap::all);
}

Decision Rights::decide_all_topics(Verb verb) const {
  if (revoked_) return {};
  const Resource any{Kind::topic};
  const auto holds = [&](const Rule& rule) { return is_about(rule, verb) && applies(rule, any); };
  if (const Decision denied = first_rule(any, [&](const Rule& rule) { return !rule.allows && holds(rule); });
      denied.rule)
    return denied;
  if (const Decision given = by_role(verb)) return given;
  const Decision decision = first_rule(any, [&](const Rule& rule) { return rule.names.has_all() && holds(rule); });
  return verb == Verb::write && narrows(decision.subject, "+") ? Decision{false, decision.subject} : decision;
}

bool Rights::has_any(Verb verb, const Resource& resource) const {
  return !revoked_ && (administrator_ || first_rule(resource, [&](const Rule& rule) {
                         return rule.allows && (verb == Verb::all || is_about(rule, verb)) && applies(rule, resource);
                       }));
}

bool Rights::has_any_anywhere(Verb verb, Kind kind) const {
  const auto allows = [&](const Rule& rule) {
    return rule.allows && is_about(rule, verb) && rule.from.contains(from_);
  };
  return !revoked_ && (by_role(verb) || first_rule({kind}, allows));
}

}  // namespace braid::security
