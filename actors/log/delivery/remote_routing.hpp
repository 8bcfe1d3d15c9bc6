// Braid, Apache-2.0.
//
// Sends the committed batches of one partition to the nodes that have subscribers for them, in their order. One round
// of calls is open at a time, and the batches that come meanwhile share the next. It is a part of the partition.
#pragma once

#include <deque>
#include <functional>
#include <map>
#include <set>
#include <vector>

#include "actors/log/delivery/route_calls.hpp"
#include "actors/log/interest/table.hpp"

namespace braid::delivery {

class RemoteRouting {
 public:
  /// After this time a batch's producer is told to try again, and the partition takes no new batch.
  static constexpr std::int64_t kLateAfterMs = 10'000;
  /// A node that stops has to answer its producers before it gives up their sessions.
  static constexpr std::int64_t kLateWhileStoppingMs = 2000;

  struct Callbacks {
    /// All nodes have the batch. With an error, some session or queue has not stored its messages.
    std::function<void(std::uint64_t token, Errc)> finished;
    /// The batch is late, and stays in its place.
    std::function<void(std::uint64_t token)> late;
    /// Returns false when another node leads the partition. Late batches are then left to their producers.
    std::function<bool()> leads;
  };

  RemoteRouting(PinnedBase& owner, LogServices& services, const TopicRef& topic, PartitionPlacement partition,
                Callbacks callbacks);

  /// Whether a batch may be acknowledged at once, if no other one waits.
  static bool is_unwanted(LogServices& services, const Topic& topic, const AppendBatch& stored);
  /// `offset` is as in RouteBatches::Part. The callbacks follow in a later turn.
  void add(std::uint64_t token, const AppendBatch& stored, Offset offset);
  bool is_idle() const { return batches_.empty(); }
  bool is_late() const;

 private:
  struct Batch {
    std::uint64_t token = 0;
    AppendBatch stored;
    Offset offset;
    std::int64_t since_ms = 0;
    std::set<interest::Owner> done = {};
    std::size_t missing = 0;  ///< Owners of the open round that do not have it yet.
    Errc error = Errc::none;
  };
  struct Sent {
    NodeId to;
    std::map<interest::Owner, interest::Destination> destinations = {};
    std::map<std::size_t, std::vector<interest::Owner>> owners = {};  ///< By the batch's place in `batches_`.
    bool is_answered = false;
  };

  bool is_late(const Batch& batch) const;
  void begin_round();
  void send(std::size_t call);
  void take_answer(Sent& sent, const Result<calls::BatchesRouted, Errc>& answer);
  void end_round();
  void finish_front(Errc error);
  void watch();

  PinnedBase& owner_;
  LogServices& services_;
  const TopicRef& topic_;  ///< The partition's, which follows changes.
  const PartitionPlacement partition_;
  const Callbacks callbacks_;
  std::deque<Batch> batches_;
  std::vector<Sent> calls_;   ///< Of the open round.
  std::size_t in_round_ = 0;  ///< So many batches from the front.
  std::uint64_t round_ = 0;
  unsigned failed_rounds_ = 0;  ///< In a row.
  BudgetShare memory_;
  Timer next_round_, watch_;
};

}  // namespace braid::delivery
