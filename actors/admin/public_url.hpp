// Braid, Apache-2.0.
#pragma once

#include <string>

#include "codecs/http/request_parser.hpp"

namespace braid {

/// Returns the URL under which the sender of a request reaches `path`. A proxy can name its own scheme, host and path
/// in X-Forwarded-Proto, X-Forwarded-Host and X-Forwarded-Prefix.
std::string public_url(const http::RequestHead& head, bool is_encrypted, std::string_view path);

}  // namespace braid
