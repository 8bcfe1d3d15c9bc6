// Braid, Apache-2.0.
//
// All users and rules, as a value. A copy shares everything with its original until it is changed, and then all but
// what changed: so every loop, and every thread that checks a password or writes a list, has one that nobody changes
// under it, and a change among a hundred thousand users copies some hundred pointers.
#pragma once

#include <array>
#include <functional>
#include <map>
#include <memory>
#include <set>
#include <vector>

#include "security/password.hpp"
#include "security/rule_set.hpp"

namespace braid::security {

/// Who has not logged in, as Kafka calls it. It can have rules, but is no user.
inline constexpr std::string_view kAnonymous = "ANONYMOUS";
/// Roles that need no rules; RabbitMQ's tags of these names mean about the same.
inline constexpr std::string_view kAdministrator = "administrator", kMonitoring = "monitoring";
/// RabbitMQ's tags. They open parts of its management API, for the virtual hosts that the user has permissions in.
inline constexpr std::string_view kManagement = "management", kPolicymaker = "policymaker";

using Roles = std::set<std::string, std::less<>>;

/// What a client has logged in with. `other` is what Braid does not store: a certificate, a JWT or a directory's
/// password.
enum class Credential : std::uint8_t { other, password, token, secret_key };

struct User {
  /// Tells it from an earlier user of the same name. A new serial closes its connections on all nodes.
  std::string serial = random_word();
  Password password = {};
  Roles roles = {};
  std::string tenant = {};
  std::string token_digest = {};  ///< SHA-256 of its bearer token; empty: it has none
  bool is_disabled = false;
  std::string secret_key = {};  ///< RocketMQ clients sign with it. Checking a signature takes the key itself.
  /// By Credential. A new number closes the connections that were opened with that credential (revocation.hpp).
  std::array<std::int64_t, 4> generations = {};
  bool keeps_connections = false;  ///< An edit sets this for a planned rotation. It is not stored.

  /// The same password again closes no connection. This takes milliseconds.
  void set_password(std::string_view text, std::uint32_t iterations);
  std::int64_t generation_of(Credential credential) const {
    return generations.at(static_cast<std::size_t>(credential));
  }
  bool administers_all() const { return !is_disabled && tenant.empty() && roles.contains(kAdministrator); }
  friend bool operator==(const User&, const User&) = default;
};

struct DeletedUser {
  bool had_tenant = false;
  std::string tenant = {};  ///< Empty if it had none, or if an older version deleted it.
  friend bool operator==(const DeletedUser&, const DeletedUser&) = default;
};

/// What there is of one subject.
struct Account {
  std::optional<User> user;
  RuleSet rules;
  /// Set if a user of this name was deleted, so that its certificate or key does not let it return.
  std::optional<DeletedUser> deleted;

  /// `visit(rule)` for the rules of a kind that are not literal.
  template <class Visit>
  void each_pattern(Kind kind, Visit visit) const {
    for (auto at = rules.lower_bound(Rule{kind});
         at != rules.end() && at->kind == kind && at->names.form() != Pattern::Form::literal; ++at)
      visit(*at);
  }
};

class Accounts {
 public:
  /// Of one subject and kind. Each is tried whenever that subject asks for something.
  static constexpr std::size_t kMostPatterns = 1000;

  /// Null when there is nothing.
  std::shared_ptr<const Account> find(std::string_view subject) const;
  const User* find_user(std::string_view name) const;
  /// Of any user that has some, the same for the same `dice`; null when none has.
  const ScramKeys* some_keys(Hash hash, std::uint32_t dice) const;
  bool has_administrator() const;
  /// Whether any ACL denies something to clients that have not logged in.
  bool denies_anonymous() const;
  bool ever_had_users() const { return !secret.empty(); }
  /// These two in the order of names. With many users they are not for a loop.
  void each_user(const std::function<void(std::string_view name, const User&)>& visit) const;
  void each_rule(const std::function<void(const std::string& subject, const Rule&)>& visit) const;
  /// In no order, which takes less time.
  void each_account(const std::function<void(const std::string& subject, const Account&)>& visit) const;

  /// Errors are sentences.
  Outcome<std::string> put_user(std::string_view name, User user);
  /// Its rules stay.
  void remove_user(std::string_view name);
  /// There is no such user; what is left of it is as said.
  void forget_user(std::string_view name, const std::optional<DeletedUser>& deleted);
  Outcome<std::string> add_rule(const std::string& subject, const Rule& rule);
  void remove_rule(const std::string& subject, const Rule& rule);
  /// Says how many.
  std::size_t remove_rules(const std::string& subject, const std::function<bool(const Rule&)>& unwanted);

  /// For each subject that may differ from how `before` has it.
  void each_change(
      const Accounts& before,
      const std::function<void(const std::string& subject, const Account& was, const Account& is)>& visit) const;

  /// What is told of users that do not exist is made up from it, the same after every restart.
  std::string secret;
  /// Another with each change that is stored, so that of two nodes that change them at once one has to begin again.
  std::string revision;
  /// Whether a node has ever required a log-in on this data. It is never cleared.
  bool has_required_login = false;

 private:
  using Bucket = std::map<std::string, std::shared_ptr<Account>, std::less<>>;
  static std::size_t bucket_of(std::string_view subject);
  std::vector<const Bucket::value_type*> sorted() const;
  void change(const std::string& subject, const std::function<void(Account&)>& work);

  std::array<std::shared_ptr<Bucket>, 256> buckets_;
};
using AccountsRef = std::shared_ptr<const Accounts>;

/// So that the next of that name has none. False when there is no such user.
bool remove_with_rules(Accounts& accounts, std::string_view name);

}  // namespace braid::security
