// Braid, Apache-2.0.
//
// What a session holds of a TCP connection. Each call does nothing once the connection is gone, or another stream's.
#include <fcntl.h>
#include <unistd.h>

#include <algorithm>
#include <cassert>

#include "runtime/uv/uv_connection.hpp"
#include "runtime/uv/uv_loop.hpp"

namespace braid {

UvStream::UvStream(UvConnection& connection, Address peer) : connection_(&connection), peer_(std::move(peer)) {}

const Address& UvStream::local_address() const {
  if (!local_) local_ = std::make_unique<const Address>(connection_ ? connection_->local_address() : Address{});
  return *local_;
}

UvStream::~UvStream() {
  if (!connection_) return;
  assert(connection_->loop_.may_touch());
  connection_->facade_ = nullptr;
  connection_->handler_ = nullptr;
  connection_->release(false);
}

void UvStream::start(StreamHandler& handler) {
  if (!connection_ || connection_->state_ != UvConnection::State::open) return;
  connection_->handler_ = &handler;
  connection_->read_on();
}

std::unique_ptr<Stream> UvStream::take_over() {
  UvConnection* const connection = std::exchange(connection_, nullptr);
  if (!connection) return nullptr;
  connection->handler_ = nullptr;
  connection->read_stop();
  auto next = std::make_unique<UvStream>(*connection, peer_);
  if (local_) next->local_ = std::make_unique<const Address>(*local_);
  connection->facade_ = next.get();
  return next;
}

class UvStream::Detached final : public DetachedStream {
 public:
  explicit Detached(std::string_view received) : received_(received) {}
  Detached(const Detached&) = delete;
  Detached& operator=(const Detached&) = delete;
  ~Detached() override {
    if (socket >= 0) ::close(socket);
  }

  std::unique_ptr<Stream> attach(Loop& loop) override {
    auto stream = UvConnection::adopt(static_cast<UvLoop&>(loop), std::exchange(socket, -1));
    if (stream) static_cast<UvStream&>(*stream).resume_detached(received_);
    return stream;
  }

  int socket = -1;

 private:
  const std::string received_;
};

/// libuv closes its descriptor, and the connection lives on in a duplicate.
std::unique_ptr<DetachedStream> UvStream::detach() {
  if (!connection_ || connection_->state_ != UvConnection::State::open || connection_->lost_ != 0 ||
      connection_->writing_ || connection_->unsent() != 0)
    return nullptr;
  auto detached = std::make_unique<Detached>(connection_->received_.readable());
  detached->socket = ::fcntl(connection_->descriptor(), F_DUPFD_CLOEXEC, 0);
  if (detached->socket < 0) return nullptr;
  connection_->facade_ = nullptr;
  connection_->handler_ = nullptr;
  std::exchange(connection_, nullptr)->release(false);
  return detached;
}

void UvStream::resume_detached(std::string_view received) {
  connection_->has_priority_ = true;
  append_received(connection_->received_, received);
}

void UvStream::stand_for(Address peer, Address local) {
  peer_ = std::move(peer);
  local_ = std::make_unique<const Address>(std::move(local));
}

void UvStream::write(Bytes bytes) {
  if (connection_) connection_->write(std::move(bytes));
}

void UvStream::write(std::vector<Bytes> chunks) {
  if (!connection_) return;
  for (Bytes& chunk : chunks) connection_->write(std::move(chunk));
}

std::size_t UvStream::unsent_bytes() const {
  return connection_ ? connection_->unsent() : 0;
}

void UvStream::set_marks(std::size_t low_bytes, std::size_t high_bytes) {
  if (!connection_) return;
  connection_->low_mark_ = low_bytes;
  connection_->high_mark_ = std::max(low_bytes, high_bytes);
}

void UvStream::give_way(bool gives_way) {
  if (connection_) connection_->gives_way_ = gives_way;
}

void UvStream::limit_backlog(MemoryBudget& budget, std::int64_t stalled_after_ms) {
  if (!connection_) return;
  connection_->budget_ = &budget;
  connection_->stalled_after_ms_ = stalled_after_ms;
}

void UvStream::pause_reading() {
  if (!connection_ || connection_->state_ != UvConnection::State::open) return;
  connection_->paused_ = true;
  connection_->read_stop();
}

void UvStream::resume_reading() {
  if (!connection_ || connection_->state_ != UvConnection::State::open) return;
  connection_->paused_ = false;
  connection_->read_on();
}

void UvStream::close(std::int64_t deadline_ms) {
  if (connection_) connection_->close(deadline_ms);
}

void UvStream::close_and_forget(std::int64_t deadline_ms) {
  if (!connection_) return;
  connection_->handler_ = nullptr;
  connection_->facade_ = nullptr;
  std::exchange(connection_, nullptr)->close(deadline_ms);
}

void UvStream::abort() {
  if (!connection_ || connection_->state_ == UvConnection::State::closing) return;
  connection_->abort_pending_ = true;
  connection_->release(true);
}

}  // namespace braid
