// Braid, Apache-2.0.
//
// Copies the ACLs of mirrored topics and groups.
#pragma once

#include <set>
#include <string>
#include <vector>

#include "actors/mirrors/local_cluster.hpp"

namespace braid::mirrors {

class AclFollower {
 public:
  /// `stored` is the value of `key` in the shard's state, which lists the ACLs that this mirror has added.
  AclFollower(std::string key, const Json& stored);

  /// `resources` are names such as "topic:orders". An ACL of the source that covers several of them becomes one ACL for
  /// each, so that it grants nothing else here. Only ACLs that the mirror has added are removed. Throws Failure.
  void follow(const std::vector<Json>& of_source, const std::set<std::string>& resources, LocalCluster& local);

 private:
  void store(std::set<std::string> added, LocalCluster& local);

  std::string key_;
  std::set<std::string> added_;  ///< Each is an ACL as JSON.
};

}  // namespace braid::mirrors
