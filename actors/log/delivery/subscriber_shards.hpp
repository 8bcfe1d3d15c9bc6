// Braid, Apache-2.0.
//
// The shards whose subscribers this node's routers have now. A batch is admitted to some of them, and counts as routed
// for all that have not moved away before they had it. All loops of a node share one of these.
#pragma once

#include <atomic>
#include <memory>
#include <mutex>
#include <span>
#include <vector>

#include "actors/core/shard_epoch.hpp"
#include "actors/log/shard_set.hpp"

namespace braid::delivery {

/// A shard, and the interest::ShardLoad::life in which a batch is meant for it.
struct AddressedShard {
  ShardId shard;
  std::uint64_t life = 0;
  friend bool operator==(const AddressedShard&, const AddressedShard&) = default;
};

struct SubscriberShard {
  enum class Intake : std::uint8_t { all, of_own_services, none };

  SubscriberShard(AddressedShard its_address, ShardEpochRef its_epoch)
      : address(its_address), epoch(std::move(its_epoch)) {}

  const AddressedShard address;
  const ShardEpochRef epoch;
  std::atomic<Intake> intake = Intake::all;
  std::atomic<std::size_t> admissions = 0;  ///< A planned move waits until there is none.
};

class Admission {
 public:
  Admission() = default;
  Admission(const Admission&) = delete;
  Admission& operator=(const Admission&) = delete;
  ~Admission();

  bool empty() const { return shards_.empty(); }
  const ShardSet& shards() const { return set_; }
  /// Whether both have this shard in the same life.
  bool shares(const Admission& other, ShardId shard) const;
  /// The shards whose epoch is over by now may lack the batch. Any thread calls it after it has looked for subscribers,
  /// and after a failure. A shard that moves later has the batch, even if the answer waits for others.
  void note_moved() const;
  bool has_moved() const;
  /// Whether the epoch of every shard is over.
  bool is_over() const;
  /// Those that have not been noted as moved, in ascending order.
  std::vector<ShardId> served() const;

 private:
  friend class SubscriberShards;

  std::vector<std::shared_ptr<SubscriberShard>> shards_;
  ShardSet set_;
  mutable std::mutex mutex_;
  mutable ShardSet moved_;
};
using AdmissionRef = std::shared_ptr<const Admission>;

class SubscriberShards {
 public:
  /// It replaces an earlier life of the shard.
  std::shared_ptr<SubscriberShard> open(AddressedShard address, ShardEpochRef epoch);
  bool is_open(ShardId shard) const;
  /// The result is never null. It leaves out the shards that are not here in that life, or that are draining.
  AdmissionRef admit(std::span<const AddressedShard> wanted, bool is_of_own_service = false) const;

 private:
  mutable std::mutex mutex_;
  std::vector<std::shared_ptr<SubscriberShard>> by_shard_;
};

}  // namespace braid::delivery
