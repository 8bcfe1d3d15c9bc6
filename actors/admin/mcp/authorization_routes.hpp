// Braid, Apache-2.0.
//
// Lets an OAuth client find the issuer of the tokens that the MCP endpoint accepts (RFC 9728).
#pragma once

#include "actors/admin/routes.hpp"
#include "codecs/http/request_parser.hpp"
#include "config/settings.hpp"

namespace braid::mcp {

std::span<const AdminRoute> authorization_routes();

/// Returns the header line for an answer with the status 401, or nothing if no issuer is configured.
std::string bearer_challenge(const SecuritySettings& settings, const http::RequestHead& head, bool is_encrypted);

}  // namespace braid::mcp
