// Braid, Apache-2.0.
//
// An extension that does what the words in a message say, for tests/clients/python/extensions_test.py.
#include <braid/extension.hpp>
#include <chrono>
#include <mutex>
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
  if (says(message, "refuse")) return Verdict::refuse;
  if (says(message, "no will") && message.is_will()) return Verdict::refuse;
  if (says(message, "route")) message.set_topic("elsewhere");
  if (!says(message, "change")) return Verdict::pass;
  message.set_value(std::string(message.value()) + "d by " + std::string(message.client().protocol()));
  message.set_header("was", std::string(message.header("unit").value_or("none")));
  message.set_header("unit", std::nullopt);
  return Verdict::pass;
}

void add_hooks(Host& host, Notes& notes) {
  host.before_store([&host, &notes](Message& message) {
    if (says(message, "throw")) throw std::runtime_error("as it was told");
    if (says(message, "sleep")) std::this_thread::sleep_for(std::chrono::milliseconds(15));
    if (says(message, "never")) return message.postpone(), notes.add("never"), Verdict::later;
    if (!says(message, "later")) return obey(message);
    host.offload([] {}, [later = message.postpone()] { later->answer(obey(later->message())); });
    return Verdict::later;
  });
  host.before_delivery([](Message& message) {
    if (says(message, "trip")) throw std::runtime_error("as it was told");
    if (says(message, "withhold")) return Verdict::drop;
    if (!says(message, "show")) return Verdict::pass;
    message.set_value(std::string(message.value()) + "n to " + std::string(message.client().protocol()));
    message.set_header("shown", "yes");
    return Verdict::pass;
  });
  host.on_event([&notes](const Event& event) {
    constexpr const char* kinds[] = {"connected", "disconnected", "subscribed", "created", "deleted", "group"};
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
  if (it.flag("hooks", true, "Whether it has any."))
    it.on_each_loop([notes](Host& host) { add_hooks(host, *notes), add_parts(host); });
  it.gauge("patience", "As set.") = it.duration_ms("patience", 1000, 1, 5000, "Only to be read.");
  it.on_each_node([notes](Host& host) {
    host.log("runs on node " + std::to_string(host.node()));
    host.on_request([&host, notes](const Request& request, auto respond) { answer(host, *notes, request, respond); });
  });
  it.at_each_shard(2, [](Shard& shard) {
    shard.on_request([&shard](const Request& request, auto respond) {
      const auto tell = [&shard, respond](const Status&) {
        respond({.body = "node " + std::to_string(shard.node()) + " has " + shard.state().at("all")});
      };
      shard.commit(
          [body = request.body](Transaction& change) { change.put("all", change.get("all").value_or("") + body); },
          tell);
    });
  });
}
