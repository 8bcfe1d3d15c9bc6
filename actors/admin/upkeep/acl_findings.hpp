// Braid, Apache-2.0.
//
// Finds the users and roles whose ACLs for MQTT topics give less than they seem to, and the commands that give more.
#pragma once

#include <string>
#include <vector>

#include "actors/admin/upkeep/doctor.hpp"
#include "actors/log/routes.hpp"
#include "security/accounts.hpp"

namespace braid {

/// `topics` are whole names. The search stops after a bounded number of steps, and then says so.
std::vector<Finding> examine_acls(const security::Accounts& accounts, const RouteTable& routes,
                                  const std::vector<std::string>& topics);

}  // namespace braid
