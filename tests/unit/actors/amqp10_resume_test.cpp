// Braid, Apache-2.0.
//
// Links of AMQP 1.0 while the disk fails or memory is short, and with very many deliveries. All else of it:
// tests/clients/python/.
#include <optional>

#include "actors/amqp10/delivery_tag.hpp"
#include "actors/amqp10/ledger.hpp"
#include "actors/core/connected_client.hpp"
#include "actors/node/node.hpp"
#include "runtime/simulation/sim_disk.hpp"
#include "runtime/simulation/sim_faults.hpp"
#include "support/tiny_portions.hpp"
#include "unit/actors/amqp10_client.hpp"
#include "unit/actors/turns.hpp"

namespace braid::test {

namespace {

/// A receiver that holds so many deliveries of which no two are neighbours, and has no credit left.
struct SeparateDeliveries : KafkaWorld {
  static constexpr std::uint32_t kAtOnce = 2000;

  SeparateDeliveries(std::uint32_t separate, bool are_accepted_by_default)
      : KafkaWorld([](Settings& with) { with.amqp_protocol.bare_addresses = true; }) {
    ResumingClient sender(world(), clients);
    sender.attach(false);
    REQUIRE(sender.hears(amqp10::Descriptor::flow));
    receive(2 * separate, are_accepted_by_default);
    for (std::uint32_t first = 0; first < 2 * separate; first += kAtOnce) {
      amqp10::Transfer transfer;
      transfer.tag = "tag";
      transfer.settled = true;
      for (std::uint32_t i = first; i < first + kAtOnce; ++i) {
        transfer.delivery_id = i;
        sender.say(transfer, std::string_view("\0\x53\x77\xa1\1x", 6));
      }
      REQUIRE(world().run_until([&] { return delivered() == first + kAtOnce; }, 10000));
      for (std::uint32_t i = first; i < first + kAtOnce; i += 2) accept(i, i);
      REQUIRE(world().run_until([&] { return accepted() == (first + kAtOnce) / 2; }, 10000));
    }
  }
  /// On a new connection.
  void receive(std::uint32_t messages, bool are_accepted_by_default) {
    amqp10::Terminus source;
    source.address = "q";
    if (are_accepted_by_default) source.default_outcome = amqp10::Value::of(std::string_view("\0\x53\x24\x45", 4));
    receiver.emplace(world(), clients).attach_to(source, true);
    amqp10::Flow credit;
    credit.incoming_window = messages;
    credit.handle = 0u;
    credit.link_credit = messages;
    receiver->say(credit);
  }
  void accept(std::uint32_t first, std::uint32_t last) {
    receiver->say(amqp10::Disposition{true, first, last, true, amqp10::State{amqp10::Descriptor::accepted}});
  }
  void accept_in_transaction(std::uint32_t last) {
    receiver->declare();
    const amqp10::State state{.outcome = amqp10::Descriptor::accepted, .transaction = ResumingClient::kTransaction};
    receiver->say(amqp10::Disposition{true, 0, last, true, state});
    world().run_for(1000);
  }
  std::uint64_t delivered() {
    return node().services(0).metrics.amqp_delivered + node().services(1).metrics.amqp_delivered;
  }
  std::uint64_t accepted() {
    return node().services(0).metrics.amqp_acknowledged + node().services(1).metrics.amqp_acknowledged;
  }

