// Braid, Apache-2.0.
#include "actors/routing/shared_groups.hpp"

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
  joined.existed = members_.put(groups_[at->second].members, member);
  return joined;
}

SharedGroups::Left SharedGroups::leave(std::string_view shared_filter, std::uint32_t subscriber) {
  Left left;
  const auto name = names_.find(std::string(shared_filter));
  if (name == names_.end()) return left;
  left.group = name->second;
  Group& group = groups_[left.group];
  const std::uint32_t next = members_.view(group.members)[group.turn].subscriber();
  left.existed = members_.remove(group.members, subscriber);
  const auto members = members_.view(group.members);
  // The last member has taken the place that became free. If it was its turn, it still is.
  if (group.turn == members.size())
    while (group.turn > 0 && members[--group.turn].subscriber() != next) {
    }
  if (!members.empty()) return left;
  left.last = true;
  if (const auto at_number = numbers_.find(group.number);
      at_number != numbers_.end() && at_number->second == left.group)
    numbers_.erase(at_number);
  free_.push_back(left.group);
  names_.erase(name);
  return left;
}

std::optional<std::uint32_t> SharedGroups::find(std::uint64_t number) const {
  const auto at = numbers_.find(number);
  return at == numbers_.end() ? std::nullopt : std::optional(at->second);
}

}  // namespace braid::routing
