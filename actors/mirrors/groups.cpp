// Braid, Apache-2.0.
#include "actors/mirrors/groups.hpp"

#include <fmt/format.h>

#include "actors/mirrors/topic_keeper.hpp"
#include "model/crc32c.hpp"

namespace braid::mirrors {
namespace {

std::string checksum_of(const GroupOffsets& offsets) {
  std::uint32_t sum = 0;
  for (const auto& [place, offset] : offsets)
    sum = crc32c(fmt::format("{} {} {}\n", place.first, place.second, offset.offset), sum);
  return std::to_string(sum);
}

}  // namespace

GroupFollower::GroupFollower(const Definition& definition, const Json& stored, const Copier& copier,
                             LocalCluster& local)
    : definition_(definition),
      copier_(copier),
      local_(local),
      checksums_(texts_of(stored, "checksums").value_or(TopicConfig())),
      stored_checksums_(checksums_) {}

GroupOffsets GroupFollower::within_copy(const std::string& group, const GroupOffsets& offsets,
                                        std::set<std::string>& lagging) {
  GroupOffsets wanted;
  for (const auto& [place, offset] : offsets) {
    const auto topic = copier_.topics.find(place.first);
    const auto index = static_cast<std::size_t>(place.second);
    if (topic == copier_.topics.end() || index >= topic->second.partitions.size()) continue;
    const Copier::Partition& partition = topic->second.partitions[index];
    // A client can commit any offset. One that the source's log has not reached for a whole interval is not waited for.
    const bool is_beyond_source = earlier_[group][place] == offset && partition.has_all();
    if (!partition.is_verified || offset.offset < 0 || (offset.offset > partition.end && !is_beyond_source))
      lagging.insert(place.first);
    if (partition.is_verified && offset.offset >= 0)
      wanted[place] = {std::min(offset.offset, partition.end), offset.metadata};
  }
  return wanted;
}

bool GroupFollower::has_reached(const Groups& of_source) {
  std::set<std::string> lagging;
  for (const auto& [group, offsets] : of_source) within_copy(group, offsets, lagging);
  return lagging.empty();
}

GroupOffsets GroupFollower::read_own(const std::string& group) {
  GroupOffsets own = local_.read_group(group);
  std::erase_if(own, [this](const auto& each) { return !copier_.topics.contains(each.first.first); });
  return own;
}

bool GroupFollower::move(const std::string& group, const GroupOffsets& wanted) {
  GroupOffsets own = read_own(group), changes;
  const bool is_untouched = own.empty() || (checksums_.contains(group) && checksums_.at(group) == checksum_of(own));
  bool is_ahead = false;
  for (const auto& [place, offset] : wanted) {
    const std::int64_t present = own.contains(place) ? own.at(place).offset : -1;
    if (present > offset.offset && !is_untouched)
      is_ahead = true;
    else if (present != offset.offset)
      own[place] = changes[place] = offset;
  }
  if (!changes.empty() && !local_.commit_group(group, changes)) return false;
  is_ahead ? void(checksums_.erase(group)) : void(checksums_[group] = checksum_of(own));
  return true;
}

void GroupFollower::delete_vanished(const Groups& of_source) {
  std::erase_if(checksums_, [&](const auto& each) {
    const auto& [group, checksum] = each;
    if (of_source.contains(group)) return false;
    if (!definition_.follows_deletions || !definition_.groups.matches(group)) return true;
    if (const GroupOffsets own = read_own(group); checksum_of(own) == checksum) local_.delete_offsets(group, own);
    return true;
  });
}

std::set<std::string> GroupFollower::follow(const Groups& of_source) {
  std::set<std::string> lagging;
  Groups committed;
  for (const auto& [group, offsets] : of_source) {
    const GroupOffsets wanted = within_copy(group, offsets, lagging);
    if (wanted.empty()) continue;
    // With the id of the local topic in it, a topic that was created again gets its offsets again.
    GroupOffsets known = wanted;
    for (auto& [place, offset] : known) offset.metadata = copier_.topics.at(place.first).local_id;
    if (committed_[group] == known || move(group, wanted)) committed[group] = std::move(known);
  }
  committed_ = std::move(committed);
  earlier_ = of_source;
  delete_vanished(of_source);
  if (checksums_ != stored_checksums_) {
    local_.store(groups_key(definition_.name),
                 Json::Object{{"checksums", Json::Object(checksums_.begin(), checksums_.end())}});
    stored_checksums_ = checksums_;
  }
  return lagging;
}

}  // namespace braid::mirrors
