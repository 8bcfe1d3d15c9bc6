// Braid, Apache-2.0.
#include "actors/mqtt_bridge/names.hpp"

#include "codecs/mqtt/topic.hpp"

namespace braid::mqtt {

BridgedNames::BridgedNames(const std::string& bridge, const std::vector<BridgeTopic>& topics,
                           BridgeDirection direction) {
  for (const BridgeTopic& it : topics) {
    if (it.bridge != bridge || (it.direction != direction && it.direction != BridgeDirection::both)) continue;
    const bool is_out = direction == BridgeDirection::out;
    const std::string& from = is_out ? it.local_prefix : it.remote_prefix;
    lines_.push_back({from + it.filter, from, is_out ? it.remote_prefix : it.local_prefix, it.qos});
  }
}

const BridgedNames::Line* BridgedNames::line_of(std::string_view name) const {
  for (const Line& line : lines_) {
    const auto shared = split_shared(line.filter);
    if (matches(shared ? shared->filter : line.filter, name)) return &line;
  }
  return nullptr;
}

std::optional<std::string> BridgedNames::name_there(std::string_view name, std::uint32_t most_levels) const {
  const Line* const line = line_of(name);
  if (!line) return std::nullopt;
  // "site/#" matches "site" too, and the prefix of a shared subscription is in no name.
  const std::string there =
      line->to_prefix + std::string(name.substr(name.starts_with(line->from_prefix) ? line->from_prefix.size() : 0));
  return check_topic_name(there, most_levels) == TopicFault::none ? std::optional(there) : std::nullopt;
}

FilterChanges::FilterChanges(const BridgedNames& out, const BridgedNames& in, std::set<std::string> here) {
  const std::string prefix = "$SYS/bridged/";
  for (const BridgedNames::Line& line : out.lines()) here.erase(line.filter);
  for (const BridgedNames::Line& line : in.lines())
    if (std::string note = prefix + line.filter; here.erase(note) == 0 && note.size() <= UINT16_MAX)
      new_notes.push_back(std::move(note));
  for (const std::string& filter : here)
    filter.starts_with(prefix) ? gone_there.push_back(filter.substr(prefix.size())) : gone_here.push_back(filter);
}

}  // namespace braid::mqtt
