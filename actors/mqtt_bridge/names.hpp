// Braid, Apache-2.0.
//
// Which names a bridge carries in one direction, and what they are called at the other end. As in Mosquitto a prefix is
// put before the filter as it is, so it usually ends with '/'.
#pragma once

#include <optional>
#include <set>
#include <string>
#include <vector>

#include "config/settings.hpp"

namespace braid::mqtt {

class BridgedNames {
 public:
  struct Line {
    std::string filter;  ///< with the prefix of where messages come from
    std::string from_prefix, to_prefix;
    std::uint8_t qos = 0;
  };

  /// `direction` is in or out.
  BridgedNames(const std::string& bridge, const std::vector<BridgeTopic>& topics, BridgeDirection direction);

  const std::vector<Line>& lines() const { return lines_; }
  /// Returns the first line that matches, or null.
  const Line* line_of(std::string_view name) const;
  /// By the first line that matches. Nothing when none does (the subscription is from a time with other settings), or
  /// when what comes out is no name of at most `most_levels`.
  std::optional<std::string> name_there(std::string_view name, std::uint32_t most_levels) const;

 private:
  std::vector<Line> lines_;
};

/// No broker tells a client what its session is subscribed to. So the session here has, beside the filters of what goes
/// out, a note of each that was ever asked for there: the same behind a prefix under which nobody can publish.
struct FilterChanges {
  /// `here` is all that the session here is subscribed to.
  FilterChanges(const BridgedNames& out, const BridgedNames& in, std::set<std::string> here);

  std::vector<std::string> new_notes, gone_here, gone_there;
};

}  // namespace braid::mqtt
