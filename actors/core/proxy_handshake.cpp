// Braid, Apache-2.0.
#include "actors/core/proxy_handshake.hpp"

#include "codecs/proxy/header.hpp"
#include "model/receive_buffer.hpp"
#include "runtime/catching_up.hpp"
#include "runtime/log.hpp"
#include "runtime/take_over.hpp"

namespace braid {
namespace {

/// Owned by the timer of its deadline, so it ends with the loop at the latest.
class ProxyHandshake final : public StreamHandler, public std::enable_shared_from_this<ProxyHandshake> {
 public:
  ProxyHandshake(LoopServices& services, std::unique_ptr<Stream> tcp, Admission admission, Network::Accepted accepted)
      : services_(services), tcp_(std::move(tcp)), admission_(std::move(admission)), accepted_(std::move(accepted)) {}
  virtual ~ProxyHandshake() = default;

  void await_header() {
    give_up_after(services_.settings.limits.handshake_timeout_ms);
    tcp_->start(*this);
  }

  void on_read(ReceiveBuffer& received) override {
    const auto alive = shared_from_this();
    const proxy::Header header = proxy::read_header(received.readable());
    if (header.status == proxy::Header::Status::need_more) return;
    if (header.status == proxy::Header::Status::malformed) return refuse("this port expects a PROXY header");
    ++services_.metrics.proxy_headers;
    received.skip(header.bytes);
    if (header.source)
      dynamic_cast<ProxiedStream&>(*tcp_).stand_for({header.source->ip, header.source->port},
                                                    {header.destination->ip, header.destination->port});
    auto clients = take_over(*tcp_);
    end();
    accepted_(std::move(clients));
  }
  void on_drained() override {}
  void on_closed(CloseReason) override { shared_from_this()->end(); }

 private:
  void refuse(std::string_view why) {
    ++services_.metrics.proxy_headers_refused;
    BRAID_LOG_LIMITED(warning, "network", {{"peer", tcp_->peer().text()}}, "closed: {}", why);
    end();
  }

  void give_up_after(std::int64_t delay_ms) {
    deadline_ = services_.loop.after(delay_ms, [self = shared_from_this()] {
      if (const std::int64_t more_ms = catching_up_ms(self->services_.loop)) return self->give_up_after(more_ms);
      self->deadline_ = TimerId{};
      self->refuse("no PROXY header within limits.handshake_timeout");
    });
  }

  void end() {
    tcp_.reset();
    admission_ = Admission();
    services_.loop.cancel(std::exchange(deadline_, TimerId{}));
  }

  LoopServices& services_;
  std::unique_ptr<Stream> tcp_;
  Admission admission_;
  const Network::Accepted accepted_;
  TimerId deadline_;
};

}  // namespace

void read_proxy_header(LoopServices& services, std::unique_ptr<Stream> tcp, Admission meanwhile,
                       Network::Accepted accepted) {
  std::make_shared<ProxyHandshake>(services, std::move(tcp), std::move(meanwhile), std::move(accepted))->await_header();
}

}  // namespace braid
