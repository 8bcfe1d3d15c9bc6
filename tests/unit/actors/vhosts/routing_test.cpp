// Braid, Apache-2.0.
//
// Where each type of exchange sends a message, and what that costs.
#include <ctime>
#include <map>
#include <vector>

#include "unit/actors/amqp_topology_support.hpp"

using namespace braid;
using namespace braid::amqp;
using namespace braid::amqp::topology_test;

namespace {

BasicProperties with(const TableWriter& headers) {
  BasicProperties properties;
  properties.set(PropertyFlag::headers);
  properties.headers = headers.table();
  return properties;
}

/// Of the processor, so that it does not matter how busy the machine is.
template <class Work>
std::clock_t processor_time_of(Work&& work) {
  const std::clock_t before = std::clock();
  work();
  return std::clock() - before;
}

}  // namespace

TEST_CASE_METHOD(Fixture, "the default exchange goes to the queue of the key's name") {
  queue("q");
  CHECK(route("", "q") == "q");
  CHECK(route("", "other") == "");
  vhost.remove_queue(*vhost.find_queue("q"));
  CHECK(route("", "q") == "");
}

TEST_CASE_METHOD(Fixture, "topic patterns match words, '*' one of them and '#' any number, in the middle too") {
  const auto matches = [this](std::string_view pattern, std::string_view key) {
    queue("q");
    bind("q", "amq.topic", pattern);
    const bool matched = route("amq.topic", key) == "q";
    vhost.remove_queue(*vhost.find_queue("q"));
    CHECK(vhost.bindings() == 0);
    return matched;
  };
  CHECK(matches("a.b", "a.b"));
  CHECK_FALSE(matches("a.b", "a.b.c"));
  CHECK_FALSE(matches("a.b", "a"));
  CHECK(matches("*.b", "a.b"));
  CHECK_FALSE(matches("*", "a.b"));
  CHECK_FALSE(matches("*", ""));
  CHECK(matches("*", "a"));
  CHECK(matches("*.*", "."));
  CHECK(matches("#", ""));
  CHECK(matches("#", "a.b.c"));
  CHECK(matches("", ""));
  CHECK_FALSE(matches("", "a"));
  CHECK(matches("a.#", "a"));
  CHECK(matches("a.#", "a.b.c"));
  CHECK_FALSE(matches("a.#", "ab"));
  CHECK(matches("#.c", "c"));
  CHECK(matches("#.c", "a.b.c"));
  CHECK(matches("#.c", "c.c"));
  CHECK_FALSE(matches("#.c", "c.d"));
  CHECK(matches("a.#.z", "a.z"));
  CHECK(matches("a.#.z", "a.b.c.z"));
  CHECK(matches("a.#.z.#", "a.z.b"));
  CHECK(matches("#.*", "a"));
  CHECK_FALSE(matches("#.*", ""));
  CHECK(matches("#.#", ""));
  CHECK(matches("*.#.*", "a.b"));
  CHECK_FALSE(matches("*.#.*", "a"));
  CHECK(matches("a..b", "a..b"));
  CHECK_FALSE(matches("a.b", "a..b"));
  CHECK(matches("a*", "a*"));
  CHECK_FALSE(matches("a*", "ab"));
}

TEST_CASE_METHOD(Fixture, "patterns with many '#' cost a publish no more than its words times their nodes") {
  std::string pattern = "#";
  std::string key = "a";
  for (int i = 0; i < 60; ++i) {
    pattern += ".a.#";
    key += ".a";
  }
  queue("q");
  CHECK(bind("q", "amq.topic", pattern + ".b") == "ok");
  CHECK(bind("q", "amq.topic", pattern) == "ok");
  CHECK(route("amq.topic", key) == "q");
  CHECK(route("amq.topic", key + ".c") == "q");
}

