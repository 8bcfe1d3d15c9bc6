// Braid, Apache-2.0.
//
// The Secrets of a cluster: its credentials, its certificate authority and its certificate. Those that the operator
// makes share the fate of the volumes, because the data is of little use without the password.
#pragma once

#include "apps/braid/kubernetes/status.hpp"

namespace braid::cli::kubernetes {

/// Creates what is missing and renews what is due. Returns the administrator's password.
std::string reconcile_secrets(const Pass& pass, const Json& cluster);

/// Returns these texts as the `data` of a Secret.
Json secret_data(const Json::Object& texts);

}  // namespace braid::cli::kubernetes
