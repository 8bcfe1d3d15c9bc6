// Braid, Apache-2.0.
#include "actors/relay/strand.hpp"

#include <cerrno>

#include "runtime/holding_network.hpp"
#include "runtime/take_over.hpp"

namespace braid::relay {
namespace {

/// Less credit is not worth a step of its own.
constexpr std::size_t least_credit_bytes = Strand::window_bytes / 4;
/// For an owner that has paused and writes behind the other's end, to take what stood before that.
constexpr std::int64_t last_read_ms = 5000;

}  // namespace

class Strand::Handle final : public TransferableStream {
 public:
  explicit Handle(std::shared_ptr<Strand> strand) : it_(std::move(strand)) {}
  ~Handle() override {
    if (is_taken_over_) return;
    it_->handler_ = nullptr;
    if (is_forgotten_) return;
    it_->outbox_ = {};
    it_->close(0);
  }

  void start(StreamHandler& handler) override {
    it_->handler_ = &handler;
    it_->request_turn();
  }
  void write(Bytes bytes) override { it_->write(std::move(bytes)); }
  void write(std::vector<Bytes> chunks) override {
    for (Bytes& chunk : chunks) write(std::move(chunk));
  }
  std::size_t unsent_bytes() const override { return it_->outbox_.bytes(); }
  void set_marks(std::size_t low_bytes, std::size_t high_bytes) override {
    it_->low_mark_ = low_bytes;
    it_->high_mark_ = std::max(low_bytes, high_bytes);
  }
  void limit_backlog(MemoryBudget& budget, std::int64_t) override {
    Strand& it = *it_;
    it.backlog_.emplace(
        it.loop_, budget, Outbox::never_stalled_ms,
        Backlog::Connection{[&it] { return it.outbox_.taken_bytes(); }, [&it] { return it.outbox_.own_bytes(); },
                            [&it](CloseReason reason) { it.abort(reason.kind); }});
  }
  void pause_reading() override { it_->is_paused_ = true; }
  void resume_reading() override {
    if (!std::exchange(it_->is_paused_, false)) return;
    it_->offers_again_ = true;
    it_->request_turn();
  }
  void close(std::int64_t deadline_ms) override { it_->close(deadline_ms); }
  void close_and_forget(std::int64_t deadline_ms) override {
    if (is_taken_over_) return;
    is_forgotten_ = true;
    it_->handler_ = nullptr;
    it_->close(deadline_ms);
  }
  std::unique_ptr<Stream> take_over() override {
    is_taken_over_ = it_->offers_again_ = true;
    it_->handler_ = nullptr;
    return std::make_unique<Handle>(it_);
  }
  void abort() override { it_->abort(CloseReason::Kind::aborted); }
  const Address& peer() const override { return it_->origin_.peer; }
  const Address& local_address() const override { return it_->origin_.local; }
  const TlsFacts* tls() const override { return it_->origin_.tls ? &*it_->origin_.tls : nullptr; }

