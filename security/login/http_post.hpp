// Braid, Apache-2.0.
//
// For who has something to send over HTTP; the library stays in one source (http_source.cpp).
#pragma once

#include "config/settings.hpp"
#include "model/result.hpp"

namespace braid::security {

/// Blocks, for a few seconds at most. The error is a sentence without secrets.
Outcome<std::string> post_spans(const TraceSettings& settings, const std::string& body);

}  // namespace braid::security
