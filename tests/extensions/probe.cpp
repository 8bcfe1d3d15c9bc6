// Braid, Apache-2.0.
//
// An extension that does what the words in a message say, for the tests that stand on probe_case.py.
#include <braid/extension.hpp>
#include <chrono>
#include <mutex>
#include <set>
#include <stdexcept>
#include <thread>

using namespace braid::ext;

namespace {

struct Notes {
  std::mutex mutex;
  std::string text;

  void add(std::string_view line) {
    const std::lock_guard lock(mutex);
    text.append(line) += '\n';
  }
  std::string all() {
    const std::lock_guard lock(mutex);
    return text;
  }
};

bool says(const Message& message, std::string_view word) {
  return message.value().find(word) != std::string_view::npos;
}

Verdict obey(Message& message) {
  if (says(message, "drop")) return Verdict::drop;
  if (says(message, "explain")) message.set_reason("that is why");
  if (says(message, "refuse") || message.topic() == "guarded") return Verdict::refuse;
  if (says(message, "tell")) {
    std::string facts = "qos " + std::to_string(message.qos()) + (message.is_retained() ? " retained" : "") + " in " +
                        message.stored_in();
    for (const std::string& queue : message.queues()) facts += " and " + queue;
    message.set_value(facts + " at " + std::to_string(message.time_ms()));
  }
  if (says(message, "no will") && message.is_will()) return Verdict::refuse;
  if (says(message, "route")) message.set_topic("elsewhere");
  if (!says(message, "change")) return Verdict::pass;
  message.set_value(std::string(message.value()) + "d by " + std::string(message.client().protocol()));
  message.set_header("was", std::string(message.header("unit").value_or("none")));
  message.set_header("unit", std::nullopt);
  return Verdict::pass;
}

Verdict obey_for_reader(Message& message) {
  if (says(message, "withhold")) return Verdict::drop;
  if (!says(message, "show")) return Verdict::pass;
  message.set_value(std::string(message.value()) + "n to " + std::string(message.client().protocol()));
  message.set_header("shown", "yes");
  return Verdict::pass;
}

/// Of one loop.
struct Hooks {
  Host& host;
  Notes& notes;
  Metric &most_in_a_turn, &most_held;
  std::vector<Done> pending = {};
  std::vector<std::shared_ptr<Postponed>> pondered = {};
  bool has_decided = false;
  std::set<std::string> seen = {};
  std::int64_t in_this_turn = 0, held = 0;

  bool is_first(const Message& message, std::string_view word) {
    return says(message, word) && seen.emplace(message.value()).second;
  }

  void burn() {
    if (in_this_turn++ == 0) host.after(0, [this] { in_this_turn = 0; });
    most_in_a_turn = std::max(most_in_a_turn.load(), in_this_turn);
    for (const std::int64_t until_us = host.now_us() + 1000; host.now_us() < until_us;) continue;
  }

  void hold(Message& message) {
    if (says(message, "pend")) pending.push_back(message.hold());
    if (says(message, "go on"))
      for (const Done& each : std::exchange(pending, {})) each({});
    if (is_first(message, "mislay")) return void(message.hold());
    if (says(message, "spoil") || is_first(message, "stumble"))
      host.after(30, [done = message.hold()] { done({Status::Code::unavailable, "spoilt"}); });
    else if (says(message, "copy"))
      host.append({.topic = "copies", .value = std::string(message.value())}, message.hold());
    if (!says(message, "linger")) return;
    most_held = std::max(most_held.load(), ++held);
    host.after(50, [this, done = message.hold()] { --held, done({}); });
  }

  Verdict before_store(Message& message) {
    if (says(message, "throw")) throw std::runtime_error("as it was told");
    if (says(message, "sleep")) std::this_thread::sleep_for(std::chrono::milliseconds(25));
    if (says(message, "burn")) burn();
    if (says(message, "unhook")) host.before_store(nullptr), host.before_delivery(nullptr);
    if (says(message, "never")) return message.postpone(), notes.add("never"), Verdict::later;
    if (is_first(message, "put off")) return message.hold()({Status::Code::unavailable, "not now"}), Verdict::drop;
    hold(message);
    if (!says(message, "later")) return obey(message);
    host.offload([] {}, [later = message.postpone()] { later->answer(obey(later->message())); });
    return Verdict::later;
  }

