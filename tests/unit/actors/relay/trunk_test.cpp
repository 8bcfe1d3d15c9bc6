// Braid, Apache-2.0.
//
// Two ends of a trunk, with owners that write, pause and close as they like, over a way that is slow and may lose.
#include "actors/relay/trunk.hpp"

#include <catch2/catch.hpp>
#include <deque>

#include "runtime/holding_network.hpp"
#include "runtime/simulation/sim_world.hpp"
#include "support/seed.hpp"

namespace braid::relay {
namespace {

/// Byte i of what it writes is i modulo 251, and it takes what it is offered in part.
struct Talker final : StreamHandler {
  Talker(SimWorld& its_world, Loop& its_loop, std::unique_ptr<Stream> its_stream)
      : world(its_world), loop(its_loop), stream(std::move(its_stream)) {
    stream->start(*this);
  }
  virtual ~Talker() = default;

  void write(std::size_t bytes) {
    std::string text(bytes, 0);
    for (char& each : text) each = static_cast<char>(written++ % 251);
    stream->write(Bytes::copy(text));
  }
  void on_read(ReceiveBuffer& received) override {
    is_well &= !is_paused && !end && received.size() <= 2 * ReceiveBuffer::kMaxBlockBytes;
    const bool pauses = world.random() % 4 == 0;
    const Bytes taken = received.take(pauses ? std::min<std::size_t>(received.size(), 10) : received.size());
    for (const char each : taken.view()) is_well &= each == static_cast<char>(read++ % 251);
    if (!pauses) return;
    is_paused = true;
    stream->pause_reading();
    loop.after(static_cast<std::int64_t>(world.random() % 20), [this] {
      is_paused = false;
      stream->resume_reading();
    });
  }
  void on_drained() override {}
  void on_asked_to_end() override { is_well &= !std::exchange(is_asked_to_end, true); }
  void on_closed(CloseReason reason) override { is_well &= !std::exchange(end, reason.kind); }

