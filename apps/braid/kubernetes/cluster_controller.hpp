// Braid, Apache-2.0.
//
// One pass over a BraidCluster: observe its pods, claims and members, apply its objects, and take the step that
// life_cycle.hpp decides on.
#pragma once

#include <optional>

#include "apps/braid/kubernetes/status.hpp"

namespace braid::cli::kubernetes {

/// A text under a path, for libraries that read only files. It needs no writable file system.
class MemoryFile {
 public:
  explicit MemoryFile(const std::string& text);
  MemoryFile(const MemoryFile&) = delete;
  MemoryFile& operator=(const MemoryFile&) = delete;
  ~MemoryFile();

  std::string path() const { return "/proc/self/fd/" + std::to_string(descriptor_); }

 private:
  int descriptor_;
};

/// What the resources of a cluster need to know about it.
struct ClusterAccess {
  std::optional<Place> place;           ///< A node that serves, if there is one.
  std::shared_ptr<MemoryFile> ca_file;  ///< The file that `place` names.
  Json::Object connection;              ///< The addresses and the CA certificate, for the Secrets of users.
  bool is_changing = false;             ///< The next pass should come soon.
};

ClusterAccess reconcile_cluster(const Pass& pass, const Json& cluster);

}  // namespace braid::cli::kubernetes
