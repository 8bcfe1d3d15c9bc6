// Braid, Apache-2.0.
//
// Packets and notes from a session to its entrance, however the bytes are cut on their way.
#include "actors/relay/briefings.hpp"

#include <catch2/catch.hpp>
#include <random>

#include "actors/core/idle_connection.hpp"
#include "runtime/simulation/sim_world.hpp"
#include "support/seed.hpp"
#include "support/tape.hpp"

namespace braid::relay {
namespace {

using test::Tape;

struct BothEnds {
  /// The first so many bytes of those that are on their way.
  bool carry(std::size_t bytes = SIZE_MAX) {
    bytes = std::min(bytes, wire.size());
    std::copy_n(wire.begin(), bytes, received.writable(bytes + 1).begin());
    received.commit(bytes);
    wire.erase(0, bytes);
    return reader.read(received, client);
  }

  std::string wire, got;
  std::unique_ptr<Stream> stream = open_briefed(std::make_unique<Tape>(wire));
  BriefedStream& session = *find_briefed(*stream);
  Tape client{got};
  ReceiveBuffer received;
  BriefingReader reader;
};

TEST_CASE("an entrance knows what its session said last, and whether the client has whole packets", "[relay]") {
  std::mt19937_64 random(test_seed());
  BothEnds ends;
  Briefing told{{"", "who"}};
  std::string written;
  ends.session.brief(kConnectionKey, "who");
  REQUIRE(ends.carry());
  for (int i = 0; i < 500; ++i) {
    const std::string key(1 + random() % 5, 'k'), value(random() % 3, 'v'), packet(1 + random() % 300, char(i));
    const std::size_t before = written.size();
    ends.session.brief(key, value);
    value.empty() ? void(told.erase(key)) : void(told[key] = value);
    ends.session.write({Bytes::copy(packet), Bytes::copy(packet)});
    written += packet + packet;
    while (!ends.wire.empty()) {
      REQUIRE(ends.carry(1 + random() % 40));
      if (ends.reader.is_complete()) REQUIRE((ends.got.size() == before || ends.got.size() == written.size()));
    }
    REQUIRE(ends.reader.is_complete());
    REQUIRE(ends.reader.briefing() == told);
  }
  CHECK(ends.got == written);
}

TEST_CASE("nobody steps in for a session that has too much to tell", "[relay]") {
  BothEnds ends;
  const std::size_t bytes = GENERATE(std::size_t{1000}, BriefingReader::most_bytes);
  for (std::size_t told = 0; told <= BriefingReader::most_bytes; told += bytes)
    ends.session.brief(std::to_string(told), std::string(bytes, 'v'));
  ends.session.brief(kConnectionKey, "who");
  ends.session.write(Bytes::copy("goes on"));
  CHECK(ends.carry());
  CHECK(!ends.reader.is_complete());
  CHECK(ends.reader.memory_bytes() == 0);
  CHECK(ends.got == "goes on");
}

TEST_CASE("an idle understudy is among the sessions from the moment it has stepped in", "[relay]") {
  SimWorld world({.seed = test_seed()});
  Loop& loop = world.add_node("entrance").loop();
  Settings settings;
  MemoryBudget budget{1 << 30};
  LoopServices services{loop, 1, settings, budget};
  BothEnds ends;
  brief_idling(*ends.stream, Idling{"blocked", "", 0});
  REQUIRE(ends.carry());

  bool is_found = false;
  world.on(loop, [&] {
    const auto id =
        make_idle_understudy(services)->step_in(ends.reader.briefing(), std::make_unique<Tape>(ends.got), Admission());
    is_found = services.sessions.all().contains(id);
  });
  CHECK(is_found);
  world.run_for(100);
  CHECK(ends.got == "blocked");
  world.on(loop, [&] { services.sessions.end_all(); });
  world.run_for(100);
  CHECK(services.sessions.all().empty());
}

TEST_CASE("what is no record of a briefing ends the connection", "[relay]") {
  using namespace std::literals;
  BothEnds ends;
  ends.wire = GENERATE("\3\0\0\0\0"s, "\1\xff\0\0\0"s, "\1\0\0\0\2\5k"s);
  CHECK(!ends.carry());
}

}  // namespace
}  // namespace braid::relay
