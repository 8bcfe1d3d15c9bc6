// Braid, Apache-2.0.
//
// What the administrator of a tenant may see and change of the broker's users and ACLs.
#pragma once

#include "security/accounts.hpp"

namespace braid::security {

/// Whether the account is a user of that tenant. With an empty tenant, every account is.
bool belongs_to(const Account& account, std::string_view tenant);

/// Returns an error if the step from `before` to `after` is more than the tenant's administrator may do.
/// `has_external_users` says that certificates, keys, tokens or a directory can name users whom the broker does not
/// list. A new user could then capture such a name, so its name must begin with the tenant's.
Outcome<std::string> check_change_by_tenant(const Accounts& before, const Accounts& after, const std::string& tenant,
                                            bool has_external_users);

}  // namespace braid::security
