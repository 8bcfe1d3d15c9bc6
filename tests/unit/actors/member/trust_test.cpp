// Braid, Apache-2.0.
//
// Who gets through whose handshake, at times that no test can wait for.
#include "actors/member/trust.hpp"

#include <catch2/catch.hpp>
#include <ctime>

#include "actors/member/join_token.hpp"
#include "codecs/tls/authority.hpp"
#include "codecs/tls/engine.hpp"
#include "persistence/catalog/commands.hpp"
#include "persistence/catalog/store.hpp"

namespace braid::member {
namespace {

Timestamp in_hours(std::int64_t hours) {
  return Timestamp{(std::time(nullptr) + hours * 3600) * 1000};
}

/// With an invitation for the next hour.
cluster::Facts new_cluster() {
  cluster::Facts facts;
  const auto authority = *tls::make_authority("the same name");
  const std::vector commands{encode(InitializeCatalog{"c", 1}),
                             facts.note(cluster::NodeAuthority{authority.certificate.text, authority.key.text}),
                             facts.note(std::vector{cluster::Invitation{"id", "invited", in_hours(1).value}})};
  facts.follow((*CatalogStore::open({":memory:", {}}))->apply(commands)->change);
  return facts;
}

Trust node_with(const std::string& secret, const cluster::Facts& facts = {}, const std::string& token = "") {
  Settings settings;
  settings.cluster.seeds = "127.0.0.1:1";
  settings.cluster.secret = secret;
  if (!token.empty()) settings.cluster.join_token = JoinToken{"c", {"a:1"}, "id", token}.text();
  Trust trust(settings);
  REQUIRE(trust.refresh(facts, true, in_hours(0)));
  return trust;
}

/// As whom `to` takes `from`; empty unless each takes the other.
std::string meeting(const Trust& from, const Trust& to) {
  tls::Engine dials(from.context(), from.dialling()), accepts(to.context());
  std::string bytes;
  for (tls::Engine* end : {&dials, &accepts, &dials, &accepts}) {
    std::string_view input = bytes;
    if (end->state() == tls::Engine::State::handshake) end->shake_hands(input);
    bytes.clear();
    for (const Bytes& part : end->take_output()) bytes += part.view();
  }
  return dials.state() == tls::Engine::State::open && accepts.state() == dials.state() ? accepts.take_user() : "";
}

}  // namespace

TEST_CASE("a new node proves secret or token, and a member shows its certificate") {
  const auto ours = new_cluster();
  Trust old = node_with("s", ours);
  CHECK(meeting(node_with("s"), node_with("s")) == "secret");
  CHECK(meeting(node_with("s"), old) == "secret");
  CHECK(meeting(node_with("", {}, "invited"), old) == "id");
  CHECK(meeting(node_with("changed since", ours), old) == "node 1");
  for (const Trust& stranger :
       {node_with(""), node_with("t"), node_with("", {}, "guessed"), node_with("s", new_cluster())}) {
    CHECK(meeting(stranger, old).empty());
    CHECK(meeting(old, stranger).empty());
  }
  REQUIRE(old.refresh(ours, true, in_hours(2)));
  CHECK(meeting(node_with("", {}, "invited"), old).empty());
}

TEST_CASE("no secret is enough only while the settings in force say so") {
  const auto ours = new_cluster();
  Trust open = node_with("", ours);
  CHECK(meeting(node_with(""), open) == "secret");
  REQUIRE(open.refresh(ours, false, in_hours(0)));
  CHECK(meeting(node_with(""), open).empty());
}

TEST_CASE("a node's certificate runs out, and the node makes another") {
  const auto ours = new_cluster();
  Trust node = node_with("", ours);
  REQUIRE(node.refresh(ours, true, in_hours(-8 * 24)));
  CHECK(meeting(node, node_with("", ours)).empty());
  CHECK_THAT(node.hint(), Catch::Contains("clocks"));
  REQUIRE(node.refresh(ours, true, in_hours(0)));
  CHECK(meeting(node, node_with("", ours)) == "node 1");
}

}  // namespace braid::member
