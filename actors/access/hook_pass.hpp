// Braid, Apache-2.0.
//
// Shows the records of one batch to the hooks, for sessions that handle whole batches: those of links and of RocketMQ.
#pragma once

#include <functional>
#include <map>
#include <memory>

#include "actors/door/caller_view.hpp"
#include "actors/hooks/batch.hpp"
#include "actors/hooks/gate.hpp"
#include "model/batch_builder.hpp"
#include "runtime/pinned.hpp"

namespace braid {

struct HookedRecords {
  Bytes records = {};                        ///< The batch without the records that were dropped, refused or routed.
  std::map<std::string, Bytes> routed = {};  ///< These batches are for other topics, by their names.
  std::int64_t refused = 0;
  std::string reason = {};  ///< Why the last of them was refused.
  bool must_retry = false;  ///< A hook cannot judge a record now, so the result is void.
};

/// Destroying the pass cancels it.
class HookPass : public std::enable_shared_from_this<HookPass> {
 public:
  using Done = std::function<void(HookedRecords)>;

  /// `plain` is a valid, uncompressed batch. `done` runs later, in the context of `actor`.
  static std::shared_ptr<HookPass> begin(PinnedBase& actor, const Caller& caller, Gate::Way way, std::string topic,
                                         const Bytes& plain, Done done);
  HookPass(PinnedBase& actor, const Caller& caller, Gate::Way way, std::string topic, const Bytes& plain, Done done);

 private:
  std::function<void()> continuation();
  void judge_some();
  void take_fate(Fate fate, const HookedMessage& message);
  void finish();

  PinnedBase& actor_;
  const CallerView client_;
  const std::string topic_;
  const std::shared_ptr<Gate> gate_;
  HookedBatch batch_;
  const Done done_;
  std::map<std::string, BatchBuilder> routed_;
  HookedRecords result_;
  bool is_asking_ = false;
};

}  // namespace braid
