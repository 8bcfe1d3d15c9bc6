// Braid, Apache-2.0.
//
// Lets a bridge make up for an overflow of its queue from the topics that store the same messages.
//
// Normally the queue is the source, because it has the retain flag, the QoS and the publisher. Meanwhile this class
// notes up to which offsets everything has been forwarded. After an overflow, the logs become the source from those
// offsets on, and the queue's copies of their messages are discarded, until both are empty.
#pragma once

#include <functional>
#include <map>
#include <optional>
#include <string>

#include "actors/mqtt_bridge/bridge.hpp"
#include "actors/mqtt_bridge/log_reader.hpp"
#include "actors/mqtt_bridge/overflow_watch.hpp"
#include "runtime/pinned.hpp"

namespace braid::mqtt {

/// It is a part of its bridge's actor.
class BridgeCatchUp {
 public:
  /// `has_messages` runs when `take_next` may return something again.
  BridgeCatchUp(PinnedBase& bridge, SessionServices& services, const std::string& name, const BridgedNames& out,
                BridgeStore store, std::function<void()> has_messages);

  /// `ready` runs once, when it is known whether the queue has overflowed, or when that cannot be found out.
  void start(std::function<void()> ready);
  void note_connected(bool is_connected);

  /// Takes note of a message from the queue. Returns true if the log replaces it, so that it must not be sent.
  bool replaces(std::string_view name, std::size_t bytes, bool is_queued);
  /// A message has left the queue.
  void note_acknowledged();

  std::optional<BridgeLogReader::Message> take_next() { return reads_logs_ ? reader_.take_next() : std::nullopt; }
  bool reads_logs() const { return reads_logs_; }
  BridgeLogReader& reader() { return reader_; }

 private:
  using Ends = std::map<PartitionId, std::int64_t>;

  void sample();
  void load();
  void take_waiting(std::uint64_t waiting);
  void take_bounds(std::uint64_t replaced_before);
  void finish_sample();
  void choose_source();
  void save();

  PinnedBase& bridge_;
  SessionServices& services_;
  const std::string& name_;
  const BridgeStore store_;
  const std::function<void()> has_messages_;
  std::function<void()> ready_;
  BridgedLogs logs_;
  BridgeLogReader reader_;
  OverflowWatch watch_;
  std::map<std::int64_t, Ends> ends_;  ///< The ends of the logs, by the time at which they were measured.
  std::string saved_;
  std::uint64_t replaced_ = 0;
  /// The queue has messages that no log has, until the bridge has acknowledged this many.
  std::uint64_t queue_first_until_ = 0;
  std::int64_t active_ms_ = 0, measured_ms_ = INT64_MIN / 2, save_at_ms_ = 0;
  bool is_loaded_ = false, is_sampling_ = false, is_saving_ = false, is_connected_ = false;
  bool has_overflowed_ = false, is_overflow_saved_ = false, has_planned_queue_first_ = false, reads_logs_ = false;
  Timer timer_;
};

}  // namespace braid::mqtt