  SimWorld& world;
  Loop& loop;
  std::unique_ptr<Stream> stream;
  std::size_t written = 0, read = 0;
  std::optional<CloseReason::Kind> end;
  bool is_paused = false, is_asked_to_end = false, is_well = true;
};

}  // namespace

TEST_CASE("a trunk's connections carry all bytes in order, or end when a bundle is lost", "[relay]") {
  const bool loses = GENERATE(false, true);
  SimWorld world({.seed = test_seed()});
  Loop& loop = world.add_node("both").loop();
  std::deque<Talker> near, far;
  std::shared_ptr<Trunk> entrance, exit;
  std::deque<cluster::Bundle> under_way;
  const auto send = [&](cluster::Bundle bundle) {
    if (loses && bundle.is_from_entrance && bundle.number == 20) return;
    under_way.push_back(std::move(bundle));
    loop.after(1 + static_cast<std::int64_t>(world.random() % 3), [&] {
      (under_way.front().is_from_entrance ? exit : entrance)->hear(under_way.front());
      under_way.pop_front();
    });
  };
  world.on(loop, [&] {
    entrance = std::make_shared<Trunk>(loop, cluster::Bundle{.is_from_entrance = true}, send);
    exit = std::make_shared<Trunk>(loop, cluster::Bundle{}, send, [&](const std::string&, auto stream) {
      far.emplace_back(world, loop, std::move(stream)).write(world.random() % 400'000);
    });
    for (std::uint16_t port = 0; port < 40; ++port) {
      near.emplace_back(world, loop, entrance->open({"mqtt", {"10.0.0.1", port}, {}}));
      for (int writes = 0; writes < 10; ++writes) near.back().write(world.random() % 40'000);
    }
  });
  world.run_for(5000);
  world.on(loop, [&] {
    for (Talker& each : near) {
      each.write(300'000);
      each.stream->close(60'000);
    }
  });
  world.run_for(5000);

  REQUIRE(far.size() == near.size());
  for (std::size_t i = 0; i < far.size(); ++i) {
    CHECK((near[i].is_well && far[i].is_well && far[i].stream->peer().port == i));
    CHECK(near[i].end == (loses ? CloseReason::Kind::failed : CloseReason::Kind::closed));
    CHECK(far[i].end == (loses ? CloseReason::Kind::failed : CloseReason::Kind::peer_closed));
    CHECK((loses || (far[i].read == near[i].written && near[i].read == far[i].written)));
  }
  CHECK((entrance->is_empty() && exit->is_empty()));
  world.on(loop, [&] {
    near.clear();
    far.clear();
  });
}

TEST_CASE("who has paused and writes to a relayed connection that has ended is told, as by a socket", "[relay]") {
  const bool is_orderly = GENERATE(false, true);
  SimWorld world({.seed = test_seed()});
  Loop& loop = world.add_node("both").loop();
  std::optional<Talker> near, far;
  std::shared_ptr<Trunk> entrance, exit;
  const auto send = [&](cluster::Bundle bundle) {
    loop.post([&, bundle] { (bundle.is_from_entrance ? exit : entrance)->hear(bundle); });
  };
  world.on(loop, [&] {
    entrance = std::make_shared<Trunk>(loop, cluster::Bundle{.is_from_entrance = true}, send);
    exit = std::make_shared<Trunk>(loop, cluster::Bundle{}, send, [&](const std::string&, auto stream) {
      far.emplace(world, loop, std::move(stream)).stream->pause_reading();
    });
    near.emplace(world, loop, entrance->open({"mqtt", {"10.0.0.1", 1}, {}})).write(100);
  });
  world.run_for(100);
  REQUIRE(far.has_value());
  world.on(loop, [&] { is_orderly ? near->stream->close() : entrance->end(); });
  world.run_for(10'000);
  CHECK_FALSE(far->end.has_value());  // it has yet to read what stood before the end

  world.on(loop, [&] { far->write(2); });
  world.run_for(10'000);
  CHECK(far->end == (is_orderly ? CloseReason::Kind::peer_closed : CloseReason::Kind::failed));
  CHECK(far->is_well);
  world.on(loop, [&] {
    near.reset();
    far.reset();
  });
}

TEST_CASE("what a closed connection has yet to send is counted, and does not wait in vain", "[relay]") {
  SimWorld world({.seed = test_seed()});
  Loop& loop = world.add_node("both").loop();
  std::deque<Talker> near, far;
  std::shared_ptr<Trunk> entrance, exit;
  const auto send = [&](cluster::Bundle bundle) {
    loop.post([&, bundle] { (bundle.is_from_entrance ? exit : entrance)->hear(bundle); });
  };
  world.on(loop, [&] {
    entrance = std::make_shared<Trunk>(loop, cluster::Bundle{.is_from_entrance = true}, send);
    exit = std::make_shared<Trunk>(loop, cluster::Bundle{}, send, [&](const std::string&, auto stream) {
      far.emplace_back(world, loop, std::move(stream)).stream->pause_reading();
    });
    for (const std::size_t beyond : {900'000u, 20'000u, 1000u}) {
      near.emplace_back(world, loop, entrance->open({"mqtt", {"10.0.0.1", 1}, {}}))
          .write(Strand::window_bytes + beyond);
      near.back().stream->close(300'000);
    }
  });
  world.run_for(100);
  world.on(loop, [&] { entrance->tick(); });
  CHECK(entrance->lingering_bytes() == 921'000);
  world.on(loop, [&] { entrance->shed(); });
  CHECK(entrance->lingering_bytes() == 21'000);

  for (int heartbeats = 0; heartbeats < 15; ++heartbeats) {
    world.on(loop, [&] { far[1].write(8); });
    world.run_for(1000);
  }
  CHECK(near[0].end == CloseReason::Kind::over_budget);
  CHECK(far[1].end == CloseReason::Kind::failed);

  world.on(loop, [&] { far[2].stream->resume_reading(); });
  world.run_for(1000);
  CHECK((far[2].read == near[2].written && far[2].end == CloseReason::Kind::peer_closed));
  world.on(loop, [&] {
    near.clear();
    far.clear();
  });
}

TEST_CASE("a trunk that winds up carries its sessions' last words, and does not wait long for them", "[relay]") {
  SimWorld world({.seed = test_seed()});
  Loop& loop = world.add_node("both").loop();
  std::deque<Talker> near, far;
  std::shared_ptr<Trunk> entrance, exit;
  const auto send = [&](cluster::Bundle bundle) {
    loop.post([&, bundle] { (bundle.is_from_entrance ? exit : entrance)->hear(bundle); });
  };
  world.on(loop, [&] {
    entrance = std::make_shared<Trunk>(loop, cluster::Bundle{.is_from_entrance = true}, send);
    exit = std::make_shared<Trunk>(loop, cluster::Bundle{}, send, [&](const std::string&, auto stream) {
      far.emplace_back(world, loop, std::move(stream));
    });
    for (std::uint16_t port = 0; port < 2; ++port)
      near.emplace_back(world, loop, entrance->open({"mqtt", {"10.0.0.1", port}, {}})).write(5);
    entrance->wind_up();
    entrance->wind_up();
  });
  world.run_for(1000);
  REQUIRE(far.size() == 2);
  for (const Talker& each : far) CHECK((each.is_asked_to_end && each.is_well && each.read == 5 && !each.end));

  world.on(loop, [&] {
    entrance->tick();
    far[0].write(7);
    far[0].stream->close();
  });
  world.run_for(1500);
  CHECK(near[0].read == 7);
  CHECK(near[0].end == CloseReason::Kind::peer_closed);
  CHECK_FALSE(near[1].end.has_value());

  world.on(loop, [&] { entrance->tick(); });
  world.run_for(100);
  CHECK(near[1].end == CloseReason::Kind::failed);
  CHECK(far[1].end == CloseReason::Kind::failed);
  world.on(loop, [&] {
    near.clear();
    far.clear();
  });
}

TEST_CASE("the many connections of a trunk that ends do not all hear of it at once", "[relay]") {
  SimWorld world({.seed = test_seed()});
  Loop& loop = world.add_node("entrance").loop();
  std::deque<Talker> near;
  const auto failed = [&] {
    return std::ranges::count_if(near, [](const Talker& each) { return each.end == CloseReason::Kind::failed; });
  };
  world.on(loop, [&] {
    const auto entrance =
        std::make_shared<Trunk>(loop, cluster::Bundle{.is_from_entrance = true}, [](cluster::Bundle) {});
    for (std::uint16_t port = 0; port < 1000; ++port)
      near.emplace_back(world, loop, entrance->open({"mqtt", {"10.0.0.1", port}, {}}));
    entrance->end();
  });
  world.run_for(5);
  CHECK(failed() < 500);
  world.run_for(100);
  CHECK(failed() == 1000);
  world.on(loop, [&] { near.clear(); });
}

TEST_CASE("the many sessions of a trunk that winds up are not all asked to end at once", "[relay]") {
  SimWorld world({.seed = test_seed()});
  Loop& loop = world.add_node("data").loop();
  std::deque<Talker> far;
  const auto exit = std::make_shared<Trunk>(
      loop, cluster::Bundle{}, [](cluster::Bundle) {},
      [&](const std::string&, auto stream) { far.emplace_back(world, loop, std::move(stream)); });
  cluster::Bundle last{.is_from_entrance = true};
  for (std::uint64_t strand = 1; strand <= 1000; ++strand)
    last.steps.push_back({.strand = strand, .opens = cluster::Origin{"mqtt", {"10.0.0.1", 1}, {}}});
  last.winds_up = true;
  world.on(loop, [&] { exit->hear(last); });
  world.run_for(5);
  CHECK(std::ranges::count_if(far, &Talker::is_asked_to_end) < 500);
  world.run_for(100);
  CHECK(std::ranges::count_if(far, &Talker::is_asked_to_end) == 1000);
  world.on(loop, [&] { far.clear(); });
}

TEST_CASE("while a loop holds reads back a relayed connection's bytes wait, and its end behind them", "[relay]") {
  const std::size_t bytes = GENERATE(as<std::size_t>(), 100, 3 * Strand::window_bytes);
  SimWorld world({.seed = test_seed()});
  Loop& loop = world.add_node("both").loop();
  auto& network = dynamic_cast<HoldingNetwork&>(loop.network());
  std::optional<Talker> near, far;
  std::shared_ptr<Trunk> entrance, exit;
  const auto send = [&](cluster::Bundle bundle) {
    loop.post([&, bundle] { (bundle.is_from_entrance ? exit : entrance)->hear(bundle); });
  };
  world.on(loop, [&] {
    network.read_until(0);
    entrance = std::make_shared<Trunk>(loop, cluster::Bundle{.is_from_entrance = true}, send);
    exit = std::make_shared<Trunk>(loop, cluster::Bundle{}, send, [&](const std::string&, auto stream) {
      far.emplace(world, loop, std::move(stream));
    });
    near.emplace(world, loop, entrance->open({"mqtt", {"10.0.0.1", 1}, {}})).write(bytes);
    near->stream->close(600'000);
  });
  world.run_for(5000);
  REQUIRE(far.has_value());
  CHECK(far->read == 0);
  CHECK_FALSE(far->end.has_value());
  CHECK(bytes - near->stream->unsent_bytes() <= Strand::window_bytes);

  world.on(loop, [&] { network.read_until(INT64_MAX); });
  CHECK(world.run_until([&] { return far->end.has_value(); }, 60'000));
  CHECK(far->end == CloseReason::Kind::peer_closed);
  CHECK(far->read == bytes);
  CHECK(far->is_well);
  world.on(loop, [&] {
    near.reset();
    far.reset();
  });
}

}  // namespace braid::relay
