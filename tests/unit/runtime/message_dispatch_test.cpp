// Braid, Apache-2.0.
//
// Our storage and dispatch of messages behave as CAF's own do, and the two can be mixed.
#include <catch2/catch.hpp>
#include <memory>
#include <string>

#include "runtime/pinned.hpp"
#include "runtime/simulation/sim_world.hpp"
#include "unit/runtime/messages.hpp"

using namespace braid;
using namespace braid::test;

namespace braid::test {
struct Owning {
  std::shared_ptr<int> value;
};
}  // namespace braid::test
BRAID_MESSAGE(braid::test::Owning)

namespace {

/// Answers a ping of 1 with a pong, a ping of 2 with a message of another type, and a ping of 3 with an error.
struct Responder final : Pinned<caf::event_based_actor> {
  using Pinned::Pinned;
  caf::behavior make_behavior() override {
    return {[this](const Ping& ping) {
      auto promise = make_response_promise();
      if (ping.number == 1) promise.deliver(Pong{41});
      if (ping.number == 2) promise.deliver(Begin{});
      if (ping.number == 3) promise.deliver(caf::make_error(caf::sec::runtime_error));
    }};
  }
};

/// Returns what the callbacks of one request were told.
template <class Request>
std::string outcome_of(Request request, bool has_receiver = true) {
  SimWorld world({.seed = 1});
  Loop& loop = world.add_node("node").loop();
  caf::actor asker, receiver;
  world.on(loop, [&] {
    asker = spawn_on<Responder>(loop);
    if (has_receiver) receiver = spawn_on<Responder>(loop);
  });
  world.run_for(1);
  std::string outcome;
  auto* self = static_cast<Responder*>(caf::actor_cast<caf::abstract_actor*>(asker));
  world.on(loop, [&] {
    self->enter([&] {
      ask(
          self, receiver, request, [&](const Pong& pong) { outcome += std::to_string(pong.number); },
          [&](const caf::error& reason) { outcome += describe(reason); });
    });
  });
  world.run_for(1);
  return outcome;
}

}  // namespace

TEST_CASE("A request ends in exactly one of its two callbacks") {
  CHECK(outcome_of(Ping{1}) == "41");
  CHECK(outcome_of(Ping{3}) == "runtime_error");
  CHECK(outcome_of(Fail{}) == "unexpected_message");
  CHECK(outcome_of(Ping{1}, false) == "invalid_argument");
  CHECK_THAT(outcome_of(Ping{2}), Catch::StartsWith("unexpected_response") && Catch::Contains("Begin"));
}

TEST_CASE("A message reaches the handler of its type and no other") {
  std::string calls;
  caf::behavior ours{[&](const Fail&) { calls += "fail "; }, [](Ping ping) { return Pong{ping.number + 1}; }};
  caf::behavior mixed{[&](int) { calls += "int "; }, [&](const Fail&) { calls += "fail "; }};
  auto ping = caf::make_message(Ping{1}), fail = caf::make_message(Fail{}), number = caf::make_message(1);
  auto two = caf::make_message(Fail{}, Fail{});

  CHECK(ours(ping)->get_as<Pong>(0).number == 2);
  CHECK(ours(fail)->empty());
  CHECK(!ours(number));
  CHECK(!ours(two));
  CHECK(!mixed(ping));
  CHECK(mixed(fail)->empty());
  CHECK(mixed(number)->empty());
  CHECK(calls == "fail fail int ");
}

TEST_CASE("A handler that changes a shared message changes a copy, and each copy is destroyed") {
  const auto value = std::make_shared<int>(7);
  int seen = 0;
  const auto take = [&](Owning& message) { seen += *std::exchange(message.value, nullptr); };
  const bool is_ours = GENERATE(true, false);
  caf::behavior behavior = is_ours ? caf::behavior{take} : caf::behavior{take, [](int) {}};
  {
    auto message = caf::make_message(Owning{value});
    const caf::message shared = message;
    behavior(message);
    CHECK(shared.get_as<Owning>(0).value == value);

    const auto element = caf::make_mailbox_element(nullptr, caf::message_id(), {}, Owning{value});
    CHECK(element->copy_content_to_message().get_as<std::string>(0).ends_with("Owning"));
    behavior(element->content());
    CHECK(element->content().get_as<Owning>(0).value == nullptr);
  }
  CHECK(seen == 14);
  CHECK(value.use_count() == 1);
}
