// Braid, Apache-2.0.
//
// What the head of a request says about who sends it.
#pragma once

#include "codecs/http/request_parser.hpp"
#include "security/login/claim.hpp"

namespace braid {

inline constexpr std::string_view kSessionCookie = "braid_session";

/// Basic (RFC 7617) or Bearer (RFC 6750), else the cookie of a session; nothing when it has none of them.
std::optional<security::Claim> claim_of(const http::RequestHead& head);

/// A page of another site has made the browser send it, with whatever password, cookie or certificate the browser has
/// for us. Scripts send neither of the fields that tell.
bool is_cross_site(const http::RequestHead& head);

}  // namespace braid
