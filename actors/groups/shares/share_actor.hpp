// Braid, Apache-2.0.
//
// The records of one share group: its members' sessions, and a SharePartition for each partition that they read. It
// lives beside the group's coordinator, which keeps its state as the group's committed offsets: the first record that
// is not finished, and the window behind it. Who the members are is another actor's business (group_actor.hpp), and not
// asked.
//
// A fetch goes through its session's partitions one after the other, and the next fetch goes on where it has stopped,
// so none of them starves. A partition that has nothing is left out until it has, and then goes to one session at a
// time:
//
//     in the session's line --has nothing, or is being read--> the session waits at it --stirred--> in the line again
//
// All that is not durable is locks and sessions. So the actor simply ends, when it is idle, when memory is short, or
// when an administrator changes the offsets: clients open new sessions, and what they held comes again.
#pragma once

#include <deque>
#include <set>
#include <unordered_map>

#include "actors/groups/group_actor.hpp"
#include "actors/groups/shares/share_partition.hpp"
#include "actors/log/services.hpp"

namespace braid {

using ShareActorHandle = Interface<Answers<ShareRecords, RecordsShared>, Takes<Wake>, Takes<EndGroup>>;
/// To the coordinator, which takes it from the group's present actor only.
struct KeepShares {
  caf::actor_id actor = 0;
  CommitOffsets changed;
};
using ShareOwner = Interface<Answers<KeepShares, OffsetsCommitted>>;

/// How many partitions the topic had when the group began to read it; for a group that begins now, all that it has.
std::int32_t topic_size_at_first(const OffsetTable& kept, std::string_view group, const Topic& topic);

class ShareActor : public Pinned<ShareActorHandle::base> {
 public:
  /// `kept` is the owner's, and has nothing of this group on its way.
  ShareActor(caf::actor_config& config, Loop& loop, LogServices& services, std::string group, ShareOwner owner,
             const OffsetTable& kept)
      : Pinned(config, loop),
        services_(services),
        group_(std::move(group)),
        owner_(std::move(owner)),
        kept_(kept),
        memory_(services.budget),
        gathered_(services.budget) {}
  const char* name() const override { return "share-group"; }
  void on_exit() override;

 protected:
  behavior_type make_behavior() override;

 private:
  using Holder = SharePartition::Holder;
  /// A request. It is answered when its fetch is over and its verdicts are durable.
  struct Exchange {
    Promise<RecordsShared> promise;
    RecordsShared answer;
    int parts_left = 1;
    std::size_t bytes = 0;  ///< its part of `gathered_`
    std::vector<SharedKey> settled;
    RecordsWanted wanted;
    std::function<kafka::ErrorCode(std::string_view)> refusal;
    std::vector<SharedKey> served;  ///< back in line when this is answered
    bool is_at_work = false, is_due = false;
    Timer deadline;
  };
  using ExchangeRef = std::shared_ptr<Exchange>;
  struct Session {
    Holder number = 0;
    std::string member;
    caf::actor_id connection = 0;
    std::int32_t epoch = 0;
    std::set<SharedKey> partitions;
    std::deque<SharedKey> line;
    std::map<SharedKey, std::size_t> held_in;
    std::size_t held = 0, bytes = 0;
    ExchangeRef fetch;
  };
  struct Shared {
    SharedKey key;
    PartitionPlacement placement;
    std::int32_t size_at_first = 0;       ///< of its topic
    std::optional<SharePartition> queue;  ///< once it is known where it begins
    bool is_busy = false;                 ///< being opened, or read
    bool is_new = false;                  ///< where it begins is not durable yet, so nothing is handed out
    std::optional<Offset> parked_at;      ///< a Wake comes when the log has this
    std::set<Holder> waiting;
    Holder served_last = 0;
    std::int64_t record_bytes = 256;  ///< by the last read
    std::size_t bytes = 0;
    Timer expiry;
    std::int64_t expiry_ms = 0;
  };

  // share_actor.cpp: sessions, verdicts, what is durable
  caf::result<RecordsShared> exchange(const ShareRecords& request);
  Session* session_for(const ShareRecords& request, kafka::ErrorCode& error);
  void change_partitions(Session& session, const ShareRecords& request);
  void settle(Session& session, const ShareRecords& request, const ExchangeRef& exchange);
  /// If the session ends because its node stops, the deliveries that it holds do not count.
  void close(Session& session, bool is_node_stopping = false);
  void connection_ended(caf::actor_id connection, bool is_node_stopping);
  void one_part_done(Exchange& exchange);
  /// After whatever was done to its queue, for whoever has taken or given back something.
  void changed(Shared& shared, std::span<const Holder> holders);
  void write_soon();
  void write();
  void written(const std::vector<SharedKey>& keys, const std::vector<kafka::ErrorCode>& errors);
  void take_rules();
  void count(Session& session);
  void count_memory(std::size_t& counted, std::size_t now);

  // share_actor_fetch.cpp
  void go_on(Session& session);
  void end_fetch(Session& session);
  /// True when a read has begun.
  bool look_at(Session& session, const SharedKey& key);
  void read(Session& session, Shared& shared, Offset from);
  void have_read(Shared& shared, Offset from, const BatchesRead& read, Session* session);
  void open(Shared& shared, const Topic& topic);
  void open_at(Shared& shared, std::int64_t timestamp);
  void opened(Shared& shared, std::optional<SharePartition> queue, bool is_new);
  /// Where to read; nothing while there is no use in it.
  std::optional<Offset> worth_reading(const Shared& shared) const;
  void stir(const SharedKey& key);
  void hand_out_stirred();
  void forget(Shared& shared);

  Session* find(Holder number);
  Shared* find(const SharedKey& key);

  LogServices& services_;
  const std::string group_;
  const ShareOwner owner_;
  const OffsetTable& kept_;
  ShareRules rules_;
  std::unordered_map<Holder, Session> sessions_;
  std::unordered_map<std::string, Holder> by_member_;
  std::unordered_map<caf::actor_id, std::set<Holder>> by_connection_;
  Holder last_number_ = 0;
  std::map<SharedKey, Shared> shared_;
  std::unordered_map<PartitionId, SharedKey> by_partition_;
  std::map<TopicId, std::int32_t> sizes_at_first_;  ///< so that what is kept is searched once for a topic
  std::set<SharedKey> stirred_;

  std::deque<SharedKey> unwritten_;
  std::set<SharedKey> is_unwritten_;
  std::uint64_t taken_to_write_ = 0;  ///< of `unwritten_`, ever
  bool is_writing_ = false;
  std::deque<std::pair<std::uint64_t, ExchangeRef>> after_writes_;  ///< when so many have been written
  Timer write_again_, idle_;
  std::size_t bytes_ = 0;
  KeptMemory memory_;
  BudgetShare gathered_;  ///< records of fetches that are not answered yet
};

}  // namespace braid

BRAID_MESSAGE(braid::KeepShares)
