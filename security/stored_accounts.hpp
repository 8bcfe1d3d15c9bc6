// Braid, Apache-2.0.
//
// Accounts as keys and values of the catalog.
//
//   "user:NAME"     the user, in JSON; or "deleted:TENANT"
//   "rule:DIGEST"   the rule, in JSON; its key follows from that, so each is there once
//   "secret"        Accounts::secret
//   "revision"      Accounts::revision
//   "session owners"  Accounts::sessions_have_owners
#pragma once

#include "security/accounts.hpp"

namespace braid::security {

inline constexpr std::string_view kRevisionKey = "revision";

struct StoredChange {
  std::string key;
  std::optional<std::string> value;  ///< nothing: it goes
  std::string sentence;              ///< for the audit, without any secret; empty: nothing to tell
};
std::vector<StoredChange> changes_between(const Accounts& before, const Accounts& after);

/// What cannot be read must not be passed over: it may be a deny. `is_gone`: the key had this value, and goes.
Outcome<std::string> restore(Accounts& accounts, std::string_view key, std::string_view value, bool is_gone = false);

/// With its keys, for the catalog and for exports.
Json stored_user(const User& user);
std::optional<User> read_stored_user(const Json& object);

}  // namespace braid::security
