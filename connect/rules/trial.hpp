// Braid, Apache-2.0.
//
// The test bench: a message in, what would come out, and which line said no. Nothing is sent. Not for a loop.
#pragma once

#include "connect/rules/plan.hpp"

namespace braid::connect::ruling {

/// What a real message always has is filled in: `event`, `timestamp`, and its topic for a `key`.
Written written_down(const Json& message, std::string tenant, std::int64_t time_ms);

/// {rule, outcome: passed | declined | elsewhere | failed, why, rows, actions, reasons: [{line, column, item, excerpt,
/// values}]}
Json try_rule(const Rule& rule, const Written& message, const Circumstances& circumstances);

/// [{rule, line, passed, why}]. `stored_in` has the topic that stores each test's message.
Json::Array run_tests(const Rule& rule, std::span<const std::string> stored_in, const Circumstances& circumstances);

/// [{rule, gets, why}] of the rules whose FROM has the message. Without `has_payload` their WHERE is not asked.
Json::Array explain(const Book& book, const Written& message, bool has_payload, const Circumstances& circumstances);

}  // namespace braid::connect::ruling
