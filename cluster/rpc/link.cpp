// Braid, Apache-2.0.
#include "cluster/rpc/link.hpp"

#include "cluster/rpc/frame_reader.hpp"

#include <cerrno>

#include "model/receive_buffer.hpp"

namespace braid::cluster {
namespace {

constexpr std::size_t room_bytes = 256 << 10;
constexpr std::size_t max_unsent_control_bytes = 1 << 20;
constexpr std::int64_t last_words_ms = 1000;
/// A control connection that has other traffic gets a pulse at the slow pace, because it carries the time of day.
constexpr std::uint32_t quick_pulse_ticks = 4, slow_pulse_ticks = 20;

}  // namespace

Link::Link(Owner& owner, std::unique_ptr<Stream> stream, std::string dialled, Channel channel, std::uint16_t data_link)
    : owner_(owner),
      stream_(std::move(stream)),
      address_(std::move(dialled)),
      channel_(channel),
      data_link_(data_link),
      was_dialled_(!address_.empty()) {
  stream_->set_marks(room_bytes / 4, room_bytes);
  stream_->start(*this);
  stream_->write(encode_greeting());
}

void Link::admit(Hello peer) {
  address_ = peer.card.address;
  if (!was_dialled_) std::tie(channel_, data_link_) = std::pair(peer.channel, peer.data_link);
  if (channel_ == Channel::data) stream_->pause_reading();
  peer_ = std::move(peer);
}

bool Link::send(const Frame& frame) {
  const std::size_t most = channel_ == Channel::bulk ? max_unsent_bulk_bytes : max_unsent_control_bytes;
  if (!is_open_ || stream_->unsent_bytes() > most) return false;
  stream_->write(encode_frame(frame));
  ticks_since_frame_ = 0;
  if (const auto* pulse = std::get_if<Pulse>(&frame.body)) {
    last_pulse_ = *pulse;
    ticks_since_pulse_ = 0;
  }
  return true;
}

bool Link::has_room() {
  return is_open_ && stream_->unsent_bytes() <= room_bytes;
}

void Link::count_tick() {
  ++ticks_since_frame_;
  ++ticks_since_pulse_;
  if (++silent_ticks_ > (is_up_ && channel_ == Channel::bulk ? max_silent_bulk_ticks : max_silent_ticks)) close();
}

bool Link::is_pulse_due() const {
  if (channel_ == Channel::bulk) return ticks_since_frame_ >= slow_pulse_ticks;
  return ticks_since_frame_ >= quick_pulse_ticks || ticks_since_pulse_ >= slow_pulse_ticks;
}

bool Link::is_news(Pulse pulse) const {
  pulse.wall_ms = last_pulse_.wall_ms;
  return pulse != last_pulse_ || !pulse.missing_data_links.empty();
}

std::unique_ptr<DetachedStream> Link::detach() {
  auto detached = is_open_ ? braid::detach(*stream_) : nullptr;
  close();
  return detached;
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
  // What follows the hello of a data link is for the loop that will take it over.
  while (is_open_ && !(peer_ && channel_ == Channel::data)) {
    auto next =
        take_frame(received, peer_ && channel_ == Channel::bulk ? max_bulk_frame_bytes : max_control_frame_bytes);
    if (!next) return violated(next.error());
    std::optional<Frame>& frame = *next;
    if (!frame) return;
    if (!std::holds_alternative<Refusal>(frame->body)) {
      if (std::holds_alternative<Hello>(frame->body) == peer_.has_value())
        return violated("it sent a frame out of turn");
      is_up_ = peer_.has_value();  // an end that had not admitted us would say no more than hello
    }
    owner_.on_frame(*this, std::move(*frame));
  }
}

}  // namespace braid::cluster
