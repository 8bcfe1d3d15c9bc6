// Braid, Apache-2.0.
//
// Actors that do what the records of the topic `in` say, and report to `out`. cast.lua has the same in Lua.
#include <braid/actor.hpp>
#include <sstream>

using namespace braid::ext;

namespace {

struct Deposit {
  std::int64_t amount = 0;
};
struct Balance {
  using Reply = std::int64_t;
};
struct Break {
  using Reply = std::int64_t;
};
struct Ring {
  std::string word;
};
struct Books {
  std::int64_t balance = 0;
  Ticket alarm;
};

struct Account
    : Actor<Books, Record, Deposit, Balance, Break, Ring, Answer<Balance>, Answer<Break>, Answer<DescribeQueue>> {
  void say(const std::string& text) {
    append({.topic = "out", .key = "all", .value = std::string(key()) + ' ' + text});
  }

  void on(const Record& record) {
    std::istringstream words{std::string(record.value)};
    std::string verb, first, second;
    words >> verb >> first >> second;
    if (verb == "add") {
      ++state.balance;
      say("adds");
      state.balance += std::stoll(first) - 1;
    }
    if (verb == "show") say("has " + std::to_string(state.balance));
    if (verb == "give")
      for (int left = std::stoi(second); left > 0; --left) send<Account>(first, Deposit{1});
    if (verb == "ask") ask<Account>(first, Balance{}, 10'000);
    if (verb == "break") ask<Account>(first, Break{}, std::stoll(second));
    if (verb == "ring") state.alarm = after(std::stoll(first), Ring{second});
    if (verb == "cancel") cancel(state.alarm);
    if (verb == "forget") forget();
    if (verb == "publish") publish({.topic = first, .value = second, .retain = true});
    if (verb == "append") append({.topic = first, .value = second});
    if (verb == "queue") ask(DescribeQueue{first}, 10'000);
  }
  void on(const Deposit& deposit) { state.balance += deposit.amount; }
  std::int64_t on(const Balance&) const { return state.balance; }
  std::int64_t on(const Break&) const { throw std::runtime_error("as it was told"); }
  void on(const Ring& ring) { say("rings " + ring.word); }
  void on(const Answer<Balance>& answer) { say("hears " + std::to_string(answer.value)); }
  void on(const Answer<Break>& answer) { say("hears " + answer.status.text); }
  void on(const Answer<DescribeQueue>& answer) {
    say("hears " + (answer.status ? std::to_string(answer.value.ready) : "nothing"));
  }
};

/// POST /VERB/KEY
void answer_request(Host& host, const Request& request, const std::function<void(Response)>& respond) {
  const std::string_view verb = level_of(request.path, 1), key = level_of(request.path, 2);
  const auto tell = [respond](const auto& answer) {
    respond({.body = answer.status ? std::to_string(answer.value) : answer.status.text});
  };
  if (verb == "balance") ask<Account>(host, key, Balance{}, 10'000, tell);
  if (verb == "break") ask<Account>(host, key, Break{}, std::stoll(request.body), tell);
  if (verb == "deposit")
    send<Account>(host, key, Deposit{std::stoll(request.body)}, 10'000,
                  [respond](const Status& status) { respond({.body = status.text}); });
}

}  // namespace

BRAID_EXTENSION(cast, Definition& it) {
  add_actor<Account>(it).feed_from_topic("in").create_topic("out", 1);
  it.on_each_loop([](Host& host) {
    host.on_request([&host](const Request& request, const auto& respond) { answer_request(host, request, respond); });
  });
}
