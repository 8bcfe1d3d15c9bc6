// Braid, Apache-2.0.
//
// Exchanges and bindings: what each request is refused with, in RabbitMQ's words, and how they are listed.
#include "amqp_topology_support.hpp"

using namespace braid;
using namespace braid::amqp;
using namespace braid::amqp::topology_test;

TEST_CASE_METHOD(Fixture, "exchange.declare is refused with RabbitMQ's codes and words") {
  CHECK(declare("x", "nonsense") == "PRECONDITION_FAILED - unknown exchange type 'nonsense'");
  CHECK(declare("", "direct") == "ACCESS_REFUSED - operation not permitted on the default exchange");
  CHECK(declare("\r\n", "direct") == "ACCESS_REFUSED - operation not permitted on the default exchange");
  CHECK(declare("amq.mine", "direct") == "ACCESS_REFUSED - exchange name 'amq.mine' contains reserved prefix 'amq.*'");
  CHECK(said(vhost.check_exchange("x")) == "NOT_FOUND - no exchange 'x' in vhost '/'");
  CHECK(said(vhost.check_exchange("")) == "ACCESS_REFUSED - operation not permitted on the default exchange");
  CHECK(declare("x", "direct") == "ok");
  CHECK(declare("x", "direct") == "ok");
  CHECK(declare("x\n", "direct") == "ok");
  CHECK(said(vhost.check_exchange("x")) == "ok");
  CHECK(declare("x", "fanout") ==
        "PRECONDITION_FAILED - inequivalent arg 'type' for exchange 'x' in vhost '/': received 'fanout' but current is "
        "'direct'");
  CHECK(declare("x", "direct", {}, true) ==
        "PRECONDITION_FAILED - inequivalent arg 'durable' for exchange 'x' in vhost '/': received 'true' but current "
        "is 'false'");
  CHECK(said(vhost.declare_exchange({.name = "x", .type = "direct", .auto_delete = true}))
            .find("inequivalent arg 'auto_delete'") != std::string::npos);
  CHECK(said(vhost.declare_exchange({.name = "x", .type = "direct", .internal = true}))
            .find("inequivalent arg 'internal'") != std::string::npos);
  // The exchanges that are there from the start can be declared again as they are, and no other way.
  CHECK(declare("amq.topic", "topic", {}, true) == "ok");
  CHECK(declare("amq.topic", "direct", {}, true).starts_with("PRECONDITION_FAILED"));
}

TEST_CASE_METHOD(Fixture, "an alternate exchange must be a string, and the same when it is declared again") {
  TableWriter number;
  number.put("alternate-exchange", 5);
  CHECK(declare("x", "direct", number.table()) ==
        "PRECONDITION_FAILED - invalid type 'signedint' for arg 'alternate-exchange' in exchange 'x' in vhost '/'");
  TableWriter first;
  first.put("alternate-exchange", "a").put("anything", 1);
  TableWriter second;
  second.put("alternate-exchange", "b");
  TableWriter other_arguments;
  other_arguments.put("alternate-exchange", "a").put("anything", 2);
  CHECK(declare("x", "direct", first.table()) == "ok");
  CHECK(declare("x", "direct", other_arguments.table()) == "ok");
  CHECK(declare("x", "direct", second.table()) ==
        "PRECONDITION_FAILED - inequivalent arg 'alternate-exchange' for exchange 'x' in vhost '/': received 'b' but "
        "current is 'a'");
  CHECK(declare("x", "direct") ==
        "PRECONDITION_FAILED - inequivalent arg 'alternate-exchange' for exchange 'x' in vhost '/': received none but "
        "current is the value 'a' of type 'longstr'");
}

TEST_CASE_METHOD(Fixture, "exchange.delete is refused with RabbitMQ's codes and words") {
  CHECK(said(vhost.delete_exchange("", false)) == "ACCESS_REFUSED - operation not permitted on the default exchange");
  CHECK(said(vhost.delete_exchange("amq.topic", false)) ==
        "ACCESS_REFUSED - deletion of system exchange 'amq.topic' in vhost '/' not allowed");
  CHECK(said(vhost.delete_exchange("missing", true)) == "ok");
  declare("x", "direct");
  queue("q");
  bind("q", "x", "k");
  CHECK(said(vhost.delete_exchange("x", true)) == "PRECONDITION_FAILED - exchange 'x' in vhost '/' in use");
  CHECK(said(vhost.delete_exchange("x", false)) == "ok");
  CHECK(said(vhost.check_exchange("x")) == "NOT_FOUND - no exchange 'x' in vhost '/'");
  CHECK(vhost.bindings() == 0);
}

