// Braid, Apache-2.0.
//
// Which pages of other origins may use /streams. Credentials are never allowed, so a browser adds no cookie, password
// or certificate of its own to a request whose answer the page can read.
#pragma once

#include <string>
#include <string_view>

#include "codecs/http/request_parser.hpp"

namespace braid::streams {

/// `origins` is the setting. Returns a sentence if the request must be refused, and otherwise an empty text.
std::string_view check_origin(const http::RequestHead& head, std::string_view origins);

/// Returns the header lines for any answer to the request.
std::string cors_fields(const http::RequestHead& head, std::string_view origins);

}  // namespace braid::streams
