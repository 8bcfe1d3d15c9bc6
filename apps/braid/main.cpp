// Braid, Apache-2.0.
#include <unistd.h>

#include <iostream>

#include "apps/braid/run.hpp"

int main(int count, char** words) {
  return braid::cli::run(count, words, std::cout, std::cerr, ::isatty(STDIN_FILENO) && ::isatty(STDERR_FILENO));
}