TEST_CASE_METHOD(Fixture, "bindings are refused with RabbitMQ's codes and words") {
  queue("q");
  declare("x", "direct");
  CHECK(bind("q", "", "k") == "ACCESS_REFUSED - operation not permitted on the default exchange");
  CHECK(unbind("q", "", "k") == "ACCESS_REFUSED - operation not permitted on the default exchange");
  CHECK(bind("q", "nope", "k") == "NOT_FOUND - no exchange 'nope' in vhost '/'");
  CHECK(bind("nope", "x", "k") == "NOT_FOUND - no queue 'nope' in vhost '/'");
  CHECK(bind("nope", "neither", "k") == "NOT_FOUND - no exchange 'neither' in vhost '/'");
  CHECK(unbind("nope", "x", "k") == "ok");
  CHECK(unbind("q", "nope", "k") == "ok");
  CHECK(unbind("q", "x", "never bound") == "ok");
  CHECK(said(vhost.bind_exchange("", "x", "k", no_arguments)) ==
        "ACCESS_REFUSED - operation not permitted on the default exchange");
  CHECK(said(vhost.bind_exchange("nope", "x", "k", no_arguments)) == "NOT_FOUND - no exchange 'nope' in vhost '/'");
  CHECK(said(vhost.unbind_exchange("x", "nope", "k", no_arguments)) == "ok");

  declare("h", "headers");
  TableWriter wrong;
  wrong.put("x-match", "some");
  CHECK(bind("q", "h", "", wrong.table()) ==
        "PRECONDITION_FAILED - Invalid x-match field value <<\"some\">>; expected all, any, all-with-x, or any-with-x");
  TableWriter number;
  number.put("x-match", 5);
  CHECK(bind("q", "h", "", number.table()) ==
        "PRECONDITION_FAILED - Invalid x-match field type signedint (value 5); expected longstr");

  declare("c", "x-consistent-hash");
  CHECK(bind("q", "c", "0") == "PRECONDITION_FAILED - The binding key must be greater than 0");
  CHECK(bind("q", "c", "10001") == "PRECONDITION_FAILED - The binding key must not exceed 10000");
  CHECK(bind("q", "c", "99999999999999999999") == "PRECONDITION_FAILED - The binding key must not exceed 10000");
  CHECK(bind("q", "c", "ten") == "PRECONDITION_FAILED - The binding key must be an integer: <<\"ten\">>");
  CHECK(bind("q", "c", "10") == "ok");
}

TEST_CASE_METHOD(Fixture, "an exclusive queue is bound by its own connection only") {
  const auto owner = static_cast<ConnectionNumber>(5);
  vhost.add_queue("mine", false, owner);
  CHECK(said(vhost.bind_queue("mine", "amq.topic", "#", no_arguments, static_cast<ConnectionNumber>(6))) ==
        "RESOURCE_LOCKED - cannot obtain exclusive access to locked queue 'mine' in vhost '/'. It could be originally "
        "declared on another connection or the exclusive property value does not match that of the original "
        "declaration.");
  CHECK(said(vhost.bind_queue("mine", "amq.topic", "#", no_arguments, owner)) == "ok");
  CHECK(vhost.bindings() == 1);
}

TEST_CASE_METHOD(Fixture, "publishing needs an exchange that is there and not internal") {
  const auto missing = vhost.publishable("nope");
  REQUIRE_FALSE(missing);
  CHECK(reply_text(missing.error().code, missing.error().text) == "NOT_FOUND - no exchange 'nope' in vhost '/'");
  vhost.declare_exchange({.name = "inside", .type = "fanout", .internal = true});
  const auto internal = vhost.publishable("inside");
  REQUIRE_FALSE(internal);
  CHECK(reply_text(internal.error().code, internal.error().text) ==
        "ACCESS_REFUSED - cannot publish to internal exchange 'inside' in vhost '/'");
}

TEST_CASE_METHOD(Fixture, "exchanges and bindings can be listed, with what survives a restart") {
  declare("durable", "topic", {}, true);
  declare("passing", "topic");
  queue("q");
  vhost.add_queue("passing", false);
  bind("q", "durable", "a", TableWriter().put("x", 1).table());
  bind("passing", "durable", "b");
  bind("q", "passing", "c");
  std::string listed;
  vhost.each_exchange([&](const Vhost::ExchangeInfo& one) {
    if (one.name.empty() || one.name.starts_with("amq.")) return;
    listed += std::string(one.name) + (one.durable ? "!" : "") + ":";
    vhost.each_binding(*vhost.find_exchange(one.name), [&](const Binding& binding) {
      listed += " " + binding.key + (vhost.is_durable(binding) ? "!" : "") + print(Table(binding.arguments));
    });
    listed += "\n";
  });
  CHECK(listed == "durable!: a!{'x': 1} b{}\npassing: c{}\n");
}