 private:
  const std::shared_ptr<Strand> it_;
  bool is_forgotten_ = false, is_taken_over_ = false;
};

std::unique_ptr<Stream> Strand::stream() {
  if (opens_) wake();
  return std::make_unique<Handle>(shared_from_this());
}

// -- the owner's side -------------------------------------------------------------------------------------------------

void Strand::write(Bytes bytes) {
  if (own_end_ != End::none) return;
  if (is_over()) return tell_end_soon();
  outbox_.add(std::move(bytes));
  is_above_mark_ = is_above_mark_ || outbox_.bytes() > high_mark_;
  // Without credit there is no step, and so nothing else that would count it.
  credit_bytes_ > 0 ? wake() : request_turn();
}

/// A socket's write would fail. Else a session that stays paused would keep all that it holds for a client that is
/// gone.
void Strand::tell_end_soon() {
  if (deadline_.value != 0) return;
  deadline_ = loop_.after(last_read_ms, [weak = weak_from_this()] {
    const auto self = weak.lock();
    if (!self) return;
    self->deadline_ = TimerId{};
    self->own_end_ = End::aborted;
    self->request_turn();
  });
}

void Strand::close(std::int64_t deadline_ms) {
  backlog_.reset();  // the budget may end before the outbox is empty, so the relay counts that
  arrived_ = {};
  if (own_end_ == End::none) own_end_ = End::closed;
  if (is_over()) return request_turn();
  wake();
  if (outbox_.bytes() == 0 || deadline_.value != 0) return;
  tell_(News::lingers);
  give_up_at(lingers_until_ms_ = loop_.now_ms() + deadline_ms);
}

void Strand::give_up_at(std::int64_t due_ms) {
  gives_up_at_ms_ = due_ms;
  loop_.cancel(deadline_);
  deadline_ = loop_.after(std::max<std::int64_t>(due_ms - loop_.now_ms(), 0), [self = shared_from_this()] {
    self->deadline_ = TimerId{};
    self->abort(CloseReason::Kind::close_timeout);
  });
}

void Strand::abort(CloseReason::Kind why) {
  own_end_ = End::aborted;
  reason_ = CloseReason{why, 0};
  outbox_ = arrived_ = {};
  backlog_.reset();
  wake();
  request_turn();
}

/// A handler of its own, as each socket's read is: one bundle, or a trunk's end, may concern thousands.
void Strand::request_turn() {
  if (!handler_ || std::exchange(has_turn_, true)) return;
  loop_.post([self = shared_from_this()] {
    self->has_turn_ = false;
    self->take_turn();
  });
}

/// As one read of a socket. A long frame has a block of its own size: to ask for more room would copy all of it.
void Strand::fill_received() {
  const std::size_t wanted = std::min(arrived_.bytes(), ReceiveBuffer::kMaxBlockBytes);
  const auto room = received_.writable(received_.size() < ReceiveBuffer::kMaxBlockBytes ? wanted : 1);
  const std::size_t size = std::min(wanted, room.size());
  arrived_.move_to({reinterpret_cast<char*>(room.data()), size});
  received_.commit(size);
  owed_bytes_ += size;
}

/// Not while the loop reads no socket: a data node must not answer late, whichever way its clients have come.
bool Strand::may_offer() {
  if (!is_read()) return false;
  auto& network = static_cast<HoldingNetwork&>(loop_.network());
  if (!network.holds_back()) return true;
  if (!std::exchange(is_held_, true))
    network.when_read_on([weak = weak_from_this()] {
      const auto self = weak.lock();
      if (!self) return;
      self->is_held_ = false;
      self->request_turn();
    });
  return false;
}

void Strand::take_turn() {
  if (offers_again_ && may_offer()) {
    offers_again_ = false;
    if (!received_.empty()) handler_->on_read(received_);
  }
  while (arrived_.bytes() > 0 && may_offer()) {
    fill_received();
    handler_->on_read(received_);
  }
  if (handler_ && std::exchange(is_asked_to_end_, false)) handler_->on_asked_to_end();
  if (owed_bytes_ >= least_credit_bytes) wake();
  if (is_above_mark_ && outbox_.bytes() <= low_mark_ && own_end_ == End::none) {
    is_above_mark_ = false;
    if (handler_) handler_->on_drained();
  }
  count_kept();
  // Who has paused, or is held back, has not seen all that stood before the end: it waits, as it would in a socket.
  if (reason_ && handler_ && (own_end_ != End::none || (is_read() && !offers_again_ && !is_held_)))
    std::exchange(handler_, nullptr)->on_closed(*reason_);
}

void Strand::count_kept() {
  // What has to wait should pin no more than it shows.
  if (credit_bytes_ == 0) outbox_.compact();
  if (!is_read() || is_held_) arrived_.compact();
  if (backlog_)
    backlog_->update(outbox_.bytes(), arrived_.bytes() + (received_.empty() ? 0 : received_.memory_bytes()));
}

// -- the trunk's side -------------------------------------------------------------------------------------------------

void Strand::wake() {
  if (!is_over() && !std::exchange(is_awake_, true)) tell_(News::has_step);
}

void Strand::hear(const cluster::StrandStep& step) {
  if (own_end_ == End::none && !step.data.empty()) {
    for (const Bytes& piece : step.data) arrived_.add(piece);
    handler_ ? request_turn() : count_kept();
  }
  if (own_end_ == End::closed && outbox_.bytes() > 0) {
    // The other end writes in vain. Unless it reads on, it would not hear so: the end stands behind the outbox.
    if (step.credit_bytes > 0)
      give_up_at(lingers_until_ms_);
    else if (!step.data.empty())
      give_up_at(std::min(gives_up_at_ms_, loop_.now_ms() + last_read_ms));
  }
  credit_bytes_ += step.credit_bytes;
  if (step.credit_bytes > 0 && outbox_.bytes() > 0) wake();
  if (step.end == End::closed) leave_trunk({CloseReason::Kind::peer_closed, 0});
  if (step.end == End::aborted) break_off();
}

void Strand::ask_to_end() {
  is_asked_to_end_ = true;
  request_turn();
}

void Strand::break_off() {
  leave_trunk({CloseReason::Kind::failed, ECONNRESET});
}

void Strand::leave_trunk(CloseReason reason) {
  if (!reason_) reason_ = reason;
  tell_ = nullptr;
  outbox_ = {};
  loop_.cancel(std::exchange(deadline_, TimerId{}));
  request_turn();
}

cluster::StrandStep Strand::take_step(std::size_t most_bytes) {
  is_awake_ = false;
  cluster::StrandStep step{.strand = id_, .credit_bytes = static_cast<std::uint32_t>(std::exchange(owed_bytes_, 0))};
  if (std::exchange(opens_, false)) step.opens = origin_;
  for (std::size_t left = std::min({most_bytes, credit_bytes_, outbox_.bytes()}); left > 0;) {
    const std::size_t size = step.data.emplace_back(outbox_.take(std::min(left, outbox_.front().size()))).size();
    left -= size;
    credit_bytes_ -= size;
  }
  if (outbox_.bytes() == 0) step.end = own_end_;
  if (step.end != End::none) leave_trunk({CloseReason::Kind::closed, 0});
  if (outbox_.bytes() > 0 && credit_bytes_ > 0) wake();
  if (is_above_mark_ && outbox_.bytes() <= low_mark_) request_turn();
  count_kept();
  return step;
}

}  // namespace braid::relay
