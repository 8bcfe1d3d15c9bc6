// Braid, Apache-2.0.
//
// Users and rules come into force in one way, whichever node has changed them: from the catalog. To the catalog's
// service the follower is one more directory, so a change is answered when every door has it.
#pragma once

#include "cluster/directory_actor.hpp"
#include "persistence/catalog/commands.hpp"
#include "security/accounts.hpp"

namespace braid {

class Door;

/// `doors`: of all loops; it lives with the first. It fails at what it cannot read, which may be a deny.
/// `before_change` is called there whenever users or rules are about to change.
DirectoryActor spawn_account_follower(std::vector<Door*> doors, std::function<void()> before_change);

/// The error is a sentence.
Outcome<std::string> follow_accounts(security::Accounts& accounts, const CatalogChange& change);
/// What makes `after` of `before`; refused if the catalog no longer has `before`. No edits: they are the same.
AlterDefinitions accounts_command(const security::Accounts& before, const security::Accounts& after);

}  // namespace braid
