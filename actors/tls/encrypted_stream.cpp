// Braid, Apache-2.0.
#include "actors/tls/encrypted_stream.hpp"

#include <algorithm>
#include <array>
#include <cerrno>
#include <optional>

#include "actors/core/outbox.hpp"
#include "codecs/tls/records.hpp"
#include "model/receive_buffer.hpp"
#include "runtime/backlog.hpp"
#include "runtime/log.hpp"
#include "runtime/movable_stream.hpp"
#include "runtime/overdue_turn.hpp"
#include "runtime/take_over.hpp"

namespace braid::tls {
namespace {

/// Encrypted in one go, and not before the socket has taken the last: a short handler, whatever was written.
constexpr std::size_t kSealBytes = 128 << 10;
/// What OpenSSL keeps for an idle connection, and for each byte of certificates that it has parsed.
constexpr std::size_t kEngineBytes = 14 << 10, kBytesPerHandshakeByte = 4;
/// For the last record, when no session has named a deadline.
constexpr std::int64_t kGoodbyeMs = 5000;

/// Small chunks share a record.
void seal(Outbox& outbox, Engine& engine) {
  for (std::size_t left = std::min(kSealBytes, outbox.bytes()); left != 0;) {
    const std::size_t size = std::min(left, kMaxPlainBytes);
    left -= size;
    if (outbox.front().size() >= size) {
      engine.encrypt(outbox.front().substr(0, size));
      outbox.drop(size);
      continue;
    }
    std::array<char, kMaxPlainBytes> record;
    outbox.move_to({record.data(), size});
    engine.encrypt({record.data(), size});
  }
}

class DetachedConnection final : public DetachedStream {
 public:
  DetachedConnection(std::unique_ptr<DetachedStream> tcp, std::unique_ptr<Engine> engine, std::string_view decrypted)
      : tcp_(std::move(tcp)), engine_(std::move(engine)), decrypted_(decrypted) {}

  std::unique_ptr<Stream> attach(Loop& loop) override;

 private:
  const std::unique_ptr<DetachedStream> tcp_;
  std::unique_ptr<Engine> engine_;
  const std::string decrypted_;
};

/// Both the handler of the TCP stream and the body of the one that the session holds. The session may let go of it
/// inside any callback, so each keeps it alive to its own end.
class Connection final : public StreamHandler, public std::enable_shared_from_this<Connection> {
 public:
  /// A connection that has moved from another loop has no `metrics`, which belong to that loop.
  Connection(Loop& loop, LoopMetrics* metrics, std::unique_ptr<Stream> tcp, std::unique_ptr<Engine> engine,
             std::size_t handshake_bytes)
      : loop_(loop),
        metrics_(metrics),
        tcp_(std::move(tcp)),
        engine_(std::move(engine)),
        facts_{engine_->server_name(), engine_->take_user()},
        engine_bytes_(kEngineBytes + kBytesPerHandshakeByte * handshake_bytes) {
    tcp_->local_address();  // it is remembered, and the socket may be gone when the session asks
    tcp_->set_marks(0, 0);
    tcp_->pause_reading();
    tcp_->start(*this);
    if (metrics_) ++metrics_->tls_connections;
  }
  virtual ~Connection() {
    if (metrics_) --metrics_->tls_connections;
  }

  const Stream& tcp() const { return *tcp_; }
  const TlsFacts& facts() const { return facts_; }
  std::size_t unsent_bytes() const { return outbox_.bytes() + tcp_->unsent_bytes(); }

  void set_handler(StreamHandler* handler) {
    handler_ = handler;
    pause_or_resume();
    if (end_) request_turn();
  }
  void set_paused(bool paused) {
    paused_ = paused;
    pause_or_resume();
  }
  void set_marks(std::size_t low_bytes, std::size_t high_bytes) {
    low_mark_ = low_bytes;
    high_mark_ = std::max(low_bytes, high_bytes);
  }
  void give_way(bool gives_way) { tcp_->give_way(gives_way); }
  void limit_backlog(MemoryBudget& budget) {
    const auto end_for_memory = [this](CloseReason reason) {
      log_end(reason.text());
      abort(reason);
    };
    backlog_.emplace(loop_, budget, Outbox::never_stalled_ms,
                     Backlog::Connection{[this] { return outbox_.taken_bytes(); },
                                         [this] { return outbox_.own_bytes(); }, end_for_memory});
    count_kept();
  }

