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

constexpr std::int64_t kConnectStepMs = 15'000;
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
        loop.after(kConnectStepMs, [self] { self->finish(Unexpected{std::string("no answer in time")}); });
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

Connector::Connector(LoopServices& services)
    : services_(services),
      acceptor_(
          services.loop, [this] { return greeting_context_; }, services.budget, services.metrics, kConnectStepMs) {}

void Connector::connect(const Url& url, const std::optional<HostPort>& proxy, TlsContext context,
                        Network::Connected connected) {
  using Opened = Result<std::unique_ptr<Stream>, std::string>;
  const auto reached = [this, url, context = std::move(context), connected = std::move(connected)](Opened stream) {
    stream ? encrypt(std::move(*stream), url, context, connected) : connected(std::move(stream));
  };
  const HostPort& first = proxy ? *proxy : url.address;
  services_.loop.network().connect(first.host, first.port, kConnectStepMs, [this, url, proxy, reached](Opened tcp) {
    if (tcp) (*tcp)->limit_backlog(services_.budget, services_.settings.limits.send_timeout_ms);
    if (!tcp || !proxy) return reached(std::move(tcp));
    const auto check = [](std::string_view head) {
      return status_of_head(head).starts_with('2') ? "" : fmt::format("the proxy answers {}", status_of_head(head));
    };
    HeadExchange::begin(services_.loop, std::move(*tcp),
                        fmt::format("CONNECT {0} HTTP/1.1\r\nHost: {0}\r\n\r\n", url.address.text()), check, reached);
  });
}

void Connector::encrypt(std::unique_ptr<Stream> tcp, const Url& url, const TlsContext& context,
                        const Network::Connected& connected) {
  if (!url.is_encrypted) return upgrade(std::move(tcp), url, connected);
  greeting_context_ = context;
  acceptor_.greet(std::move(tcp), {.host = url.address.host}, "no TLS handshake",
                  [this, url, connected](Result<std::unique_ptr<Stream>, std::string> stream) {
                    stream ? upgrade(std::move(*stream), url, connected) : connected(std::move(stream));
                  });
  greeting_context_.reset();
}

void Connector::upgrade(std::unique_ptr<Stream> stream, const Url& url, const Network::Connected& connected) {
  Loop& loop = services_.loop;
  const std::string key = security::to_base64(fmt::format("{:016x}", loop.random()));
  const std::string request = fmt::format(
      "GET {}{} HTTP/1.1\r\nHost: {}\r\nUpgrade: websocket\r\nConnection: Upgrade\r\nSec-WebSocket-Version: 13\r\n"
      "Sec-WebSocket-Key: {}\r\nSec-WebSocket-Protocol: {}\r\n\r\n",
      url.path, websocket::kLinkPath, url.authority, key, websocket::kLinkSubprotocol);
  const auto check = [accept = websocket::accept_key(key)](std::string_view head) -> std::string {
    if (!status_of_head(head).starts_with("101"))
      return fmt::format("the server answers {} instead of opening a WebSocket; it must be a Braid that supports links",
                         status_of_head(head));
    return head.find(accept) == std::string_view::npos ? "the server's WebSocket handshake is invalid" : "";
  };
  HeadExchange::begin(loop, std::move(stream), request, check,
                      [this, connected](Result<std::unique_ptr<Stream>, std::string> upgraded) {
                        if (!upgraded) return connected(std::move(upgraded));
                        auto socket = open_client_websocket(services_.loop, std::move(*upgraded));
                        socket->limit_backlog(services_.budget, services_.settings.limits.send_timeout_ms);
                        connected(std::move(socket));
                      });
}

}  // namespace braid::links
