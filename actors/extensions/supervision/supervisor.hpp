// Braid, Apache-2.0.
//
// Restarts one extension on all loops of its node: after a failure, with back-off, and when an operator asks.
//
// A running extension is replaced on one loop after the other, each in a single turn, so no message misses its hooks.
// The instances of a stopped one end on all loops first, because they have missed callbacks and must not run again.
#pragma once

#include <cstddef>
#include <deque>
#include <functional>
#include <vector>

#include "actors/extensions/supervision/failures.hpp"
#include "actors/hooks/hooks.hpp"

namespace braid {

/// It runs on the first loop, and outlives the turning of all loops.
class ExtensionSupervisor {
 public:
  struct Instances {
    Loop& loop;
    std::function<void()> end, replace;  ///< These run on `loop`.
  };
  ExtensionSupervisor(Extension& extension, const Settings& settings, std::vector<Instances> instances)
      : extension_(extension), settings_(settings), instances_(std::move(instances)) {}
  ~ExtensionSupervisor() { extension_.watch_stops(nullptr); }
  ExtensionSupervisor(const ExtensionSupervisor&) = delete;
  ExtensionSupervisor& operator=(const ExtensionSupervisor&) = delete;

  /// These two may be called from any thread.
  void begin_watching();
  void request_restart(bool reloads, Hooks::Restarted done);

 private:
  struct Request {
    bool reloads = false;
    Hooks::Restarted done;
  };

  Loop& loop() const { return instances_.front().loop; }
  void schedule_restart();
  void enqueue(Request request);
  void begin_next();
  void reload();
  void restart();
  void visit_loops(std::function<void()> Instances::*step, std::size_t first, const std::function<void()>& done);
  void finish(const std::optional<std::string>& failure);

  Extension& extension_;
  const Settings& settings_;
  const std::vector<Instances> instances_;
  std::deque<Request> requests_;  ///< The first is under way.
  RestartBackoff backoff_;
  std::optional<TimerId> scheduled_;
};

}  // namespace braid
