// Braid, Apache-2.0.
//
// The real loop: a thread, libuv's poller, and a run queue of actors. A turn polls once (without waiting when actors
// are ready), takes what other threads sent, fires timers, resumes actors for a while, and does the work of the turn's
// end. An idle loop sleeps in the poller until the next timer is due or another thread rings: it never wakes to look.
//
// Short handlers are not enough: a thousand clients with one each would make a turn last for seconds, and the cluster
// take the loop for dead. So reads, actors, and what the loop posts to itself have a share of each turn, and the rest
// of them stand in line; so do large writes when a turn is overdue (runtime/overdue_turn.hpp). What other threads post
// does not, nor what goes ahead (runtime/post_ahead.hpp). Timers have a share too (timer_share.hpp).
#pragma once

#include <uv.h>

#include <atomic>
#include <deque>
#include <memory>
#include <thread>
#include <vector>

#include "runtime/loop.hpp"
#include "runtime/remote_queue.hpp"
#include "runtime/timer_wheel.hpp"
#include "runtime/uv/bell.hpp"
#include "runtime/uv/file_closer.hpp"
#include "runtime/uv/listen_table.hpp"
#include "runtime/uv/own_threads.hpp"
#include "runtime/uv/pool_lines.hpp"
#include "runtime/uv/side_writer.hpp"
#include "runtime/uv/standstills.hpp"
#include "runtime/uv/turn_clock.hpp"

namespace braid {

class UvDisk;
class UvNetwork;

class UvLoop final : public Loop {
 public:
  UvLoop(caf::actor_system& system, LoopIndex index, std::uint64_t seed, std::shared_ptr<ListenTable> listening,
         std::uint64_t page_cache_bytes_per_second);
  ~UvLoop() override;

  void start();
  /// Two steps, so that loops end side by side: actors are ended, sockets closed, the thread joined.
  void request_stop();
  void join();

  LoopIndex index() const override { return index_; }
  std::int64_t now_us() const override;
  Timestamp wall_clock() const override;
  std::uint64_t random() override;
  TimerId after(std::int64_t delay_ms, std::function<void()> fire) override;
  void cancel(TimerId id) override;
  Disk& disk() override;
  Network& network() override;
  void post(std::function<void()> work) override;
  bool is_current() const override;
  void offload(std::function<void()> work, std::function<void()> done) override;
  void at_turn_end(std::function<void()> work) override;
  void exec_later(caf::resumable* job) override;

  // For the bodies of network and disk.
  static constexpr std::int64_t kShareOfTurnUs = 25'000;
  uv_loop_t* uv() { return &uv_; }
  OwnThreads& disk_threads() { return disk_threads_; }
  FileCloser& file_closer() { return file_closer_; }
  SideWriter& side_writer() { return side_writer_; }
  /// From any thread.
  void push_remote(std::unique_ptr<RemoteQueue::Item> item);
  /// Is this the thread that what belongs to the loop may be touched on? Before the start and after the end it is the
  /// owner's.
  bool may_touch() const { return is_current() || !started_ || stopped(); }
  bool stopped() const { return stopped_.load(std::memory_order_relaxed); }
  bool has_line() const { return !put_off_.empty(); }
  /// Every callback of libuv that does work says when it begins and when it has ended; see TurnClock.
  void woke() { clock_.woke(); }
  void handled(const char* what, const std::type_info* type = nullptr) {
    clock_.handled(what, type);
    conditions().note_event();
  }
  LoopTimes& times() { return clock_.times(); }
  const LoopTimes& times() const { return clock_.times(); }
  /// Runs a function that is no actor's; what it throws ends in the log, not in libuv, which is C.
  void call(const std::function<void()>& work, const char* what);
  /// See runtime/catching_up.hpp.
  std::int64_t catching_up_ms();
  /// See runtime/post_ahead.hpp.
  void resume_ahead(const std::type_info& actor);
  /// A block that reads of nobody's interest go to.
  static constexpr std::size_t kScratchBytes = 64 << 10;
  char* scratch();

 private:
  void run();
  void turn();
  /// When the poller returned, by the clock of now_us; asking costs nothing.
  std::int64_t polled_ms() const;
  void take_remote();
  void fire_timers(std::int64_t due_ms);
  void line_up(caf::resumable* job);
  void resume_jobs(std::int64_t until_ms);
  void end_turn();
  void poll();
  void arm_timer();
  void shut_down();

  const LoopIndex index_;
  const std::uint64_t seed_;
  std::uint64_t drawn_ = 0;
  uv_loop_t uv_{};
  Bell bell_;
  uv_timer_t next_timer_{};
  std::int64_t armed_ms_ = -1;  ///< what next_timer_ is set to
  TimerWheel wheel_;
  std::int64_t firing_due_ms_ = INT64_MAX;  ///< while timers fire: when the first of them should have
  Standstills standstills_;
  std::int64_t caught_up_ms_ = 0;
  std::deque<caf::resumable*> jobs_;
  std::vector<const std::type_info*> resumed_ahead_;
  std::vector<std::function<void()>> turn_end_, ending_;
  RemoteQueue remote_;
  struct PutOff {
    std::function<void()> work;
    std::int64_t since_ms;
  };
  std::deque<PutOff> put_off_;
  TurnClock clock_;
  std::atomic<bool> sleeping_{false};
  std::atomic<int> ringing_{0};       ///< threads between deciding to ring and having rung
  bool started_ = false;              ///< the owner's, set before there is a thread
  bool asked_to_stop_ = false;        ///< the owner's
  bool stopping_ = false;             ///< the loop's
  std::atomic<bool> stopped_{false};  ///< callbacks of the outside are dropped from now on
  std::unique_ptr<char[]> scratch_;
  PoolLines pool_lines_{*this};
  std::unique_ptr<UvNetwork> network_;
  std::unique_ptr<UvDisk> disk_;
  /// Every acknowledgement waits for these: a journal's write, its sync, a footer and a checkpoint.
  OwnThreads disk_threads_{*this, 4};
  FileCloser file_closer_{*this};
  SideWriter side_writer_{*this};
  std::thread thread_;
};

}  // namespace braid
