// Braid, Apache-2.0.
//
// One connection within a trunk, at either end. Its owner holds it as a `Stream`, and notices no difference: what the
// other end has not given credit for is unsent, and who pauses gives none.
#pragma once

#include "actors/core/outbox.hpp"
#include "cluster/wire/bundle.hpp"
#include "model/receive_buffer.hpp"
#include "runtime/backlog.hpp"

namespace braid::relay {

class Strand : public std::enable_shared_from_this<Strand> {
 public:
  /// What may be on its way, or wait behind a pause, in each direction.
  static constexpr std::size_t window_bytes = 128 << 10;

  /// For its trunk.
  enum class News : std::uint8_t {
    has_step,
    lingers,  ///< its owner has closed it, and not all is sent
  };

  /// `opens`: the other end has yet to hear of it.
  Strand(Loop& loop, std::uint64_t id, cluster::Origin origin, bool opens, std::function<void(News)> tell)
      : loop_(loop), id_(id), origin_(std::move(origin)), tell_(std::move(tell)), opens_(opens) {}

  /// Once.
  std::unique_ptr<Stream> stream();

  void hear(const cluster::StrandStep& step);
  /// Its entrance lets it go. The owner hears of it behind what has arrived, or at once if it does not read.
  void ask_to_end();
  /// The trunk has ended. What has arrived is still offered.
  void break_off();
  /// With `most_bytes` of data at most. If there is more, it wakes again.
  cluster::StrandStep take_step(std::size_t most_bytes);
  /// The trunk can forget it.
  bool is_over() const { return !tell_; }
  std::size_t unsent_bytes() const { return outbox_.bytes(); }
  void abort(CloseReason::Kind why);

 private:
  class Handle;
  using End = cluster::StrandStep::End;

  bool is_read() const { return handler_ && !is_paused_ && own_end_ == End::none; }
  void write(Bytes bytes);
  void tell_end_soon();
  void close(std::int64_t deadline_ms);
  void give_up_at(std::int64_t due_ms);
  void leave_trunk(CloseReason reason);
  void wake();
  void request_turn();
  bool may_offer();
  void take_turn();
  void fill_received();
  void count_kept();

  Loop& loop_;
  const std::uint64_t id_;
  const cluster::Origin origin_;
  std::function<void(News)> tell_;
  StreamHandler* handler_ = nullptr;
  Outbox arrived_;  ///< and not offered yet: as a socket's buffer, it is full when the other end has no credit
  ReceiveBuffer received_;
  Outbox outbox_;
  std::optional<Backlog> backlog_;
  std::size_t credit_bytes_ = window_bytes;
  std::size_t owed_bytes_ = 0;  ///< offered, and no credit given for them yet
  std::size_t low_mark_ = 64 << 10, high_mark_ = 256 << 10;
  End own_end_ = End::none;            ///< to be told behind the outbox
  std::optional<CloseReason> reason_;  ///< for the handler, also for one that comes later
  TimerId deadline_;
  std::int64_t lingers_until_ms_ = 0, gives_up_at_ms_ = 0;  ///< as its owner has said, and as it is now
  bool opens_;
  bool is_paused_ = false, offers_again_ = false, is_above_mark_ = false, is_awake_ = false, has_turn_ = false;
  bool is_held_ = false;          ///< it gets a turn when its loop reads again
  bool is_asked_to_end_ = false;  ///< and no handler has been told yet
};

}  // namespace braid::relay
