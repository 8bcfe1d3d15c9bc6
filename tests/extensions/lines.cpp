// Braid, Apache-2.0.
//
// A protocol of lines, "VERB NAME", with the calls that the STOMP example does not make. Each loop's instance also
// subscribes to `news/#` itself, and writes those messages to its clients.
#include <braid/extension.hpp>
#include <set>
#include <string>

using namespace braid::ext;

namespace {

void run_line(Connection& client, std::string_view line) {
  const std::string_view verb = line.substr(0, line.find(' '));
  const std::string name(line.substr(line.find(' ') + 1));
  const Done done = [&client](const Status& status) { client.write(status ? "ok\n" : status.text + "\n"); };
  if (verb == "login") client.log_in("", "", name, done);
  if (verb == "topic") client.create_topic(name, 1, done);
  if (verb == "queue") client.create_queue(name, {name + ".#"}, done);
  if (verb == "append") client.append({.topic = name, .key = "key", .value = "appended"}, done);
  if (verb != "read") return;
  client.read(name, 0, 0, [&client, done](const Status& status, std::span<const Record> records, std::int64_t) {
    status ? client.write(std::string(records.front().value) + "\n") : done(status);
  });
}

}  // namespace

BRAID_EXTENSION(lines, Definition& it) {
  it.on_each_loop([](Host& host) {
    auto& clients = host.keep<std::set<Connection*>>();
    host.subscribe("news/#", [&clients](const Record& record) {
      for (Connection* client : clients) client->write(std::string(record.value) + "\n");
    });
    host.on_connection([&clients](Connection& client) {
      clients.insert(&client);
      client.on_close([&clients, &client] { clients.erase(&client); });
      client.on_data([&client](std::string_view bytes) -> std::size_t {
        const std::size_t end = bytes.find('\n');
        if (end == std::string_view::npos) return 0;
        run_line(client, bytes.substr(0, end));
        return end + 1;
      });
    });
  });
}