TEST_CASE_METHOD(Fixture, "headers are compared by type and value, and 'x-' headers only when asked to") {
  const auto matches = [this](const TableWriter& arguments, const TableWriter& headers) {
    queue("q");
    REQUIRE(bind("q", "amq.headers", "", arguments.table()) == "ok");
    const bool matched = route("amq.headers", "", with(headers)) == "q";
    vhost.remove_queue(*vhost.find_queue("q"));
    return matched;
  };
  TableWriter message;
  message.put("a", 1).put("b", "two").put("x-c", 3).put("n", FieldValue::integer(7)).put("t", true);
  CHECK(matches(TableWriter().put("a", 1).put("b", "two"), message));
  CHECK_FALSE(matches(TableWriter().put("a", 1).put("b", "three"), message));
  CHECK(matches(TableWriter().put("x-match", "any").put("a", 1).put("b", "three"), message));
  CHECK_FALSE(matches(TableWriter().put("x-match", "any").put("a", 2), message));
  CHECK_FALSE(matches(TableWriter().put("a", "1"), message));
  CHECK_FALSE(matches(TableWriter().put("t", 1), message));
  CHECK(matches(TableWriter().put("n", 7), message));  // another width, the same number
  CHECK(matches(TableWriter().put("b", FieldValue()), message));
  CHECK_FALSE(matches(TableWriter().put("absent", FieldValue()), message));
  CHECK(matches(TableWriter().put("a", 1).put("x-c", 99), message));
  CHECK_FALSE(matches(TableWriter().put("x-match", "all-with-x").put("a", 1).put("x-c", 99), message));
  CHECK(matches(TableWriter().put("x-match", "any-with-x").put("a", 9).put("x-c", 3), message));
  CHECK(matches(TableWriter(), message));
  CHECK_FALSE(matches(TableWriter().put("x-match", "any"), message));
}

TEST_CASE_METHOD(Fixture, "bindings that differ only in their arguments are two, in whatever order they are written") {
  queue("q");
  CHECK(bind("q", "amq.direct", "k", TableWriter().put("a", 1).put("b", 2).table()) == "ok");
  CHECK(bind("q", "amq.direct", "k", TableWriter().put("b", 2).put("a", 1).table()) == "ok");
  CHECK(bind("q", "amq.direct", "k") == "ok");
  CHECK(vhost.bindings() == 2);
  CHECK(route("amq.direct", "k") == "q");
  CHECK(unbind("q", "amq.direct", "k") == "ok");
  CHECK(route("amq.direct", "k") == "q");
  CHECK(unbind("q", "amq.direct", "k", TableWriter().put("b", 2).put("a", 1).table()) == "ok");
  CHECK(route("amq.direct", "k") == "");
  CHECK(vhost.bindings() == 0);
}

TEST_CASE_METHOD(Fixture, "a queue gets one copy however many ways lead to it, and cycles end") {
  queue("q");
  declare("a", "fanout");
  declare("b", "fanout");
  declare("c", "topic");
  vhost.bind_exchange("b", "a", "", no_arguments);
  vhost.bind_exchange("c", "a", "#", no_arguments);
  vhost.bind_exchange("a", "b", "", no_arguments);
  vhost.bind_exchange("a", "a", "", no_arguments);
  bind("q", "a", "");
  bind("q", "b", "");
  bind("q", "c", "k.#");
  bind("q", "c", "*");
  CHECK(route("a", "k") == "q");
  const BasicProperties none;
  CHECK(vhost.route(*vhost.publishable("a"), {"k", none}).steps == 3 + 8);  // each exchange and each binding once
  CHECK(route("c", "k.l") == "q");
  CHECK(route("c", "l.k") == "");
}

TEST_CASE_METHOD(Fixture, "an alternate exchange takes what its exchange cannot route, and may be missing") {
  queue("q");
  queue("rest");
  TableWriter arguments;
  arguments.put("alternate-exchange", "later");
  declare("x", "direct", arguments.table());
  bind("q", "x", "k");
  CHECK(route("x", "other") == "");
  declare("later", "fanout");
  bind("rest", "later", "");
  CHECK(route("x", "other") == "rest");
  CHECK(route("x", "k") == "q");
}

TEST_CASE_METHOD(Fixture, "an auto-delete exchange goes with its last binding, and takes others along") {
  queue("q");
  vhost.declare_exchange({.name = "first", .type = "fanout", .auto_delete = true});
  vhost.declare_exchange({.name = "second", .type = "fanout", .auto_delete = true});
  vhost.bind_exchange("second", "first", "", no_arguments);
  bind("q", "second", "");
  CHECK(route("first", "") == "q");
  vhost.remove_queue(*vhost.find_queue("q"));
  CHECK_FALSE(vhost.find_exchange("second"));
  CHECK_FALSE(vhost.find_exchange("first"));
  CHECK(vhost.bindings() == 0);
}

