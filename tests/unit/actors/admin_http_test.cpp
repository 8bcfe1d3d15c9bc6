// Braid, Apache-2.0.
//
// The admin port over a real socket: what it answers, what it refuses, and that nothing holds it for long.
#include <catch2/catch.hpp>
#include <memory>
#include <vector>

#include "support/admin_server.hpp"
#include "support/heap.hpp"
#include "support/raw_client.hpp"

using namespace braid;
using namespace std::string_literals;

namespace {

struct AdminClients : test::AdminServer {
  using AdminServer::AdminServer;

  /// Everything that comes back until the port closes the connection.
  std::string send(std::string_view bytes) const {
    test::RawClient client(port());
    REQUIRE(client.connected());
    client.send(bytes);
    auto answer = client.read_all();
    CHECK(client.closed);
    return answer;
  }
  std::string get(const std::string& path, const std::string& headers = "Host: 127.0.0.1\r\n") const {
    return send("GET " + path + " HTTP/1.1\r\nConnection: close\r\n" + headers + "\r\n");
  }
  std::string post(const std::string& body, const std::string& type = "application/json") const {
    return send("POST /api/v1/topics HTTP/1.1\r\nHost: localhost\r\nConnection: close\r\nContent-Type: " + type +
                "\r\nContent-Length: " + std::to_string(body.size()) + "\r\n\r\n" + body);
  }
};

bool has_status(const std::string& answer, int status) {
  return answer.starts_with("HTTP/1.1 " + std::to_string(status) + " ");
}

std::size_t count(const std::string& text, const std::string& part) {
  std::size_t found = 0;
  for (auto at = text.find(part); at != std::string::npos; at = text.find(part, at + 1)) ++found;
  return found;
}

}  // namespace

TEST_CASE("admin port: a topic is created, read and deleted over HTTP") {
  AdminClients port;
  const auto created = port.post(R"({"name":"sensors","partitions":2})");
  CHECK(has_status(created, 201));
  CHECK(created.find("Content-Type: application/json") != std::string::npos);
  CHECK(created.find(R"("name":"sensors")") != std::string::npos);
  CHECK(has_status(port.get("/api/v1/topics/sensors"), 200));
  CHECK(port.get("/api/v1/topics?limit=1&after=a").find("sensors") != std::string::npos);
  CHECK(has_status(port.get("/healthz"), 200));
  CHECK(port.get("/metrics").find("Content-Type: text/plain; version=0.0.4") != std::string::npos);
  CHECK(has_status(port.send("DELETE /api/v1/topics/sensors HTTP/1.1\r\nConnection: close\r\nHost: localhost\r\n\r\n"),
                   200));
  CHECK(has_status(port.get("/api/v1/topics/sensors"), 404));
  CHECK(has_status(port.send("PUT /healthz HTTP/1.1\r\nHost: localhost\r\nContent-Length: 3\r\n\r\nabc"), 405));
}

TEST_CASE("admin port: requests in one write are answered in their order, on one connection") {
  AdminClients port;
  port.api.topics["t"].name = "t";
  const auto answers = port.send(
      "GET /api/v1/topics/t HTTP/1.1\r\nHost: localhost\r\n\r\n"
      "HEAD /healthz HTTP/1.1\r\nHost: localhost\r\n\r\n"
      "GET /nothing HTTP/1.1\r\nHost: localhost\r\n\r\n"
      "POST /api/v1/topics HTTP/1.1\r\nHost: localhost\r\nContent-Type: application/json\r\nContent-Length: "
      "12\r\n\r\n{\"name\":\"u\"}"
      "GET /api/v1/topics/u HTTP/1.1\r\nHost: localhost\r\nConnection: close\r\n\r\n");
  CHECK(count(answers, "HTTP/1.1 ") == 5);
  CHECK(count(answers, "HTTP/1.1 200 OK") == 3);
  CHECK(count(answers, "Connection: close") == 1);
  CHECK(count(answers, "{\"status\"") == 0);  // HEAD has no body, and says how long it would be
  CHECK(answers.find("Content-Length: 16\r\n") != std::string::npos);
  CHECK(answers.find("404 Not Found") < answers.find("201 Created"));
}

TEST_CASE("admin port: nothing more is read, not even the client's end, while requests wait for their turn") {
  AdminClients port;
  std::string requests;
  for (int i = 0; i < 150; ++i) requests += "GET /healthz HTTP/1.1\r\n\r\n";
  test::RawClient client(port.port());
  client.send(requests);
  client.finish_sending();
  CHECK(count(client.read_all(), "HTTP/1.1 200 OK") == 150);
  CHECK(client.closed);
}

