// Braid, Apache-2.0.
#include "security/spellings/rabbitmq.hpp"

#include "config/secrets.hpp"
#include "security/login/jwt.hpp"
#include "security/stored_accounts.hpp"
#include "security/text.hpp"

namespace braid::security {

namespace {

constexpr std::string_view kUsualHashing = "rabbit_password_hashing_sha256";

std::vector<Verb> verbs_of(const PermissionPlace& place) {
  return place.of_topics ? std::vector{Verb::write, Verb::read} : std::vector{Verb::configure, Verb::write, Verb::read};
}

bool is_permission(const Rule& rule, const PermissionPlace& place) {
  return rule.allows && is_of_vhost(rule.kind) && (rule.kind == Kind::routing_key) == place.of_topics &&
         rule.from.bits == 0 && rule.vhost != "*" && (place.vhost.empty() || rule.vhost == place.vhost) &&
         (place.exchange.empty() || rule.exchange == place.exchange);
}

std::optional<Password> hash_of(const Json& user) {
  if (user.text("password_hash").empty()) return Password{};
  const std::string algorithm = user.text("hashing_algorithm");
  return Password::of_foreign('$' + (algorithm.empty() ? std::string(kUsualHashing) : algorithm) + '$' +
                              user.text("password_hash"));
}

}  // namespace

Json rabbitmq_user(std::string_view name, const User& user, bool with_keys) {
  std::string_view hash, algorithm = kUsualHashing;
  if (with_keys && user.password.foreign_hash.starts_with("$rabbit")) {
    hash = std::string_view(user.password.foreign_hash).substr(1);
    algorithm = take_until(hash, '$');
  }
  Json::Object object{{"name", name},
                      {"password_hash", hash},
                      {"hashing_algorithm", algorithm},
                      {"tags", Json::Array(user.roles.begin(), user.roles.end())},
                      {"limits", Json::Object()}};
  if (with_keys) object.emplace_back("braid", stored_user(user));
  return object;
}

Outcome<std::string> put_rabbitmq_user(Accounts& accounts, std::string_view name, const Json& body,
                                       std::uint32_t iterations) {
  if (!body.get<Json::Object>()) return Unexpected{"a user must be an object"};
  const User* known = accounts.find_user(name);
  std::optional<User> user = body.find("braid") ? read_stored_user(*body.find("braid")) : known ? *known : User();
  if (!user) return Unexpected{"'braid' does not have the format of an export"};
  if (body.find("tags")) user->roles = read_roles(body.find("tags"));
  if (const std::string password = body.text("password"); !password.empty()) {
    if (const std::string problem = secret_problem(password); !problem.empty())
      return Unexpected{"password: " + problem};
    user->set_password(password, iterations);
  } else if (!body.find("braid") && (body.find("password_hash") || body.find("password"))) {
    const auto hash = hash_of(body);
    if (!hash) return Unexpected{"'password_hash' does not match 'hashing_algorithm'"};
    user->password = *hash;
  }
  return accounts.put_user(name, std::move(*user));
}

Json::Array rabbitmq_permissions(const Accounts& accounts, const PermissionPlace& place) {
  std::map<std::array<std::string, 3>, std::map<Verb, std::set<std::string>>> found;
  accounts.each_rule([&](std::string_view user, const Rule& rule) {
    if (take_until(user, ':') != "user" || !(place.user.empty() || place.user == user) || !is_permission(rule, place))
      return;
    auto& by_verb = found[{std::string(user), rule.vhost, rule.exchange}];
    for (const Verb verb : verbs_of(place))
      if (rule.verb == verb || rule.verb == Verb::all) by_verb[verb].insert(rule.names.as_regex());
  });
  Json::Array list;
  for (auto& [where, by_verb] : found) {
    Json::Object object{{"user", where[0]}, {"vhost", where[1]}};
    if (place.of_topics) object.emplace_back("exchange", where[2]);
    for (const Verb verb : verbs_of(place)) {
      std::string either;
      for (const std::string& regex : by_verb[verb]) either += (either.empty() ? "" : "|") + regex;
      object.emplace_back(to_string(verb), std::move(either));
    }
    list.push_back(std::move(object));
  }
  return list;
}

Result<bool, std::string> put_rabbitmq_permission(Accounts& accounts, PermissionPlace place, const Json& body) {
  if (!accounts.find_user(place.user) || place.vhost.empty() || place.vhost == "*")
    return Unexpected{"vhost_or_user_not_found"};
  if (place.of_topics) place.exchange = body.text("exchange");
  const bool is_new = !remove_rabbitmq_permission(accounts, place);
  for (const Verb verb : verbs_of(place)) {
    const Json* regex = body.find(to_string(verb));
    if (!regex || !regex->get<std::string>())
      return Unexpected{"'" + std::string(to_string(verb)) + "' is missing, or is not a string"};
    const auto names = Pattern::make(Pattern::Form::regex, *regex->get<std::string>());
    if (!names) return Unexpected{names.error()};
    for (const Kind kind : place.of_topics ? std::vector{Kind::routing_key} : std::vector{Kind::queue, Kind::exchange})
      if (const auto added =
              accounts.add_rule(user_subject(place.user), {kind, *names, verb, true, {}, place.vhost, place.exchange});
          !added)
        return Unexpected{added.error()};
  }
  return is_new;
}

bool remove_rabbitmq_permission(Accounts& accounts, const PermissionPlace& place) {
  return !place.vhost.empty() && accounts.remove_rules(user_subject(place.user), [&](const Rule& rule) {
    return is_permission(rule, place);
  }) != 0;
}

void export_accounts(const Accounts& accounts, Json::Object& into) {
  Json::Array users, rules;
  accounts.each_user(
      [&](std::string_view name, const User& user) { users.push_back(rabbitmq_user(name, user, true)); });
  accounts.each_rule(
      [&](const std::string& subject, const Rule& rule) { rules.push_back(to_json_object(subject, rule)); });
  into.emplace_back("users", std::move(users));
  into.emplace_back("permissions", rabbitmq_permissions(accounts, {}));
  into.emplace_back("topic_permissions", rabbitmq_permissions(accounts, {.of_topics = true}));
  into.emplace_back("braid_rules", std::move(rules));
}

Outcome<std::string> import_accounts(Accounts& accounts, const Json& from, std::uint32_t iterations,
                                     std::vector<std::string>& left_out) {
  for (Json user : from.items("users")) {
    const std::string name = user.text("name"), what = "user '" + name + "'";
    if (!hash_of(user)) {
      left_out.push_back("the password of " + what + ": its hash type is unknown");
      user = Json::Object{{"tags", user.find("tags") ? *user.find("tags") : Json()}};
    }
    const User* const known = accounts.find_user(name);
    const std::optional<User> with_role = known && !known->roles.empty() ? std::optional(*known) : std::nullopt;
    if (const auto put = put_rabbitmq_user(accounts, name, user, iterations); !put)
      return Unexpected{what + ": " + put.error()};
    if (!with_role || *accounts.find_user(name) == *with_role) continue;
    left_out.push_back(what + ": it exists and has a role, so it is not replaced");
    if (const auto restored = accounts.put_user(name, *with_role); !restored) return restored;
  }
  for (const Json& each : from.items("braid_rules")) {
    const auto read = read_rule(each);
    if (auto added = read ? accounts.add_rule(read->subject, read->rule) : Unexpected{read.error()}; !added)
      return added;
  }
  // Beside those they say the same less exactly: a permission cannot tell a queue from an exchange.
  if (from.find("braid_rules")) return ok;
  for (const bool of_topics : {false, true})
    for (const Json& each : from.items(of_topics ? "topic_permissions" : "permissions"))
      if (const auto put = put_rabbitmq_permission(accounts, {of_topics, each.text("vhost"), each.text("user")}, each);
          !put)
        return Unexpected{"a permission of user '" + each.text("user") + "': " + put.error()};
  return ok;
}

}  // namespace braid::security
