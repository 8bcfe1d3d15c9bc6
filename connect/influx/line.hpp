// Braid, Apache-2.0.
//
// A message as a line of InfluxDB's line protocol: measurement,tag=value field=value nanoseconds.
#pragma once

#include "connect/formats/record.hpp"

namespace braid::connect::influx {

class LineWriter {
 public:
  explicit LineWriter(const Options& options);
  /// Without its line break. Throws Refused.
  std::string line_of(const ItemView& item) const;

 private:
  void append_field(std::string& fields, const std::string& name, const Json& value) const;
  std::int64_t nanoseconds_of(const ItemView& item) const;

  const Options& options_;
  const Pattern measurement_, time_;
  const std::vector<std::pair<std::string, Pattern>> tags_, fields_;
  const std::vector<std::string_view> integers_;
};

}  // namespace braid::connect::influx