  Loop& clients = world().add_node("clients").loop();
  std::optional<ResumingClient> receiver;
};

}  // namespace

TEST_CASE("a receiver that resumes is not told that its outcomes hold while their queue cannot be read") {
  KafkaWorld world([](Settings& settings) { settings.amqp_protocol.bare_addresses = true; });
  Loop& clients = world.world().add_node("clients").loop();
  {
    ResumingClient sender(world.world(), clients);
    sender.attach(false);
    REQUIRE(sender.hears(amqp10::Descriptor::flow));
    amqp10::Transfer transfer;
    transfer.delivery_id = 0u;
    transfer.tag = "tag";
    // A header that says durable, and the value "x".
    sender.say(transfer, std::string_view("\0\x53\x70\xc0\2\1\x41\0\x53\x77\xa1\1x", 13));
    REQUIRE(sender.hears(amqp10::Descriptor::disposition));
  }
  world.restart();  // the message is on the disk only
  world.world().run_for(1000);
  ResumingClient receiver(world.world(), clients);
  world.machine().disk().fail_by_chance(SimDisk::Operation::read, 1'000'000);
  ByteWriter unsettled;
  amqp10::Writer to(unsettled);
  const auto entries = to.open_map();
  amqp10::encode(to.binary(amqp10::DeliveryTag{}.view()), amqp10::State{amqp10::Descriptor::accepted});
  to.close(entries);
  receiver.attach(true, amqp10::Value::of(unsettled.view()));
  CHECK(receiver.is_told_to_come_back());
  CHECK_FALSE(receiver.hears(amqp10::Descriptor::attach));
}

TEST_CASE("a receiver of AMQP 1.0 whose outcomes could not be stored is told to come back") {
  const bool is_in_transaction = GENERATE(true, false);
  CAPTURE(is_in_transaction);
  KafkaWorld world([](Settings& settings) { settings.amqp_protocol.bare_addresses = true; });
  Loop& clients = world.world().add_node("clients").loop();
  ResumingClient sender(world.world(), clients), receiver(world.world(), clients);
  sender.attach(false);
  REQUIRE(sender.hears(amqp10::Descriptor::flow));
  amqp10::Transfer transfer;
  transfer.delivery_id = 0u;
  transfer.tag = "tag";
  sender.say(transfer, std::string_view("\0\x53\x70\xc0\2\1\x41\0\x53\x77\xa1\1x", 13));
  REQUIRE(sender.hears(amqp10::Descriptor::disposition));
  receiver.attach(true);
  amqp10::Flow credit;
  credit.incoming_window = 1;
  credit.handle = 0u;
  credit.link_credit = 1u;
  receiver.say(credit);
  REQUIRE(receiver.hears(amqp10::Descriptor::transfer));
  amqp10::State state{amqp10::Descriptor::accepted};
  if (is_in_transaction) {
    receiver.declare();
    state.transaction = ResumingClient::kTransaction;
  }
  world.machine().disk().fail_by_chance(SimDisk::Operation::write, 1'000'000);
  receiver.say(amqp10::Disposition{true, 0, 0, is_in_transaction, state});
  if (is_in_transaction) receiver.discharge(false);
  CHECK(receiver.is_told_to_come_back());
}

TEST_CASE("a connection is not listened to while the links that it has detached wait for the disk") {
  const bool is_stream = GENERATE(false, true);
  KafkaWorld world([](Settings& settings) {
    settings.amqp_protocol.bare_addresses = true;
    settings.storage.tail_cache_bytes = 0;
  });
  Loop& clients = world.world().add_node("clients").loop();
  {
    ResumingClient sender(world.world(), clients);
    sender.attach(false);
    REQUIRE(sender.hears(amqp10::Descriptor::flow));
    amqp10::Transfer transfer;
    transfer.delivery_id = 0u;
    transfer.tag = "tag";
    sender.say(transfer, std::string_view("\0\x53\x70\xc0\2\1\x41\0\x53\x77\xa1\1x", 13));
    REQUIRE(sender.hears(amqp10::Descriptor::disposition));
  }
  world.restart();
  world.create_topic("s");
  world.client().call<kafka::ProduceResponse>(produce_to("s", 0, make_batch({std::string(100'000, 'x')})), 9);
  world.world().run_for(1000);

  // A map with the key "o" and the offset 0, whose descriptor is known by its name only.
  const std::string_view filters("\xc1\x23\2\xa3\1o\0\xa3\x1brabbitmq:stream-offset-spec\x44", 37);
  amqp10::Terminus source;
  source.address = is_stream ? "/queues/s" : "q";
  source.copies = true;
  if (is_stream) source.filters = amqp10::Value::of(filters);
  amqp10::Flow credit;
  credit.incoming_window = 100;
  credit.handle = 0u;
  credit.link_credit = 1u;
  ResumingClient restless(world.world(), clients);
  hang_disk(world.machine(), true);
  for (int i = 0; i < 50; ++i) {
    restless.attach_to(source, true);
    restless.say(credit);
    world.world().run_for(100);
    restless.say(amqp10::Detach{0, true});
  }
  restless.say(amqp10::Ending{amqp10::Descriptor::close});
  CHECK_FALSE(restless.hears(amqp10::Descriptor::close));
  hang_disk(world.machine(), false);
  CHECK(restless.hears(amqp10::Descriptor::close));
}

TEST_CASE("a receiver that settles second is not listened to while many of its outcomes wait for the disk") {
  const bool is_by_bytes = GENERATE(true, false);  // or by their number
  const std::uint32_t messages = is_by_bytes ? 100 : 2000;
  KafkaWorld world([is_by_bytes](Settings& settings) {
    settings.amqp_protocol.bare_addresses = true;
    if (is_by_bytes) settings.limits.max_inflight_bytes = 16 << 10;
  });
  Loop& clients = world.world().add_node("clients").loop();
  {
    ResumingClient sender(world.world(), clients);
    sender.attach(false);
    REQUIRE(sender.hears(amqp10::Descriptor::flow));
    for (std::uint32_t i = 0; i < messages; ++i) {
      amqp10::Transfer transfer;
      transfer.delivery_id = i;
      transfer.tag = "tag";
      transfer.settled = true;
      sender.say(transfer, std::string_view("\0\x53\x70\xc0\2\1\x41\0\x53\x77\xa1\1x", 13));
    }
    sender.say(amqp10::Ending{amqp10::Descriptor::close});
    REQUIRE(sender.hears(amqp10::Descriptor::close));
  }
  ResumingClient receiver(world.world(), clients);
  receiver.attach(true);
  amqp10::Flow credit;
  credit.incoming_window = messages;
  credit.handle = 0u;
  credit.link_credit = messages;
  receiver.say(credit);
  const auto delivered = [&world] {
    return world.node().services(0).metrics.amqp_delivered + world.node().services(1).metrics.amqp_delivered;
  };
  REQUIRE(world.world().run_until([&] { return delivered() == messages; }, 10000));

  hang_disk(world.machine(), true);
  for (std::uint32_t i = 0; i < messages; ++i) {
    receiver.say(amqp10::Disposition{true, i, i, false, amqp10::State{amqp10::Descriptor::accepted}});
    world.world().run_for(is_by_bytes ? 10 : 3);
  }
  receiver.say(amqp10::Ending{amqp10::Descriptor::close});
  CHECK_FALSE(receiver.hears(amqp10::Descriptor::close));
  hang_disk(world.machine(), false);
  CHECK(receiver.hears(amqp10::Descriptor::close));
}

TEST_CASE("a sender that has overdrawn a link is listened to again when there is memory, though the link has failed") {
  KafkaWorld world([](Settings& settings) {
    settings.amqp_protocol.bare_addresses = true;
    settings.amqp_protocol.max_message_bytes = settings.limits.max_inflight_bytes = 1024;
  });
  ResumingClient sender(world.world(), world.world().add_node("clients").loop());
  sender.attach(false);
  REQUIRE(sender.hears(amqp10::Descriptor::flow));
  MemoryBudget& budget = world.node().services(0).budget;
  BudgetShare others(budget);
  others.set(budget.limit_bytes() + 1);
  amqp10::Transfer transfer;
  transfer.delivery_id = 0u;
  transfer.tag = "tag";
  sender.say(transfer, "no message");  // upon which its credit is taken back
  REQUIRE(sender.hears(amqp10::Descriptor::disposition));
  transfer.delivery_id = 1u;
  sender.say(transfer, std::string(2000, 'x'));
  REQUIRE(sender.hears(amqp10::Descriptor::detach));
  world.world().run_for(1000);
  others.set(0);
  sender.say(amqp10::Ending{amqp10::Descriptor::close});
  CHECK(sender.hears(amqp10::Descriptor::close));
}

TEST_CASE("very many separate deliveries of AMQP 1.0 get their outcome at once without holding up anybody", "[timed]") {
  using amqp10::Descriptor;
  constexpr std::uint32_t kSeparate = 120'000;
  const Descriptor by = GENERATE(Descriptor::disposition, Descriptor::detach, Descriptor::end, Descriptor::close);
  CAPTURE(by);
  SeparateDeliveries it(kSeparate, by != Descriptor::disposition);
  watch_turns(it.machine());
  if (by == Descriptor::disposition) it.accept(0, 2 * kSeparate - 1);
  const Descriptor ending = by == Descriptor::disposition ? Descriptor::detach : by;
  if (ending == Descriptor::detach)
    it.receiver->say(amqp10::Detach{0, true});
  else
    it.receiver->say(amqp10::Ending{ending});
  REQUIRE(it.receiver->hears(ending));
  CHECK(it.accepted() == 2 * kSeparate);
  it.world().run_for(1000);
  check_turns(it.machine());

  it.receive(1, false);
  CHECK_FALSE(it.receiver->hears(Descriptor::transfer));
}

TEST_CASE("very many separate deliveries of AMQP 1.0 are taken back without holding up anybody", "[timed]") {
  constexpr std::uint32_t kSeparate = 120'000;
  const bool is_lost = GENERATE(false, true);
  CAPTURE(is_lost);
  SeparateDeliveries it(kSeparate, false);
  watch_turns(it.machine());
  if (is_lost) {
    it.receiver.reset();
  } else {
    it.receiver->attach(true, {}, 1);  // steals the link, which the broker detaches
    REQUIRE(it.receiver->hears(amqp10::Descriptor::detach));
    it.receiver->say(amqp10::Detach{0, true});
  }
  it.world().run_for(1000);
  check_turns(it.machine());

  it.receive(kSeparate, false);
  CHECK(it.world().run_until([&] { return it.delivered() == 3 * kSeparate; }, 60000));
}

TEST_CASE("an ordered stop waits for the rest of a disposition that is done in portions") {
  constexpr std::uint32_t kSeparate = 1000;
  SeparateDeliveries it(kSeparate, false);
  const TinyPortions tiny;
  it.accept(0, 0);  // again: a turn has the portion that was set when the one before it ended
  it.world().run_for(100);
  it.accept(0, 2 * kSeparate - 1);
  REQUIRE(it.world().run_until([&] { return it.accepted() > kSeparate; }, 10000));
  REQUIRE(it.accepted() < 2 * kSeparate);
  for (std::size_t loop = 0; loop < it.node().loops(); ++loop) {
    auto& services = it.node().services(loop);
    it.world().on(services.loop, [&] { services.sessions.end_all(); });
  }
  REQUIRE(it.receiver->hears(amqp10::Descriptor::close));
  CHECK(it.accepted() == 2 * kSeparate);
}

TEST_CASE("a transaction of AMQP 1.0 with very many separate deliveries ends without holding up anybody", "[timed]") {
  constexpr std::uint32_t kSeparate = 120'000;
  const bool fails = GENERATE(false, true);
  CAPTURE(fails);
  SeparateDeliveries it(kSeparate, false);
  watch_turns(it.machine());
  it.accept_in_transaction(2 * kSeparate - 1);
  it.receiver->discharge(fails);
  REQUIRE(it.receiver->hears(amqp10::Descriptor::disposition));
  it.world().run_for(1000);
  check_turns(it.machine());
  CHECK(it.accepted() == (fails ? kSeparate : 2 * kSeparate));
  it.receive(kSeparate, false);
  CHECK(it.world().run_until([&] { return it.delivered() == 3 * kSeparate; }, 10000) == fails);
}

TEST_CASE("a transaction of AMQP 1.0 counts as its client's memory until it is rolled back") {
  SeparateDeliveries it(1000, false);
  it.accept_in_transaction(1999);
  const TinyPortions tiny;
  it.accept(0, 0);  // as above
  it.world().run_for(100);
  const MemoryBudget& budget = it.node().services(0).budget;
  const std::uint64_t before = budget.kept_bytes();
  it.receiver->discharge(true);
  REQUIRE(it.world().run_until([&] { return budget.kept_bytes() < before; }, 10000));
  CHECK(budget.kept_bytes() > before / 2);
  REQUIRE(it.receiver->hears(amqp10::Descriptor::disposition));
  CHECK(budget.kept_bytes() < before / 2);
}

TEST_CASE("a commit of AMQP 1.0 that has begun is finished, though its client goes or the node stops") {
  constexpr std::uint32_t kSeparate = 1000;
  const bool is_lost = GENERATE(true, false);
  CAPTURE(is_lost);
  SeparateDeliveries it(kSeparate, false);
  it.accept_in_transaction(2 * kSeparate - 1);
  const TinyPortions tiny;
  it.accept(0, 0);  // as above
  it.world().run_for(100);
  hang_disk(it.machine(), true);
  it.receiver->discharge(false);
  REQUIRE(it.world().run_until([&] { return it.accepted() > kSeparate; }, 10000));
  if (is_lost) it.receiver.reset();
  for (std::size_t loop = 0; loop < it.node().loops() && !is_lost; ++loop) {
    auto& services = it.node().services(loop);
    it.world().on(services.loop, [&] { services.sessions.end_all(); });
  }
  it.world().run_for(1000);
  hang_disk(it.machine(), false);
  if (!is_lost) CHECK(it.receiver->hears(amqp10::Descriptor::disposition));
  it.world().run_for(10000);
  CHECK(it.accepted() == 2 * kSeparate);
  CHECK(it.node().services(0).metrics.amqp_channels + it.node().services(1).metrics.amqp_channels == 0);
}

// Qpid JMS reports a rollback unless both are answered.
TEST_CASE("an ordered stop answers the declare that came with a commit of AMQP 1.0, and no more") {
  SeparateDeliveries it(1000, false);
  it.accept_in_transaction(1999);
  hang_disk(it.machine(), true);
  it.receiver->discharge(false, 2);
  it.world().run_for(100);
  for (std::size_t loop = 0; loop < it.node().loops(); ++loop) {
    auto& services = it.node().services(loop);
    it.world().on(services.loop, [&] { services.sessions.end_all(); });
  }
  it.world().run_for(100);
  REQUIRE(it.receiver->times_heard(amqp10::Descriptor::disposition) == 0);
  hang_disk(it.machine(), false);
  CHECK(it.receiver->is_told_to_come_back());
  CHECK(it.receiver->times_heard(amqp10::Descriptor::disposition) == 2);
}

TEST_CASE("the rest of a disposition does not get the default outcome when the broker closes the connection") {
  constexpr std::uint32_t kSeparate = 1000;
  SeparateDeliveries it(kSeparate, true);
  {
    const TinyPortions tiny;
    it.accept(0, 0);  // as above
    it.world().run_for(100);
    const auto bytes_taken = [&] {
      return it.node().services(0).metrics.amqp_bytes_received + it.node().services(1).metrics.amqp_bytes_received;
    };
    const std::uint64_t before = bytes_taken();
    const amqp10::State released{amqp10::Descriptor::released};
    it.receiver->say(amqp10::Disposition{true, 0, 2 * kSeparate - 1, true, released});
    REQUIRE(it.world().run_until([&] { return bytes_taken() > before; }, 10000));
    for (std::size_t loop = 0; loop < it.node().loops(); ++loop) {
      auto& services = it.node().services(loop);
      it.world().on(services.loop, [&] {
        for (const auto& [id, entry] : services.sessions.all())
          if (entry.client) entry.client->kick("by an operator");
      });
    }
  }
  REQUIRE(it.receiver->hears(amqp10::Descriptor::close));
  CHECK(it.accepted() == kSeparate);

  it.receive(kSeparate, false);
  CHECK(it.world().run_until([&] { return it.delivered() == 3 * kSeparate; }, 60000));
}

TEST_CASE("what a sender has had stored is remembered for five minutes, whatever the time of day does") {
  SimWorld world({.seed = 1});
  SimNode& machine = world.add_node("broker");
  MemoryBudget budget(1u << 30);
  const auto ledgers = std::make_shared<amqp10::Ledgers>(budget);
  const auto resumed = [&] { return amqp10::Ledger(ledgers, machine.loop(), "link", true); };
  {
    amqp10::Ledger ledger = resumed();
    REQUIRE(ledger.begin_storing("tag"));
    ledger.end_storing("tag", true);
  }
  machine.jump_clock(3'600'000);
  CHECK(resumed().has_stored("tag"));
  machine.jump_clock(-3'600'000);
  world.run_for(amqp10::Ledgers::kept_ms + 1000);
  CHECK_FALSE(resumed().has_stored("tag"));
}

}  // namespace braid::test
