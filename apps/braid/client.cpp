// Braid, Apache-2.0.
//
// The one source of the client side that includes cpp-httplib.
#include "apps/braid/client.hpp"

#include <httplib.h>

#include <chrono>
#include <thread>
#include <utility>

#include <csignal>

#include "apps/braid/call.hpp"

namespace braid::cli {
namespace {

constexpr int connect_timeout_s = 5;

AdminClient::Answer accepted(AdminClient::Answer answer) {
  if (answer.status < 200 || answer.status > 299) fail_refused(answer);
  return answer;
}

std::unique_ptr<httplib::ClientImpl> https_client(const HostPort& address, const Place& place) {
  auto client = std::make_unique<httplib::SSLClient>(address.host, address.port, place.certificate, place.key);
  if (!client->is_valid()) fail_usage("--certificate and --key: expected a certificate and its key in PEM form");
  client->enable_server_certificate_verification(true);
  if (!place.ca.empty()) client->set_ca_cert_path(place.ca);
  return client;
}

}  // namespace

void fail_refused(const AdminClient::Answer& answer) {
  const Json said = parse_json(answer.body).value_or({});
  // As RabbitMQ's management API says it.
  if (said.find("reason") && answer.status == 404)
    fail("the resource or its virtual host does not exist", exit_code::not_found);
  const Json& error = member_of(said, "error");
  std::string message = said.find("detail") ? said.text("detail") : said.text("reason") + error.text("message");
  for (const Json& problem : said.items("problems")) message += (message.empty() ? "" : "; ") + text_of(problem);
  if (message.empty()) message = "the broker answered with status " + std::to_string(answer.status);
  if (answer.status == 401) message += "; set BRAID_USER and BRAID_PASSWORD, or BRAID_TOKEN";
  // A path that does not exist is not a topic that does not exist: then this is no broker, or another version.
  const std::string code = said.find("code") ? said.text("code") : error.text("code");
  if (answer.status == 404 && code.starts_with("unknown_")) fail(message, exit_code::not_found);
  fail(message, answer.status == 503 ? exit_code::unhealthy : exit_code::error);
}

HostPort Place::address() const {
  const std::string_view scheme = is_encrypted() ? "https://" : "http://";
  const auto parsed = parse_host_port(broker.starts_with(scheme) ? broker.substr(scheme.size()) : broker);
  if (!parsed) fail_usage("--broker: expected host:port, such as 127.0.0.1:8080, not '" + broker + "'");
  return *parsed;
}

AdminClient::AdminClient(const Place& place) : is_encrypted_(place.is_encrypted()) {
  if (!is_encrypted_ && !(place.ca.empty() && place.certificate.empty()))
    fail_usage("--ca and --certificate need --broker https://HOST:PORT");
  const HostPort address = place.address();
  address_ = address.text();
  // A broker that refuses our certificate has closed while OpenSSL still writes.
  std::signal(SIGPIPE, SIG_IGN);
  http_ =
      is_encrypted_ ? https_client(address, place) : std::make_unique<httplib::ClientImpl>(address.host, address.port);
  http_->set_connection_timeout(connect_timeout_s);
  http_->set_read_timeout(place.answer_timeout_s);
  http_->set_keep_alive(true);
  http_->set_tcp_nodelay(true);
  if (!place.token.empty())
    http_->set_bearer_token_auth(place.token);
  else if (!place.user.empty())
    http_->set_basic_auth(place.user, place.password);
}

AdminClient::~AdminClient() = default;

void AdminClient::fail_without_answer(int library_error) const {
  const auto error = static_cast<httplib::Error>(library_error);
  if (error == httplib::Error::SSLLoadingCerts) fail_usage("--ca: expected certificates in PEM form");
  if (error == httplib::Error::SSLServerVerification)
    fail("the certificate of " + address_ +
         " does not match that host, has expired, or is signed by an unknown CA; name the CA with --ca");
  if (is_encrypted_ && error != httplib::Error::Connection)
    fail("no answer over TLS from " + address_ +
             ": check that it is a TLS port, and whether it requires --certificate. The broker's log has the reason",
         exit_code::unhealthy);
  fail("no broker answers at " + address_ + " (" + httplib::to_string(error) +
           "); start one with `braid serve`, or select another with --broker",
       exit_code::unhealthy);
}

AdminClient::Answer AdminClient::exchange(const std::string& method, const std::string& path, const Json& body,
                                          const std::string& tag) {
  httplib::Request request;
  request.method = method;
  request.path = path;
  if (tag == kNothingThere)
    request.set_header("If-None-Match", "*");
  else if (!tag.empty())
    request.set_header("If-Match", tag);
  if (method == "POST" || method == "PUT" || method == "PATCH") {
    request.body = body.get<std::nullptr_t>() ? "{}" : to_json(body);
    request.set_header("Content-Type", "application/json");
  }
  const auto until = std::chrono::steady_clock::now() + std::chrono::seconds(5);
  auto result = http_->send(request);
  // A node that is told to give up the shards starts anew, and may do so before its answer is out. PUT may be repeated.
  if (method == "PUT" && (result ? result->status == 504 : result.error() == httplib::Error::Read))
    while (std::chrono::steady_clock::now() < until) {
      std::this_thread::sleep_for(std::chrono::milliseconds(100));
      result = http_->send(request);
      if (result && result->status != 503) break;
    }
  if (method != "GET" && result.error() == httplib::Error::Read && !is_encrypted_)
    fail("the request was interrupted: " + address_ +
             " did not answer; the request may or may not have been carried out",
         exit_code::unhealthy);
  if (!result) fail_without_answer(static_cast<int>(result.error()));
  if (result->status < 300) note_unanswered(result->get_header_value("Braid-Unanswered-Nodes"));
  return {result->status, std::move(result->body), result->get_header_value("ETag")};
}

void AdminClient::note_unanswered(const std::string& nodes) {
  if (!nodes.empty() && std::exchange(unanswered_, nodes) != nodes && on_unanswered) on_unanswered(nodes);
}

AdminClient::Answer AdminClient::send(const std::string& method, const std::string& path, const Json& body,
                                      const std::string& content_type) {
  httplib::Request request;
  request.method = method;
  request.path = path;
  if (body != Json()) {
    request.body = to_json(body);
    request.set_header("Content-Type", content_type);
  }
  auto result = http_->send(request);
  if (!result)
    fail("no answer from " + address_ + " (" + httplib::to_string(result.error()) + ")", exit_code::unhealthy);
  return {result->status, std::move(result->body)};
}

std::string AdminClient::fetch(const std::string& path) {
  return accepted(exchange("GET", path)).body;
}

Json AdminClient::ask(const std::string& method, const std::string& path, const Json& body) {
  const Answer answer = accepted(exchange(method, path, body));
  if (answer.body.empty() && answer.status != 200) return Json::Object{};
  auto json = parse_json(answer.body);
  if (!json) fail("the server at " + address_ + " is not a Braid broker");
  return std::move(*json);
}

Json::Array AdminClient::ask_all(const std::string& path, std::string_view list) {
  Json::Array items;
  for (std::string after;;) {
    const Json page = ask("GET", with_query(with_query(path, "limit", "1000"), "after", after));
    for (const Json& item : page.items(list)) items.push_back(item);
    if (page.text("next").empty()) return items;
    if (page.text("next") == after) fail("the broker's list does not end");
    after = page.text("next");
  }
}

void AdminClient::follow(const std::string& path,
                         const std::function<bool(std::string_view event, const Json& data)>& take) {
  Answer answer;
  std::string event;
  bool wants_more = true;
  httplib::Request request;
  request.method = "GET";
  request.path = path;
  request.set_header("Accept", "text/event-stream");
  request.response_handler = [&](const httplib::Response& head) {
    answer.status = head.status;
    if (head.status == 200) note_unanswered(head.get_header_value("Braid-Unanswered-Nodes"));
    return true;
  };
  request.content_receiver = [&](const char* data, std::size_t size, std::uint64_t, std::uint64_t) {
    std::string& text = answer.body.append(data, size);
    std::size_t from = 0;
    for (std::size_t end; answer.status == 200 && wants_more && (end = text.find('\n', from)) != std::string::npos;) {
      const std::string_view line = std::string_view(text).substr(from, end - from);
      from = end + 1;
      if (line.empty()) event.clear();
      if (line.starts_with("event: ")) event = line.substr(7);
      if (line.starts_with("data: ")) wants_more = take(event, parse_json(line.substr(6)).value_or({}));
    }
    text.erase(0, from);
    return wants_more;
  };
  const auto result = http_->send(request);
  if (!wants_more) return;
  if (answer.status == 0) fail_without_answer(static_cast<int>(result.error()));
  accepted(std::move(answer));
  fail("the broker has ended the stream", exit_code::unhealthy);
}

std::string escape_path(const std::string& name) {
  constexpr std::string_view digits = "0123456789ABCDEF";
  std::string escaped;
  for (const char c : name) {
    const auto byte = static_cast<unsigned char>(c);
    if ((c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || (c >= '0' && c <= '9') || c == '.' || c == '_' ||
        c == '-') {
      escaped += c;
    } else {
      escaped += '%';
      escaped += digits[byte >> 4];
      escaped += digits[byte & 15];
    }
  }
  return escaped;
}

std::string with_query(const std::string& path, std::string_view name, const std::string& value) {
  if (value.empty()) return path;
  return path + (path.find('?') == std::string::npos ? '?' : '&') + std::string(name) + '=' + escape_path(value);
}

}  // namespace braid::cli
