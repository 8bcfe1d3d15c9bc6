// Braid, Apache-2.0.
//
// A frame's length is judged before anything is kept for it.
#include "cluster/rpc/link.hpp"

#include <cerrno>

#include "model/receive_buffer.hpp"

namespace braid::cluster {
namespace {

constexpr std::size_t room_bytes = 256 << 10;
constexpr std::size_t max_unsent_control_bytes = 1 << 20;
constexpr std::size_t max_unsent_bulk_bytes = 2 * raft::Limits{}.window_bytes;
constexpr std::int64_t last_words_ms = 1000;

}  // namespace

Link::Link(Owner& owner, std::unique_ptr<Stream> stream, std::string dialled, Channel channel)
    : owner_(owner),
      stream_(std::move(stream)),
      address_(std::move(dialled)),
      channel_(channel),
      was_dialled_(!address_.empty()) {
  stream_->set_marks(room_bytes / 4, room_bytes);
  stream_->start(*this);
  stream_->write(encode_greeting());
}

void Link::admit(Hello peer) {
  address_ = peer.card.address;
  if (!was_dialled_) channel_ = peer.channel;
  peer_ = std::move(peer);
}

bool Link::send(const Frame& frame) {
  const std::size_t most = channel_ == Channel::bulk ? max_unsent_bulk_bytes : max_unsent_control_bytes;
  if (!is_open_ || stream_->unsent_bytes() > most) return false;
  stream_->write(encode_frame(frame));
  return true;
}

bool Link::has_room() {
  return is_open_ && stream_->unsent_bytes() <= room_bytes;
}

void Link::count_tick() {
  if (++silent_ticks_ > max_silent_ticks) close();
}

void Link::close() {
  if (std::exchange(is_open_, false)) stream_->close_and_forget(last_words_ms);
}

/// In TLS 1.3 who dials learns only behind its handshake that it is refused.
void Link::on_closed(CloseReason reason) {
  if (std::exchange(is_open_, false) && was_dialled_ && !greeting_ && reason.system_error == EPROTO)
    owner_.on_violation(*this, "it refuses this node's certificate");
}

void Link::violated(const std::string& sentence) {
  owner_.on_violation(*this, sentence);
  close();
}

void Link::on_read(ReceiveBuffer& received) {
  if (is_up_) silent_ticks_ = 0;  // bytes, not frames: a long one takes its time
  if (!greeting_) {
    greeting_ = decode_greeting(received.shared());
    if (!greeting_) return;
    if (const auto problem = greeting_problem(*greeting_); !problem.empty()) return violated(problem);
    received.skip(greeting_bytes);
  }
  while (is_open_ && received.size() >= seal_bytes) {
    const std::size_t size = sealed_size(received.shared());
    if (size > (peer_ && channel_ == Channel::bulk ? max_bulk_frame_bytes : max_control_frame_bytes))
      return violated("it announced a frame that is too long");
    if (received.size() < size) return received.want(size);
    auto frame = decode_frame(received.take(size));
    if (!frame) return violated("it sent a frame that cannot be read");
    if (!std::holds_alternative<Refusal>(frame->body)) {
      if (std::holds_alternative<Hello>(frame->body) == peer_.has_value())
        return violated("it sent a frame out of turn");
      is_up_ = peer_.has_value();  // an end that had not admitted us would say no more than hello
    }
    owner_.on_frame(*this, std::move(*frame));
  }
}

}  // namespace braid::cluster
