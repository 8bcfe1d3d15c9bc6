// Braid, Apache-2.0.
//
// A proxy for a partition that any node may lead. It lives on the loop of its users, has a partition's interface,
// and turns their requests into calls. They see no change of the leader. On a single node that makes calls for a
// test, it also routes what was stored to the subscribers.
#pragma once

#include <deque>
#include <unordered_map>

#include "actors/log/calls/partition_calls.hpp"
#include "actors/log/calls/remote_partitions.hpp"
#include "actors/log/delivery/local_routing.hpp"
#include "actors/log/partition/parked_readers.hpp"
#include "model/batch_builder.hpp"

namespace braid::calls {

class RemotePartition final : public Pinned<PartitionActor::base> {
 public:
  RemotePartition(caf::actor_config& config, Loop& loop, LogServices& services, std::shared_ptr<RemotePartitions> all,
                  PartitionId partition)
      : Pinned(config, loop), services_(services), all_(std::move(all)), partition_(partition) {}
  const char* name() const override { return "remote-partition"; }

 protected:
  behavior_type make_behavior() override;
  void on_exit() override;

 private:
  struct Waiting {
    AppendBatch request;
    BatchHeader header;
    Promise<Appended> promise;
    std::size_t counted_bytes = 0;
    std::int64_t arrived_us = 0;
    std::optional<std::uint64_t> incarnation = {};  ///< If it is set, the append is given up when that one ends.
    std::vector<PartitionId> to_probe = {};         ///< These may have stored it before the topic got more partitions.
  };
  /// The appends of one producer, or all those without one, in their order.
  struct Line {
    std::deque<Waiting> waiting;
    std::size_t in_call = 0;   ///< So many from the front are in the open call.
    std::size_t direct = 0;    ///< So many have gone straight to the partition, and have no answer yet.
    bool routes_here = false;  ///< The leader leaves this node's subscribers out of the open call.
  };
  struct Routing {
    Waiting append;
    Appended appended;
  };

  /// Returns false for a partition that is deleted.
  bool is_direct() const;
  template <class Request>
  caf::result<PartitionReply<Request>> forward(const Request& request);

  caf::result<Appended> append(const AppendBatch& request);
  void advance(ProducerId producer);
  void append_directly(ProducerId producer, Line& line);
  void append_merged(Line& line);
  void look_at_stalls_later();
  void probe(Line& line);
  void take_producer_id();
  void finish_call(ProducerId producer, const Appended& appended);
  void call_append(ProducerId producer, Line& line, AppendBatch request, Patience patience);
  void route_and_answer(const TopicRef& topic, Waiting waiting, const Appended& appended);
  void routed(std::uint64_t token, Errc error);
  void answer(Waiting& waiting, const Appended& appended);

  caf::result<BatchesRead> read(const ReadBatches& request);
  void park(const ReadBatches& request, bool committed_only);
  void wake(bool committed_only);

  void watch_idleness();
  void rest();
  bool is_idle() const { return lines_.empty() && routing_.empty() && parked_.empty() && open_requests_ == 0; }

  LogServices& services_;
  std::shared_ptr<RemotePartitions> all_;
  const PartitionId partition_;
  ShardId shard_{0};

  std::map<ProducerId, Line> lines_;
  std::optional<BatchProducer> next_batch_;  ///< The producer and the sequence of the next merged append.
  bool is_taking_id_ = false;
  delivery::LocalRouting local_routing_{*this, services_, std::bind_front(&RemotePartition::routed, this)};
  std::map<std::uint64_t, Routing> routing_;

  std::unordered_map<caf::actor_id, ParkedReader> parked_;
  std::array<std::optional<Offset>, 2> awaited_;  ///< The offset of the open AwaitRecords, by `committed_only`.
  std::size_t open_requests_ = 0;
  bool was_used_ = false;
  Timer idle_timer_, id_timer_, stalls_timer_;
};

}  // namespace braid::calls