  void write(Bytes bytes) {
    if (phase_ != Phase::open) return;
    outbox_.add(std::move(bytes));
    above_mark_ = above_mark_ || unsent_bytes() > high_mark_;
    request_turn();
  }

  void close(std::int64_t deadline_ms) {
    if (phase_ != Phase::open) return;
    phase_ = Phase::draining;
    pause_or_resume();
    close_by_ms_ = loop_.now_ms() + deadline_ms;
    // The timer owns a connection that its session has forgotten.
    deadline_ = loop_.after(deadline_ms, [self = shared_from_this()] {
      self->deadline_ = TimerId{};
      self->abort({CloseReason::Kind::close_timeout, 0});
    });
    request_turn();
  }
  void close_and_forget(std::int64_t deadline_ms) {
    handler_ = nullptr;
    forgotten_ = true;
    if (phase_ == Phase::closing) tcp_->close_and_forget(deadline_ms);
    close(deadline_ms);
  }
  void abort(CloseReason reason) {
    tcp_->abort();
    end(reason);
  }
  std::unique_ptr<DetachedStream> detach() {
    if (phase_ != Phase::open || engine_->state() != Engine::State::open || outbox_.bytes() != 0) return nullptr;
    auto tcp = braid::detach(*tcp_);
    if (!tcp) return nullptr;
    let_go();
    return std::make_unique<DetachedConnection>(std::move(tcp), std::move(engine_), plain_.readable());
  }

  void resume_detached(std::string_view decrypted) {
    has_priority_ = true;
    append_received(plain_, decrypted);
  }

  /// The session's stream is destroyed.
  void let_go() {
    handler_ = nullptr;
    stop_sending(Phase::ended);
  }

  void on_read(ReceiveBuffer& received) override {
    const auto alive = shared_from_this();
    received.skip(decrypt_and_offer(received.readable()));
    if (engine_->state() == Engine::State::open) return;
    received.clear();
    request_turn();
  }
  void on_drained() override {
    if (above_mark_ || outbox_.bytes() != 0) request_turn();
  }
  void on_closed(CloseReason reason) override { shared_from_this()->end(reason); }

 private:
  enum class Phase : std::uint8_t {
    open,
    draining,  ///< close was called: the outbox goes out
    closing,   ///< all is with the TCP stream, which closes
    ended,
  };

  bool is_read() const { return phase_ == Phase::open && handler_ && !paused_; }

  void pause_or_resume() {
    if (!is_read()) return tcp_->pause_reading();
    offer_again_ = !plain_.empty() || engine_->can_decrypt({}) || engine_->state() != Engine::State::open;
    if (offer_again_ && is_in_line_) return tcp_->pause_reading();
    tcp_->resume_reading();
    if (offer_again_) request_turn();
  }

  /// Returns how much of `records` is done with. The rest waits in the TCP stream, which offers it again after a pause.
  std::size_t decrypt_and_offer(std::string_view records) {
    std::string_view rest = records;
    if (std::exchange(offer_again_, false) && is_read() && !plain_.empty()) handler_->on_read(plain_);
    while (is_read() && engine_->can_decrypt(rest)) {
      // A long frame has a block of its own size: to ask for more room than is left there would copy all of it.
      const std::size_t room = plain_.size() < ReceiveBuffer::kMaxBlockBytes ? rest.size() : 1;
      const std::size_t count = engine_->decrypt(rest, plain_.writable(room));
      plain_.commit(count);
      if (count != 0) handler_->on_read(plain_);
    }
    count_kept();
    return records.size() - rest.size();
  }

