// Braid, Apache-2.0.
#include "actors/core/shard_life.hpp"

#include <catch2/catch.hpp>
#include <string>
#include <vector>

#include "runtime/pinned.hpp"
#include "unit/runtime/messages.hpp"
#include "unit/runtime/support.hpp"

using namespace braid;
using namespace braid::test;
using Phase = ShardLife::Phase;

namespace {

class NeverAnswering final : public Pinned<EchoActor::base> {
 public:
  NeverAnswering(caf::actor_config& config, Loop& at, Inbox<std::string>& events)
      : Pinned(config, at), events_(events) {}
  behavior_type make_behavior() override {
    return {[this](const Ping&) -> caf::result<Pong> {
              promises_.emplace_back(this);
              events_.put("asked");
              return promises_.back().later();
            },
            [](const Fail&) {}};
  }

 private:
  Inbox<std::string>& events_;
  std::vector<Promise<Pong>> promises_;
};

class Asking final : public Pinned<caf::event_based_actor> {
 public:
  Asking(caf::actor_config& config, Loop& at, EchoActor other, std::string name, Inbox<std::string>& events)
      : Pinned(config, at), other_(std::move(other)), name_(std::move(name)), events_(events) {}
  caf::behavior make_behavior() override {
    ask(
        this, other_, Ping{0}, [this](const Pong&) { events_.put(name_ + " has an answer"); },
        [this](const caf::error&) { events_.put(name_ + " has an error"); });
    return {[](const Begin&) {}};
  }
  void on_exit() override { events_.put(name_ + " has ended"); }

 private:
  EchoActor other_;
  std::string name_;
  Inbox<std::string>& events_;
};

}  // namespace

TEST_CASE("Requests to a shard service fail when its epoch ends, but no other service learns of that") {
  Inbox<std::string> events;
  NodeRuntime runtime(options(2));
  ShardLife first(runtime.loop(0)), second(runtime.loop(1));
  const EchoActor asked = first.add_service(spawn_on<NeverAnswering>(runtime.loop(0), events));
  second.add_service(spawn_on<Asking>(runtime.loop(1), asked, "the service", events));
  runtime.start();
  REQUIRE(events.take() == "asked");
  spawn_on<Asking>(runtime.loop(1), asked, "the session", events);
  REQUIRE(events.take() == "asked");

  runtime.run_on(0, [&] { first.end_epoch(); });
  spawn_on<Asking>(runtime.loop(1), asked, "the session", events);
  runtime.run_on(1, [&] { second.end_epoch(); });
  runtime.run_on(0, [&] {
    CHECK(events.size() == 0);
    first.end_services();
  });
  CHECK(events.take() == "the session has an error");
  CHECK(events.take() == "the session has an error");
  runtime.run_on(1, [&] { second.end_services(); });
  CHECK(events.take() == "the service has ended");
}

TEST_CASE("The shards of a loop go through their phases once in each epoch") {
  NodeRuntime runtime(options(1));
  ShardLife life(runtime.loop(0));
  std::vector<Phase> seen, seen_in_first_epoch;
  bool has_stopped_loading = false, has_loaded = false, is_idle = false;
  Lifetime first_epoch = life.epoch();
  life.watch([&] { seen.push_back(life.phase()); });
  life.watch([&] { seen_in_first_epoch.push_back(life.phase()); }, first_epoch);
  life.when_not_loading([&] { has_stopped_loading = true; });
  life.when_loaded([&] { has_loaded = true; });
  runtime.start();

  runtime.run_on(0, [&] {
    life.begin_draining();  // Only what serves can drain.
    life.end_epoch();
    life.begin_serving();  // Loading has ended too late.
  });
  REQUIRE(eventually(runtime, 0, [&] { return has_stopped_loading; }));
  runtime.run_on(0, [&] {
    CHECK_FALSE(has_loaded);
    life.begin_loading();
  });
  REQUIRE(eventually(runtime, 0, [&] { return seen.size() == 2; }));
  runtime.run_on(0, [&] { life.begin_serving(); });
  REQUIRE(eventually(runtime, 0, [&] { return has_loaded; }));
  runtime.run_on(0, [&] {
    life.wait_in_drain_for([&] { return is_idle; }, life.epoch());
    life.begin_draining();
    CHECK_FALSE(life.is_drained());
    life.end_epoch();
    CHECK(life.is_drained());
  });
  CHECK(seen == std::vector{Phase::gone, Phase::loading, Phase::serving, Phase::draining, Phase::gone});
  CHECK(seen_in_first_epoch.empty());
  CHECK(first_epoch.expired());
}
