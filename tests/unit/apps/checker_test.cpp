// Braid, Apache-2.0.
//
// The checker of `braid simulate` can fail: for each rule a history that breaks it, beside one that does not.
#include "actors/simulation/checker.hpp"

#include <catch2/catch.hpp>

namespace braid::simulation {
namespace {

using enum Event::Kind;
using History = std::vector<Event>;

Event by(const char* client, Event::Kind kind, const char* value = "", std::int64_t offset = -1) {
  return {.kind = kind, .to = "t", .value = value, .partition = 0, .offset = offset, .client = client};
}
Event again(Event event) {
  event.is_again = true;
  return event;
}

/// Of what follows when "w" has sent a and b, and both are acknowledged unless they are one transaction.
std::string rules_broken(ClientPlan writer, ClientPlan reader, const History& history,
                         std::optional<ClientPlan> second = {}, bool in_memory = false) {
  writer.name = "w", writer.publishes = true, reader.name = "r";
  Scenario scenario{.clients = {writer, reader}};
  if (in_memory) scenario.in_memory.insert("t");
  if (second) scenario.clients.emplace_back(*second).name = "s";
  Checker checker(scenario);
  for (const char* value : {"a", "b"}) {
    Event sending = by("w", sent, value);
    sending.transaction = writer.transactions;
    checker.see(sending);
    if (!writer.transactions) checker.see(by("w", acknowledged, value));
  }
  for (const Event& event : history) checker.see(event);
  checker.finish();
  std::set<std::string> rules;
  for (const std::string& violation : checker.violations()) rules.insert(violation.substr(0, violation.find(':')));
  std::string all;
  for (const std::string& rule : rules) all += (all.empty() ? "" : " ") + rule;
  return all;
}

}  // namespace

TEST_CASE("the checker of simulations finds each broken promise, and no other", "[simulation]") {
  const ClientPlan kafka{"", Protocol::kafka, false, "t"}, queue{"", Protocol::amqp, false, "t"};
  const ClientPlan qos1{"", Protocol::mqtt, false, "t"}, qos2{"", Protocol::mqtt, false, "t", 0, 2};
  ClientPlan transactions = kafka, retaining = qos1;
  transactions.transactions = retaining.retain = true;
  const Event a = by("r", received, "a"), b = by("r", received, "b");
  const Event a0 = by("r", received, "a", 0), b1 = by("r", received, "b", 1), rewind = by("r", rewound);

  CHECK(rules_broken(qos1, qos1, {a, a, b}) == "");
  CHECK(rules_broken(qos1, qos1, {a}) == "lost");
  CHECK(rules_broken(qos1, qos1, {b, a}) == "reordered");
  CHECK(rules_broken(qos1, qos1, {a, b, by("r", received, "c")}) == "invented");
  CHECK(rules_broken(qos2, qos2, {a, a, b}) == "doubled");
  CHECK(rules_broken(qos1, kafka, {}) == "lost");

  CHECK(rules_broken(queue, queue, {b, again(a), again(b)}) == "");
  CHECK(rules_broken(queue, queue, {a, b, b}) == "doubled");
  CHECK(rules_broken(queue, queue, {again(a), a, b}) == "doubled");
  CHECK(rules_broken(queue, queue, {again(by("s", received, "a")), a, b}, queue) == "");
  CHECK(rules_broken(queue, queue, {by("s", received, "a"), a, b}, queue) == "doubled");
  CHECK(rules_broken(queue, queue, {b, a}) == "reordered");

  CHECK(rules_broken(kafka, kafka, {a0, b1, rewind, a0, b1}) == "");
  CHECK(rules_broken(kafka, kafka, {a0, b1, rewind, a0}) == "lost");
  CHECK(rules_broken(kafka, kafka, {a0, b1, rewind, a0, by("r", received, "b", 2)}) == "doubled");
  CHECK(rules_broken(kafka, kafka, {a0, by("r", received, "b", 0)}) == "conflict");
  CHECK(rules_broken(kafka, kafka, {a0, b1, by("r", committed, "", 2), by("r", resumed, "", 2)}) == "");
  CHECK(rules_broken(kafka, kafka, {a0, b1, by("r", committed, "", 2), by("r", resumed, "", 1)}) == "forgotten");

  CHECK(rules_broken(transactions, kafka, {}) == "");
  CHECK(rules_broken(transactions, kafka, {a0}) == "torn");
  CHECK(rules_broken(transactions, kafka, {a0, b1, by("w", aborted, "a"), by("w", aborted, "b")}) == "aborted");

  CHECK(rules_broken(retaining, retaining, {by("r", subscribed), by("r", retained, "b")}) == "");
  CHECK(rules_broken(retaining, retaining, {by("r", subscribed), by("r", retained, "a")}) == "lost stale");
  CHECK(rules_broken(retaining, retaining,
                     {by("r", subscribed), by("r", retained, "a"), by("r", disconnected), by("r", retained, "b")}) ==
        "");
}

TEST_CASE("the checker of simulations knows who shares messages, and who gets them all", "[simulation]") {
  const ClientPlan kafka{"", Protocol::kafka, false, "t"}, qos2{"", Protocol::mqtt, false, "t", 0, 2};
  ClientPlan member = kafka, shared = qos2, will = qos2, bound{"", Protocol::amqp, false, "q"};
  member.member = will.will = true, member.group = "g", shared.address = "$share/g/t", bound.exchange = "x";
  ClientPlan other_bound = bound;
  other_bound.address = "other";
  const Event a = by("r", received, "a"), b = by("r", received, "b");
  const Event second_a = by("s", received, "a"), second_b = by("s", received, "b");

  CHECK(rules_broken(kafka, member, {a, second_a, second_b}, member) == "");
  CHECK(rules_broken(kafka, member, {a}, member) == "lost");
  CHECK(rules_broken(kafka, member, {a, by("r", committed, "", 1), by("s", resumed, "", 0), b}, member) == "forgotten");

  CHECK(rules_broken(qos2, shared, {second_b, a}, shared) == "");
  CHECK(rules_broken(qos2, shared, {second_b}, shared) == "lost");
  CHECK(rules_broken(qos2, shared, {a, second_a, b}, shared) == "doubled");
  CHECK(rules_broken(qos2, qos2, {a, b, second_a, second_b, second_b}, qos2) == "doubled");

  CHECK(rules_broken(will, qos2, {a, a, b}) == "");
  CHECK(rules_broken(will, qos2, {b}) == "lost");

  CHECK(rules_broken(bound, bound, {a, b, second_a, second_b}, other_bound) == "");
  CHECK(rules_broken(bound, bound, {a, b, second_a}, other_bound) == "lost");

  ClientPlan to_topics = bound;
  to_topics.exchange = "amq.topic";
  CHECK(rules_broken(kafka, bound, {}) == "");
  CHECK(rules_broken(kafka, to_topics, {a, b}) == "");
  CHECK(rules_broken(kafka, to_topics, {a}) == "lost");
  CHECK(rules_broken(qos2, to_topics, {a, a, b}) == "doubled");
  CHECK(rules_broken(will, to_topics, {a, a, b}) == "");
}

TEST_CASE("the checker of simulations lets compaction take what is superseded, and no more", "[simulation]") {
  const ClientPlan kafka{"", Protocol::kafka, false, "t"};
  // Of one key; "none" is its tombstone.
  const auto keyed = [](const char* client, Event::Kind kind, const char* value) {
    Event event = by(client, kind, value);
    event.key = "k";
    event.is_tombstone = event.value == "none";
    return event;
  };
  // "old" is acknowledged, and "w" is told `answer` of the next.
  const auto broken = [&](const char* next, Event::Kind answer, const std::vector<const char*>& found) {
    History history{keyed("w", sent, "old"), by("w", acknowledged, "old"), keyed("w", sent, next),
                    by("w", answer, next),   by("r", received, "a"),       by("r", received, "b")};
    for (const char* value : found) history.push_back(keyed("r", received, value));
    return rules_broken(kafka, kafka, history);
  };

  CHECK(broken("new", acknowledged, {"old", "new"}) == "");
  CHECK(broken("new", acknowledged, {"new"}) == "");
  CHECK(broken("new", acknowledged, {"old"}) == "lost");
  CHECK(broken("new", acknowledged, {"new", "old"}) == "reordered");
  CHECK(broken("new", refused, {"new"}) == "");
  CHECK(broken("new", refused, {}) == "lost");

  CHECK(broken("none", acknowledged, {"none"}) == "");
  CHECK(broken("none", acknowledged, {}) == "");
  CHECK(broken("none", acknowledged, {"old"}) == "lost");
  CHECK(broken("none", refused, {}) == "");
  CHECK(broken("none", aborted, {}) == "lost");
}

TEST_CASE("the checker of simulations wants as dead letters what was confirmed and rejected", "[simulation]") {
  const ClientPlan queue{"", Protocol::amqp, false, "q"}, grave{"", Protocol::amqp, false, "t"};
  ClientPlan rejecter = queue;
  rejecter.dead_letters = "t";
  const auto broken = [&](History history) {
    history.insert(history.begin(), {by("r", received, "a"), by("r", received, "b"), by("w", sent, "c")});
    return rules_broken(queue, rejecter, history, grave);
  };
  const Event a_dies = by("r", rejected, "a"), b_dies = by("r", rejected, "b"), c_dies = by("r", rejected, "c");
  const Event a = by("s", received, "a"), b = by("s", received, "b"), c_comes = by("r", received, "c");

  CHECK(broken({a_dies, b_dies, b, a, a}) == "");
  CHECK(broken({a_dies, b_dies, a}) == "lost");
  CHECK(broken({a_dies, a, b}) == "invented");
  CHECK(broken({c_comes, c_dies}) == "");
  CHECK(broken({c_comes, c_dies, by("w", acknowledged, "c")}) == "lost");
}

TEST_CASE("the checker of simulations wants all of a share group accepted, and nothing again behind that",
          "[simulation]") {
  const ClientPlan kafka{"", Protocol::kafka, false, "t"};
  ClientPlan member = kafka;
  member.member = true, member.group = "g", member.sharing = Sharing::share;
  const auto broken = [&](History history) {
    history.insert(history.begin(), {by("s", received, "b", 1), by("s", accepting, "b", 1), by("r", received, "a", 0)});
    return rules_broken(kafka, member, history, member);
  };
  const auto answer = [](const char* client, std::int64_t asked_ms, std::int64_t ms) {
    Event event = by(client, accepted, "a", 0);
    event.asked_ms = asked_ms, event.ms = ms;
    return event;
  };
  const Event accept = by("r", accepting, "a", 0), comes_again = by("s", received, "a", 0);

  CHECK(broken({accept}) == "");
  CHECK(broken({}) == "lost");
  CHECK(broken({accept, answer("r", 10, 20), comes_again}) == "");
  CHECK(broken({accept, answer("r", 10, 20), comes_again, answer("s", 20, 30)}) == "");
  CHECK(broken({accept, answer("r", 10, 20), comes_again, answer("s", 21, 30)}) == "doubled");
}

TEST_CASE("the checker of simulations lets only the newest generation commit, and each partition's owner",
          "[simulation]") {
  const ClientPlan kafka{"", Protocol::kafka, false, "t"};
  ClientPlan member = kafka;
  member.member = true, member.group = "g", member.sharing = Sharing::classic;
  const auto commit = [](const char* client, std::int32_t generation, std::int64_t asked_ms, std::int64_t ms) {
    Event event = by(client, committed, "", 2);
    event.generation = generation, event.asked_ms = asked_ms, event.ms = ms;
    return event;
  };
  const auto broken = [&](const Event& next) {
    return rules_broken(kafka, member, {by("r", received, "a"), by("r", received, "b"), commit("r", 2, 10, 20), next},
                        member);
  };

  CHECK(broken(commit("r", 2, 21, 30)) == "");
  CHECK(broken(commit("s", 3, 21, 30)) == "");
  CHECK(broken(commit("s", 1, 20, 30)) == "");
  CHECK(broken(commit("s", 1, 21, 30)) == "stale");
  CHECK(broken(commit("s", 2, 21, 30)) == "conflict");
}

TEST_CASE("the checker of simulations lets records in memory go, but not their offsets", "[simulation]") {
  const ClientPlan kafka{"", Protocol::kafka, false, "t"};
  const auto broken = [&](const History& history) { return rules_broken(kafka, kafka, history, {}, true); };
  const Event a5 = by("w", acknowledged, "a", 5), c = by("w", sent, "c"), c9 = by("w", acknowledged, "c", 9);
  const Event calm = by("w", rewound);

  CHECK(broken({a5, c, c9}) == "");
  CHECK(broken({by("r", received, "a", 2), a5, by("r", received, "a", 5), by("r", rewound)}) == "");
  CHECK(broken({a5, by("r", received, "b", 5)}) == "conflict");
  CHECK(broken({a5, c, by("w", acknowledged, "c", 4)}) == "reordered");
  CHECK(broken({calm, c, c9}) == "lost");
  CHECK(broken({calm, c, c9, by("r", received, "c", 9)}) == "");
  CHECK(broken({calm, c, c9, by("", leads)}) == "");
}

}  // namespace braid::simulation
