// Braid, Apache-2.0.
//
// The one source of the client side that includes cpp-httplib.
#include "apps/braid/client.hpp"

#include <httplib.h>

#include <csignal>

#include "apps/braid/exit_codes.hpp"
#include "config/address.hpp"

namespace braid {
namespace {

constexpr int connect_timeout_s = 5;
constexpr int answer_timeout_s = 60;  // deleting or listing very many takes the broker a while

/// What the broker says about a request that it refused.
ClientError refused(int status, const std::string& body) {
  std::string code, message;
  if (const auto json = parse_json(body)) {
    const auto* reason = json->find("reason");
    if (reason && reason->get<std::string>()) {  // as RabbitMQ's management API says it
      message = *reason->get<std::string>();
      if (status == 404) return {exit_code::not_found, "there is no such virtual host or policy"};
    } else if (const auto* error = json->find("error")) {
      const auto* code_text = error->find("code");
      const auto* message_text = error->find("message");
      if (code_text && code_text->get<std::string>()) code = *code_text->get<std::string>();
      if (message_text && message_text->get<std::string>()) message = *message_text->get<std::string>();
    } else if (const auto* problems = json->find("problems"); problems && problems->get<Json::Array>()) {
      for (const auto& problem : *problems->get<Json::Array>())
        if (const auto* text = problem.get<std::string>()) message += (message.empty() ? "" : "; ") + *text;
    }
  }
  if (message.empty()) message = "the broker answered with status " + std::to_string(status);
  if (status == 401) message += "; set BRAID_USER and BRAID_PASSWORD, or BRAID_TOKEN";
  // A path that does not exist is not a topic that does not exist: then this is no broker, or another version.
  const bool not_found = code == "unknown_topic" || code == "unknown_partition" || code == "unknown_user" ||
                         code == "unknown_rule" || code == "unknown_node";
  return {not_found       ? exit_code::not_found
          : status == 503 ? exit_code::unhealthy
                          : exit_code::error,
          std::move(message)};
}

std::unique_ptr<httplib::ClientImpl> https_client(const std::string& host, int port, const ClientTlsFiles& files) {
  // A broker that refuses our certificate has closed while OpenSSL still writes.
  std::signal(SIGPIPE, SIG_IGN);
  auto client = std::make_unique<httplib::SSLClient>(host, port, files.certificate, files.key);
  client->enable_server_certificate_verification(true);
  if (!files.ca.empty()) client->set_ca_cert_path(files.ca);
  return client;
}

/// Somebody listens there, and no answer came.
ClientError tls_failed(const std::string& place, httplib::Error error) {
  if (error == httplib::Error::SSLLoadingCerts) return {exit_code::usage, "--ca: expected certificates in PEM form"};
  if (error == httplib::Error::SSLServerVerification)
    return {exit_code::error,
            "the certificate of " + place +
                " is not for that host, has run out, or is signed by an unknown authority; --ca names one"};
  return {exit_code::unhealthy, "no answer over TLS from " + place +
                                    ": is it a TLS port, and does it ask for a --certificate? The broker's log says"};
}

}  // namespace

Result<AdminClient, ClientError> AdminClient::to(const std::string& broker, const ClientTlsFiles& tls) {
  const bool encrypted = broker.starts_with("https://");
  if (!encrypted && !(tls.ca.empty() && tls.certificate.empty()))
    return Unexpected{ClientError{exit_code::usage, "--ca and --certificate need --broker https://HOST:PORT"}};
  const std::string_view scheme = encrypted ? "https://" : "http://";
  const auto place = broker.starts_with(scheme) ? broker.substr(scheme.size()) : broker;
  const auto address = parse_host_port(place);
  if (!address)
    return Unexpected{
        ClientError{exit_code::usage, "--broker: expected host:port, such as 127.0.0.1:8080, not '" + broker + "'"}};
  return AdminClient(address->host, address->port, encrypted ? std::optional(tls) : std::nullopt);
}

Result<Json, ClientError> AdminClient::request(const std::string& method, const std::string& path,
                                               const std::string& body) const {
  const auto client = tls_ ? https_client(host_, port_, *tls_) : std::make_unique<httplib::ClientImpl>(host_, port_);
  if (!client->is_valid())
    return Unexpected{
        ClientError{exit_code::usage, "--certificate and --key: expected a certificate and its key in PEM form"}};
  client->set_connection_timeout(connect_timeout_s);
  client->set_read_timeout(answer_timeout_s);
  const char *user = std::getenv("BRAID_USER"), *password = std::getenv("BRAID_PASSWORD");
  if (const char* token = std::getenv("BRAID_TOKEN"); token && *token)
    client->set_bearer_token_auth(token);
  else if (user && *user)
    client->set_basic_auth(user, password ? password : "");
  httplib::Request request;
  request.method = method;
  request.path = path;
  if (method == "POST" || method == "PUT" || method == "PATCH") {
    request.body = body;
    request.set_header("Content-Type", "application/json");
  }
  const auto place = host_ + ":" + std::to_string(port_);
  const auto result = client->send(request);
  if (!result && tls_ && result.error() != httplib::Error::Connection)
    return Unexpected{tls_failed(place, result.error())};
  if (!result)
    return Unexpected{ClientError{exit_code::unhealthy, "no broker answers at " + place + " (" +
                                                            httplib::to_string(result.error()) +
                                                            "); `braid serve` starts one, --broker names another"}};
  if (result->status < 200 || result->status > 299) return Unexpected{refused(result->status, result->body)};
  if (result->body.empty() && (result->status == 201 || result->status == 204)) return Json(Json::Object{});
  auto json = parse_json(result->body);
  if (!json) return Unexpected{ClientError{exit_code::error, "what answers at " + place + " is no Braid broker"}};
  return std::move(*json);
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

}  // namespace braid
