// Braid, Apache-2.0.
//
// Streams that stand in front of another one mean by their marks what a socket does.
#include <catch2/catch.hpp>
#include <ctime>

#include "actors/core/websocket_stream.hpp"
#include "actors/member/trust.hpp"
#include "actors/tls/encrypted_stream.hpp"
#include "runtime/simulation/sim_world.hpp"
#include "unit/runtime/stream_side.hpp"

namespace braid::test {
namespace {

/// The client takes nothing until it is told to.
struct StalledConnection {
  /// `wrap` makes the server's stream of the one that was accepted.
  void connect(const std::function<std::unique_ptr<Stream>(std::unique_ptr<Stream>)>& wrap) {
    world.on(node.loop(), [&] {
      Network& network = node.loop().network();
      auto listening =
          network.listen("0.0.0.0", 1883, [&](std::unique_ptr<Stream> tcp) { server.take(wrap(std::move(tcp))); });
      REQUIRE(listening);
      listener = std::move(*listening);
    });
    world.on(peer.loop(), [&] {
      peer.loop().network().connect("node", 1883, 500, [&](Result<std::unique_ptr<Stream>, std::string> tcp) {
        REQUIRE(tcp);
        client.take(std::move(*tcp));
        client.stream->pause_reading();
      });
    });
    REQUIRE(world.run_until([&] { return client.stream && server.stream; }, 1000));
  }
  void say(std::string_view bytes) {
    world.on(peer.loop(), [&] { client.stream->write(Bytes::copy(bytes)); });
  }

  LoopMetrics metrics;
  SimWorld world{SimOptions{.window_bytes = 10}};
  SimNode& node = world.add_node("node");
  SimNode& peer = world.add_node("peer");
  std::unique_ptr<Listener> listener;
  Side client, server;
};

}  // namespace

TEST_CASE("a stream that passes its mark only by what TLS adds says when it has drained") {
  Settings settings;
  settings.cluster.seeds = "127.0.0.1:1";
  settings.cluster.secret = "s";
  member::Trust trust(settings);
  REQUIRE(trust.refresh({}, true, Timestamp{std::time(nullptr) * 1000}));
  tls::Engine dials(trust.context(), trust.dialling());
  auto accepts = std::make_unique<tls::Engine>(trust.context());
  std::string said;
  for (tls::Engine* end : {&dials, accepts.get(), &dials, accepts.get()}) {
    std::string_view input = said;
    if (end->state() == tls::Engine::State::handshake) end->shake_hands(input);
    said.clear();
    for (const Bytes& part : end->take_output()) said += part.view();
  }
  REQUIRE(accepts->state() == tls::Engine::State::open);

  constexpr std::size_t mark = 50'000;
  StalledConnection it;
  it.connect([&](std::unique_ptr<Stream> tcp) {
    return tls::open_encrypted_stream(it.node.loop(), it.metrics, std::move(tcp), std::move(accepts), 0);
  });
  it.world.on(it.node.loop(), [&] {
    it.server.stream->set_marks(mark, mark);
    it.server.stream->write(Bytes::copy(std::string(mark, 'x')));
  });
  REQUIRE(it.world.run_until([&] { return it.server.stream->unsent_bytes() > mark; }, 1000));
  it.world.on(it.peer.loop(), [&] { it.client.stream->resume_reading(); });
  CHECK(it.world.run_until([&] { return it.server.drained > 0; }, 600'000));
}

TEST_CASE("a client of WebSocket is heard though its backlog is past the mark") {
  StalledConnection it;
  it.connect([&](std::unique_ptr<Stream> tcp) { return open_websocket(it.node.loop(), std::move(tcp), {}); });
  const auto is_heard = [&](char letter) {
    it.say(std::string("\x82\x81\0\0\0\0", 6) + letter);  // a binary frame with a mask of zeros
    return it.world.run_until([&] { return it.server.received.ends_with(letter); }, 60'000);
  };
  it.say(
      "GET /mqtt HTTP/1.1\r\nHost: node\r\nUpgrade: websocket\r\nConnection: Upgrade\r\n"
      "Sec-WebSocket-Key: dGhlIHNhbXBsZSBub25jZQ==\r\nSec-WebSocket-Version: 13\r\n"
      "Sec-WebSocket-Protocol: mqtt\r\n\r\n");
  REQUIRE(is_heard('a'));
  it.world.on(it.node.loop(), [&] {
    it.server.stream->set_marks(1000, 1000);
    it.server.stream->write(Bytes::copy(std::string(5000, 'x')));
  });
  CHECK(is_heard('b'));
  CHECK(is_heard('c'));
}

}  // namespace braid::test
