// Braid, Apache-2.0.
//
// A TCP socket on libuv. The session holds a small facade (UvStream); the socket itself lives until libuv has closed
// it, which takes a turn more, or, after close_and_forget, until the peer has taken everything.
#pragma once

#include <uv.h>

#include <memory>
#include <new>
#include <vector>

#include "model/receive_buffer.hpp"
#include "runtime/backlog.hpp"
#include "runtime/loop.hpp"
#include "runtime/movable_stream.hpp"
#include "runtime/stream.hpp"
#include "runtime/take_over.hpp"

namespace braid {

class UvLoop;
class UvNetwork;
class UvStream;

/// What libuv's handles point to, so that the loop's end finds everything that is open.
class UvHandleOwner {
 public:
  /// The loop ends: close the handle and tell nobody.
  virtual void abandon() = 0;

 protected:
  ~UvHandleOwner() = default;
};

class UvConnection final : public UvHandleOwner {
 public:
  explicit UvConnection(UvLoop& loop);
  UvConnection(const UvConnection&) = delete;
  UvConnection& operator=(const UvConnection&) = delete;

  uv_tcp_t* tcp() { return &tcp_; }
  Address local_address() const;
  /// After accept or connect: sets the socket's options, learns its addresses, and makes the facade.
  std::unique_ptr<Stream> open();
  /// The same for a socket that is connected already. Null, and the socket is closed, when libuv does not take it.
  static std::unique_ptr<Stream> adopt(UvLoop& loop, int socket);
  /// Closes what never was open.
  void discard();
  void abandon() override;

  /// Called by the network at the turn's end, once per request. Nobody else may: while it is requested the network has
  /// a pointer to this.
  void flush();
  void send_queued();

 private:
  friend class UvStream;
  friend class UvNetwork;

  enum class State : std::uint8_t {
    open,
    draining,   ///< close was called: what is queued goes out
    lingering,  ///< all is out and our end is shut; waiting for the peer's
    closing,    ///< libuv closes it
  };

  ~UvConnection() = default;
  void write(Bytes bytes);
  void request_flush();
  void request_turn();
  void offer_later();
  std::size_t unsent() const;
  /// A peer that does not read shall not pin more than what it is shown: small slices get blocks of their own.
  void compact_queue(std::size_t from);
  void send_or_compact();
  bool reads_in_line() const;
  bool writes_in_line() const;
  bool waits_for_peer() const { return writing_ && !aside_; }
  std::uint64_t own_unsent() const;
  void note_backlog();
  void check_marks();
  bool is_read() const { return state_ == State::open && handler_ && !paused_; }
  void read_start();
  void read_stop();
  /// Without the poller. False if that has brought no bytes.
  bool read_now();
  std::size_t readable_bytes() const;
  int descriptor() const;
  /// Unless it is paused or not started, and beginning with what is in the buffer.
  void read_on();
  UvNetwork& network() const;
  /// Runs `work`; without memory for it the connection ends. Nothing may throw through libuv.
  template <class Work>
  void attempt(Work work) {
    try {
      work();
    } catch (const std::bad_alloc&) {
      end({CloseReason::Kind::failed, -UV_ENOMEM});
    }
  }
  void on_read(std::ptrdiff_t count);
  void end_lost();
  /// Hands the front of the queue to the side writer. False: that cannot take it.
  bool send_aside();
  void on_sent_aside(std::size_t sent, bool is_full);
  void write_when_taken(uv_buf_t* buffers, std::size_t count);
  void on_written(int status);
  void give_up_writing(int error);
  void close(std::int64_t deadline_ms);
  void shut_when_sent();
  void end(CloseReason reason);
  void release(bool reset);
  void notify(CloseReason reason);
  void drop_sent(std::vector<Bytes>& chunks, std::size_t& first, std::size_t sent);

  UvLoop& loop_;
  uv_tcp_t tcp_{};
  UvStream* facade_ = nullptr;
  StreamHandler* handler_ = nullptr;
  ReceiveBuffer received_;

  std::vector<Bytes> queue_;  ///< from queue_first_ on: written and not handed to libuv
  std::size_t queue_first_ = 0;
  std::size_t queue_bytes_ = 0;
  std::uint64_t written_bytes_ = 0;  ///< ever
  std::vector<Bytes> in_flight_;     ///< kept while libuv writes them
  // Most connections need neither of them before their end, and idle ones are many.
  std::unique_ptr<uv_write_t> write_request_;
  std::unique_ptr<uv_shutdown_t> shutdown_request_;
  /// While the side writer has the front of `queue_`: its way back here, which is cut when the connection ends.
  std::shared_ptr<UvConnection*> aside_;
  std::size_t low_mark_ = 64 << 10, high_mark_ = 256 << 10;
  TimerId deadline_;
  MemoryBudget* budget_ = nullptr;
  std::int64_t stalled_after_ms_ = 0;
  std::unique_ptr<Backlog> backlog_;  ///< once there was something

  int lost_ = 0;         ///< why there is nothing more to read: an error of libuv, or UV_EOF
  int write_error_ = 0;  ///< of libuv
  State state_ = State::open;
  bool writing_ = false;
  bool writes_late_ = false;  ///< what is queued stands in line
  bool gives_way_ = false;
  bool has_priority_ = false;  ///< See DetachedStream::attach.
  bool flush_requested_ = false;
  bool above_mark_ = false;
  bool paused_ = false;
  bool offer_ = false;  ///< what is in `received_` has to be offered once more
  bool reading_ = false;
  bool abort_pending_ = false;  ///< on_closed comes when libuv has closed it
  bool dead_ = false;           ///< closed by libuv, but still in the list of what is to be flushed
};

class UvStream final : public ProxiedStream, public MovableStream {
 public:
  UvStream(UvConnection& connection, Address peer);
  ~UvStream() override;

  void start(StreamHandler& handler) override;
  /// Lets go of the connection for another stream.
  std::unique_ptr<Stream> take_over() override;
  std::unique_ptr<DetachedStream> detach() override;
  void stand_for(Address peer, Address local) override;
  void write(Bytes bytes) override;
  void write(std::vector<Bytes> chunks) override;
  std::size_t unsent_bytes() const override;
  void set_marks(std::size_t low_bytes, std::size_t high_bytes) override;
  void give_way(bool gives_way) override;
  void limit_backlog(MemoryBudget& budget, std::int64_t stalled_after_ms) override;
  void pause_reading() override;
  void resume_reading() override;
  void close(std::int64_t deadline_ms) override;
  void close_and_forget(std::int64_t deadline_ms) override;
  void abort() override;
  const Address& peer() const override { return peer_; }
  const Address& local_address() const override;

 private:
  friend class UvConnection;
  class Detached;

  void resume_detached(std::string_view received);
  UvConnection* connection_;  ///< null when it is gone or not ours any more
  Address peer_;
  mutable std::unique_ptr<const Address> local_;  ///< once somebody has asked for it
};

}  // namespace braid
