// Braid, Apache-2.0.
//
// The wire form of an authenticated client, for the source files that have the field lists of calls.
#pragma once

#include <string>
#include <vector>

#include "actors/log/calls/fields.hpp"
#include "security/rights.hpp"

namespace braid::calls {

template <>
struct WireForm<security::Roles> {
  using Form = std::vector<std::string>;
  static Form pack(const security::Roles& roles) { return {roles.begin(), roles.end()}; }
  static security::Roles unpack(const Form& roles) { return {roles.begin(), roles.end()}; }
};

template <>
inline constexpr std::optional<security::Credential> last_value<security::Credential> =
    security::Credential::secret_key;

BRAID_FIELDS(security::Principal, &S::name, &S::tenant, &S::roles, &S::serial, &S::expires_ms, &S::credential,
             &S::generation);

}  // namespace braid::calls