TEST_CASE_METHOD(Fixture, "CC and BCC headers name more routing keys, and must be arrays") {
  queue("a");
  queue("b");
  queue("c");
  TableWriter headers;
  headers.open_array("CC").add(FieldValue::text("b")).add(FieldValue::integer(5)).close();
  headers.open_array("BCC").add(FieldValue::text("c")).add(FieldValue::text("a")).close();
  CHECK(route("", "a", with(headers)) == "a b c");
  CHECK(said(check_sender_selected(with(headers))) == "ok");
  CHECK(said(check_sender_selected(with(TableWriter().put("CC", "b")))) ==
        "PRECONDITION_FAILED - invalid message: {unacceptable_type_in_header,\"CC\",longstr}");
}

TEST_CASE_METHOD(Fixture, "the keys in CC and BCC have 32 KiB together") {
  const auto is_taken = [](std::size_t in_each, std::size_t bytes) {
    const std::string key(bytes, 'a');
    TableWriter headers;
    for (const char* name : {"CC", "BCC"}) {
      headers.open_array(name);
      for (std::size_t i = 0; i < in_each; ++i) headers.add(FieldValue::text(key));
      headers.close();
    }
    return !check_sender_selected(with(headers));
  };
  CHECK(is_taken(64, 255));
  CHECK_FALSE(is_taken(65, 255));
  CHECK_FALSE(is_taken(1, 20'000));
  CHECK_FALSE(is_taken(20'000, 0));
}

TEST_CASE_METHOD(Fixture, "the keys in CC and BCC have 2,048 dots together") {
  const auto is_taken = [](std::size_t in_cc, std::size_t in_bcc) {
    const std::string cc(in_cc, '.'), bcc(in_bcc, '.');
    TableWriter headers;
    headers.open_array("CC").add(FieldValue::text(cc)).close();
    headers.open_array("BCC").add(FieldValue::text(bcc)).close();
    return !check_sender_selected(with(headers));
  };
  CHECK(is_taken(1024, 1024));
  CHECK_FALSE(is_taken(1024, 1025));
}

TEST_CASE_METHOD(Fixture, "many keys that match many bindings cost their sum, not their product", "[timed]") {
  constexpr std::size_t count = 10'000;
  const bool is_topic = GENERATE(false, true);
  declare("x", is_topic ? "topic" : "direct");
  TableWriter headers;
  const std::clock_t to_bind = processor_time_of([&] {
    headers.open_array("CC");
    for (std::size_t i = 0; i < count; ++i) {
      const std::string name = std::to_string(i);
      queue(name);
      bind(name, "x", is_topic ? "#" : "key");
      headers.add(FieldValue::text(is_topic ? name : std::string("key")));
    }
    headers.close();
  });
  const BasicProperties properties = with(headers);
  const auto from = vhost.publishable("x");
  REQUIRE(from);
  for (int publish = 0; publish < 2; ++publish) {
    std::size_t reached = 0;
    const std::clock_t to_route = processor_time_of([&] {
      reached = vhost.route(*from, {"other", properties}).queues.size();
    });
    CHECK(reached == count);
    CHECK(to_route < 3 * to_bind + CLOCKS_PER_SEC / 50);
  }
}

TEST_CASE_METHOD(Fixture, "a large binding and many headers cost their sum, not their product", "[timed]") {
  declare("x", "headers");
  queue("a");
  TableWriter arguments, headers;
  arguments.put("x-match", "any");
  for (int i = 0; i < 1000; ++i) arguments.put("absent" + std::to_string(i), true);
  for (int i = 0; i < 1000; ++i) {
    arguments.put(std::to_string(i), true);
    headers.put(std::to_string(i), true);
  }
  REQUIRE(bind("a", "x", "", arguments.table()) == "ok");
  std::string reached;
  const std::clock_t to_route = processor_time_of([&] { reached = route("x", "", with(headers)); });
  CHECK(reached == "a");
  CHECK(to_route < CLOCKS_PER_SEC / 10);
  // Of a name that is there twice the first counts.
  CHECK(route("x", "", with(TableWriter().put("7", true).put("7", false))) == "a");
  CHECK(route("x", "", with(TableWriter().put("7", false).put("7", true))).empty());
}

TEST_CASE_METHOD(Fixture, "a binding goes in the same time however many ask for the same header", "[timed]") {
  TableWriter arguments;
  SECTION("for none") {}
  SECTION("for one twice") {
    arguments.put("x-match", "any").put("h", 1).put("h", 1);
  }
  queue("few");
  queue("many");
  for (std::uint32_t i = 0; i < 50'000; ++i)
    bind(i < Vhost::bindings_at_once ? "few" : "many", "amq.headers", std::to_string(i), arguments.table());
  REQUIRE(vhost.bindings() == 50'000);
  CHECK(processor_time_of([&] { vhost.trim_queue(*vhost.find_queue("few")); }) < CLOCKS_PER_SEC / 100);
  CHECK(route("amq.headers", "", with(TableWriter().put("h", 1))) == "many");
}

TEST_CASE_METHOD(Fixture, "a consistent-hash exchange spreads by weight, and moves little when a queue comes") {
  declare("c", "x-consistent-hash");
  queue("one");
  queue("two");
  queue("three");
  bind("one", "c", "10");
  bind("two", "c", "30");
  bind("two", "c", "90");  // it has its share already
  std::map<std::string, int> counts;
  std::vector<std::string> before;
  for (int i = 0; i < 4000; ++i) {
    before.push_back(route("c", "key" + std::to_string(i)));
    ++counts[before.back()];
  }
  CHECK(counts["one"] + counts["two"] == 4000);
  CHECK(counts["two"] > 2 * counts["one"]);
  CHECK(counts["two"] < 4 * counts["one"]);
  bind("three", "c", "10");
  for (int i = 0; i < 4000; ++i) {
    const auto now = route("c", "key" + std::to_string(i));
    CHECK((now == before[static_cast<std::size_t>(i)] || now == "three"));
  }
  unbind("three", "c", "10");
  for (int i = 0; i < 100; ++i) CHECK(route("c", "key" + std::to_string(i)) == before[static_cast<std::size_t>(i)]);
}

TEST_CASE_METHOD(Fixture, "a consistent-hash exchange hashes what its arguments name") {
  CHECK(declare("bad", "x-consistent-hash",
                TableWriter().put("hash-header", "h").put("hash-property", "message_id").table()) ==
        "PRECONDITION_FAILED - hash-header and hash-property are mutually exclusive");
  CHECK(declare("bad", "x-consistent-hash", TableWriter().put("hash-property", "colour").table()) ==
        "PRECONDITION_FAILED - Unsupported property: colour");
  CHECK(declare("h", "x-consistent-hash", TableWriter().put("hash-header", "h").table()) == "ok");
  CHECK(declare("m", "x-consistent-hash", TableWriter().put("hash-property", "message_id").table()) == "ok");
  for (const char* exchange : {"h", "m"}) {
    std::set<std::string> used;
    for (int i = 0; i < 4; ++i) {
      const auto name = std::string(exchange) + std::to_string(i);
      queue(name);
      bind(name, exchange, "1");
    }
    for (int i = 0; i < 100; ++i) {
      const auto value = "value" + std::to_string(i);
      TableWriter headers;
      headers.put("h", value);
      BasicProperties properties = with(headers);
      properties.set(PropertyFlag::message_id);
      properties.message_id = value;
      const auto chosen = route(exchange, "always the same key", properties);
      CHECK(route(exchange, "another key", properties) == chosen);
      used.insert(chosen);
    }
    CHECK(used.size() == 4);
  }
}

TEST_CASE_METHOD(Fixture, "a message with a delay waits at a delayed exchange, and goes on from there") {
  CHECK(declare("d", "x-delayed-message") ==
        "PRECONDITION_FAILED - Invalid argument, 'x-delayed-type' must be an existing exchange type");
  CHECK(declare("d", "x-delayed-message", TableWriter().put("x-delayed-type", "topic").table()) == "ok");
  queue("q");
  bind("q", "d", "a.*");
  TableWriter headers;
  headers.put("x-delay", 5000);
  const auto properties = with(headers);
  CHECK(delay_ms(properties) == 5000);
  CHECK(route("d", "a.b") == "q");
  const auto from = *vhost.publishable("d");
  const auto waiting = vhost.route(from, {"a.b", properties});
  CHECK(waiting.queues.empty());
  REQUIRE(waiting.delayed.size() == 1);
  CHECK(waiting.delayed[0] == from);
  CHECK(names(vhost.route_after_delay(from, {"a.b", properties})) == "q");
  declare("front", "fanout");
  vhost.bind_exchange("d", "front", "", no_arguments);
  CHECK(vhost.route(*vhost.publishable("front"), {"a.b", properties}).delayed.size() == 1);
  // It waits once, at however many exchanges it could.
  CHECK(names(vhost.route_after_delay(*vhost.publishable("front"), {"a.b", properties})) == "q");
}
