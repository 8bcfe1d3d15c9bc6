// Braid, Apache-2.0.
//
// What one client may: the rules of its user, of its roles and of everybody, as they were when it was last refreshed.
// Deny wins, and what no rule allows is denied. A value: another thread may have a copy.
#pragma once

#include "security/accounts.hpp"

namespace braid::security {

/// Who a client has proved to be.
struct Principal {
  std::string name{kAnonymous};
  std::string tenant = {};
  Roles roles = {};             ///< that its token or source gave it, beside those that it has here
  std::string serial = {};      ///< of the user that it is here; empty: it is none
  std::int64_t expires_ms = 0;  ///< wall clock; 0: never
  Credential credential = Credential::other;
  std::int64_t generation = 0;  ///< The user's generation of that credential at the log-in.
};

/// With what the accounts say of that name.
Principal complete(Principal principal, const Accounts& accounts);

struct Decision {
  bool allowed = false;
  /// Who decided: a rule of that subject, or a role that needs none; neither when nothing applies.
  std::string_view subject = {};
  const Rule* rule = nullptr;

  bool is_forbidden() const { return !allowed && rule; }
  explicit operator bool() const { return allowed; }
  std::string why() const;
};

class Rights {
 public:
  /// None at all.
  Rights() = default;
  Rights(Principal principal, AddressRange from, const Accounts& accounts);
  /// Of a broker that asks nobody.
  static const Rights& unlimited();

  const Principal& principal() const { return principal_; }
  const AddressRange& from() const { return from_; }
  Roles roles() const;
  void set_client(std::string_view client_id) { client_ = client_id; }
  /// True when anything is otherwise for this client.
  bool refresh(const Accounts& accounts);
  bool administers_tenant() const { return !revoked_ && administrator_ && !principal_.tenant.empty(); }
  /// Its user is gone, disabled or has another tenant, or its credential is revoked or expired. Nothing is allowed.
  bool is_revoked() const { return revoked_; }
  void revoke() { revoked_ = true; }

  /// A filter of MQTT is allowed when all of its names are. A routing key is unless its exchange has rules for keys.
  Decision decide(Verb verb, const Resource& resource) const;
  /// By the topic's own ACLs alone, whatever ACLs say about its MQTT names.
  Decision decide_topic(Verb verb, std::string_view topic) const;
  bool has_denial() const;
  /// The result is forbidden if any ACL denies the operation on something of that kind.
  Decision find_denial(Verb verb, Kind kind) const;
  /// For MQTT names that `topic` keeps, whose rules count as well (docs/security.md).
  Decision decide_kept(Verb verb, std::string_view names, std::string_view topic) const;
  /// For those that `topic` would keep if it were there. A deny for it holds: messages outlive it, and wait for it.
  Decision decide_live(Verb verb, std::string_view names, std::string_view topic) const;
  /// Whether rules of MQTT allow any name of the filter; forbidden when one denies them all.
  Decision decide_some(Verb verb, std::string_view filter) const;
  /// Whether every topic is allowed, those to come too; forbidden when any is denied.
  Decision decide_all_topics(Verb verb) const;
  /// Whether anything of this kind is allowed, denies aside. Verb::all: for any verb.
  bool has_any(Verb verb, const Resource& kind_and_place) const;
  /// The same in any virtual host, and also by a role that needs no ACL.
  bool has_any_anywhere(Verb verb, Kind kind) const;

 private:
  struct Held {
    std::string subject;
    std::shared_ptr<const Account> account;
    friend bool operator==(const Held&, const Held&) = default;
  };
  bool applies(const Rule& rule, const Resource& resource) const;
  Decision by_role(Verb verb) const;
  /// Whether `subject` allows to write some of the topic's MQTT names, and nobody all of them.
  bool narrows(std::string_view subject, std::string_view topic) const;
  PatternValues values(const Resource& resource) const;
  /// `to_allow`, `to_deny`: how much of the resource a rule must have.
  Decision by_rules(Verb verb, const Resource& resource, Overlap to_allow, Overlap to_deny) const;
  template <class Test>
  Decision first_rule(const Resource& resource, Test test) const;

  Principal principal_;
  std::string client_;
  std::vector<Held> held_;
  AddressRange from_;
  bool administrator_ = false, monitor_ = false, revoked_ = false;
};

}  // namespace braid::security
