// Braid, Apache-2.0.
//
// Copies the ACLs of mirrored topics and groups.
#pragma once

#include <set>
#include <string>
#include <vector>

#include "actors/mirrors/acl_selection.hpp"
#include "actors/mirrors/local_cluster.hpp"

namespace braid::mirrors {

/// Returns a sentence for each ACL of the source that applies to these topics and is not here. Throws Failure.
std::set<std::string> compare_acls(Source& source, const MirroredNames& names, LocalCluster& local);

class AclFollower {
 public:
  /// `stored` is the value of `key` in the shard's state, which lists the ACLs that this mirror has added.
  AclFollower(std::string key, const Json& stored);

  /// Adds what is selected, and removes the ACLs for mirrored names that the mirror has added and that are selected no
  /// more. It adds a sentence for each ACL that is not copied. Throws Failure.
  void follow(Source& source, const MirroredNames& names, LocalCluster& local, std::set<std::string>& problems);

 private:
  void store(std::set<std::string> added, LocalCluster& local);

  std::string key_;
  std::set<std::string> added_;  ///< Each is an ACL as JSON.
};

}  // namespace braid::mirrors