  Verdict before_delivery(Message& message) {
    if (says(message, "trip")) throw std::runtime_error("as it was told");
    if (says(message, "singe")) burn();
    if (says(message, "the last")) host.before_delivery(nullptr);
    if (says(message, "ponder") && !has_decided)
      return pondered.push_back(message.postpone()), notes.add("ponder"), Verdict::later;
    if (says(message, "stuck")) return message.postpone(), notes.add("stuck"), Verdict::later;
    if (!says(message, "slowly")) return obey_for_reader(message);
    host.after(says(message, "very slowly") ? 100 : 2,
               [later = message.postpone()] { later->answer(obey_for_reader(later->message())); });
    return Verdict::later;
  }

  void decide() {
    has_decided = true;
    for (const auto& each : std::exchange(pondered, {})) each->answer(obey_for_reader(each->message()));
  }

  void add() {
    host.before_store([this](Message& message) { return before_store(message); });
    host.before_delivery([this](Message& message) { return before_delivery(message); });
  }
};

void listen(Host& host, Notes& notes) {
  host.on_event([&notes](const Event& event) {
    constexpr const char* kinds[] = {"connected", "disconnected", "subscribed",  "created",
                                     "deleted",   "group",        "unsubscribed"};
    std::string line = kinds[static_cast<int>(event.kind)];
    for (const auto word : {event.client ? event.client->protocol() : "", event.client ? event.client->user() : "",
                            event.name, event.state})
      if (!word.empty()) (line += ' ') += word;
    notes.add(line);
  });
}

void add_parts(Host& host) {
  host.authenticate([&host](const Credentials& said, Host::Vouch answer) {
    host.after(1, [=] {
      answer(said.password == "key of " + said.user ? std::optional(Identity{{"device"}}) : std::nullopt);
    });
  });
  host.choose_member([](const Choice& choice) {
    return choice.filter.starts_with("$share/sized/") ? std::optional(choice.value.size()) : std::nullopt;
  });
}

/// POST /VERB/NAME
void answer(Host& host, Notes& notes, const Request& request, std::function<void(Response)> respond) {
  if (request.method == "GET") return respond({.body = notes.all()});
  const std::size_t slash = request.path.find('/', 1);
  const std::string verb = request.path.substr(1, slash - 1), name = request.path.substr(slash + 1);
  const Done done = [respond](const Status& status) {
    respond({200 + static_cast<int>(status.code) * 100, status.text});
  };
  if (verb == "topic") host.create_topic(name, 1, done);
  if (verb == "queue") host.create_queue(name, {name + ".#"}, done);
  if (verb == "publish") host.publish({.topic = name, .value = request.body}, done);
  if (verb == "append") host.append({.topic = name, .key = "k", .value = request.body}, done);
  if (verb == "subscribe")
    host.subscribe(
        name, [&notes](const Record& record) { notes.add(record.value); }, done);
  if (verb != "read") return;
  host.read(name, 0, std::stoll(request.query.at("from")),
            [=](const Status& status, std::span<const Record> records, std::int64_t) {
              status
                  ? respond({.body = std::to_string(records.front().offset) + ' ' + std::string(records.front().value)})
                  : done(status);
            });
}

}  // namespace

BRAID_EXTENSION(probe, Definition& it) {
  const auto notes = std::make_shared<Notes>();
  Metric &in_a_turn = it.gauge("most_in_a_turn", "Calls that burn."),
         &held = it.gauge("most_held", "Of those that linger.");
  if (it.flag("hooks", true, "Whether it has any."))
    it.on_each_loop([notes, &in_a_turn, &held](Host& host) {
      Hooks& hooks = host.keep<Hooks>(Hooks{host, *notes, in_a_turn, held});
      hooks.add();
      host.on_event([&hooks](const Event& event) {
        if (event.kind == Event::Kind::subscribed && event.name == "hook/again") hooks.add();
        if (event.name == "hook/decide") hooks.decide();
      });
      listen(host, *notes), add_parts(host);
    });
  if (it.flag("patient", false, "Whether it goes on when it is slow, and withholds what it has not answered for."))
    it.go_on_when_slow(), it.fail_closed();
  it.gauge("patience", "As set.") = it.duration_ms("patience", 1000, 1, 5000, "Only to be read.");
  it.on_each_node([notes](Host& host) {
    host.log("runs on node " + std::to_string(host.node()));
    host.on_request([&host, notes](const Request& request, auto respond) { answer(host, *notes, request, respond); });
  });
  it.at_each_shard(2, [](Shard& shard) {
    shard.on_request([&shard, &own = shard.keep<Notes>()](const Request& request, auto respond) {
      if (request.path.size() > 1) return answer(shard, own, request, respond);
      const auto tell = [&shard, respond](const Status&) {
        respond({.body = "node " + std::to_string(shard.node()) + " has " + shard.state().at("all")});
      };
      shard.commit(
          [body = request.body](Transaction& change) { change.put("all", change.get("all").value_or("") + body); },
          tell);
    });
  });
}
