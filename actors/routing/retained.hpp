// Braid, Apache-2.0.
//
// The keeper of retained messages: the last message of each topic name that was published with the RETAIN flag. In
// memory in an index that finds them by wildcards, on the log in a partition of the broker's own (state_log.hpp), so
// that they survive a restart.
//
// It routes what it keeps to live subscribers as well, because only one actor can say for all loops whether a message
// was there before a subscription:
//
//   keeper -> router:   live 1 | live 2 | mark: 2 | live 3
//                                       ^ the subscription comes into force: 1 and 2 from the look-up, 3 live
//
// A message that replaces one from before the mark comes live, and once more with RETAIN 1 (DeliverRetained).
//
// In a cluster it only stores, and the origin routes after the commit (origin/README.md). It lives for one leader epoch
// of its shard (retained_front.hpp).
//
// A read may be full of small retained messages: so many are kept in a turn, the rest of the batch in the next ones,
// and what comes behind it waits.
#pragma once

#include <deque>
#include <functional>
#include <memory>
#include <vector>

#include "actors/log/health/node_health.hpp"
#include "actors/log/state_log.hpp"
#include "actors/routing/interface.hpp"
#include "actors/routing/linked_retained.hpp"
#include "actors/routing/retained_index.hpp"
#include "actors/routing/services.hpp"
#include "actors/routing/unsettled_messages.hpp"
#include "model/batch_walker.hpp"
#include "runtime/pinned.hpp"
#include "runtime/request_gate.hpp"

namespace braid {

class RetainedKeeper : public Pinned<RetainedActor::base> {
 public:
  RetainedKeeper(caf::actor_config& config, Loop& loop, RoutingServices& services, ShardEpochRef epoch,
                 std::function<void()> has_read)
      : Pinned(config, loop),
        services_(services),
        epoch_(std::move(epoch)),
        has_read_(std::move(has_read)),
        index_(loop.random()),
        changes_(loop.random()),
        memory_(services.budget, MemoryOf::retained_messages) {}
  const char* name() const override { return "retained"; }

 protected:
  behavior_type make_behavior() override;
  void on_exit() override;

 private:
  using Message = std::shared_ptr<const Publication>;
  using Unsettled = routing::UnsettledMessages<Message>;
  struct Kept {
    Message message;
    std::uint64_t sequence = 0;  ///< in the order of keeping, see MarkRetained; 0: found by every look-up
    usage::OwnerRef owner = {};
    std::uint64_t first_sequence = 0;  ///< The name has had a message since then.
    explicit operator bool() const { return message != nullptr; }
  };

  /// What the log is to know of a batch.
  struct Unstored {
    std::vector<StateChange> changes;
    std::vector<Unsettled::Change> shown;
    Errc refused = Errc::none;  ///< why some of its messages are not kept
  };

  /// For who waits until all of a batch is stored, which may come in parts.
  struct Receipt {
    StoreReceipt receipt;
    std::size_t missing = 1;  ///< parts, and the end of the batch
    Errc error = Errc::none;
  };
  /// A batch whose messages are being kept.
  struct Keeping {
    const PublishBatch* published;
    std::shared_ptr<Receipt> receipt;
    Promise<Retained> promise;
    bool only_stores = false;
    std::unique_ptr<const PublishBatch> outlives = {};  ///< what `published` points to, when it outlives its message
    std::optional<BatchWalker> walker = {};
    std::size_t records = 0;  ///< read so far
    LoopSet loops = {};
    Unstored unstored = {};
  };

  void recover();
  void replay(const Bytes& topic, const std::optional<Bytes>& value);
  void retain(const Retain& request, Promise<Retained> promise);
  /// True when all of it is kept; then it is routed, too.
  bool keep_some(Keeping& keeping);
  void keep(const Bytes& topic, const BatchWalker& walker, const RecordView& record, std::uint8_t flags,
            const usage::OwnerRef& publisher, Unstored& unstored);
  /// Null, or the setting that has no room for it.
  const char* limit_in_the_way(std::string_view topic, std::size_t payload_bytes, bool is_new) const;
  void erase(std::string_view topic);
  bool has_expired(const Publication& message, Timestamp now) const;
  void expire(const std::vector<Message>& expired);
  /// Looks at some of the messages from `at` on, and has itself called again.
  void sweep(routing::RetainedIndex<Kept>::Place at);
  void mark(const MarkRetained& request, Promise<RetainedMarked> promise);
  void find(const FindRetained& request, Promise<RetainedFound> promise);
  void find_names(const FindRetained& request, RetainedFound& found) const;
  void find_changes(const FindRetained& request, RetainedFound& found);
  void queue(const QueueRetained& request, Promise<RetainedQueued> promise);
  void hand_over_replaced(std::string_view filter, const RetainedTaker& taker, const std::vector<Message>& messages);
  /// Calls `then` when the log has answered all that it was given so far, with whether it has stored all of that.
  void when_committed(std::function<void(bool)> then);
  /// Returns what is kept.
  Message put(Message message, std::uint64_t sequence, usage::OwnerRef owner, std::uint64_t first_sequence = 0);
  /// The publisher, or else the tenant that the name belongs to.
  usage::OwnerRef owner_of(std::string_view topic, const usage::OwnerRef& publisher) const;
  void store(Unstored unstored, const std::shared_ptr<Receipt>& receipt);
  void one_stored(Receipt& receipt, Errc error);
  void snapshot();
  /// For it: what is retained from `at` on.
  bool add_live(routing::RetainedIndex<Kept>::Place& at, StateSlice& slice) const;
  void count();

  RoutingServices& services_;
  const ShardEpochRef epoch_;
  const std::function<void()> has_read_;
  routing::RetainedIndex<Kept> index_;
  routing::RetainedMarks marks_;
  routing::RetainedChanges changes_;
  DefinedMemory memory_;
  Unsettled unsettled_;
  std::uint64_t last_sequence_ = 0;
  struct AwaitedCommit {
    std::uint64_t puts = 0, failed_before = 0;
    std::function<void(bool)> then;
  };
  std::deque<AwaitedCommit> awaited_commits_;
  std::uint64_t begun_puts_ = 0, ended_puts_ = 0, failed_puts_ = 0;
  std::unique_ptr<StateLog> log_;
  RequestGate gate_;         ///< open when the log has been read
  std::size_t own_ = 0;      ///< messages under $SYS, which no limit counts
  bool may_expire_ = false;  ///< some message does
  bool has_owners_ = false;  ///< some message has had one
  Timer retry_, sweep_;
};

}  // namespace braid
