// Braid, Apache-2.0.
//
// A credential that is replaced or removed ends the connections that it has opened, however the change was made.
#pragma once

#include "security/accounts.hpp"

namespace braid::security {

/// Raises the generation of each credential that a user had `before` and no longer has, unless the edit has set
/// `User::keeps_connections`. It clears that flag.
void revoke_replaced_credentials(const Accounts& before, Accounts& after);

}  // namespace braid::security
