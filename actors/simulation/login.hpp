// Braid, Apache-2.0.
//
// The users of a scenario with `login`. Each client is a user of its own name, whose ACLs allow only what it does.
#pragma once

#include "actors/simulation/operator.hpp"

namespace braid::simulation {

inline constexpr std::string_view kAdminPassword = "the simulated administrator";

/// What the client presents as its password or secret key.
std::string password_of(const ClientPlan& client);
/// The message of SASL's PLAIN.
std::string plain_login(std::string_view user, std::string_view password);
/// A header line of HTTP, with its end.
std::string authorization_line(std::string_view user, std::string_view password);

std::deque<SetupRequest> requests_for_users(const Scenario& scenario);

}  // namespace braid::simulation
