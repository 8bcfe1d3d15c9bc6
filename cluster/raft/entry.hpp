// Braid, Apache-2.0.
//
// What a log is made of: entries, and a snapshot that stands for those which are gone.
#pragma once

#include <memory>

#include "cluster/raft/membership.hpp"
#include "model/bytes.hpp"

namespace braid::raft {

/// The end of the bodies of entries in several groups, which their host keeps, sends and writes once.
struct SharedBody {
  Bytes bytes;
  std::uint64_t number = 0;   ///< grows from each to the next, by about its bytes
  std::uint32_t sharers = 1;  ///< entries that have come with it
};

/// Has a body, which Raft never looks into; or new members; or neither, as the first of a term (the "no-op").
struct Entry {
  Position position;
  Bytes body{};
  std::shared_ptr<const Membership> members{};
  std::shared_ptr<const SharedBody> shared{};  ///< the same entry may have this in `body` elsewhere

  /// Counted for each entry, so that a limit in bytes limits their number too.
  static constexpr std::size_t overhead_bytes = 64;
  std::size_t own_bytes() const { return overhead_bytes + body.size(); }
  /// As if it were alone, which it may be on its way to a follower.
  std::size_t size_bytes() const { return own_bytes() + (shared ? shared->bytes.size() : 0); }
  /// Its part of what it takes together with the others.
  std::size_t share_bytes() const { return own_bytes() + (shared ? shared->bytes.size() / shared->sharers : 0); }
};

/// Raft's part of the state as of a committed entry (§5.1). Batches and tables are the host's.
struct Snapshot {
  Position last;
  Membership members;
};

}  // namespace braid::raft
