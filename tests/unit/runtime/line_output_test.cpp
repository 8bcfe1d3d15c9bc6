// Braid, Apache-2.0.
#include "runtime/line_output.hpp"

#include <fcntl.h>
#include <sys/socket.h>
#include <unistd.h>

#include <catch2/catch.hpp>

TEST_CASE("A reader that stops holds up no writer, and gets whole lines when it goes on") {
  int ends[2];
  REQUIRE((GENERATE(true, false) ? ::pipe(ends) : ::socketpair(AF_UNIX, SOCK_STREAM, 0, ends)) == 0);
  ::fcntl(ends[0], F_SETFL, O_NONBLOCK);
  const std::string line = std::string(GENERATE(99u, 9999u), 'x') + '\n';
  std::string taken, seen;
  const auto read_all = [&] {
    char piece[4096];
    for (ssize_t got; (got = ::read(ends[0], piece, sizeof piece)) > 0;) seen.append(piece, piece + got);
  };
  braid::log::LineOutput output(ends[1]);
  while (output.write(line)) taken += line;
  for (int i = 0; i < 100'000; ++i) REQUIRE_FALSE(output.write(line));  // hours, if each waited
  read_all();
  CHECK(output.write("next\n"));
  read_all();
  CHECK(seen == taken + "next\n");
  for (const int end : ends) ::close(end);
}
