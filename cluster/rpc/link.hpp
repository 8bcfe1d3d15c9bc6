// Braid, Apache-2.0.
//
// One connection between two nodes: greetings, then frames. It bounds what a peer can make us keep, in both directions,
// and ends itself when the peer falls silent, since TCP may take a quarter of an hour to say so.
#pragma once

#include "cluster/wire/frames.hpp"
#include "cluster/wire/greeting.hpp"
#include "runtime/stream.hpp"

namespace braid::cluster {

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

  /// `dialled`: the address, or empty if the connection was accepted; then the peer will name the channel.
  Link(Owner& owner, std::unique_ptr<Stream> stream, std::string dialled, Channel channel);
  Link(const Link&) = delete;
  Link& operator=(const Link&) = delete;

  bool is_open() const { return is_open_; }
  /// Each end has admitted the other.
  bool is_up() const { return is_open_ && is_up_; }
  bool was_dialled() const { return was_dialled_; }
  /// Of the peer; empty for an accepted connection until the peer is admitted.
  const std::string& address() const { return address_; }
  Channel channel() const { return channel_; }
  /// The peer's greeting, once it has arrived. The link is closed unless it equals this node's.
  const std::optional<Greeting>& greeting() const { return greeting_; }
  const std::optional<Hello>& peer() const { return peer_; }
  const Stream& stream() const { return *stream_; }

  void admit(Hello peer);
  /// False if it was dropped, because the peer has too much to take yet.
  bool send(const Frame& frame);
  /// What can wait is sent only while there is room; `on_room` says when there is again.
  bool has_room();
  void count_tick();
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
  const bool was_dialled_;
  std::optional<Greeting> greeting_;
  std::optional<Hello> peer_;
  std::uint32_t silent_ticks_ = 0;
  bool is_open_ = true, is_up_ = false;
};

}  // namespace braid::cluster
