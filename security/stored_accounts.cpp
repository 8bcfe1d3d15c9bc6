// Braid, Apache-2.0.
#include "security/stored_accounts.hpp"

#include "security/text.hpp"

namespace braid::security {

namespace {

constexpr const char* kKeyFields[] = {"scram_sha_256", "scram_sha_512"};
/// The values of a deleted user's key. The tenant follows the second; older versions wrote the first.
constexpr std::string_view kWasBound = "was bound", kDeleted = "deleted:";
/// Version 0.1.0 wrote this key for data that required a log-in when it was new.
constexpr std::string_view kRequiredLoginKey = "session owners";

std::optional<std::string> stored_deletion(const std::optional<DeletedUser>& deleted) {
  if (!deleted) return std::nullopt;
  return deleted->had_tenant && deleted->tenant.empty() ? std::string(kWasBound)
                                                        : std::string(kDeleted) + deleted->tenant;
}

std::string user_sentence(const std::string& subject, const std::optional<User>& was, const User& is) {
  std::string sentence = (was ? "changed " : "created ") + subject + ", roles:";
  for (const std::string& role : is.roles) sentence += ' ' + role;
  if (is.roles.empty()) sentence += " none";
  if (!is.tenant.empty()) sentence += ", tenant " + is.tenant;
  if (was && was->password != is.password) sentence += ", another password";
  if (was && was->token_digest != is.token_digest) sentence += ", another token";
  if (was && was->secret_key != is.secret_key) sentence += ", another secret key";
  if (is.is_disabled != (was && was->is_disabled)) sentence += is.is_disabled ? ", disabled" : ", enabled";
  if (was && (was->serial != is.serial || was->generations != is.generations)) sentence += ", disconnected";
  return sentence;
}

}  // namespace

Json stored_user(const User& user) {
  Json::Object object{{"serial", user.serial}, {"roles", Json::Array(user.roles.begin(), user.roles.end())}};
  for (std::size_t i = 0; i < user.password.keys.size(); ++i)
    if (user.password.keys[i]) object.emplace_back(kKeyFields[i], user.password.keys[i]->text());
  if (user.password.keys_apart) object.emplace_back("keys_apart", true);
  if (!user.password.foreign_hash.empty()) object.emplace_back("foreign_hash", user.password.foreign_hash);
  if (!user.tenant.empty()) object.emplace_back("tenant", user.tenant);
  if (!user.token_digest.empty()) object.emplace_back("token_digest", to_base64(user.token_digest));
  if (!user.secret_key.empty()) object.emplace_back("secret_key", user.secret_key);
  if (user.generations != decltype(user.generations){})
    object.emplace_back("generations", Json::Array(user.generations.begin(), user.generations.end()));
  if (user.is_disabled) object.emplace_back("disabled", true);
  return object;
}

std::optional<User> read_stored_user(const Json& object) {
  const auto token = from_base64(object.text("token_digest"));
  const auto password = object.find("foreign_hash") ? Password::of_foreign(object.text("foreign_hash")) : Password{};
  if (!token || !password || object.text("serial").empty()) return std::nullopt;
  User user{object.text("serial"), *password, {}, object.text("tenant"), *token};
  for (const Json& role : object.items("roles")) {
    if (!role.get<std::string>()) return std::nullopt;
    user.roles.insert(*role.get<std::string>());
  }
  for (std::size_t i = 0; i < user.password.keys.size(); ++i) {
    user.password.keys[i] = ScramKeys::parse(static_cast<Hash>(i), object.text(kKeyFields[i]));
    if (object.find(kKeyFields[i]) && !user.password.keys[i]) return std::nullopt;
  }
  user.password.keys_apart = object.find("keys_apart") != nullptr;
  user.secret_key = object.text("secret_key");
  const auto generations = object.items("generations");
  for (std::size_t i = 0; i < std::min(generations.size(), user.generations.size()); ++i)
    if (const auto* number = generations[i].get<std::int64_t>()) user.generations[i] = *number;
  user.is_disabled = object.find("disabled") != nullptr;
  return user;
}

std::vector<StoredChange> changes_between(const Accounts& before, const Accounts& after) {
  std::vector<StoredChange> changes;
  if (before.secret != after.secret) changes.push_back({"secret", after.secret, {}});
  if (after.has_required_login && !before.has_required_login)
    changes.push_back({std::string(kRequiredLoginKey), "on", {}});
  after.each_change(before, [&](const std::string& subject, const Account& was, const Account& is) {
    if (is.user && is.user != was.user)
      changes.push_back({subject, to_json(stored_user(*is.user)), user_sentence(subject, was.user, *is.user)});
    if (!is.user && (was.user || was.deleted != is.deleted))
      changes.push_back({subject, stored_deletion(is.deleted), "deleted " + subject});
    for (const bool added : {false, true})
      (added ? is : was).rules.each_not_in((added ? was : is).rules, [&](const Rule& rule) {
        const std::string value = to_json(to_json_object(subject, rule));
        changes.push_back({"rule:" + digest(Hash::sha256, value), added ? std::optional(value) : std::nullopt,
                           (added ? "added: " : "removed: ") + to_string(subject, rule)});
      });
  });
  return changes;
}

Outcome<std::string> restore(Accounts& accounts, std::string_view key, std::string_view value, bool is_gone) {
  const std::string_view kind = take_until(key, ':');
  if (kind == "secret" || kind == kRevisionKey) {
    (kind == "secret" ? accounts.secret : accounts.revision) = value;
    return ok;
  }
  if (kind == kRequiredLoginKey) {
    accounts.has_required_login = !is_gone;
    return ok;
  }
  if (kind == "user" && (is_gone || value == kWasBound || value.starts_with(kDeleted))) {
    const std::string tenant(value.starts_with(kDeleted) ? value.substr(kDeleted.size()) : "");
    accounts.forget_user(key, is_gone ? std::nullopt : std::optional(DeletedUser{value != kDeleted, tenant}));
    return ok;
  }
  const Json object = parse_json(value).value_or({});
  if (kind == "rule") {
    const auto read = read_rule(object);
    if (!read) return Unexpected{read.error()};
    if (!is_gone) return accounts.add_rule(read->subject, read->rule);
    accounts.remove_rule(read->subject, read->rule);
    return ok;
  }
  auto user = kind == "user" ? read_stored_user(object) : std::nullopt;
  if (!user) return Unexpected{"it is neither a user nor an ACL"};
  return accounts.put_user(key, std::move(*user));
}

}  // namespace braid::security
