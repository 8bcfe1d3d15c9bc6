// Braid, Apache-2.0.
#include <unistd.h>

#include <cstdlib>
#include <iostream>
#include <optional>

#include "actors/extensions/own_thread.hpp"
#include "actors/rocketmq_state/extension.hpp"
#include "apps/braid/run.hpp"
#include "apps/braid/terminal_filter.hpp"
#include "connect/built_in.hpp"

int main(int count, char** words) {
  braid::connect::compile_in_extensions();
  braid::rocketmq::compile_in_state_extension();
  const bool has_terminal = ::isatty(STDIN_FILENO) && ::isatty(STDERR_FILENO);
  std::optional<braid::cli::TerminalFilter> output_filter, error_filter;
  if (::isatty(STDOUT_FILENO)) output_filter.emplace(std::cout);
  if (::isatty(STDERR_FILENO)) error_filter.emplace(std::cerr);
  const int code = braid::cli::run(count, words, std::cout, std::cerr, has_terminal);
  if (!braid::await_own_threads(2000)) return code;
  std::cout.flush();
  std::_Exit(code);
}
