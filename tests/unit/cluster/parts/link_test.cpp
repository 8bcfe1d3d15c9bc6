// Braid, Apache-2.0.
//
// A connection between nodes, against a peer that is slow, silent, of another version, or no node at all.
#include "cluster/rpc/link.hpp"

#include <catch2/catch.hpp>

#include "model/receive_buffer.hpp"
#include "runtime/simulation/sim_world.hpp"
#include "support/seed.hpp"

namespace braid::cluster {
namespace {

/// The peer's end is never started, so it reads nothing.
struct LinkToStranger final : Link::Owner {
  SimWorld world{{.seed = test_seed()}};
  Loop& loop = world.add_node("one").loop();
  std::unique_ptr<Listener> listener;
  std::unique_ptr<Link> link;
  std::unique_ptr<Stream> peer;
  std::string violation;
  int frames = 0;

  LinkToStranger() {
    world.on(loop, [&] {
      listener = *loop.network().listen("0.0.0.0", 7000, [&](std::unique_ptr<Stream> stream) {
        link = std::make_unique<Link>(*this, std::move(stream), "", Channel::control);
      });
      loop.network().connect("one", 7000, 1000, [&](auto stream) { peer = std::move(*stream); });
    });
    world.run_for(100);
  }
  void receive(std::vector<Bytes> chunks) {
    world.on(loop, [&] { peer->write(std::move(chunks)); });
    world.run_for(1000);
  }
  void on_frame(Link&, Frame frame) override {
    ++frames;
    if (const auto* hello = std::get_if<Hello>(&frame.body)) link->admit(*hello);
  }
  void on_violation(Link&, const std::string& sentence) override { violation = sentence; }
  void on_room() override {}
};

Bytes hello_for(Channel channel) {
  return encode_frame({0, Hello{channel}});
}
Frame large_frame() {
  return {0, SnapshotPiece{{}, 0, false, Bytes::copy(std::string(1 << 20, 'x'))}};
}

}  // namespace

TEST_CASE("a link ends with a sentence when its peer breaks the protocol", "[nodes]") {
  const auto ends_with = [](const char* words, std::vector<Bytes> chunks) {
    LinkToStranger it;
    it.receive(std::move(chunks));
    CHECK_THAT(it.violation, Catch::Contains(words));
    CHECK(!it.link->is_open());
  };
  const Bytes versions = encode_greeting(), hello = hello_for(Channel::control);
  const Bytes long_announcement = encode_frame(large_frame()).slice(0, seal_bytes);
  ends_with("does not speak the protocol", {Bytes::literal("GET / HTTP/1.1\r\n")});
  ends_with("it speaks version 99", {encode_greeting({99, 99})});
  ends_with("it speaks versions 2 to 16", {Bytes::copy(std::string_view("BRDN\0\2\0\20", 8))});  // as 45a63ad7 greets
  ends_with("too long", {versions, long_announcement});
  ends_with("too long", {versions, hello, long_announcement});
  ends_with("too long", {versions, hello_for(Channel::bulk), Bytes::literal("\x7f.......")});
  ends_with("out of turn", {versions, encode_frame({0, Pulse{}})});
  ends_with("out of turn", {versions, hello, hello});
  ends_with("cannot be read", {versions, hello.slice(0, hello.size() - 1), Bytes::literal("?")});
  ends_with("cannot be read", {versions, encode_frame({0, Hello{.seeds = std::vector<std::string>(max_seeds + 1)}})});
}

TEST_CASE("a link keeps a bounded number of bytes for a peer that does not read", "[nodes]") {
  LinkToStranger it;
  it.receive({encode_greeting(), hello_for(Channel::bulk), encode_frame(large_frame())});
  REQUIRE(it.frames == 2);
  CHECK(it.link->has_room());
  int sent = 0;
  it.world.on(it.loop, [&] {
    while (sent < 100 && it.link->send(large_frame())) ++sent;
  });
  CHECK(sent == 32);
  CHECK(!it.link->has_room());
}

TEST_CASE("trickling bytes keep a link alive, but not its handshake", "[nodes]") {
  LinkToStranger it;
  const bool is_up = GENERATE(false, true);
  it.receive({encode_greeting()});
  if (is_up) it.receive({hello_for(Channel::bulk), encode_frame({0, Pulse{}})});
  for (std::size_t i = 0; i < 2 * Link::max_silent_ticks; ++i) {
    it.receive({hello_for(Channel::bulk).slice(i, 1)});
    it.world.on(it.loop, [&] { it.link->count_tick(); });
  }
  CHECK(it.link->is_open() == is_up);
  for (std::size_t i = 0; i < Link::max_silent_bulk_ticks; ++i) it.world.on(it.loop, [&] { it.link->count_tick(); });
  CHECK(!it.link->is_open());
}

}  // namespace braid::cluster
