// Braid, Apache-2.0.
//
// Takes the records of one batch through a grant and a gate, a few at a time. On the way in, `admit` starts it
// (intake.hpp). On the way out, a reader that hands out whole batches does.
#pragma once

#include <functional>
#include <map>
#include <memory>

#include "actors/door/caller_view.hpp"
#include "actors/hooks/batch.hpp"
#include "actors/hooks/gate.hpp"
#include "actors/log/grant.hpp"
#include "cluster/directory.hpp"
#include "model/batch_builder.hpp"
#include "runtime/pinned.hpp"

namespace braid {

struct HookedRecords {
  struct Routed {
    TopicRef topic;
    Bytes records;
  };
  Bytes records = {};               ///< The batch without the records that were denied, dropped, refused or routed.
  std::vector<Routed> routed = {};  ///< Hooks have sent these to other topics, which their sender may write.
  std::int64_t denied = 0, refused = 0, dead_letters = 0;
  std::string reason = {};  ///< Why the last record was denied or refused, or why the batch must come again.
  bool must_retry = false;  ///< The batch cannot be judged now, so the result is void.
};

/// Destroying the pass cancels it.
class HookPass : public std::enable_shared_from_this<HookPass> {
 public:
  using Done = std::function<void(HookedRecords)>;
  struct Terms {
    Gate::Way way;
    std::string topic;  ///< It is the name that the client uses.
    Feedback feedback = Feedback::refusals;
    Grant grant = {};
    bool asks_hooks = true;
    /// Returns null unless the record may be routed to that topic.
    std::function<TopicRef(std::string_view topic, const RawRecord&)> find_target = {};
  };

  /// `plain` is a valid, uncompressed batch. `done` runs later, in the context of `actor`.
  static std::shared_ptr<HookPass> begin(PinnedBase& actor, const Caller& caller, Terms terms, const Bytes& plain,
                                         Done done);
  HookPass(PinnedBase& actor, const Caller& caller, Terms terms, const Bytes& plain, Done done);

 private:
  std::function<void()> continuation();
  void judge_some();
  Fate ask_gate(HookedMessage& message);
  /// Returns the fate of a message that has passed the hooks, and that one of them has routed elsewhere.
  Fate route(HookedMessage& message);
  void take_fate(Fate fate, const HookedMessage& message);
  void finish();

  PinnedBase& actor_;
  const CallerView client_;
  const Terms terms_;
  const std::shared_ptr<Gate> gate_;
  HookedBatch batch_;
  const Done done_;
  std::map<std::string, std::pair<TopicRef, BatchBuilder>> routed_;
  HookedRecords result_;
  bool is_asking_ = false;
};

}  // namespace braid
