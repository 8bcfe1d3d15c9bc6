// Braid, Apache-2.0.
//
// Converts PEM keys to JWKs, so that tokens are verified in one way.
#pragma once

#include <string_view>

#include "config/json.hpp"

namespace braid::security {

/// Returns a JWK for each public key and certificate. It leaves out anything else, such as a private key.
Json::Array jwks_of_pem(std::string_view text);

}  // namespace braid::security
