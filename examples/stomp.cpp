// Braid, Apache-2.0.
//
// A protocol: the core frames of STOMP 1.2. A destination is an MQTT name or filter, behind "/topic/" or bare, so its
// clients meet those of all other protocols. No heart-beats, acknowledgements or transactions.
//
//   braid serve --extension stomp.so --set 'listeners.more=[{name: stomp, protocol: extension, port: 61613}]'
#include <braid/extension.hpp>
#include <charconv>

using namespace braid::ext;

namespace {

using Headers = std::map<std::string, std::string>;
constexpr std::string_view kPlain = "\r\n:\\", kEscaped = "rnc\\";

std::string escaped(std::string_view text) {
  std::string result;
  for (const char c : text)
    result += kPlain.find(c) == text.npos ? std::string{c} : std::string{'\\', kEscaped[kPlain.find(c)]};
  return result;
}

std::string unescaped(std::string_view text) {
  std::string result;
  for (std::size_t i = 0; i < text.size(); ++i)
    result += text[i] == '\\' && i + 1 < text.size() && kEscaped.find(text[i + 1]) != text.npos
                  ? kPlain[kEscaped.find(text[++i])]
                  : text[i];
  return result;
}

struct Session {
  Connection& connection;
  std::map<std::string, std::uint64_t> subscriptions = {};
  std::size_t unanswered = 0, delivered = 0;
  std::optional<std::string> goodbye = {};

  /// One frame, if it is whole.
  std::size_t take(std::string_view bytes) {
    if (bytes.front() == '\n' || bytes.front() == '\r') return 1;
    if (goodbye) return bytes.size();
    std::string command;
    Headers headers;
    std::size_t at = 0;
    for (std::size_t lines = 0;; ++lines) {
      const std::size_t end = bytes.substr(0, 16 << 10).find('\n', at);
      if (end == bytes.npos) return bytes.size() < 16 << 10 ? 0 : fail("the headers are too long");
      std::string_view line = bytes.substr(at, end - at);
      at = end + 1;
      if (line.ends_with('\r')) line.remove_suffix(1);
      if (line.empty()) break;
      const std::size_t colon = line.find(':');
      const auto value = line.substr(colon + 1);
      if (lines == 0) command = line;
      if (lines != 0)
        headers.emplace(unescaped(line.substr(0, colon)), command == "CONNECT" ? std::string(value) : unescaped(value));
    }
    std::size_t size = bytes.substr(at).find('\0');
    const std::string said = headers["content-length"];
    std::from_chars(said.data(), said.data() + said.size(), size);
    if (size >= bytes.size() - at) return 0;
    if (bytes[at + size] != '\0') return fail("the body is longer than content-length");
    handle(command, headers, bytes.substr(at, size));
    return at + size + 1;
  }

  void handle(const std::string& command, Headers& headers, std::string_view body) {
    const std::string prefix = headers["destination"].starts_with("/topic/") ? "/topic/" : "";
    const std::string name = headers["destination"].substr(prefix.size());
    ++unanswered;
    const Done done = std::bind_front(&Session::answer, this, headers["receipt"]);
    if (command == "CONNECT" || command == "STOMP") {
      if (headers["accept-version"].find("1.2") == std::string::npos) return void(fail("only 1.2 is spoken here"));
      connection.log_in(headers["login"], headers["passcode"], "", [this, done](const Status& status) {
        if (status) send("CONNECTED", {{"version", "1.2"}, {"heart-beat", "0,0"}});
        done(status);
      });
    } else if (command == "SEND" && !headers.contains("transaction")) {
      for (const char* own : {"destination", "receipt", "content-length"}) headers.erase(own);
      connection.publish({.topic = name, .value = std::string(body), .headers = {headers.begin(), headers.end()}},
                         done);
    } else if (command == "SUBSCRIBE" && !headers["ack"].starts_with("client") && headers["id"].size() < 256 &&
               !subscriptions.contains(headers["id"])) {
      const auto each = [this, id = headers["id"], prefix](const Record& record) { deliver(id, prefix, record); };
      subscriptions[headers["id"]] = connection.subscribe(name, each, done);
    } else if (command == "UNSUBSCRIBE" && subscriptions.contains(headers["id"])) {
      connection.cancel(subscriptions.extract(headers["id"]).mapped());
      done({});
    } else if (command == "DISCONNECT") {
      goodbye = headers["receipt"];  // which is for all before it
      answer("", {});
    } else {
      fail("that is not served");
    }
  }

  void answer(const std::string& receipt, const Status& status) {
    if (!status) return void(fail(status.text));
    if (!receipt.empty()) send("RECEIPT", {{"receipt-id", receipt}});
    if (--unanswered != 0 || !goodbye) return;
    if (!goodbye->empty()) send("RECEIPT", {{"receipt-id", *goodbye}});
    connection.close();
  }

  void deliver(const std::string& id, const std::string& prefix, const Record& record) {
    Headers headers{{"subscription", id},
                    {"message-id", std::to_string(++delivered)},
                    {"destination", prefix + std::string(record.topic)},
                    {"content-length", std::to_string(record.value.size())}};
    for (const Header& each : record.headers) headers.emplace(each.name, each.value);
    send("MESSAGE", headers, record.value);
  }

  void send(std::string frame, const Headers& headers, std::string_view body = {}) {
    for (const auto& [name, value] : headers) frame += '\n' + escaped(name) + ':' + escaped(value);
    connection.write(frame.append("\n\n").append(body) + '\0');
  }

  std::size_t fail(const std::string& why) {
    send("ERROR", {{"message", why}});
    connection.close();
    return 0;
  }
};

}  // namespace

BRAID_EXTENSION(stomp, Definition& it) {
  it.describe("The core frames of STOMP 1.2");
  it.go_on_when_slow();  // it only copies, and clients choose how much
  it.on_each_loop([](Host& host) {
    host.on_connection([](Connection& connection) {
      connection.on_data([&session = connection.keep<Session>(Session{connection})](std::string_view bytes) {
        return session.take(bytes);
      });
    });
  });
}
