// Braid, Apache-2.0.
//
// What a replica of the catalog stores, each as a sealed FlatBuffer (sealed.hpp).
#pragma once

#include "cluster/nodes/roster.hpp"
#include "cluster/raft/entry.hpp"
#include "cluster/wire/sealed.hpp"

namespace braid::cluster {

inline constexpr std::size_t max_image_bytes = 1 << 30;

/// All state as of one committed entry: how a log begins, and what a replica without history is sent (a snapshot).
struct Base {
  raft::Snapshot snapshot;
  Roster roster;
  Bytes image{};  ///< SQLite's file
};

/// One write to the log. Its entries replace what the log has from the index of the first on.
struct LogRecord {
  std::uint64_t number = 0;
  std::vector<raft::Entry> entries{};
};

struct VoteRecord {
  Identity identity;
  raft::Vote vote{};
  std::uint64_t log_record = 0;  ///< the last that may have been acknowledged; 0: this replica has no log yet
  std::vector<Sighting> sightings{};
  std::uint16_t version = 0;  ///< the oldest that the builds which used it speak; those up to 16 stored none
};

Bytes encode_proposal(const Proposal& proposal);
Bytes encode_base(const Base& base);
Bytes encode_log_record(const LogRecord& record);
Bytes encode_vote_record(const VoteRecord& record);

std::optional<Proposal> decode_proposal(const Bytes& sealed);
std::optional<Base> decode_base(const Bytes& sealed);
std::optional<LogRecord> decode_log_record(const Bytes& sealed);
std::optional<VoteRecord> decode_vote_record(const Bytes& sealed);

}  // namespace braid::cluster
