// Braid, Apache-2.0.
//
// Servers that say in an answer's body what became of a request, or of each message in it.
#pragma once

#include "connect/http/bulk_sink.hpp"

namespace braid::connect::http {

/// By the option `answers`, for a request of `count` messages. Nothing: the status decides. Throws as
/// BulkSink::send_request does. Its places are all below `count`.
std::optional<Leftover> read_answer(std::string_view dialect, const HttpAnswer& answer, std::size_t count);
/// For a server that has nothing to say when it has taken all: throws Unavailable unless it is 2xx without a body.
void expect_silence(const HttpAnswer& answer);

}  // namespace braid::connect::http