  /// Whatever a call of the session leads to happens at the turn's end: no callback inside the call, and one record for
  /// all the small writes of a turn.
  void request_turn() {
    if (turn_requested_) return;
    loop_.at_turn_end([self = shared_from_this()] {
      const bool has_much_to_do = self->offer_again_ || self->above_mark_ || self->outbox_.bytes() > kModestWriteBytes;
      if (has_much_to_do && !self->has_priority_ && is_turn_overdue()) return self->stand_in_line();
      self->take_turn();
    });
    turn_requested_ = true;
  }

  void stand_in_line() try {
    loop_.post([self = shared_from_this()] { self->take_turn(); });
    is_in_line_ = true;
    if (offer_again_) tcp_->pause_reading();  // the connection's end must not overtake what was left
    count_kept();
  } catch (const std::bad_alloc&) {
    take_turn();
  }

  void take_turn() try {
    turn_requested_ = false;
    if (std::exchange(is_in_line_, false) && is_read()) tcp_->resume_reading();
    if (offer_again_) decrypt_and_offer({});
    if (phase_ == Phase::open || phase_ == Phase::draining) {
      send_some();
      end_if_over();
    }
    if (phase_ == Phase::open && above_mark_ && unsent_bytes() <= low_mark_) {
      above_mark_ = false;
      if (handler_) handler_->on_drained();
    }
    if (end_ && handler_) std::exchange(handler_, nullptr)->on_closed(*end_);
  } catch (const std::bad_alloc&) {
    abort({CloseReason::Kind::failed, ENOMEM});
  }

  void send_some() {
    if (tcp_->unsent_bytes() == 0) {
      seal(outbox_, *engine_);
      tcp_->write(engine_->take_output());
      above_mark_ = above_mark_ || unsent_bytes() > high_mark_;  // records are longer than what they carry
      // That turn comes behind the socket's, and so finds out whether the peer keeps up.
      if (outbox_.bytes() != 0) request_turn();
    } else {
      outbox_.compact();
      backed_up_ = true;
    }
    if (outbox_.bytes() == 0) backed_up_ = false;
    count_kept();
  }

  void end_if_over() {
    if (engine_->state() == Engine::State::failed) {
      if (metrics_) ++metrics_->protocol_errors;
      log_end(engine_->failure());
      return hang_up({CloseReason::Kind::failed, EPROTO});
    }
    // A session that has paused has not seen all that stood before the end: the end waits, as it would in the socket.
    if (engine_->state() == Engine::State::peer_closed && is_read() && !offer_again_)
      return hang_up({CloseReason::Kind::peer_closed, 0});
    if (phase_ != Phase::draining || outbox_.bytes() != 0) return;
    send_last_record();
    stop_sending(Phase::closing);
    const std::int64_t left_ms = std::max<std::int64_t>(close_by_ms_ - loop_.now_ms(), 0);
    forgotten_ ? tcp_->close_and_forget(left_ms) : tcp_->close(left_ms);
  }

  void send_last_record() {
    if (outbox_.bytes() == 0) engine_->say_goodbye();  // else it would vouch for an end that is none
    tcp_->write(engine_->take_output());
  }
  void hang_up(CloseReason reason) {
    send_last_record();
    tcp_->close_and_forget(kGoodbyeMs);
    end(reason);
  }
  void end(CloseReason reason) {
    if (phase_ == Phase::ended) return;
    end_ = reason;
    request_turn();  // first: it owns this when the deadline does not any more
    stop_sending(Phase::ended);
  }
  void stop_sending(Phase next) {
    phase_ = next;
    outbox_ = {};
    backlog_.reset();
    loop_.cancel(std::exchange(deadline_, TimerId{}));
  }

  void count_kept() {
    const std::size_t waiting_bytes = backed_up_ ? outbox_.bytes() : is_in_line_ ? outbox_.own_bytes() : 0;
    if (backlog_) backlog_->update(waiting_bytes, engine_bytes_ + plain_.memory_bytes());
  }
  void log_end(const std::string& why) const {
    BRAID_LOG_LIMITED(warning, "tls", {{"peer", tcp_->peer().text()}}, "closed: {}", why);
  }

