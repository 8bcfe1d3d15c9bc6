// Braid, Apache-2.0.
#include "apps/braid/protocols/socket.hpp"

#include <netdb.h>
#include <netinet/tcp.h>
#include <openssl/ssl.h>
#include <poll.h>
#include <unistd.h>

#include <cerrno>
#include <csignal>
#include <cstring>

namespace braid::cli {
namespace {

void limit_waiting(int socket, long seconds) {
  const ::timeval limit{seconds, 0};
  for (const int option : {SO_SNDTIMEO, SO_RCVTIMEO}) ::setsockopt(socket, SOL_SOCKET, option, &limit, sizeof limit);
}

}  // namespace

Endpoint find_endpoint(Call& call, const std::string& protocol) {
  Endpoint endpoint{call.place().address(), call.place().is_encrypted(), call.place()};
  if (const std::string given = call.text("address"); call.has("address")) {
    endpoint.is_encrypted = given.starts_with("tls://");
    const auto address = parse_host_port(endpoint.is_encrypted ? given.substr(6) : given);
    if (!address) fail_usage("--address: expected HOST:PORT or tls://HOST:PORT, not '" + given + "'");
    endpoint.address = *address;
    return endpoint;
  }
  const std::string listener = protocol + (endpoint.is_encrypted ? "_tls" : "");
  const std::int64_t port = number_of(call.ask("GET", "/api/v1/ports"), listener);
  if (port == 0) fail("that node has no port open for " + listener, exit_code::unhealthy);
  endpoint.address.port = static_cast<std::uint16_t>(port);
  return endpoint;
}

Socket::Descriptor::~Descriptor() {
  if (number >= 0) ::close(number);
}

Socket::Socket(const Endpoint& endpoint) : peer_(endpoint.text()) {
  std::signal(SIGPIPE, SIG_IGN);
  dial(endpoint.address);
  const int yes = 1;
  ::setsockopt(socket_.number, IPPROTO_TCP, TCP_NODELAY, &yes, sizeof yes);
  limit_waiting(socket_.number, patience_ms / 1000);
  if (endpoint.is_encrypted) shake_hands(endpoint);
}

void Socket::dial(const HostPort& address) {
  constexpr long connect_timeout_s = 5;
  ::addrinfo wanted{}, *found = nullptr;
  wanted.ai_socktype = SOCK_STREAM;
  if (::getaddrinfo(address.host.c_str(), std::to_string(address.port).c_str(), &wanted, &found) != 0)
    fail("the name '" + address.host + "' is not known", exit_code::unhealthy);
  const std::shared_ptr<::addrinfo> all(found, ::freeaddrinfo);
  int error = 0;
  for (; found; found = found->ai_next) {
    Descriptor tried{::socket(found->ai_family, SOCK_STREAM | SOCK_CLOEXEC, 0)};
    limit_waiting(tried.number, connect_timeout_s);
    if (::connect(tried.number, found->ai_addr, found->ai_addrlen) == 0) return std::swap(socket_.number, tried.number);
    error = errno == EINPROGRESS ? ETIMEDOUT : errno;
  }
  fail("no broker answers at " + peer_ + " (" + std::strerror(error) + ")", exit_code::unhealthy);
}

void Socket::shake_hands(const Endpoint& endpoint) {
  const Place& place = endpoint.place;
  const std::shared_ptr<SSL_CTX> context(::SSL_CTX_new(::TLS_client_method()), ::SSL_CTX_free);
  ::SSL_CTX_set_verify(context.get(), SSL_VERIFY_PEER, nullptr);
  // Else a read that meets only a session ticket would wait for more.
  SSL_CTX_clear_mode(context.get(), SSL_MODE_AUTO_RETRY);
  if (!(place.ca.empty() ? ::SSL_CTX_set_default_verify_paths(context.get())
                         : ::SSL_CTX_load_verify_file(context.get(), place.ca.c_str())))
    fail_usage("--ca: expected certificates in PEM form");
  if (!place.certificate.empty() &&
      !(::SSL_CTX_use_certificate_chain_file(context.get(), place.certificate.c_str()) &&
        ::SSL_CTX_use_PrivateKey_file(context.get(), place.key.c_str(), SSL_FILETYPE_PEM)))
    fail_usage("--certificate and --key: expected a certificate and its key in PEM form");
  tls_.reset(::SSL_new(context.get()), ::SSL_free);
  std::string host = endpoint.address.host;
  if (!is_ip_address(host))
    ::SSL_ctrl(tls_.get(), SSL_CTRL_SET_TLSEXT_HOSTNAME, TLSEXT_NAMETYPE_host_name, host.data());
  if (::SSL_set1_host(tls_.get(), host.c_str()) && ::SSL_set_fd(tls_.get(), socket_.number) &&
      ::SSL_connect(tls_.get()) == 1)
    return;
  if (const long verdict = ::SSL_get_verify_result(tls_.get()); verdict != X509_V_OK)
    fail("the certificate of " + peer_ + " is refused: " + ::X509_verify_cert_error_string(verdict));
  fail("no answer over TLS from " + peer_ + ": is it a TLS port?", exit_code::unhealthy);
}

void Socket::send(std::string_view bytes) {
  while (!bytes.empty()) {
    const std::size_t size = std::min<std::size_t>(bytes.size(), 1 << 20);
    const ssize_t sent = tls_ ? ::SSL_write(tls_.get(), bytes.data(), static_cast<int>(size))
                              : ::write(socket_.number, bytes.data(), size);
    if (sent <= 0) fail(peer_ + " takes nothing more; the broker's log says why", exit_code::unhealthy);
    bytes.remove_prefix(static_cast<std::size_t>(sent));
  }
}

bool Socket::receive_within(std::int64_t wait_ms) {
  buffer_.erase(0, std::exchange(taken_, 0));
  for (char part[1 << 16];;) {
    ::pollfd wanted{socket_.number, POLLIN, 0};
    if (!(tls_ && ::SSL_pending(tls_.get()) > 0) && ::poll(&wanted, 1, static_cast<int>(wait_ms)) <= 0) return false;
    const ssize_t got = tls_ ? ::SSL_read(tls_.get(), part, sizeof part) : ::read(socket_.number, part, sizeof part);
    if (got > 0) return buffer_.append(part, static_cast<std::size_t>(got)), true;
    if (!tls_ || ::SSL_get_error(tls_.get(), static_cast<int>(got)) != SSL_ERROR_WANT_READ)
      fail(peer_ + " has closed the connection: does it want a log-in? The broker's log says", exit_code::unhealthy);
  }
}

void Socket::receive_more() {
  if (!receive_within(patience_ms)) fail(peer_ + " does not answer", exit_code::unhealthy);
}

}  // namespace braid::cli
