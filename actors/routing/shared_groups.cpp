// Braid, Apache-2.0.
#include "actors/routing/shared_groups.hpp"

#include <algorithm>

namespace braid::routing {

SharedGroups::Joined SharedGroups::join(std::string_view shared_filter, const Posting& member) {
  Joined joined;
  auto [at, fresh] = names_.try_emplace(std::string(shared_filter), 0);
  if (fresh) {
    if (free_.empty()) {
      at->second = static_cast<std::uint32_t>(groups_.size());
      groups_.emplace_back();
    } else {
      at->second = free_.back();
      free_.pop_back();
    }
    joined.first = true;
    groups_[at->second].number = number_of(shared_filter);
    groups_[at->second].name = &at->first;
    numbers_.emplace(groups_[at->second].number, at->second);
  }
  joined.group = at->second;
  auto& members = groups_[at->second].members;
  const auto same = std::find_if(members.begin(), members.end(),
                                 [&](const Posting& one) { return one.subscriber() == member.subscriber(); });
  joined.existed = same != members.end();
  if (joined.existed)
    *same = member;
  else
    members.push_back(member);
  return joined;
}

SharedGroups::Left SharedGroups::leave(std::string_view shared_filter, std::uint32_t subscriber) {
  Left left;
  const auto name = names_.find(std::string(shared_filter));
  if (name == names_.end()) return left;
  left.group = name->second;
  Group& group = groups_[left.group];
  const auto at = std::find_if(group.members.begin(), group.members.end(),
                               [&](const Posting& one) { return one.subscriber() == subscriber; });
  if (at == group.members.end()) return left;
  left.existed = true;
  const auto position = static_cast<std::size_t>(at - group.members.begin());
  group.members.erase(at);
  if (group.turn > position) --group.turn;
  if (group.turn >= group.members.size()) group.turn = 0;
  if (!group.members.empty()) return left;
  left.last = true;
  if (const auto at_number = numbers_.find(group.number);
      at_number != numbers_.end() && at_number->second == left.group)
    numbers_.erase(at_number);
  group.members = {};
  free_.push_back(left.group);
  names_.erase(name);
  return left;
}

std::optional<std::uint32_t> SharedGroups::find(std::uint64_t number) const {
  const auto at = numbers_.find(number);
  return at == numbers_.end() ? std::nullopt : std::optional(at->second);
}

}  // namespace braid::routing