TEST_CASE("admin port: a chunked body is read as well, and announced ones are asked for") {
  AdminClients port;
  const auto head = "POST /api/v1/topics HTTP/1.1\r\nHost: localhost\r\nConnection: close\r\n"s;
  CHECK(has_status(port.send(head + "Content-Type: application/json; charset=utf-8\r\nTransfer-Encoding: "
                                    "chunked\r\n\r\n9\r\n{\"name\": \r\n4\r\n\"t\"}\r\n0\r\nX-Trailer: y\r\n\r\n"),
                   201));
  CHECK(port.api.topics.contains("t"));
  const auto asked = port.send(head +
                               "Content-Type: application/json\r\nExpect: 100-continue\r\nContent-Length: 12"
                               "\r\n\r\n{\"name\":\"v\"}");
  CHECK(asked.starts_with("HTTP/1.1 100 Continue\r\n\r\nHTTP/1.1 201 "));
  // Nobody asks for a body that is refused anyway.
  CHECK(has_status(port.send(head + "Content-Type: text/plain\r\nExpect: 100-continue\r\nContent-Length: 12\r\n\r\n"),
                   415));
}

TEST_CASE("admin port: a page of another origin cannot change anything") {
  AdminClients port;
  // What a browser sends without asking leave: form types, and under another name by DNS rebinding.
  CHECK(has_status(port.post(R"({"name":"t"})", "text/plain"), 415));
  CHECK(has_status(port.post(R"({"name":"t"})", "application/x-www-form-urlencoded"), 415));
  CHECK(has_status(port.get("/api/v1/topics", "Host: attacker.example:8080\r\n"), 421));
  CHECK(has_status(port.get("/api/v1/topics", "Host: [::1]:8080\r\n"), 200));
  CHECK(has_status(port.get("/api/v1/topics", "Host: localhost:8080\r\n"), 200));
  CHECK(port.api.topics.empty());
}

