// Braid, Apache-2.0.
//
// In whose name the admin API asks others, since only an actor can; and the ways in which it goes through very many
// things without having a loop for long. What these call back runs in the agent's context, unless it has ended.
#pragma once

#include <functional>
#include <vector>

#include "actors/access/services.hpp"
#include "actors/log/partition/look_at.hpp"
#include "runtime/pinned.hpp"

namespace braid {

using AdminActor =
    Interface<Takes<Wake>, Takes<Deliver>, Takes<MessagesStored>, Takes<DeliverMessages>, Takes<ConsumerCancelled>>;

class AdminAgent : public Pinned<AdminActor::base> {
 public:
  using Then = std::function<void()>;
  /// Things that are looked at in a step, a microsecond or less each.
  static constexpr std::size_t kPerStep = 1000;

  /// The services of all loops and of its own; they outlive it.
  AdminAgent(caf::actor_config& config, Loop& loop, const std::vector<Services*>& all, Services& own)
      : Pinned(config, loop), services(own), all_(all) {}
  const char* name() const override { return "admin-agent"; }

  /// In one of the next turns.
  void later(Then work);
  /// Calls `step` once a turn for as long as it says that there is more.
  void in_parts(std::function<bool()> step, Then then);
  /// The same on one loop after the other. `step` must own what it touches.
  void on_every_loop(std::function<bool(Services&)> step, Then then);
  /// `one(i, next)` for 0 to `count`; each calls `next` when it is done, or ends the whole by never doing so.
  void one_by_one(std::size_t count, std::function<void(std::size_t, const Then&)> one, Then then);
  /// `work` runs on another thread, and must own what it touches.
  void elsewhere(Then work, Then then);

  /// The result lacks this node's part. Only an agent that serves a single request keeps that.
  virtual void note_unanswered(NodeId) {}

  struct LogFigures {
    ShardId shard;
    PartitionId partition;
    Offset start{0}, end{0};  ///< as readers see them
    std::uint64_t bytes = 0;
    bool is_known = true;  ///< else no leader has answered
  };
  /// Fills in where logs of partitions or queues begin and end. Their journals know: nobody who rests is woken.
  void measure_logs(std::vector<LogFigures> logs, std::function<void(std::vector<LogFigures>&)> then);

  Services& services;
  /// For what comes without being asked for.
  std::function<void(const Wake&)> on_wake;
  std::function<void(const Deliver&)> on_deliver;
  std::function<void(const MessagesStored&)> on_stored;

 protected:
  behavior_type make_behavior() override;

 private:
  struct Round;
  struct Turns;
  static void step_on(const std::shared_ptr<Round>& round);
  void take_turn(const std::shared_ptr<Turns>& turns);
  /// The `part`th thousand of them.
  void measure_at_leaders(std::vector<LogFigures>& logs, std::size_t part, const Then& then);

  const std::vector<Services*> all_;
};

}  // namespace braid
