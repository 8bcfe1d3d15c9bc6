// Braid, Apache-2.0.
//
// Batches on their way through a gate (actors/hooks/gate.hpp), as steps of their request (large_requests.hpp):
// few records are a step, and what is large is inflated on another thread. A step that wants no more says it is done.
#pragma once

#include "actors/door/caller_view.hpp"
#include "actors/hooks/read.hpp"
#include "actors/kafka/large_requests.hpp"
#include "actors/kafka/produce_batch.hpp"
#include "model/batch_builder.hpp"

namespace braid::kafka {

class HookedProduce {
 public:
  /// What it needs of its session.
  struct Producer {
    LoopServices& services;
    std::shared_ptr<Gate> gate;
    std::shared_ptr<const ext::Client> client;
    std::function<OpenTopic(std::string_view)> open_to_write;

    static Producer of(Session& session);
  };
  /// `name`: of the topic, as the client says it.
  HookedProduce(Producer producer, TopicRef topic, std::string_view name, std::int32_t partition, Bytes batch,
                bool is_answered);
  Next step();

  // When it is done.
  const BatchRefusal& refusal() const { return opening_->refusal; }
  /// It is refused for now, and has to come again.
  bool is_put_off() const { return refusal().error == ErrorCode::kafka_storage_error; }
  /// Then it is checked, and would not pass as a client's any more.
  bool is_changed() const { return batch_->is_changed(); }
  bool is_empty() const { return batch_->header().record_count == 0; }
  const Bytes& batch() const { return opening_->batch; }
  /// About what stays in memory until it is answered, beyond what came.
  std::size_t grown_bytes() const;
  struct Routed {
    OpenPartition partition;
    BatchBuilder records;
  };
  std::map<PartitionId, Routed> routed;  ///< to other topics
  std::shared_ptr<HeldAnswer> held;      ///< mostly null

 private:
  struct Opening {
    Bytes batch;
    std::optional<HookedBatch> opened = {};
    BatchRefusal refusal = {};
    std::size_t inflated_bytes = 0;
  };
  Next open();
  /// Compresses what has changed, as the topic says, or else as it came.
  Next close();
  Next judge_record();
  void route(const HookedMessage& message);
  void refuse(ErrorCode error, std::string_view reason);

  const Producer producer_;
  const ext::Client& client_ = *producer_.client;
  const TopicRef topic_;
  const std::string_view name_;
  const std::int32_t partition_;
  const std::shared_ptr<Opening> opening_;
  std::optional<HookedBatch>& batch_ = opening_->opened;
  const bool is_answered_;
  bool is_asking_ = false, is_closed_ = false;
  std::string reason_;  ///< that the refusal shows
};

/// Appends what was routed elsewhere and waits for what is held; then calls `done` with `own`, or with a failure in it.
void finish_hooked(Session& session, HookedProduce& judged, const Appended& own,
                   const std::function<void(const Appended&)>& done);

class HookedFetch {
 public:
  /// As HookedRead.
  HookedFetch(Session& session, const OpenTopic& topic, std::vector<Bytes>& batches, Offset from, bool may_cut);
  Next step() { return read_ ? read_->step() : Next{.more = false}; }
  bool is_shut() const { return read_ && read_->is_shut(); }

 private:
  const CallerView client_;
  const std::shared_ptr<Gate> gate_;
  std::optional<HookedRead> read_;
};

}  // namespace braid::kafka
