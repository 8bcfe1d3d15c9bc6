// Braid, Apache-2.0.
//
// Others who know users. Each call blocks: to connect, and then for `security.sources.timeout` at most (cutoff.hpp).
#pragma once

#include "config/settings.hpp"
#include "security/rights.hpp"

namespace braid::security {

/// Who it is; or nothing, when the source says no. The error, a sentence without secrets: it has said neither.
using SourceAnswer = Result<std::optional<Principal>, std::string>;
/// How that sentence ends when there was an answer.
inline constexpr const char* kUnclearAnswer = ", and neither allow nor deny";

/// POST {"username", "password"}. Yes is 200 with {"result": "allow"} and maybe "roles" and "tenant"; no is "deny",
/// 401, 403 or 404.
SourceAnswer ask_http_service(const SourceSettings& settings, const std::string& user, const std::string& password);
/// A simple bind (RFC 4513, 5.1.3), as the user that the settings name or that a search finds.
SourceAnswer ask_directory(const SourceSettings& settings, const std::string& user, const std::string& password);
/// A file, or what an http(s) address has; a megabyte at most.
Result<std::string, std::string> fetch_document(const SourceSettings& settings, const std::string& place);

}  // namespace braid::security
