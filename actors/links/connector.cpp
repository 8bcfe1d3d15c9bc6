// Braid, Apache-2.0.
#include "actors/links/connector.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <filesystem>

#include "actors/core/websocket_stream.hpp"
#include "actors/tls/files.hpp"
#include "model/ca_certificates.hpp"
#include "model/receive_buffer.hpp"
#include "runtime/take_over.hpp"
#include "security/crypto.hpp"

namespace braid::links {
namespace {

using Opened = Result<std::unique_ptr<Stream>, std::string>;

constexpr std::size_t kMaxResponseHeadBytes = 16 << 10, kMaxQuotedBytes = 200;

/// Sends one HTTP request, and hands the connection on after the head of the answer. The timer of its deadline owns it.
class HeadExchange final : public StreamHandler, public std::enable_shared_from_this<HeadExchange> {
 public:
  /// Returns why the head is not the expected one, or nothing.
  using Check = std::function<std::string(std::string_view head)>;

  static void begin(Loop& loop, std::unique_ptr<Stream> stream, const std::string& request, Check check,
                    Network::Connected done) {
    const auto self = std::make_shared<HeadExchange>(loop, std::move(stream), std::move(check), std::move(done));
    self->deadline_ =
        loop.after(federation::Dialer::kStepMs, [self] { self->finish(Unexpected{std::string("no answer in time")}); });
    self->stream_->start(*self);
    self->stream_->write(Bytes::copy(request));
  }

  HeadExchange(Loop& loop, std::unique_ptr<Stream> stream, Check check, Network::Connected done)
      : loop_(loop), stream_(std::move(stream)), check_(std::move(check)), done_(std::move(done)) {}
  virtual ~HeadExchange() = default;

 private:
  void on_read(ReceiveBuffer& received) override {
    const std::string_view text = received.readable();
    if (text.size() >= 5 && !text.starts_with("HTTP/"))
      return finish(Unexpected{std::string("the answer is not HTTP; check the port, and whether it requires https")});
    const std::size_t end = text.find("\r\n\r\n");
    if (end == std::string_view::npos) {
      if (text.size() > kMaxResponseHeadBytes) finish(Unexpected{std::string("the answer's head is too long")});
      return;
    }
    if (std::string error = check_(text.substr(0, end + 2)); !error.empty())
      return finish(Unexpected{std::move(error)});
    received.skip(end + 4);
    finish(take_over(*stream_));
  }

  void on_drained() override {}

  void on_closed(CloseReason reason) override {
    finish(Unexpected{reason.text() + " before it answered; check the port, and whether it requires https"});
  }

  void finish(Result<std::unique_ptr<Stream>, std::string> result) {
    const auto alive = shared_from_this();
    stream_.reset();
    loop_.cancel(deadline_);
    done_(std::move(result));
  }

  Loop& loop_;
  std::unique_ptr<Stream> stream_;
  const Check check_;
  const Network::Connected done_;
  TimerId deadline_;
};

/// Returns the status code and its reason phrase.
std::string_view status_of_head(std::string_view head) {
  const std::string_view line = head.substr(0, head.find("\r\n"));
  return line.substr(std::min(line.find(' '), line.size() - 1) + 1, kMaxQuotedBytes);
}

Result<tls::PemFile, std::string> read_system_authorities() {
  if (const std::string path = system_ca_file(); !path.empty()) return tls::read_pem("the system's CA file", path);
  return Unexpected{std::string("this system has no CA certificates; give the link the CA of the other broker")};
}

void open_tunnel(Loop& loop, std::unique_ptr<Stream> tcp, const Url& url, const std::string& login,
                 const Network::Connected& connected) {
  const auto check = [has_login = !login.empty()](std::string_view head) -> std::string {
    const std::string_view status = status_of_head(head);
    if (status.starts_with('2')) return {};
    const char* const advice = has_login ? "; check proxy_user and proxy_password" : "; give the link a proxy_user";
    return fmt::format("the proxy answers {}{}", status, status.starts_with("407") ? advice : "");
  };
  const std::string field = login.empty() ? "" : "Proxy-Authorization: Basic " + security::to_base64(login) + "\r\n";
  HeadExchange::begin(loop, std::move(tcp),
                      fmt::format("CONNECT {0} HTTP/1.1\r\nHost: {0}\r\n{1}\r\n", url.address.text(), field), check,
                      connected);
}

void upgrade(LoopServices& services, std::unique_ptr<Stream> stream, const Url& url,
             const Network::Connected& connected) {
  const std::string key = security::to_base64(fmt::format("{:016x}", services.loop.random()));
  const std::string request = fmt::format(
      "GET {}{} HTTP/1.1\r\nHost: {}\r\nUpgrade: websocket\r\nConnection: Upgrade\r\nSec-WebSocket-Version: 13\r\n"
      "Sec-WebSocket-Key: {}\r\nSec-WebSocket-Protocol: {}\r\n\r\n",
      url.path, websocket::kLinkPath, url.authority, key, websocket::kLinkSubprotocol);
  const auto check = [accept = websocket::accept_key(key)](std::string_view head) -> std::string {
    if (!status_of_head(head).starts_with("101"))
      return fmt::format(
          "the server answers {} instead of opening a WebSocket; a reverse proxy must pass on the headers Upgrade and "
          "Connection, and the address must lead to a Braid's HTTP port",
          status_of_head(head));
    return head.find(accept) == std::string_view::npos ? "the server's WebSocket handshake is invalid" : "";
  };
  HeadExchange::begin(services.loop, std::move(stream), request, check, [&services, connected](Opened upgraded) {
    if (!upgraded) return connected(std::move(upgraded));
    auto socket = open_client_websocket(services.loop, std::move(*upgraded));
    socket->limit_backlog(services.budget, services.settings.limits.send_timeout_ms);
    connected(std::move(socket));
  });
}

}  // namespace

Result<TlsContext, std::string> make_tls_context(const Definition& link) {
  if (std::ranges::none_of(link.to, &Url::is_encrypted)) return TlsContext();
  const auto authorities = link.ca.empty() ? read_system_authorities() : tls::PemFile{"ca", link.ca};
  if (!authorities) return Unexpected{authorities.error()};
  tls::Credentials credentials;
  credentials.client_ca = *authorities;
  if (!link.certificate.empty())
    credentials.identities.push_back({{"certificate", link.certificate}, {"key", link.key}});
  return tls::Context::make(credentials);
}

void connect_link(federation::Dialer& dialer, const Definition& link, const Url& url, const TlsContext& context,
                  const Network::Connected& connected) {
  const auto encrypted = [&dialer, url, connected](Opened stream) {
    stream ? upgrade(dialer.services(), std::move(*stream), url, connected) : connected(std::move(stream));
  };
  const auto reached = [&dialer, url, context, encrypted](Opened stream) {
    if (!stream) return encrypted(std::move(stream));
    dialer.encrypt(std::move(*stream), url.address.host, url.is_encrypted ? context : nullptr, encrypted);
  };
  if (!link.proxy) return dialer.connect(url.address, reached);
  const std::string login = link.proxy_user.empty() ? "" : link.proxy_user + ':' + link.proxy_password;
  dialer.connect(*link.proxy, [&dialer, url, login, reached](Opened tcp) {
    tcp ? open_tunnel(dialer.services().loop, std::move(*tcp), url, login, reached) : reached(std::move(tcp));
  });
}

}  // namespace braid::links
