// Braid, Apache-2.0.
//
// A message as a line of InfluxDB's line protocol: measurement,tag=value field=value nanoseconds.
#pragma once

#include <unordered_map>

#include "connect/formats/record.hpp"
#include "connect/values/conversion.hpp"

namespace braid::connect::influx {

/// Points of one series and time replace each other. With only a thousand microseconds for the messages of a
/// millisecond, two can get the same time. This remembers recent points, so that the second one moves to a free time.
class TakenTimes {
 public:
  /// The first time that no other message has, from `nanos` on in steps of a millisecond.
  std::int64_t claim(std::string_view series, std::int64_t nanos, const Item& item);

 private:
  /// From a hash of series and time to a hash of the message's identity.
  std::unordered_map<std::size_t, std::size_t> recent_, older_;
};

class LineWriter {
 public:
  explicit LineWriter(const Task& task);
  /// Without its line break. Throws Refused.
  std::string line_of(const ItemView& item);

 private:
  void append_field(std::string& fields, const std::string& name, const Json& value) const;
  std::int64_t nanoseconds_of(const ItemView& item, std::string_view series);

  const Task& task_;
  const values::Conversion conversion_;
  const bool is_questdb_, stores_text_, has_time_;
  const Pattern measurement_, time_;
  const std::vector<std::pair<std::string, Pattern>> tags_, fields_;
  const std::vector<std::string_view> integers_;
  TakenTimes taken_;
};

}  // namespace braid::connect::influx