  Loop& loop_;
  LoopMetrics* const metrics_;
  const std::unique_ptr<Stream> tcp_;
  std::unique_ptr<Engine> engine_;  ///< It is null after `detach`.
  const TlsFacts facts_;
  const std::size_t engine_bytes_;
  StreamHandler* handler_ = nullptr;
  ReceiveBuffer plain_;
  Outbox outbox_;
  std::optional<Backlog> backlog_;
  std::optional<CloseReason> end_;  ///< for the handler, also for one that comes later
  std::size_t low_mark_ = 64 << 10, high_mark_ = 256 << 10;
  TimerId deadline_;
  std::int64_t close_by_ms_ = 0;
  Phase phase_ = Phase::open;
  bool paused_ = false, above_mark_ = false, turn_requested_ = false, is_in_line_ = false, forgotten_ = false;
  bool has_priority_ = false;  ///< See DetachedStream::attach.
  bool offer_again_ = false;   ///< what was left at a pause
  bool backed_up_ = false;     ///< the outbox waits for the peer, not just for the turn's end
};

class EncryptedStream final : public TransferableStream, public MovableStream {
 public:
  explicit EncryptedStream(std::shared_ptr<Connection> connection) : connection_(std::move(connection)) {}
  ~EncryptedStream() override {
    if (ours_) connection_->let_go();
  }

  std::unique_ptr<Stream> take_over() override {
    auto next = std::make_unique<EncryptedStream>(connection_);
    ours_ = false;
    connection_->set_handler(nullptr);
    return next;
  }
  std::unique_ptr<DetachedStream> detach() override {
    auto detached = ours_ ? connection_->detach() : nullptr;
    if (detached) ours_ = false;
    return detached;
  }

  void start(StreamHandler& handler) override {
    if (ours_) connection_->set_handler(&handler);
  }
  void write(Bytes bytes) override {
    if (ours_) connection_->write(std::move(bytes));
  }
  void write(std::vector<Bytes> chunks) override {
    for (Bytes& chunk : chunks) write(std::move(chunk));
  }
  std::size_t unsent_bytes() const override { return ours_ ? connection_->unsent_bytes() : 0; }
  void set_marks(std::size_t low_bytes, std::size_t high_bytes) override {
    if (ours_) connection_->set_marks(low_bytes, high_bytes);
  }
  void give_way(bool gives_way) override {
    if (ours_) connection_->give_way(gives_way);
  }
  void limit_backlog(MemoryBudget& budget, std::int64_t) override {
    if (ours_) connection_->limit_backlog(budget);
  }
  void pause_reading() override {
    if (ours_) connection_->set_paused(true);
  }
  void resume_reading() override {
    if (ours_) connection_->set_paused(false);
  }
  void close(std::int64_t deadline_ms) override {
    if (ours_) connection_->close(deadline_ms);
  }
  void close_and_forget(std::int64_t deadline_ms) override {
    if (std::exchange(ours_, false)) connection_->close_and_forget(deadline_ms);
  }
  void abort() override {
    if (ours_) connection_->abort({CloseReason::Kind::aborted, 0});
  }
  const Address& peer() const override { return connection_->tcp().peer(); }
  const Address& local_address() const override { return connection_->tcp().local_address(); }
  const TlsFacts* tls() const override { return &connection_->facts(); }

 private:
  const std::shared_ptr<Connection> connection_;
  bool ours_ = true;  ///< neither taken over nor forgotten
};

std::unique_ptr<Stream> DetachedConnection::attach(Loop& loop) {
  auto tcp = tcp_->attach(loop);
  if (!tcp) return nullptr;
  const auto connection = std::make_shared<Connection>(loop, nullptr, std::move(tcp), std::move(engine_), 0);
  connection->resume_detached(decrypted_);
  return std::make_unique<EncryptedStream>(connection);
}

}  // namespace

std::unique_ptr<Stream> open_encrypted_stream(Loop& loop, LoopMetrics& metrics, std::unique_ptr<Stream> tcp,
                                              std::unique_ptr<Engine> engine, std::size_t handshake_bytes) {
  return std::make_unique<EncryptedStream>(
      std::make_shared<Connection>(loop, &metrics, std::move(tcp), std::move(engine), handshake_bytes));
}

}  // namespace braid::tls
