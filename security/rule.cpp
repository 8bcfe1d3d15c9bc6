// Braid, Apache-2.0.
#include "security/rule.hpp"

#include "model/utf8.hpp"
#include "security/text.hpp"

namespace braid::security {

namespace {

template <class Value>
using Word = std::pair<Value, std::string_view>;

/// The first word for a verb is the one that is printed.
constexpr Word<Verb> kVerbs[] = {{Verb::all, "all"},
                                 {Verb::read, "read"},
                                 {Verb::write, "write"},
                                 {Verb::create, "create"},
                                 {Verb::remove, "delete"},
                                 {Verb::alter, "alter"},
                                 {Verb::describe, "describe"},
                                 {Verb::cluster_action, "cluster_action"},
                                 {Verb::describe_configs, "describe_configs"},
                                 {Verb::alter_configs, "alter_configs"},
                                 {Verb::idempotent_write, "idempotent_write"},
                                 {Verb::configure, "configure"},
                                 {Verb::replay, "replay"},
                                 {Verb::read, "subscribe"},
                                 {Verb::read, "consume"},
                                 {Verb::read, "join"},
                                 {Verb::write, "publish"},
                                 {Verb::write, "produce"},
                                 {Verb::configure, "declare"},
                                 {Verb::alter, "administer"}};
constexpr Word<Kind> kKinds[] = {{Kind::topic, "topic"},       {Kind::group, "group"},
                                 {Kind::cluster, "cluster"},   {Kind::transactional_id, "transactional_id"},
                                 {Kind::mqtt, "mqtt"},         {Kind::queue, "queue"},
                                 {Kind::exchange, "exchange"}, {Kind::routing_key, "routing_key"}};
constexpr std::string_view kRuleFields[] = {"effect", "subject", "verb", "resource", "from", "vhost", "exchange"};

template <class Value>
std::string_view word_for(std::span<const Word<Value>> words, Value wanted) {
  for (const auto& [value, word] : words)
    if (value == wanted) return word;
  return {};
}
template <class Value>
std::optional<Value> value_for(std::span<const Word<Value>> words, std::string_view wanted) {
  for (const auto& [value, word] : words)
    if (word == wanted) return value;
  return std::nullopt;
}

bool applies_to(Verb verb, Kind kind) {
  if (verb == Verb::configure) return kind == Kind::queue || kind == Kind::exchange;
  if (verb == Verb::replay) return kind == Kind::mqtt;
  return kind < Kind::mqtt || verb <= Verb::write;  // Kafka takes any of its operations on any of its resources
}

/// `name`, `prefix*`, `~regex`; behind a backslash a '~' in front and a '*' at the end stand for themselves.
Result<Pattern, std::string> parse_names(Kind kind, std::string_view text) {
  if (kind == Kind::mqtt) return Pattern::make(Pattern::Form::filter, std::string(text));
  if (text.starts_with('~')) return Pattern::make(Pattern::Form::regex, std::string(text.substr(1)));
  std::string plain;
  for (std::size_t i = 0; i < text.size(); ++i) {
    if (text[i] == '*') {
      if (i + 1 == text.size()) return Pattern::make(Pattern::Form::prefix, plain);
      return Unexpected{
          "'*' is allowed only at the end of a name; write ~REGEX for other patterns, or \\* for the character"};
    }
    if (text[i] == '\\' && i + 1 < text.size()) ++i;
    plain += text[i];
  }
  return Pattern::make(Pattern::Form::literal, plain);
}

std::string resource_text(const Rule& rule) {
  std::string text(to_string(rule.kind));
  if (rule.kind == Kind::cluster) return text;
  text += ':';
  if (rule.names.form() == Pattern::Form::filter) return text + rule.names.text();
  if (rule.names.form() == Pattern::Form::regex) return text + '~' + rule.names.text();
  for (const char c : rule.names.text()) text.append(c == '*' || c == '~' || c == '\\' ? "\\" : "") += c;
  return rule.names.form() == Pattern::Form::prefix ? text + '*' : text;
}

}  // namespace

bool is_valid_name(std::string_view name) {
  return !name.empty() && name.size() <= 255 && name != kEverybody && is_utf8(name) &&
         std::none_of(name.begin(), name.end(), [](unsigned char c) { return c < ' ' || c == 0x7F; });
}

std::string_view to_string(Verb verb) {
  return word_for<Verb>(kVerbs, verb);
}
std::string_view to_string(Kind kind) {
  return word_for<Kind>(kKinds, kind);
}
std::optional<Verb> parse_verb(std::string_view word) {
  return value_for<Verb>(kVerbs, word);
}
std::optional<Kind> parse_kind(std::string_view word) {
  return value_for<Kind>(kKinds, word);
}

std::string to_string(const Resource& resource) {
  std::string text(to_string(resource.kind));
  if (resource.kind != Kind::cluster) text.append(":").append(resource.name.substr(0, 255));
  if (!resource.exchange.empty()) text.append(" of ").append(resource.exchange);
  if (!resource.vhost.empty()) text.append(" in ").append(resource.vhost);
  return text;
}

std::string to_string(std::string_view subject, const Rule& rule) {
  std::string text = rule.allows ? "allow " : "deny ";
  text.append(subject).append(" ").append(to_string(rule.verb)).append(" ").append(resource_text(rule));
  if (!rule.exchange.empty()) text += " of " + rule.exchange;
  if (!rule.vhost.empty()) text += " in " + rule.vhost;
  if (rule.from.bits != 0) text += " from " + rule.from.text();
  return text;
}

Json to_json_object(std::string_view subject, const Rule& rule) {
  Json::Object object{{"effect", rule.allows ? "allow" : "deny"},
                      {"subject", subject},
                      {"verb", to_string(rule.verb)},
                      {"resource", resource_text(rule)}};
  if (rule.from.bits != 0) object.emplace_back("from", rule.from.text());
  if (!rule.vhost.empty()) object.emplace_back("vhost", rule.vhost);
  if (!rule.exchange.empty()) object.emplace_back("exchange", rule.exchange);
  return object;
}

std::string typing_error_in(const SubjectRule& it) {
  const std::string& names = it.rule.names.text();
  const bool is_regex = it.rule.names.form() == Pattern::Form::regex;
  const std::string who = it.subject.substr(it.subject.find(':') + 1);
  for (const std::string& name : {who, is_regex ? "" : names, it.rule.vhost, it.rule.exchange})
    for (const std::string_view blank : {" ", "\t", "\u00a0"})
      if (name.starts_with(blank) || name.ends_with(blank)) return "'" + name + "' begins or ends with a blank";
  const auto is_foreign = [](unsigned char c) { return c <= ' ' || c > '~' || c == ',' || c == '/' || c == '#'; };
  if (it.rule.kind == Kind::topic && !is_regex && std::ranges::any_of(names, is_foreign))
    return "no topic can have the name '" + names + "'";
  return {};
}

Result<SubjectRule, std::string> read_rule(const Json& object) {
  const auto* members = object.get<Json::Object>();
  if (!members) return Unexpected{"an ACL must be an object"};
  for (const auto& [name, value] : *members)
    if (std::count(std::begin(kRuleFields), std::end(kRuleFields), name) == 0 || !value.get<std::string>())
      return Unexpected{"'" + name + "' is not a field of an ACL, or is not a string"};
  const auto expected = [&](const std::string& field, const std::string& what) {
    return Unexpected{field + ": expected " + what + ", not '" + object.text(field) + "'"};
  };

  const std::string effect = object.text("effect"), subject = object.text("subject"),
                    resource = object.text("resource");
  if (effect != "allow" && effect != "deny") return expected("effect", "allow or deny");
  std::string_view name = subject, pattern = resource;
  if (const auto who = take_until(name, ':');
      subject != kEverybody && !((who == "user" || who == "role") && is_valid_name(name)))
    return expected("subject", "user:NAME, role:NAME or *");
  const auto kind = parse_kind(take_until(pattern, ':'));
  if (!kind || (*kind == Kind::cluster) != pattern.empty())
    return expected(
        "resource",
        "cluster, or one of topic, group, transactional_id, mqtt, queue, exchange, routing_key with ':' and a name");
  const auto verb = parse_verb(object.text("verb"));
  if (!verb || !applies_to(*verb, *kind)) {
    std::string verbs;
    for (const auto& [each, word] : kVerbs)
      if (applies_to(each, *kind) && word == to_string(each))
        verbs.append(verbs.empty() ? "one of " : ", ").append(word);
    return expected("verb", verbs);
  }
  auto names = parse_names(*kind, *kind == Kind::cluster ? "*" : pattern);
  if (!names) return Unexpected{names.error()};
  const auto from = AddressRange::parse(object.find("from") ? object.text("from") : "*");
  if (!from) return expected("from", "an address or a range such as 10.0.0.0/8");

  Rule rule{*kind, std::move(*names), *verb, effect == "allow", *from, object.text("vhost"), object.text("exchange")};
  if (!is_of_vhost(*kind) && !rule.vhost.empty())
    return Unexpected{"only queues, exchanges and routing keys have a vhost"};
  if (is_of_vhost(*kind) && rule.vhost.empty()) rule.vhost = "/";
  if ((*kind == Kind::routing_key) == rule.exchange.empty())
    return Unexpected{"a routing key requires an exchange, and no other resource may have one"};
  return SubjectRule{subject, std::move(rule)};
}

}  // namespace braid::security
