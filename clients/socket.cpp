// Braid, Apache-2.0.
#include "clients/socket.hpp"

#include <netdb.h>
#include <netinet/tcp.h>
#include <openssl/err.h>
#include <openssl/ssl.h>
#include <poll.h>
#include <unistd.h>

#include <cerrno>
#include <chrono>
#include <csignal>
#include <cstring>

#include "model/ca_certificates.hpp"

namespace braid::clients {
namespace {

constexpr std::int64_t kMostDialMs = 5000, kLookAtEndingMs = 100;
/// Answers that are gathered while a large batch is still being sent.
constexpr std::size_t kMostReadAheadBytes = 128u << 20;
constexpr const char* kTakesNothing = " is not accepting more data; the broker's log says why";

/// The alert of the other side, mostly.
std::string tls_reason() {
  const char* const reason = ::ERR_reason_error_string(::ERR_peek_error());
  return reason ? std::string(" (") + reason + ")" : "";
}

}  // namespace

std::int64_t steady_ms() {
  return std::chrono::steady_clock::now().time_since_epoch() / std::chrono::milliseconds(1);
}

Socket::Descriptor::~Descriptor() {
  if (number >= 0) ::close(number);
}

Socket::Socket(Endpoint endpoint) : endpoint_(std::move(endpoint)) {
  std::signal(SIGPIPE, SIG_IGN);
  dial();
  const int yes = 1;
  ::setsockopt(socket_.number, IPPROTO_TCP, TCP_NODELAY, &yes, sizeof yes);
  if (!endpoint_.is_encrypted) return;
  prepare_tls();
  shake_hands();
}

void Socket::fail(std::string sentence, Trouble trouble) const {
  endpoint_.report(trouble, std::move(sentence));
  std::abort();
}

short Socket::wait_for(int socket, short events, std::int64_t wait_ms) const {
  for (const std::int64_t until_ms = steady_ms() + wait_ms;;) {
    const std::int64_t left_ms = std::max<std::int64_t>(until_ms - steady_ms(), 0);
    ::pollfd wanted{socket, events, 0};
    if (::poll(&wanted, 1, static_cast<int>(std::min(left_ms, kLookAtEndingMs))) > 0) return wanted.revents;
    if (endpoint_.is_ending && *endpoint_.is_ending) fail("no longer waiting for " + endpoint_.text(), Trouble::away);
    if (left_ms <= kLookAtEndingMs) return 0;
  }
}

void Socket::dial() {
  const HostPort& address = endpoint_.address;
  ::addrinfo wanted{}, *found = nullptr;
  wanted.ai_socktype = SOCK_STREAM;
  if (::getaddrinfo(address.host.c_str(), std::to_string(address.port).c_str(), &wanted, &found) != 0)
    fail("the name '" + address.host + "' is not known", Trouble::away);
  const std::shared_ptr<::addrinfo> all(found, ::freeaddrinfo);
  int error = 0;
  for (; found; found = found->ai_next) {
    Descriptor tried{::socket(found->ai_family, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0)};
    error = ::connect(tried.number, found->ai_addr, found->ai_addrlen) == 0 ? 0 : errno;
    if (::socklen_t size = sizeof error; error == EINPROGRESS) {
      error = ETIMEDOUT;
      if (wait_for(tried.number, POLLOUT, std::min(kMostDialMs, endpoint_.patience_ms)))
        ::getsockopt(tried.number, SOL_SOCKET, SO_ERROR, &error, &size);
    }
    if (error == 0) return std::swap(socket_.number, tried.number);
  }
  fail("no broker answers at " + endpoint_.text() + " (" + std::strerror(error) + ")", Trouble::away);
}

void Socket::prepare_tls() {
  const std::shared_ptr<SSL_CTX> context(::SSL_CTX_new(::TLS_client_method()), ::SSL_CTX_free);
  ::SSL_CTX_set_verify(context.get(), SSL_VERIFY_PEER, nullptr);
  SSL_CTX_set_mode(context.get(), SSL_MODE_ENABLE_PARTIAL_WRITE | SSL_MODE_ACCEPT_MOVING_WRITE_BUFFER);
  // Else OpenSSL asks the terminal for the password of a locked key.
  ::SSL_CTX_set_default_passwd_cb(context.get(), [](char*, int, int, void*) { return 0; });
  if (const std::string bundle = system_ca_file(); endpoint_.ca.empty() && !bundle.empty())
    ::SSL_CTX_load_verify_file(context.get(), bundle.c_str());
  if (!(endpoint_.ca.empty() ? ::SSL_CTX_set_default_verify_paths(context.get())
                             : ::SSL_CTX_load_verify_file(context.get(), endpoint_.ca.c_str())))
    fail("'" + endpoint_.ca + "': expected certificates in PEM form", Trouble::mistake);
  if (!endpoint_.certificate.empty() &&
      !(::SSL_CTX_use_certificate_chain_file(context.get(), endpoint_.certificate.c_str()) &&
        ::SSL_CTX_use_PrivateKey_file(context.get(), endpoint_.key.c_str(), SSL_FILETYPE_PEM)))
    fail("'" + endpoint_.certificate + "' and '" + endpoint_.key + "': expected a certificate and its key in PEM form",
         Trouble::mistake);
  tls_.reset(::SSL_new(context.get()), ::SSL_free);
  std::string host = endpoint_.address.host;
  if (!is_ip_address(host))
    ::SSL_ctrl(tls_.get(), SSL_CTRL_SET_TLSEXT_HOSTNAME, TLSEXT_NAMETYPE_host_name, host.data());
  if (!::SSL_set1_host(tls_.get(), host.c_str()) || !::SSL_set_fd(tls_.get(), socket_.number))
    fail("'" + host + "' is not a valid TLS server name", Trouble::mistake);
}

void Socket::shake_hands() {
  for (int error = 0;;) {
    ::ERR_clear_error();
    if ((error = ::SSL_get_error(tls_.get(), ::SSL_connect(tls_.get()))) == SSL_ERROR_NONE) return;
    if (error != SSL_ERROR_WANT_READ && error != SSL_ERROR_WANT_WRITE) break;
    if (!wait_for(socket_.number, error == SSL_ERROR_WANT_READ ? POLLIN : POLLOUT, endpoint_.patience_ms)) break;
  }
  if (const long verdict = ::SSL_get_verify_result(tls_.get()); verdict != X509_V_OK)
    fail("the certificate of " + endpoint_.text() + " is refused: " + ::X509_verify_cert_error_string(verdict));
  fail("no answer over TLS from " + endpoint_.text() + tls_reason() + ": is it a TLS port?", Trouble::away);
}

bool Socket::would_block(long returned) const {
  if (!tls_) return returned < 0 && (errno == EAGAIN || errno == EINTR);
  const int error = ::SSL_get_error(tls_.get(), static_cast<int>(returned));
  return error == SSL_ERROR_WANT_READ || error == SSL_ERROR_WANT_WRITE;
}

bool Socket::send_some() {
  while (sent_ < outbox_.size()) {
    const std::string_view bytes = outbox_.view().substr(sent_, 1 << 20);
    ::ERR_clear_error();
    const long sent = tls_ ? ::SSL_write(tls_.get(), bytes.data(), static_cast<int>(bytes.size()))
                           : ::write(socket_.number, bytes.data(), bytes.size());
    if (sent > 0) {
      sent_ += static_cast<std::size_t>(sent);
      continue;
    }
    if (!would_block(sent)) fail(endpoint_.text() + kTakesNothing, Trouble::away);
    // The other side may not read on before its own answers are read.
    const short events = received().size() < kMostReadAheadBytes ? POLLIN | POLLOUT : POLLOUT;
    const short ready = wait_for(socket_.number, events, endpoint_.patience_ms);
    if (!ready) return false;
    if ((ready & POLLIN) && read_some()) return true;
  }
  outbox_.truncate(sent_ = 0);
  return true;
}

void Socket::flush() {
  while (outbox_.size() != 0)
    if (!send_some()) fail(endpoint_.text() + kTakesNothing, Trouble::away);
}

bool Socket::send_or_receive() {
  return outbox_.size() != 0 ? send_some() : receive_within(endpoint_.patience_ms);
}

bool Socket::read_some() {
  char part[1 << 16];
  ::ERR_clear_error();
  const long got = tls_ ? ::SSL_read(tls_.get(), part, sizeof part) : ::read(socket_.number, part, sizeof part);
  if (got <= 0) {
    if (would_block(got)) return false;
    fail(endpoint_.text() + " has closed the connection" + tls_reason() + "; the broker's log may say why",
         Trouble::away);
  }
  buffer_.erase(0, std::exchange(taken_, 0));
  buffer_.append(part, static_cast<std::size_t>(got));
  unanswered_since_ms_.reset();
  return true;
}

bool Socket::receive_within(std::int64_t wait_ms) {
  const std::size_t before = received().size();
  flush();
  for (const std::int64_t until_ms = steady_ms() + wait_ms; received().size() == before && !read_some();) {
    if (wait_for(socket_.number, POLLIN, until_ms - steady_ms())) continue;
    if (unanswered_since_ms_ && steady_ms() - *unanswered_since_ms_ > endpoint_.patience_ms * 2 / 3)
      fail(endpoint_.text() + " does not answer", Trouble::away);
    return false;
  }
  return true;
}

void Socket::receive_more() {
  if (!receive_within(endpoint_.patience_ms)) fail(endpoint_.text() + " does not answer", Trouble::away);
}

bool Socket::is_ping_due(std::int64_t most_apart_ms) {
  const std::int64_t now_ms = steady_ms();
  if (now_ms - pinged_ms_ < std::min(most_apart_ms, endpoint_.patience_ms / 4)) return false;
  pinged_ms_ = now_ms;
  if (!unanswered_since_ms_) unanswered_since_ms_ = now_ms;
  return true;
}

}  // namespace braid::clients
