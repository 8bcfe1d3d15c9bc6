// Braid, Apache-2.0.
#include "actors/core/damaged_batch.hpp"

#include <unistd.h>

#include <catch2/catch.hpp>
#include <cstdio>
#include <string>

using namespace braid;

namespace {

/// How many lines the log got meanwhile.
template <class F>
std::size_t lines_of(F work) {
  std::FILE* const file = std::tmpfile();
  const int before = ::dup(2);
  ::dup2(::fileno(file), 2);
  work();
  ::dup2(before, 2);
  ::close(before);
  std::rewind(file);
  std::size_t lines = 0;
  for (int c = std::fgetc(file); c != EOF; c = std::fgetc(file)) lines += c == '\n';
  std::fclose(file);
  return lines;
}

}  // namespace

TEST_CASE("a damaged batch is one line in the log, however many loops and consumers meet it") {
  CHECK(lines_of([] {
          for (int reader = 0; reader < 5; ++reader) {
            report_damaged_batch("t", Offset(7), "subscribers", "broken");
            report_damaged_batch("t", Offset(8), "consumers", "broken");
          }
        }) == 2);
}
