// Braid, Apache-2.0.
//
// A long match in a topic exchange is spread over several turns, and finds what it would find at once.
#include "unit/actors/amqp_topology_support.hpp"

using namespace braid;
using namespace braid::amqp;
using namespace braid::amqp::topology_test;

TEST_CASE_METHOD(Fixture, "a long match takes several turns, and sees a binding that is added meanwhile") {
  REQUIRE(declare("x", "topic") == "ok");
  for (const char* name : {"early", "late", "never"}) queue(name);
  for (unsigned i = 0; i < 2000; ++i) {
    std::string pattern;
    for (unsigned bit = 0; bit < 50; ++bit) pattern += (i >> bit % 11 & 1) != 0 ? "#.a." : "#.*.";
    REQUIRE(bind("never", "x", pattern + "z") == "ok");
  }
  REQUIRE(bind("early", "x", "#.a.*.b") == "ok");
  std::string key;
  for (int i = 0; i < 126; ++i) key += "a.";
  key += "b";
  const BasicProperties properties;
  const ExchangeNumber exchange = *vhost.publishable("x");

  MatchProgress progress;
  int turns = 1;
  for (; !vhost.prepare(exchange, {key, properties}, progress); ++turns) {
    REQUIRE(turns < 1000);
    if (turns == 2) REQUIRE(bind("late", "x", "*.#.b") == "ok");
  }
  CHECK(turns > 5);
  CHECK(route("x", key) == "early late");
}
