// Braid, Apache-2.0.
//
// The three files of a replica, and the order in which they are written. After each write to the log the file of votes
// notes its number, and only then is it acknowledged. That costs two syncs more, for changes that are rare, and leaves
// recovery nothing to guess: a log that ends before that number has lost something, one that ends later is only torn.
//
// Votes and log are used by one thread at a time, the catalog by another; `recover` needs both to rest. After a
// failure nothing is used again before `recover`.
#pragma once

#include "cluster/storage/catalog_file.hpp"
#include "cluster/storage/log_file.hpp"
#include "cluster/storage/vote_file.hpp"

namespace braid::cluster {

/// What a start is to do, with all the chance that it needs.
struct StartOrder {
  NodeId node;
  std::string address;
  std::string cluster_id{};  ///< empty: any
  std::uint64_t nonce = 0;   ///< of this start; also the incarnation, if a new one is needed
  /// For a node that has none yet. Without founders: it founds a cluster alone, on the catalog that it has.
  std::optional<Charter> charter{};
  std::optional<ReplicaId> given_up{};  ///< the directory must not be this replica any longer
  bool may_upgrade = false;             ///< it may write to a directory that an older version has used last
};

struct Recovered {
  std::string refusal{};  ///< why this directory cannot be used; then nothing else is set, and nothing was changed
  bool lost_log = false;  ///< so it is a new replica now
  VoteRecord votes{};
  LogContent log{};  ///< without the image
  RaftIndex applied{};
  std::optional<CatalogUpdate> update{};
  /// An older version used the directory last. Nothing was written, and the other fields describe a copy in memory.
  bool awaits_upgrade = false;
};

struct RemovedFiles {
  std::string sentence{};  ///< for the operator; none while they are there
  bool is_mended = false;
};

/// Returns the roster after all entries of the log, committed or not.
Roster latest_roster(const LogContent& log);

/// Returns the protocol version that a build needs to use a directory. It rises when the last node has been upgraded.
std::uint16_t needed_version(const VoteRecord& votes, const LogContent& log);

class ReplicaFiles {
 public:
  ReplicaFiles(Disk& disk, const std::string& directory, TopicDefaults defaults)
      : defaults_(std::move(defaults)),
        votes_(disk, directory),
        log_(disk, directory),
        catalog_(disk, directory, defaults_) {}

  /// Counts a start. All that it finds is written anew: after a kill or a failed sync, readable is not durable.
  IoResult<Recovered> recover(const StartOrder& order);

  /// All three yield the mark that the directory has reached. Sightings are stored by the way.
  IoResult<Mark> save_mark(bool advances, std::vector<Sighting> sightings);
  IoResult<Mark> save_vote(const raft::Vote& vote, std::vector<Sighting> sightings);
  /// With a base, that and the entries replace the whole log.
  IoResult<Mark> write_log(const Base* base, std::vector<raft::Entry> entries, std::vector<Sighting> sightings);
  IoResult<Bytes> read_base() { return log_.read_base(); }
  /// A job that cleans up `*.log` does so on all nodes, which would not miss theirs until they start, perhaps together.
  /// The votes are put back by the second call that misses them, and only beside the two other files.
  IoResult<RemovedFiles> put_back_removed();

  /// Nothing if the directory is in no cluster; empty if it is, and its votes cannot be read.
  IoResult<std::optional<std::string>> find_address() const;
  /// For when the majority is gone for good: makes it that of a node alone, with every entry that it has, committed or
  /// not, and without the cluster's facts. After a crash it can be done again. Fails unless it has all up to `least`.
  Outcome<IoError> secede(RaftIndex least = {});

  CatalogFile& catalog() { return catalog_; }

 private:
  IoResult<std::string> read_votes(const StartOrder& order);
  IoResult<std::string> take_charter(const StartOrder& order);
  IoResult<Recovered> recover_copy(StartOrder order) const;
  IoResult<LogContent> found_log();
  void become_new_replica(const StartOrder& order);

  const TopicDefaults defaults_;
  VoteFile votes_;
  LogFile log_;
  CatalogFile catalog_;
  VoteRecord record_;
  bool had_votes_ = true;  ///< at the last `put_back_removed`
};

}  // namespace braid::cluster
