// Braid, Apache-2.0.
//
// What a log is made of: entries, and a snapshot that stands for those which are gone.
#pragma once

#include <memory>

#include "cluster/raft/membership.hpp"
#include "model/bytes.hpp"

namespace braid::raft {

/// Has a body, which Raft never looks into; or new members; or neither, as the first of a term (the "no-op").
struct Entry {
  Position position;
  Bytes body{};
  std::shared_ptr<const Membership> members{};

  /// Counted for each entry, so that a limit in bytes limits their number too.
  static constexpr std::size_t overhead_bytes = 64;
  std::size_t size_bytes() const { return overhead_bytes + body.size(); }
};

/// Raft's part of the state as of a committed entry (§5.1). Batches and tables are the host's.
struct Snapshot {
  Position last;
  Membership members;
};

}  // namespace braid::raft
