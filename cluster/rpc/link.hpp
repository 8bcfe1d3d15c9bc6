// Braid, Apache-2.0.
//
// One connection between two nodes: greetings, then frames. It bounds what a peer can make us keep, in both directions,
// and ends itself when the peer falls silent, since TCP may take a quarter of an hour to say so.
#pragma once

#include "cluster/wire/frames.hpp"
#include "cluster/wire/greeting.hpp"
#include "runtime/movable_stream.hpp"

namespace braid::cluster {

/// Frames for a peer that has this many bytes left to take are dropped. It applies to each connection but the control
/// one.
inline constexpr std::size_t max_unsent_bulk_bytes = 2 * raft::Limits{}.window_bytes;

class Link final : StreamHandler {
 public:
  /// It may close the link in a callback, but not destroy it there.
  class Owner {
   public:
    virtual void on_frame(Link& link, Frame frame) = 0;
    virtual void on_violation(Link& link, const std::string& sentence) = 0;
    virtual void on_room() = 0;

   protected:
    ~Owner() = default;
  };
  /// Also the deadline of the handshake.
  static constexpr std::uint32_t max_silent_ticks = 15;
  /// The control connection shows whether the peer lives, so a bulk connection that is up may be silent for longer.
  static constexpr std::uint32_t max_silent_bulk_ticks = 50;

  /// `dialled`: the address, or empty if the connection was accepted; then the peer will name the channel.
  Link(Owner& owner, std::unique_ptr<Stream> stream, std::string dialled, Channel channel, std::uint16_t data_link = 0);
  Link(const Link&) = delete;
  Link& operator=(const Link&) = delete;

  bool is_open() const { return is_open_; }
  /// Each end has admitted the other.
  bool is_up() const { return is_open_ && is_up_; }
  bool was_dialled() const { return was_dialled_; }
  /// Of the peer; empty for an accepted connection until the peer is admitted.
  const std::string& address() const { return address_; }
  Channel channel() const { return channel_; }
  std::uint16_t data_link() const { return data_link_; }
  /// The peer's greeting, once it has arrived. The link is closed unless the two have a version in common.
  const std::optional<Greeting>& greeting() const { return greeting_; }
  const std::optional<Hello>& peer() const { return peer_; }
  const Stream& stream() const { return *stream_; }

  void admit(Hello peer);
  /// False if it was dropped, because the peer has too much to take yet.
  bool send(const Frame& frame);
  /// What can wait is sent only while there is room; `on_room` says when there is again.
  bool has_room();
  void count_tick();
  std::uint32_t silent_ticks() const { return silent_ticks_; }
  /// Whether the peer needs a sign of life. Any frame is one.
  bool is_pulse_due() const;
  /// Whether the pulse says more than the last one that was sent.
  bool is_news(Pulse pulse) const;
  /// Gives up the connection of an admitted data link, and closes this object. Returns null if the connection has
  /// ended.
  std::unique_ptr<DetachedStream> detach();
  /// What was sent still goes out.
  void close();

 private:
  void on_read(ReceiveBuffer& received) override;
  void on_drained() override { owner_.on_room(); }
  void on_closed(CloseReason reason) override;
  void violated(const std::string& sentence);

  Owner& owner_;
  std::unique_ptr<Stream> stream_;
  std::string address_;
  Channel channel_;
  std::uint16_t data_link_;
  const bool was_dialled_;
  std::optional<Greeting> greeting_;
  std::optional<Hello> peer_;
  Pulse last_pulse_;
  std::uint32_t silent_ticks_ = 0, ticks_since_frame_ = 0, ticks_since_pulse_ = 0;
  bool is_open_ = true, is_up_ = false;
};

}  // namespace braid::cluster
