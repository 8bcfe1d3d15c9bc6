// Braid, Apache-2.0.
//
// Copies the offsets of consumer groups. A group that only the mirror has moved follows its source in any direction,
// and is deleted with it. One that was used here only ever moves forward.
#pragma once

#include <map>
#include <set>
#include <string>

#include "actors/mirrors/copier.hpp"

namespace braid::mirrors {

class GroupFollower {
 public:
  using Groups = std::map<std::string, GroupOffsets>;

  /// `stored` is the value of the mirror's `groups_key`. The other arguments outlive it.
  GroupFollower(const Definition& definition, const Json& stored, const Copier& copier, LocalCluster& local);

  /// Returns the topics for which an offset is not here yet, because its records are not, or it is not final. Throws
  /// Failure.
  std::set<std::string> follow(const Groups& of_source);
  /// Returns whether the records before these offsets are here, so that `follow` has committed them or later ones.
  bool has_reached(const Groups& of_source);
  std::size_t size() const { return committed_.size(); }

 private:
  /// Returns the group's offsets as far as their records are here.
  GroupOffsets within_copy(const std::string& group, const GroupOffsets& offsets, std::set<std::string>& lagging);
  /// Leaves out the topics that are not being copied.
  GroupOffsets read_own(const std::string& group);
  /// Returns false if the group has members here.
  bool move(const std::string& group, const GroupOffsets& wanted);
  void delete_vanished(const Groups& of_source);

  const Definition& definition_;
  const Copier& copier_;
  LocalCluster& local_;
  Groups committed_, earlier_;
  /// A checksum of each group's offsets as the mirror has left them, and the same as it is stored.
  TopicConfig checksums_, stored_checksums_;
};

}  // namespace braid::mirrors
