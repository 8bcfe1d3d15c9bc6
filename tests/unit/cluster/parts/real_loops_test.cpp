// Braid, Apache-2.0.
//
// What the simulation cannot show: the replicated catalog on real threads, sockets and files.
#include <caf/scoped_actor.hpp>
#include <catch2/catch.hpp>

#include "runtime/node_runtime.hpp"
#include "unit/cluster/nodes/replicated_catalog.hpp"
#include "unit/persistence/catalog_support.hpp"

namespace braid::cluster {
namespace {

struct RealNode {
  catalog_test::TemporaryDirectory data;
  Directory directory;
  NodeRuntime runtime{{.loops = 2}};
  ReplicatedCatalog actors;

  RealNode(std::size_t number, const std::vector<std::string>& seeds) {
    ReplicaOptions options{
        NodeId{static_cast<std::int32_t>(number)}, seeds[number], "127.0.0.1", 0, seeds, data.path()};
    options.request_timeout_ms = 60'000;
    actors = spawn_replicated_catalog(runtime.loop(0), options, {spawn_directory_actor(runtime.loop(1), directory)});
    runtime.start();
  }

  template <class Reply, class Handle, class Request>
  bool succeeds(const Handle& receiver, Request request) {
    bool success = false;
    caf::scoped_actor self(runtime.system());
    self->request(receiver, caf::infinite, std::move(request))
        .receive([&](const Reply& reply) { success = reply.error == Errc::none; }, [](const caf::error&) {});
    return success;
  }
  bool creates(const std::string& name) {
    return succeeds<TopicsApplied>(actors.catalog, CreateTopics{{{name, {}, 1, {}, false, {}}}});
  }
  bool finds(const std::string& name) {
    bool found = succeeds<ReplicaAnswer>(actors.replica, SyncCatalog{});
    runtime.run_on(1, [&] { found = found && directory.find(name); });
    return found;
  }
};

std::vector<std::string> three_free_addresses() {
  NodeRuntime runtime({.loops = 1});
  runtime.start();
  std::vector<std::string> addresses;
  runtime.run_on(0, [&] {
    std::array<std::unique_ptr<Listener>, 3> listeners;
    for (auto& listener : listeners) {
      listener = *runtime.loop(0).network().listen("127.0.0.1", 0, [](auto) {});
      addresses.push_back(listener->address().text());
    }
  });
  return addresses;
}

}  // namespace

TEST_CASE("three nodes on real loops form a cluster, go on without one and take a new one for it", "[real]") {
  const auto seeds = three_free_addresses();
  std::array<std::optional<RealNode>, 3> nodes;
  for (std::size_t i = 0; i < nodes.size(); ++i) nodes[i].emplace(i, seeds);
  REQUIRE(nodes[0]->creates("first"));
  for (auto& node : nodes) CHECK(node->finds("first"));
  nodes[0].reset();
  REQUIRE(nodes[1]->creates("second"));
  nodes[0].emplace(0, seeds);
  CHECK(nodes[0]->finds("first"));
  CHECK(nodes[0]->finds("second"));
  CHECK(nodes[0]->creates("third"));
}

}  // namespace braid::cluster
