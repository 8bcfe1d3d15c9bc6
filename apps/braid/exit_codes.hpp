// Braid, Apache-2.0.
//
// What the command line tells scripts. Documented in docs/operations.md.
#pragma once

#include <string>

namespace braid::exit_code {

inline constexpr int ok = 0;
inline constexpr int error = 1;      ///< it was tried and failed, or the settings hold mistakes
inline constexpr int usage = 2;      ///< the command line makes no sense
inline constexpr int unhealthy = 3;  ///< no broker answers, or it says that it is not healthy
inline constexpr int not_found = 4;

}  // namespace braid::exit_code

namespace braid::cli {

/// Thrown; ends the command.
struct Failure {
  int exit_code;
  std::string text;  ///< a sentence for the user
};

[[noreturn]] inline void fail(std::string text, int code = exit_code::error) {
  throw Failure{code, std::move(text)};
}
[[noreturn]] inline void fail_usage(std::string text) {
  fail(std::move(text), exit_code::usage);
}

}  // namespace braid::cli
