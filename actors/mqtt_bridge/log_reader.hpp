// Braid, Apache-2.0.
//
// Turns the records of a bridge's logs back into MQTT messages, and follows their acknowledgements.
//
// A log has no retain flag, so a record counts as retained if it equals the present retained message. A record that
// came over the bridge has its name in the header `header::bridge`.
#pragma once

#include <deque>
#include <functional>
#include <memory>
#include <vector>

#include "actors/log/partition/follower.hpp"
#include "actors/mqtt_bridge/bridged_logs.hpp"

namespace braid::mqtt {

class BridgeLogReader {
 public:
  struct Message {
    std::shared_ptr<const Publication> publication;
    bool is_retained = false;
  };

  /// `has_messages` runs in the context of `bridge` when `take_next` may return something again.
  BridgeLogReader(PinnedBase& bridge, SessionServices& services, BridgedLogs& logs, std::function<void()> has_messages)
      : bridge_(bridge), services_(services), logs_(logs), has_messages_(std::move(has_messages)) {}

  /// Returns nothing while no message is at hand, and then reads on if a log may have more.
  std::optional<Message> take_next();
  /// The oldest message that was taken is finished.
  void note_finished();
  /// Forgets what has been read and not finished.
  void rewind();
  bool is_idle() const { return !is_reading_ && entries_.empty(); }

 private:
  /// Without a publication, it only moves its log past records that are not sent.
  struct Entry {
    PartitionId partition;
    std::int64_t next;
    Message message = {};
  };

  void read_next();
  void take_read(PartitionId partition, const PlainRead& read);
  std::vector<Entry> entries_of(PartitionId partition, const BridgedLogs::Log& log, const PlainRead& read);
  void find_retained(const std::shared_ptr<std::vector<Entry>>& entries, const FindRetained& request);
  void finish_reading(std::vector<Entry> entries);
  void finish_skipped();

  PinnedBase& bridge_;
  SessionServices& services_;
  BridgedLogs& logs_;
  const std::function<void()> has_messages_;
  std::deque<Entry> entries_;  ///< The first `taken_` of them are on their way.
  std::size_t taken_ = 0;
  PartitionId last_read_;
  std::uint64_t generation_ = 0;  ///< It changes at each rewind, which voids the read that is under way.
  bool is_reading_ = false;
};

}  // namespace braid::mqtt
