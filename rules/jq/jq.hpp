// Braid, Apache-2.0.
//
// Runs jq programs. libjq can neither be interrupted nor be given a limit on memory, and it aborts when it runs out.
// A publisher's payload can drive it there, so it runs in a worker process. Each thread that needs one has its own.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>

namespace braid::rules {

struct JqOutcome {
  bool is_done = false;
  std::string text;  ///< This is a JSON list of the results, or else part of a sentence that says what went wrong.
  std::uint64_t took_us = 0;  ///< This leaves out starting the worker and compiling the program.
};

/// Blocks. `input` is JSON.
JqOutcome run_jq(std::string_view program, std::string_view input, std::int64_t timeout_ms, std::size_t max_bytes);

/// The worker is this same program, started with this variable in its environment and a socket as its standard input.
inline constexpr const char* kJqWorkerVariable = "JQ_WORKER_FOR_BRAID";

/// A request is a header, the program and the input. The worker answers twice with a header and a text: when it has
/// compiled the program, and unless that has failed, when it has run it.
struct JqRequestHeader {
  std::uint64_t program_bytes, input_bytes;
};
struct JqReplyHeader {
  std::uint64_t is_done, bytes;
};

/// Serves requests until the socket is closed, and then ends the process.
[[noreturn]] void serve_jq_requests();

}  // namespace braid::rules