TEST_CASE("admin port: bodies without a length, compressed, too large or broken are refused") {
  AdminClients port;
  const auto head = "POST /api/v1/topics HTTP/1.1\r\nHost: localhost\r\nContent-Type: application/json\r\n"s;
  CHECK(has_status(port.send(head + "Connection: close\r\n\r\n"), 411));
  CHECK(has_status(port.send(head + "Content-Encoding: gzip\r\nContent-Length: 3\r\n\r\nabc"), 415));
  CHECK(has_status(port.post("{"), 400));
  CHECK(has_status(port.post(R"({"name":")" + std::string(100'000, 'x') + "\"}"), 400));
  CHECK(has_status(port.post(R"({"name":")" + std::string(300'000, 'x') + "\"}"), 413));
  CHECK(has_status(port.get("/" + std::string(3000, 'x')), 414));
  CHECK(has_status(port.get("/" + std::string(10'000, 'x')), 414));
  CHECK(port.api.topics.empty());
}

TEST_CASE("admin port: a connection that stays keeps nothing of a body that was refused") {
  AdminClients port;
  const std::string request =
      "POST /api/v1/topics?a=%zz HTTP/1.1\r\nContent-Type: application/json\r\nContent-Length: 250000\r\n\r\n" +
      std::string(250'000, ' ');
  const std::size_t before = test::heap_bytes_in_use();
  std::vector<std::unique_ptr<test::RawClient>> clients;
  for (int i = 0; i < 60; ++i) {
    clients.push_back(std::make_unique<test::RawClient>(port.port()));
    test::RawClient& client = *clients.back();
    client.send(request);
    std::string answer;
    while (answer.empty() && !client.closed) answer = client.read_all(1);
    REQUIRE(has_status(answer, 400));
    REQUIRE(!client.closed);
  }
  CHECK(test::heap_bytes_in_use() < before + 5'000'000);
}

TEST_CASE("admin port: headers or chunks without end are cut off") {
  AdminClients port;
  std::string headers = "GET / HTTP/1.1\r\n";
  while (headers.size() < 400'000) headers += "X-" + std::to_string(headers.size()) + ": y\r\n";
  CHECK(has_status(port.send(headers), 431));
  std::string chunks =
      "POST /api/v1/topics HTTP/1.1\r\nHost: localhost\r\nContent-Type: application/json\r\nTransfer-Encoding: "
      "chunked\r\n\r\n";
  while (chunks.size() < 400'000) chunks += "400\r\n" + std::string(0x400, 'x') + "\r\n";
  CHECK(has_status(port.send(chunks), 413));
  CHECK(has_status(port.get("/healthz"), 200));
}

TEST_CASE("admin port: half-open requests hold nobody up, and are told that their time is over") {
  AdminClients port([](AdminPort& limits) { limits.request_ms = 1500; });
  std::vector<std::unique_ptr<test::RawClient>> half_open;
  for (int i = 0; i < 200; ++i) {
    half_open.push_back(std::make_unique<test::RawClient>(port.port()));
    half_open.back()->send(i % 2 ? "GET /"
                                 : "POST /api/v1/topics HTTP/1.1\r\nHost: localhost\r\nContent-Type: "
                                   "application/json\r\nContent-Length: 9\r\n\r\n{");
  }
  CHECK(has_status(port.get("/healthz"), 200));
  for (const auto& client : half_open) {
    CHECK(has_status(client->read_all(), 408));
    CHECK(client->closed);
  }
}

TEST_CASE("admin port: a client of another protocol is closed") {
  AdminClients port;
  CHECK(port.send("\x10\x0e\0\x04MQTT\x05\x02\0\x3c\0\0\x01x"s).empty());
  CHECK(port.send("AMQP\0\0\x09\x01"s).empty());
  test::RawClient silent(port.port());
  silent.finish_sending();
  CHECK(silent.read_all().empty());
  CHECK(silent.closed);
  CHECK(has_status(port.get("/healthz"), 200));
}

TEST_CASE("admin port: any bytes get an answer or a closed connection") {
  AdminClients port([](AdminPort& limits) { limits.request_ms = 500; });
  for (const auto& bytes :
       {"\r\n\r\n"s, "GET\r\n\r\n"s, "GET / HTTP/9.9\r\n\r\n"s, "get / HTTP/1.1\r\n\r\n"s, "\0\0\0\0"s,
        "GET / HTTP/1.1\r\n: \r\n\r\n"s, "GET /%00%zz HTTP/1.1\r\nHost: 127.0.0.1\r\n\r\n"s, "GET http://x"s,
        "GET http://x HTTP/1.1\r\n\r\n"s, "OPTIONS * HTTP/1.1\r\n\r\n"s, "CONNECT a:1 HTTP/1.1\r\n\r\n"s,
        "POST /api/v1/topics HTTP/1.1\r\nContent-Type: application/json\r\nContent-Length: -5\r\n\r\n"s,
        "POST /api/v1/topics HTTP/1.1\r\nContent-Type: application/json\r\nContent-Length: "
        "99999999999999999999\r\n\r\n"s,
        "POST /api/v1/topics HTTP/1.1\r\nContent-Length: 3\r\nTransfer-Encoding: chunked\r\n\r\n"s,
        "GET / HTTP/1.1\r\nUpgrade: h2c\r\nConnection: Upgrade\r\n\r\n"s, std::string(1000, '\xff')}) {
    CAPTURE(bytes);
    test::RawClient client(port.port());
    client.send(bytes);
    client.finish_sending();
    client.read_all();
    CHECK(client.closed);
  }
  CHECK(has_status(port.get("/healthz"), 200));
}

TEST_CASE("admin port: long lists are written beside the loop, and come whole") {
  AdminClients port;
  for (int i = 0; i < 5000; ++i) {
    TopicInfo topic;
    topic.name = "topic-" + std::to_string(i);
    port.api.topics.emplace(topic.name, topic);
  }
  const auto answers = port.send(
      "GET /api/v1/topics?limit=10000 HTTP/1.1\r\nHost: localhost\r\n\r\n"
      "GET /healthz HTTP/1.1\r\nHost: localhost\r\nConnection: close\r\n\r\n");
  CHECK(count(answers, "\"name\":\"topic-") == 5000);
  CHECK(answers.ends_with("{\"status\":\"ok\"}\n"));
}

TEST_CASE("admin port: the end of the broker ends connections that wait for a request") {
  AdminClients port;
  test::RawClient client(port.port());
  client.send("GET /healthz HTTP/1.1\r\nHost: localhost\r\n\r\n");
  while (port.api.health_asked == 0) std::this_thread::yield();
  port.drain();
  CHECK(has_status(client.read_all(), 200));
  CHECK(client.closed);
}
