// Braid, Apache-2.0.
//
// The partitions that store what a bridge sends, and how far each has been forwarded.
#pragma once

#include <functional>
#include <map>
#include <string>

#include "actors/mqtt_bridge/names.hpp"
#include "actors/sessions/services.hpp"
#include "config/json.hpp"

namespace braid::mqtt {

class BridgedLogs {
 public:
  static constexpr std::size_t kMaxPartitions = 1024;

  struct Log {
    TopicRef topic;
    std::int32_t index = 0;
    std::int64_t forwarded = -1;  ///< The other broker has all messages before this offset. It is -1 until known.
    std::int64_t next = -1;       ///< Where reading goes on.
    std::int64_t start = 0, end = 0;
    bool may_have_more = false;
  };

  BridgedLogs(SessionServices& services, const std::string& bridge, const BridgedNames& names)
      : services_(services), bridge_(bridge), names_(names) {}

  const std::string& bridge() const { return bridge_; }
  /// Follows the directory.
  void find_logs();
  /// Updates the bounds of all logs. `done` gets false if one has not answered.
  void measure(PinnedBase& self, const std::function<void(bool)>& done);

  /// Returns whether the bridge sends messages under this MQTT topic with QoS 1, and not as a member of a group.
  bool is_forwarded_reliably(std::string_view name) const;
  /// Returns null unless such a message is in one of the logs. A Kafka producer may have chosen another partition.
  Log* log_of(std::string_view name);

  std::map<PartitionId, Log>& all() { return logs_; }

  Json::Object to_stored() const;
  void restore(const Json& stored);

 private:
  bool may_store_for_bridge(const Topic& topic) const;

  SessionServices& services_;
  const std::string& bridge_;
  const BridgedNames& names_;
  std::map<PartitionId, Log> logs_;
  std::optional<std::uint64_t> directory_version_;
};

}  // namespace braid::mqtt
