// Braid, Apache-2.0.
//
// Copies the records of a mirror's topics. Its only position is the end of each local log, so it stores nothing.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <string>
#include <vector>

#include "actors/mirrors/commit_gate.hpp"
#include "actors/mirrors/local_cluster.hpp"
#include "actors/mirrors/source.hpp"

namespace braid::mirrors {

class Copier {
 public:
  struct Partition {
    bool is_located = false;  ///< The next three fields are those of the local log.
    std::int64_t end = 0;     ///< Everything before this is durable.
    Bytes last_batch = {};    ///< It is kept until it has been compared with the source's.
    bool is_empty = false;
    bool is_verified = false;  ///< The source's log still leads to `end`.
    std::int32_t leader_epoch = -1;
    std::int64_t start = 0, source_start = 0, source_end = -1;
    std::int64_t fetched_ms = 0, shorter_since_ms = 0;
    std::string error = {};
    CommitGate::Memory transactions = {};

    bool has_all() const { return is_verified && error.empty() && source_end == end; }
  };
  struct Topic {
    std::string source_id, local_id;
    std::vector<Partition> partitions = {};
    std::int64_t newest_ms = -1;
    std::string divergence = {};  ///< If this is set, nothing more is copied.
    bool is_held = false;         ///< Nothing is copied for now.
    bool has_met_gap = false;     ///< The source had compacted records before they were copied. Its reader clears it.
  };

  /// `store_splits` is told when the copy is about to end inside a transaction, and when it no longer does.
  Copier(LocalCluster& local, bool splits, std::function<void(bool)> store_splits)
      : local_(local), gate_(splits), is_split_stored_(splits), store_splits_(std::move(store_splits)) {}

  std::map<std::string, Topic> topics;

  /// Fetches and appends once, and returns true if that has brought a partition forward.
  bool copy_some(Source& source);
  /// Returns whether commits have just begun to wait for the rest of their transactions.
  bool has_new_commits() const;
  /// Deletes the records that the source has deleted.
  void trim(const std::string& name);
  /// Each partition is located and verified again.
  void distrust();

 private:
  void locate(const Position& position, Topic& topic);
  /// Returns an answer for each position. One that was not asked for has no error, and the end -1.
  std::vector<Fetched> fetch(Source& source, std::vector<Position>& positions);
  /// Returns whether the fetched batches continue the copy.
  bool take(const Position& position, const Fetched& fetched, Topic& topic);
  /// Returns false if the fetched batches cannot be used.
  static bool verify(const Position& position, const Fetched& fetched, Topic& topic);
  bool append(const std::vector<LocalCluster::Append>& appends);
  void note_splits(bool splits);

  LocalCluster& local_;
  CommitGate gate_;
  bool is_split_stored_;
  const std::function<void(bool)> store_splits_;
  std::size_t rounds_ = 0;
};

}  // namespace braid::mirrors
