// Braid, Apache-2.0.
#include "actors/tls/acceptor.hpp"

#include "actors/tls/encrypted_stream.hpp"
#include "codecs/protocol_guess.hpp"
#include "codecs/tls/records.hpp"
#include "model/receive_buffer.hpp"
#include "runtime/catching_up.hpp"
#include "runtime/log.hpp"
#include "runtime/take_over.hpp"

namespace braid::tls {
namespace {
/// What OpenSSL holds in the middle of a handshake, beside the peer's messages.
constexpr std::size_t kHandshakeMemoryBytes = 64 << 10;
/// All that a peer may send in one: room for a long chain of certificates.
constexpr std::size_t kMaxHandshakeBytes = 64 << 10;
/// For the peer to take the alert that tells it why it is refused.
constexpr std::int64_t kAlertMs = 1000;
}  // namespace

/// Owned by the timer of its deadline, so it ends with the loop at the latest.
class Acceptor::Handshake final : public StreamHandler, public std::enable_shared_from_this<Handshake> {
 public:
  Handshake(Acceptor& acceptor, std::unique_ptr<Stream> tcp, Admission admission, Established established)
      : acceptor_(acceptor),
        tcp_(std::move(tcp)),
        admission_(std::move(admission)),
        established_(std::move(established)),
        kept_(acceptor.budget_) {
    ++acceptor_.metrics_.tls_handshaking;
  }
  virtual ~Handshake() { --acceptor_.metrics_.tls_handshaking; }

  void await_hello() {
    give_up_after(acceptor_.timeout_ms_);
    tcp_->start(*this);
  }

  void say_hello(Dialling dialling, std::function<void(const std::string& why, bool by_tls)> refused) {
    dialling_ = std::move(dialling);
    refused_ = std::move(refused);
    await_hello();
    queue_step({});
  }

  void on_read(ReceiveBuffer& received) override {
    const auto alive = shared_from_this();
    // What follows the handshake stays in the TCP stream for the next handler, and only a step tells where that is.
    received.skip(std::exchange(bytes_to_skip_, 0));
    if (step_ && step_->engine->state() == Engine::State::open) return hand_over();
    if (!step_ && !received.readable().starts_with(kHandshakeRecord))
      return refuse("this is a TLS port; the client speaks " +
                    std::string(to_string(guess_protocol(received.readable()))));
    if (first_record_bytes(received.readable()) != 0) queue_step(received.shared());
  }
  void on_drained() override {}
  void on_closed(CloseReason reason) override {
    const auto alive = shared_from_this();
    if (step_) return refuse(reason.text());
    end();  // a load balancer has looked whether the port is open
  }

 private:
  void queue_step(Bytes input) {
    const bool begun = step_ != nullptr;
    if (!begun) {
      step_ = std::make_shared<HandshakeStep>();
      step_->engine = dialling_ ? std::make_unique<Engine>(acceptor_.context_(), *dialling_)
                                : std::make_unique<Engine>(acceptor_.context_());
      step_->done = [weak = weak_from_this()] {
        if (const auto self = weak.lock()) self->finish_step();
      };
    }
    step_->input = std::move(input);
    tcp_->pause_reading();
    acceptor_.queue_.add(step_, begun);
  }

  void finish_step() {
    if (!tcp_) return;
    Engine& engine = *step_->engine;
    step_->input = {};
    bytes_to_skip_ = step_->taken_bytes;
    taken_bytes_ += step_->taken_bytes;
    tcp_->write(engine.take_output());
    has_failed_ = engine.state() == Engine::State::failed;
    if (has_failed_) return refuse(engine.failure());
    if (taken_bytes_ > kMaxHandshakeBytes) return refuse("the client's handshake is too long");
    kept_.set(acceptor_.loop_, kHandshakeMemoryBytes + taken_bytes_, [this] {
      shared_from_this()->refuse(CloseReason{CloseReason::Kind::over_budget, 0}.text());
    });
    tcp_->resume_reading();  // which offers the step's bytes again
  }

  void hand_over() {
    if (acceptor_.stopped_) return end();
    ++acceptor_.metrics_.tls_handshakes_done;
    auto tcp = take_over(*tcp_);
    end();
    established_(open_encrypted_stream(acceptor_.loop_, acceptor_.metrics_, std::move(tcp), std::move(step_->engine),
                                       taken_bytes_),
                 std::move(admission_));
  }

  void refuse(const std::string& why, std::uint64_t LoopMetrics::*outcome = &LoopMetrics::tls_handshakes_failed) {
    if (!tcp_) return;
    ++(acceptor_.metrics_.*outcome);
    if (refused_) {
      refused_(why, has_failed_);
    } else if (const std::int64_t now_ms = acceptor_.loop_.now_ms(); now_ms >= acceptor_.next_log_ms_) {
      acceptor_.next_log_ms_ = now_ms + acceptor_.log_every_ms_;
      BRAID_LOG_LIMITED(warning, "tls", {{"peer", tcp_->peer().text()}}, "no handshake: {}", why);
    }
    if (tcp_->unsent_bytes() != 0) tcp_->close_and_forget(kAlertMs);
    end();
  }

  void give_up_after(std::int64_t delay_ms) {
    deadline_ = acceptor_.loop_.after(delay_ms, [self = shared_from_this()] {
      if (const std::int64_t more_ms = catching_up_ms(self->acceptor_.loop_)) return self->give_up_after(more_ms);
      self->deadline_ = TimerId{};
      // All timers of a turn are one handler, and a storm's deadlines come together.
      self->acceptor_.loop_.post([self] {
        self->refuse(self->dialling_ ? "no answer in time" : "it took longer than limits.handshake_timeout",
                     &LoopMetrics::tls_handshakes_late);
      });
    });
  }

  void end() {
    tcp_.reset();
    acceptor_.loop_.cancel(std::exchange(deadline_, TimerId{}));
  }

  Acceptor& acceptor_;
  std::unique_ptr<Stream> tcp_;  ///< null when it is over
  Admission admission_;
  const Established established_;
  std::optional<Dialling> dialling_;
  std::function<void(const std::string& why, bool by_tls)> refused_;
  std::shared_ptr<HandshakeStep> step_;  ///< from the first whole record on; the queue's while reading is paused
  KeptMemory kept_;
  TimerId deadline_;
  bool has_failed_ = false;
  std::size_t bytes_to_skip_ = 0, taken_bytes_ = 0;
};

void Acceptor::greet(std::unique_ptr<Stream> tcp, Dialling dialling, std::string hint, Network::Connected connected) {
  const auto established = [connected](std::unique_ptr<Stream> stream, Admission) { connected(std::move(stream)); };
  std::make_shared<Handshake>(*this, std::move(tcp), Admission(), established)
      ->say_hello(std::move(dialling), [connected, hint](const std::string& why, bool by_tls) {
        connected(Unexpected{by_tls ? hint + " (" + why + ")" : why});
      });
}

void Acceptor::shake_hands(std::unique_ptr<Stream> tcp, Admission admission, Established established) {
  std::make_shared<Handshake>(*this, std::move(tcp), std::move(admission), std::move(established))->await_hello();
}

}  // namespace braid::tls
