// Braid, Apache-2.0.
//
// Reading, writing and ending one TCP connection.
#include "runtime/uv/uv_connection.hpp"

#include <sys/ioctl.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <cassert>

#include "runtime/freed_memory.hpp"
#include "runtime/log.hpp"
#include "runtime/overdue_turn.hpp"
#include "runtime/uv/uv_loop.hpp"
#include "runtime/uv/uv_network.hpp"

namespace braid {
namespace {

/// One hand-over to the system at most: small enough that progress of a slow peer is seen.
constexpr std::size_t kChunksPerWrite = 128;
constexpr std::size_t kBytesPerWrite = 512 << 10;
/// A long frame goes into memory that was never touched: one read of three megabytes has taken 15 ms.
constexpr std::size_t kBytesPerRead = 256 << 10;
/// Less is written as quickly as it is handed to another thread.
constexpr std::size_t kLeastBytesAside = 64 << 10;
/// A peer that is silent so long is asked whether it still lives.
constexpr unsigned kKeepAliveSeconds = 60;
constexpr std::int64_t kLastWordsMs = 100;
/// Queues of idle connections keep room for this many chunks.
constexpr std::size_t kIdleChunks = 16;

uv_handle_t* handle(uv_tcp_t* tcp) {
  return reinterpret_cast<uv_handle_t*>(tcp);
}
uv_stream_t* stream(uv_tcp_t* tcp) {
  return reinterpret_cast<uv_stream_t*>(tcp);
}
UvConnection& owner(void* data) {
  return *static_cast<UvConnection*>(static_cast<UvHandleOwner*>(data));
}

/// Those before `first`, once they are the greater part: the queue of a peer that is always behind is never empty.
void drop_vacant_places(std::vector<Bytes>& chunks, std::size_t& first) {
  if (first <= chunks.size() / 2) return;
  chunks.erase(chunks.begin(), chunks.begin() + static_cast<std::ptrdiff_t>(std::exchange(first, 0)));
  if (chunks.empty() && chunks.capacity() > kIdleChunks) chunks = std::vector<Bytes>();
}

}  // namespace

UvConnection::UvConnection(UvLoop& loop) : loop_(loop) {
  uv_tcp_init(loop.uv(), &tcp_);
  tcp_.data = static_cast<UvHandleOwner*>(this);
}

std::unique_ptr<Stream> UvConnection::open() {
  uv_tcp_nodelay(&tcp_, 1);
  uv_tcp_keepalive(&tcp_, 1, kKeepAliveSeconds);
  Address peer;
  sockaddr_storage address{};
  int length = sizeof address;
  if (uv_tcp_getpeername(&tcp_, reinterpret_cast<sockaddr*>(&address), &length) == 0)
    peer = socket_address(reinterpret_cast<sockaddr*>(&address));
  auto made = std::make_unique<UvStream>(*this, std::move(peer));
  facade_ = made.get();
  return made;
}

std::unique_ptr<Stream> UvConnection::adopt(UvLoop& loop, int socket) {
  auto* const connection = new UvConnection(loop);
  if (uv_tcp_open(connection->tcp(), socket) == 0) return connection->open();
  ::close(socket);
  connection->discard();
  return nullptr;
}

Address UvConnection::local_address() const {
  sockaddr_storage address{};
  int length = sizeof address;
  if (uv_tcp_getsockname(&tcp_, reinterpret_cast<sockaddr*>(&address), &length) != 0) return {};
  return socket_address(reinterpret_cast<sockaddr*>(&address));
}

void UvConnection::discard() {
  release(false);
}

void UvConnection::abandon() {
  handler_ = nullptr;
  flush_requested_ = false;
  release(false);
}

void UvConnection::read_start() {
  if (reading_ || lost_ != 0 || state_ == State::closing) return;
  reading_ = true;
  if (aside_) return;  // it begins when that is done
  uv_read_start(
      stream(&tcp_),
      [](uv_handle_t* uv, std::size_t, uv_buf_t* buffer) {
        auto& self = owner(uv->data);
        self.loop_.woke();
        if (self.state_ == State::open && self.reads_in_line()) {
          *buffer = uv_buf_init(nullptr, 0);  // nothing is read, and it is told ENOBUFS
        } else if (self.state_ == State::open) {
          try {
            const auto room = self.received_.writable();
            *buffer = uv_buf_init(reinterpret_cast<char*>(room.data()),
                                  static_cast<unsigned>(std::min(room.size(), kBytesPerRead)));
          } catch (const std::bad_alloc&) {
            *buffer = uv_buf_init(nullptr, 0);  // the read fails with ENOBUFS
          }
        } else {
          *buffer = uv_buf_init(self.loop_.scratch(), UvLoop::kScratchBytes);
        }
      },
      [](uv_stream_t* uv, ssize_t count, const uv_buf_t*) {
        auto& self = owner(uv->data);
        self.attempt([&] { self.on_read(count); });
      });
}

void UvConnection::read_stop() {
  if (std::exchange(reading_, false)) uv_read_stop(stream(&tcp_));
}

void UvConnection::read_on() {
  if (!is_read()) return;
  read_start();
  if (!received_.empty()) offer_later();
}

UvNetwork& UvConnection::network() const {
  return static_cast<UvNetwork&>(loop_.network());
}

bool UvConnection::reads_in_line() const {
  return !has_priority_ && network().has_had_its_share();
}

bool UvConnection::writes_in_line() const {
  return !has_priority_ && is_turn_overdue();
}

int UvConnection::descriptor() const {
  uv_os_fd_t number = -1;
  uv_fileno(reinterpret_cast<const uv_handle_t*>(&tcp_), &number);
  return number;
}

std::size_t UvConnection::readable_bytes() const {
  int bytes = 0;
  return ::ioctl(descriptor(), FIONREAD, &bytes) == 0 ? static_cast<std::size_t>(bytes) : 0;
}

bool UvConnection::read_now() {
  if (!reading_ || aside_) return false;
  const auto room = received_.writable();
  const ssize_t count = ::recv(descriptor(), room.data(), std::min(room.size(), kBytesPerRead), MSG_DONTWAIT);
  const int error = count < 0 ? -errno : UV_EOF;
  if (count > 0) return received_.commit(static_cast<std::size_t>(count)), true;
  const bool is_lost = error != UV_EAGAIN && error != UV_EINTR;
  if (is_lost) read_stop();
  on_read(is_lost ? error : 0);
  return false;
}

void UvConnection::on_read(std::ptrdiff_t count) {
  if (state_ == State::open) {
    if (count == UV_ENOBUFS && reads_in_line()) return network().read_when_due(*this);
    received_.commit(count > 0 ? static_cast<std::size_t>(count) : 0);
    if (count > 0) {
      if (handler_) {
        const std::type_info& reader = typeid(*handler_);
        network().offer(*this);
        loop_.handled("read", &reader);
      }
      return note_backlog();
    }
  }
  if (count >= 0) return;
  reading_ = false;
  lost_ = static_cast<int>(count);
  request_turn();
  loop_.handled("read");  // else thousands that end at once would be taken for a part of whatever comes next
}

void UvConnection::end_lost() {
  if (write_error_ != 0) return end({CloseReason::Kind::failed, -write_error_});
  if (lost_ != UV_EOF) return end({CloseReason::Kind::failed, -lost_});
  if (state_ == State::open) send_queued();
  end({CloseReason::Kind::peer_closed, 0});
}

void UvConnection::write(Bytes bytes) {
  assert(loop_.may_touch());
  if (state_ != State::open || bytes.empty()) return;
  queue_bytes_ += bytes.size();
  written_bytes_ += bytes.size();
  queue_.push_back(waits_for_peer() ? bytes.compact() : std::move(bytes));
  request_flush();
}

void UvConnection::request_flush() {
  if (!above_mark_ && unsent() > high_mark_) above_mark_ = true;
  request_turn();  // also when the peer takes nothing just now: what waits for it is counted there
}

void UvConnection::request_turn() {
  if (std::exchange(flush_requested_, true)) return;
  network().flush_later(*this);
}

/// What the handler left in the buffer when it paused is given to it again, though nothing new may arrive.
void UvConnection::offer_later() {
  offer_ = true;
  request_turn();
}

std::size_t UvConnection::unsent() const {
  return queue_bytes_ + uv_stream_get_write_queue_size(reinterpret_cast<const uv_stream_t*>(&tcp_));
}

/// Drops `sent` bytes from the front of `chunks`, which is at `first`.
void UvConnection::drop_sent(std::vector<Bytes>& chunks, std::size_t& first, std::size_t sent) {
  while (sent > 0 && sent >= chunks[first].size()) {
    sent -= chunks[first].size();
    chunks[first++] = Bytes{};
  }
  if (sent > 0) chunks[first] = chunks[first].slice(sent);
  drop_vacant_places(chunks, first);
}

void UvConnection::flush() {
  flush_requested_ = false;
  if (dead_) {
    delete this;
    return;
  }
  // What is queued may still be wanted by a peer that only says no more.
  if (lost_ != 0 && (lost_ != UV_EOF || state_ != State::draining)) return end_lost();
  if (std::exchange(offer_, false) && is_read() && !received_.empty()) network().offer(*this);
  if (!writing_ && queue_bytes_ > kModestWriteBytes && writes_in_line()) return network().put_off_writing(*this);
  send_or_compact();
}

void UvConnection::send_or_compact() {
  const bool blocked_before = waits_for_peer();
  send_queued();
  if (waits_for_peer() && !blocked_before) compact_queue(queue_first_);
}

void UvConnection::compact_queue(std::size_t from) {
  for (std::size_t i = from; i < queue_.size(); ++i) queue_[i] = queue_[i].compact();
}

std::uint64_t UvConnection::own_unsent() const {
  std::uint64_t bytes = 0;
  for (const auto* chunks : {&queue_, &in_flight_})
    for (const Bytes& chunk : *chunks) bytes += chunk.size() / std::max<std::size_t>(chunk.sharers(), 1);
  return bytes;
}

void UvConnection::note_backlog() {
  // Most connections never have any when a turn is over.
  if (!backlog_ && ((!writing_ && !writes_late_ && received_.empty()) || !budget_)) return;
  if (state_ == State::closing) return;
  if (!backlog_)
    backlog_ = std::make_unique<Backlog>(
        loop_, *budget_, stalled_after_ms_,
        Backlog::Connection{[this] { return written_bytes_ - unsent(); }, [this] { return own_unsent(); },
                            [this](CloseReason reason) {
                              BRAID_LOG_LIMITED(warning, "network",
                                                {{"peer", facade_ ? facade_->peer().text() : std::string()}},
                                                "closed: {}", reason.text());
                              end(std::move(reason));
                            }});
  // What this turn has written and not yet tried to send does not count, unless it stands in line.
  backlog_->update(writing_       ? unsent()
                   : writes_late_ ? own_unsent()
                                  : 0,
                   received_.empty() ? 0 : received_.memory_bytes());
}

void UvConnection::send_queued() {
  writes_late_ = false;
  for (std::size_t taken = 0; !writing_ && queue_bytes_ > 0 && state_ != State::closing;) {
    if (gives_way_ && queue_bytes_ >= kLeastBytesAside && send_aside()) break;
    // A peer that reads as quickly as we write would keep the loop for all that is queued.
    if (taken >= kBytesPerWrite) {
      request_turn();
      break;
    }
    std::array<uv_buf_t, kChunksPerWrite> buffers;
    std::size_t count = 0, bytes = 0;
    for (std::size_t i = queue_first_; i < queue_.size() && count < buffers.size() && bytes < kBytesPerWrite; ++i) {
      const Bytes& chunk = queue_[i];
      buffers[count++] = uv_buf_init(const_cast<char*>(chunk.view().data()), static_cast<unsigned>(chunk.size()));
      bytes += chunk.size();
    }
    const std::size_t offered = std::min(bytes, 2 * kBytesPerWrite);
    buffers[count - 1].len -= bytes - offered;
    const int sent = uv_try_write(stream(&tcp_), buffers.data(), static_cast<unsigned>(count));
    if (sent < 0 && sent != UV_EAGAIN) return give_up_writing(sent);
    const std::size_t done = sent > 0 ? static_cast<std::size_t>(sent) : 0;
    if (done < offered) {
      // The system takes no more: libuv waits until it does.
      in_flight_.assign(std::make_move_iterator(queue_.begin() + static_cast<std::ptrdiff_t>(queue_first_)),
                        std::make_move_iterator(queue_.begin() + static_cast<std::ptrdiff_t>(queue_first_ + count)));
      queue_first_ += count;
      queue_bytes_ -= bytes;
      drop_vacant_places(queue_, queue_first_);
      std::size_t first = 0;
      drop_sent(in_flight_, first, done);
      count = 0;
      for (std::size_t i = first; i < in_flight_.size(); ++i) {
        Bytes& chunk = in_flight_[i];
        // Not the rest of one that is half sent: many connections may be sending it.
        if (i != first) chunk = chunk.compact();
        buffers[count++] = uv_buf_init(const_cast<char*>(chunk.view().data()), static_cast<unsigned>(chunk.size()));
      }
      write_when_taken(buffers.data(), count);
      break;
    }
    queue_bytes_ -= done;
    taken += done;
    drop_sent(queue_, queue_first_, done);
  }
  note_backlog();
  check_marks();
  shut_when_sent();
}

/// `buffers` are those of `in_flight_`.
void UvConnection::write_when_taken(uv_buf_t* buffers, std::size_t count) {
  write_request_ = std::make_unique<uv_write_t>();
  write_request_->data = tcp_.data;
  const int error = uv_write(write_request_.get(), stream(&tcp_), buffers, static_cast<unsigned>(count),
                             [](uv_write_t* request, int status) {
                               auto& self = owner(request->data);
                               self.attempt([&] { self.on_written(status); });
                             });
  writing_ = error == 0;
  if (error != 0) end({CloseReason::Kind::failed, -error});
}

bool UvConnection::send_aside() {
  std::size_t count = 0, bytes = 0;
  for (; queue_first_ + count < queue_.size() && count < kChunksPerWrite && bytes < 2 * kBytesPerWrite; ++count)
    bytes += queue_[queue_first_ + count].size();
  uv_os_fd_t socket = -1;
  uv_fileno(handle(&tcp_), &socket);
  const auto back = std::make_shared<UvConnection*>(this);
  const auto done = [back, bytes](std::size_t sent) {
    if (UvConnection* const self = *back) self->attempt([&] { self->on_sent_aside(sent, sent < bytes); });
  };
  if (!loop_.side_writer().write(socket, {&queue_[queue_first_], count}, done)) return false;
  aside_ = back;
  writing_ = true;
  // A read would wait for the socket's lock, which that thread may hold while it has no core.
  if (reading_) uv_read_stop(stream(&tcp_));
  return true;
}

void UvConnection::on_sent_aside(std::size_t sent, bool is_full) {
  aside_.reset();
  writing_ = false;
  if (std::exchange(reading_, false)) read_start();
  queue_bytes_ -= sent;
  drop_sent(queue_, queue_first_, sent);
  if (is_full) {
    // libuv waits with one byte until the system takes more, or says why it does not.
    in_flight_.push_back(queue_[queue_first_].slice(0, 1));
    --queue_bytes_;
    drop_sent(queue_, queue_first_, 1);
    uv_buf_t byte = uv_buf_init(const_cast<char*>(in_flight_[0].view().data()), 1);
    write_when_taken(&byte, 1);
    compact_queue(queue_first_ + 1);  // not the rest of one that is half sent
  }
  send_queued();
}

void UvConnection::on_written(int status) {
  loop_.woke();
  writing_ = false;
  if (state_ == State::closing && !loop_.stopped())
    for (Bytes& chunk : in_flight_) let_go_of(loop_, std::move(chunk));
  in_flight_.clear();
  write_request_.reset();
  if (state_ == State::closing) return;
  if (status != 0) return give_up_writing(status);
  if (writes_in_line()) return network().put_off_writing(*this);  // however little is left: its handler may have more
  send_queued();
}

/// A peer that closes with something unread resets the connection. What it had sent is still here, and may be its
/// acknowledgements or its goodbye; so reading goes on for a moment, and mostly finds the end itself.
void UvConnection::give_up_writing(int error) {
  if (state_ != State::open || !handler_ || lost_ != 0) return end({CloseReason::Kind::failed, -error});
  write_error_ = error;
  writing_ = true;  // as to a peer that takes nothing
  deadline_ = loop_.after(kLastWordsMs, [this] {
    deadline_ = TimerId{};
    // One that is paused may be so only until its handler has stood in line.
    const bool is_yet_to_be_read =
        network().has_put_off(*this) || (paused_ && loop_.has_line()) || (reading_ && readable_bytes() > 0);
    is_yet_to_be_read ? give_up_writing(write_error_) : end_lost();
  });
}

void UvConnection::check_marks() {
  if (!above_mark_ || unsent() > low_mark_ || state_ != State::open || write_error_ != 0) return;
  above_mark_ = false;
  if (handler_) handler_->on_drained();
}

void UvConnection::close(std::int64_t deadline_ms) {
  if (state_ != State::open) return;
  state_ = State::draining;
  if (write_error_ != 0) return;  // it has its deadline
  deadline_ = loop_.after(deadline_ms, [this] {
    deadline_ = TimerId{};
    end({state_ == State::lingering ? CloseReason::Kind::closed : CloseReason::Kind::close_timeout, 0});
  });
  if (queue_bytes_ == 0 && !writing_) request_flush();  // nothing to send: shut down at the turn's end
}

void UvConnection::shut_when_sent() {
  if (state_ != State::draining || queue_bytes_ > 0 || writing_) return;
  state_ = State::lingering;
  shutdown_request_ = std::make_unique<uv_shutdown_t>();
  shutdown_request_->data = tcp_.data;
  const int error = uv_shutdown(shutdown_request_.get(), stream(&tcp_), [](uv_shutdown_t* request, int status) {
    auto& self = owner(request->data);
    if (self.state_ == State::closing) return;
    if (status != 0) return self.end({CloseReason::Kind::closed, 0});
    // Closing now would reset the connection if the peer has sent what was not read, and the peer would lose our last
    // bytes: wait for its end, reading into the void.
    if (self.lost_ != 0) return self.end({CloseReason::Kind::closed, 0});
    self.read_start();
    self.notify({CloseReason::Kind::closed, 0});
  });
  if (error != 0) end({CloseReason::Kind::failed, -error});
}

void UvConnection::end(CloseReason reason) {
  if (state_ == State::closing) return;
  release(false);
  notify(std::move(reason));
}

void UvConnection::notify(CloseReason reason) {
  StreamHandler* const told = std::exchange(handler_, nullptr);
  if (!told) return;
  loop_.woke();
  told->on_closed(std::move(reason));
  loop_.handled("close");
}

void UvConnection::release(bool reset) {
  if (state_ == State::closing) return;
  state_ = State::closing;
  network().forget(*this);
  if (aside_) *std::exchange(aside_, nullptr) = nullptr;
  if (deadline_.value != 0) loop_.cancel(std::exchange(deadline_, TimerId{}));
  if (queue_bytes_ >= kSlowToFreeBytes && !loop_.stopped())
    for (Bytes& chunk : queue_) let_go_of(loop_, std::move(chunk));
  queue_.clear();
  queue_first_ = queue_bytes_ = 0;
  backlog_.reset();
  const uv_close_cb closed = [](uv_handle_t* uv) {
    auto* const self = &owner(uv->data);
    if (self->abort_pending_ && !self->loop_.stopped()) self->notify({CloseReason::Kind::aborted, 0});
    if (!self->loop_.stopped()) let_go_of(self->loop_, self->received_.take(self->received_.size()));
    if (self->facade_) std::exchange(self->facade_, nullptr)->connection_ = nullptr;
    if (self->flush_requested_)
      self->dead_ = true;
    else
      delete self;
  };
  if (!reset || uv_tcp_close_reset(&tcp_, closed) != 0) uv_close(handle(&tcp_), closed);
}

}  // namespace braid
