// Braid, Apache-2.0.
#include "security/accounts.hpp"

#include "model/tenant.hpp"

namespace braid::security {

namespace {

constexpr std::size_t kMostRoles = 64;

template <class T>
T& unshared(std::shared_ptr<T>& part) {
  if (part.use_count() != 1) part = part ? std::make_shared<T>(*part) : std::make_shared<T>();
  return *part;
}

}  // namespace

std::size_t Accounts::bucket_of(std::string_view subject) {
  return std::hash<std::string_view>{}(subject) % std::tuple_size_v<decltype(buckets_)>;
}

std::shared_ptr<const Account> Accounts::find(std::string_view subject) const {
  const auto& bucket = buckets_[bucket_of(subject)];
  if (!bucket) return nullptr;
  const auto at = bucket->find(subject);
  return at == bucket->end() ? nullptr : at->second;
}

const User* Accounts::find_user(std::string_view name) const {
  const auto account = find(user_subject(name));
  return account && account->user ? &*account->user : nullptr;
}

const ScramKeys* Accounts::some_keys(Hash hash, std::uint32_t dice) const {
  for (std::size_t i = 0; i < buckets_.size(); ++i)
    if (const auto& bucket = buckets_[(dice + i) % buckets_.size()])
      for (const auto& [subject, account] : *bucket)
        if (account->user && account->user->password.keys_for(hash)) return &*account->user->password.keys_for(hash);
  return nullptr;
}

bool Accounts::has_administrator() const {
  const auto administers = [](const auto& entry) {
    return entry.second->user && entry.second->user->administers_all();
  };
  return std::any_of(buckets_.begin(), buckets_.end(), [&](const auto& bucket) {
    return bucket && std::any_of(bucket->begin(), bucket->end(), administers);
  });
}

bool Accounts::denies_anonymous() const {
  for (const std::string& subject : {std::string(kEverybody), user_subject(kAnonymous)})
    if (const auto account = find(subject); account && account->rules.has_denial()) return true;
  return false;
}

std::vector<const Accounts::Bucket::value_type*> Accounts::sorted() const {
  std::vector<const Bucket::value_type*> all;
  for (const auto& bucket : buckets_)
    if (bucket)
      for (const auto& entry : *bucket) all.push_back(&entry);
  std::sort(all.begin(), all.end(), [](const auto* a, const auto* b) { return a->first < b->first; });
  return all;
}

void Accounts::each_user(const std::function<void(std::string_view, const User&)>& visit) const {
  for (const auto* entry : sorted())
    if (entry->second->user)
      visit(std::string_view(entry->first).substr(user_subject({}).size()), *entry->second->user);
}

void Accounts::each_rule(const std::function<void(const std::string&, const Rule&)>& visit) const {
  for (const auto* entry : sorted())
    for (const Rule& rule : entry->second->rules) visit(entry->first, rule);
}

void Accounts::each_account(const std::function<void(const std::string&, const Account&)>& visit) const {
  for (const auto& bucket : buckets_)
    if (bucket)
      for (const auto& [subject, account] : *bucket) visit(subject, *account);
}

void Accounts::change(const std::string& subject, const std::function<void(Account&)>& work) {
  Bucket& bucket = unshared(buckets_[bucket_of(subject)]);
  Account& account = unshared(bucket[subject]);
  work(account);
  if (!account.user && account.rules.empty() && !account.deleted) bucket.erase(subject);
}

void User::set_password(std::string_view text, std::uint32_t iterations) {
  if (password.is_set() && password.matches(text)) keeps_connections = true;
  password = Password::of(text, iterations);
}

Outcome<std::string> Accounts::put_user(std::string_view name, User user) {
  if (!is_valid_name(name) || name == kAnonymous)
    return Unexpected{
        "a user name must be 1 to 255 bytes of UTF-8 without control characters, and cannot be * or ANONYMOUS"};
  if (user.roles.size() > kMostRoles || !std::all_of(user.roles.begin(), user.roles.end(), is_valid_name))
    return Unexpected{"a user may have at most 64 roles, whose names must also be valid as user names"};
  if (!user.tenant.empty() && !is_valid_tenant(user.tenant))
    return Unexpected{"a tenant name must be 1 to 64 letters, digits and '-'"};
  change(user_subject(name), [&](Account& account) {
    account.user = std::move(user);
    account.deleted.reset();
  });
  if (secret.empty()) secret = random_word();
  return ok;
}

void Accounts::remove_user(std::string_view name) {
  change(user_subject(name), [](Account& account) {
    if (account.user) account.deleted = {!account.user->tenant.empty(), account.user->tenant};
    account.user.reset();
  });
}

void Accounts::forget_user(std::string_view name, const std::optional<DeletedUser>& deleted) {
  change(user_subject(name), [&](Account& account) {
    account.user.reset();
    account.deleted = deleted;
  });
}

Outcome<std::string> Accounts::add_rule(const std::string& subject, const Rule& rule) {
  // What could not be read again would stop the next start.
  if (const auto again = read_rule(to_json_object(subject, rule)); !again) return Unexpected{again.error()};
  if ((is_of_vhost(rule.kind) && rule.vhost != "*" && !is_valid_name(rule.vhost)) ||
      (rule.kind == Kind::routing_key && !is_valid_name(rule.exchange)))
    return Unexpected{"in an ACL, vhost and exchange names must be 1 to 255 bytes of UTF-8"};
  std::size_t others = 0;
  if (const auto account = find(subject); account && rule.names.form() != Pattern::Form::literal)
    account->each_pattern(rule.kind, [&](const Rule& other) { others += other != rule; });
  if (others >= kMostPatterns)
    return Unexpected{subject + " has " + std::to_string(kMostPatterns) + " patterns of this kind already"};
  change(subject, [&](Account& account) { account.rules.insert(rule); });
  return ok;
}

void Accounts::remove_rule(const std::string& subject, const Rule& rule) {
  change(subject, [&](Account& account) { account.rules.erase(rule); });
}

std::size_t Accounts::remove_rules(const std::string& subject, const std::function<bool(const Rule&)>& unwanted) {
  std::size_t removed = 0;
  change(subject, [&](Account& account) {
    for (const RuleSet before = account.rules; const Rule& rule : before)
      if (unwanted(rule)) account.rules.erase(rule), ++removed;
  });
  return removed;
}

void Accounts::each_change(const Accounts& before,
                           const std::function<void(const std::string&, const Account&, const Account&)>& visit) const {
  const Account nothing;
  const Bucket empty;
  for (std::size_t i = 0; i < buckets_.size(); ++i) {
    if (buckets_[i] == before.buckets_[i]) continue;
    const Bucket& now = buckets_[i] ? *buckets_[i] : empty;
    for (const auto& [subject, was] : before.buckets_[i] ? *before.buckets_[i] : empty)
      if (!now.contains(subject)) visit(subject, *was, nothing);
    for (const auto& [subject, is] : now)
      if (const auto was = before.find(subject); was != is) visit(subject, was ? *was : nothing, *is);
  }
}

bool remove_with_rules(Accounts& accounts, std::string_view name) {
  if (!accounts.find_user(name)) return false;
  accounts.remove_user(name);
  accounts.remove_rules(user_subject(name), [](const Rule&) { return true; });
  return true;
}

}  // namespace braid::security
