// Braid, Apache-2.0.
//
// The one actor that changes users and rules. A change is a function over a copy of the accounts, which runs beside the
// loops: it may stretch a password, or read a file of twenty thousand users. What came out otherwise is stored in the
// catalog, given to every loop, audited, and answered then. One that fails has changed nothing.
#pragma once

#include <functional>

#include "actors/door/audit.hpp"
#include "persistence/catalog/store.hpp"
#include "security/accounts.hpp"

namespace braid {

class Door;

/// Must own what it touches. The error is a sentence.
using AccountsEdit = std::function<Outcome<std::string>(security::Accounts&)>;
/// invalid_setting: the edit's own error.
using AccountsChanged = std::function<void(Errc, const std::string& reason)>;

struct ChangeAccounts {
  AuditEvent by;
  AccountsEdit edit;
  Loop* loop = nullptr;  ///< where `done` runs
  AccountsChanged done;
};
using AccountKeeper = Interface<Takes<ChangeAccounts>>;
/// `doors`: of all loops.
AccountKeeper spawn_account_keeper(LogServices& services, std::vector<Door*> doors);

/// For a catalog that no loop has yet. Takes what is stored of accounts out of `definitions`.
Result<security::Accounts, std::string> take_accounts(std::vector<Definition>& definitions);
Outcome<std::string> store_accounts(CatalogStore& catalog, const security::Accounts& before,
                                    const security::Accounts& after);

}  // namespace braid

BRAID_MESSAGE(braid::ChangeAccounts)
