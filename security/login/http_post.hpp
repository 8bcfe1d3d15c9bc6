// Braid, Apache-2.0.
//
// Sends spans to an OpenTelemetry collector, with the client that authentication uses (http_source.cpp).
#pragma once

#include <atomic>

#include "config/settings.hpp"
#include "model/result.hpp"

namespace braid::security {

/// Blocks. It retries as OTLP/HTTP asks, for up to a minute, or until `stopping`. The error is a sentence without
/// secrets.
Outcome<std::string> post_spans(const TraceSettings& settings, const std::string& body,
                                const std::atomic<bool>& stopping);

}  // namespace braid::security
