// Braid, Apache-2.0.
//
// AWS Signature Version 4 for paths with escapes. All services but S3 escape those a second time when they sign, which
// libcurl does only in some versions.
#pragma once

#include "connect/http/client.hpp"

namespace braid::connect::http {

/// Adds the headers that sign the request. The query of its URL must be sorted and escaped.
void sign_for_aws(HttpRequest& request, std::string_view body, const objects::AwsKeys& keys, std::int64_t now_ms);

}  // namespace braid::connect::http
