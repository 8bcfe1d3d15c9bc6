// Braid, Apache-2.0.
//
// The one actor of a node that changes users and rules. A change is a function over a copy of the accounts, which runs
// beside the loops: it may stretch a password, or read a file of twenty thousand users. What came out otherwise is
// stored in the catalog, from where the doors get it (follower.hpp), audited, and answered then. One that fails has
// changed nothing.
#pragma once

#include <functional>

#include "actors/door/audit.hpp"
#include "security/accounts.hpp"

namespace braid {

class Door;

/// Must own what it touches, and runs again when another node was quicker. The error is a sentence.
using AccountsEdit = std::function<Outcome<std::string>(security::Accounts&)>;
/// invalid_setting: the edit's own error.
using AccountsChanged = std::function<void(Errc, const std::string& reason)>;

struct ChangeAccounts {
  AuditEvent by;
  AccountsEdit edit;
  Loop* loop = nullptr;  ///< where `done` runs
  AccountsChanged done;
  /// Set if the caller does not administer the broker. Each such user can have only a few changes waiting.
  bool is_restricted = false;
  std::string tenant = {};  ///< If it is set, the change must stay within that tenant, or fails with `not_allowed`.
};
/// Reads the keys for tokens, now and from time to time.
struct RefreshKeys {};
/// Stores Accounts::has_required_login if a log-in is required now.
struct RememberLogin {};
using AccountKeeper = Interface<Takes<ChangeAccounts>, Takes<RefreshKeys>, Takes<RememberLogin>>;
/// `door`: of the same loop.
AccountKeeper spawn_account_keeper(LogServices& services, Door& door);

}  // namespace braid

BRAID_MESSAGE(braid::ChangeAccounts)
BRAID_MESSAGE(braid::RefreshKeys)
BRAID_MESSAGE(braid::RememberLogin)
