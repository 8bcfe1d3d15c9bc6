// Braid, Apache-2.0.
//
// Batches on their way through the hooks of extensions (actors/hooks/), as steps of their request (large_requests.hpp):
// one record is a step, and what is large is inflated on another thread. A step that wants no more says it is done.
#pragma once

#include "actors/door/caller_view.hpp"
#include "actors/hooks/batch.hpp"
#include "actors/kafka/large_requests.hpp"
#include "actors/kafka/produce_batch.hpp"
#include "model/batch_builder.hpp"

namespace braid::kafka {

/// A step with a hook takes as long as that does, so the clock says when a slice is over.
class HookPace {
 public:
  Next behind(const HookedMessage& message, const Loop& loop);

 private:
  std::int64_t bytes_until_look_ = 0;
};

class HookedProduce {
 public:
  HookedProduce(Session& session, OpenTopic topic, std::int32_t partition, Bytes batch);

  /// When a hook answers later, `suspend` is called, and what it returns then, which has to own this.
  Next step(const std::function<std::function<void()>()>& suspend);

  // When it is done.
  const BatchRefusal& refusal() const { return opening_->refusal; }
  /// Then it is checked, and would not pass as a client's any more.
  bool is_changed() const { return batch_->is_changed(); }
  bool is_empty() const { return batch_->header().record_count == 0; }
  const Bytes& batch() const { return opening_->batch; }
  struct Routed {
    OpenPartition partition;
    BatchBuilder records;
  };
  std::map<PartitionId, Routed> routed;  ///< to other topics

 private:
  struct Opening {
    Bytes batch;
    std::optional<HookedBatch> opened = {};
    BatchRefusal refusal = {};
  };
  Next open();
  /// Compresses what has changed, as the topic says, or else as it came.
  Next close();
  void settle(ext::Verdict verdict, const HookedMessage& message);
  void route(const HookedMessage& message);
  void refuse(ErrorCode error, std::string_view reason);

  Session& session_;
  const CallerView client_;
  const OpenTopic topic_;
  const std::string_view name_;
  const std::int32_t partition_;
  const std::shared_ptr<Opening> opening_;
  std::optional<HookedBatch>& batch_ = opening_->opened;
  bool is_closed_ = false;
  HookPace pace_;
};

/// Appends them, and then calls `done` with `own`, or with the first failure.
void append_routed(Session& session, std::map<PartitionId, HookedProduce::Routed>& routed, const Appended& own,
                   const std::function<void(const Appended&)>& done);

class HookedFetch {
 public:
  /// `batches` outlive it, and become what the client gets. `may_cut`: the last ones may be left for the next fetch.
  HookedFetch(Session& session, OpenTopic topic, std::vector<Bytes>& batches, bool may_cut);
  Next step();
  /// When it is done: the client has to ask again, and gets nothing for now.
  bool is_shut() const;

 private:
  Next open_next();
  Next close();

  Session& session_;
  const CallerView client_;
  const OpenTopic topic_;
  const std::string_view name_;
  std::vector<Bytes>& result_;
  const std::vector<Bytes> read_;
  std::size_t next_read_ = 0;
  BatchSequence sequence_{Bytes()};
  std::shared_ptr<std::optional<HookedBatch>> batch_;
  std::shared_ptr<Bytes> closed_;  ///< what that has become
  std::int64_t room_bytes_;        ///< for what batches grow by
  HookPace pace_;
};

}  // namespace braid::kafka
