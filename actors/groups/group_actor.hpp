// Braid, Apache-2.0.
//
// The actor around a group: gives the state machine requests, time and member ids, and keeps the promises of those who
// wait. It holds nothing that must survive: offsets are the coordinator's, and so is the generation that has begun,
// which is kept before anybody learns its assignment. So it ends when nobody has been here for a while.
//
// A group is a classic one (group.hpp) or one that the broker assigns (consumer_group.hpp), and changes as its members
// do; or it is a share group from its first day, which its coordinator knows.
//
// Ending takes two: the actor says how many messages it has had, and the coordinator lets it go only if it sent no more
// than that, so that no request falls between the two.
#pragma once

#include <cstdint>
#include <deque>
#include <memory>
#include <set>
#include <string>
#include <unordered_map>
#include <utility>
#include <variant>
#include <vector>

#include "actors/groups/answer_bytes.hpp"
#include "actors/groups/consumer_group.hpp"
#include "actors/groups/group.hpp"
#include "actors/groups/interface.hpp"
#include "actors/groups/member_id.hpp"
#include "actors/groups/offset_table.hpp"
#include "actors/groups/streams/streams_group.hpp"
#include "runtime/memory_budget.hpp"
#include "runtime/pinned.hpp"

namespace braid {

/// May this member commit offsets? Answered with the error for all of them.
struct CheckCommit {
  std::shared_ptr<const CommitOffsets> request;
};
/// Ends the group if it has no members, else it is not empty. After a good answer it takes nothing more.
struct CloseIfEmpty {};
/// From the coordinator: nobody will ask for this actor any more.
struct EndGroup {};

using GroupActorHandle =
    Interface<Answers<JoinGroup, JoinedGroup>, Answers<SyncGroup, SyncedGroup>, Answers<GroupHeartbeat, GroupError>,
              Answers<LeaveGroup, LeftGroup>, Answers<CheckCommit, GroupError>, Answers<CheckFetcher, GroupError>,
              Answers<DescribeGroup, GroupDescription>, Answers<CloseIfEmpty, GroupError>, Takes<EndGroup>,
              Answers<ConsumerHeartbeat, ConsumerTold>, Answers<DescribeConsumers, ConsumersDescribed>>;

/// To the coordinator: the group has been without members for a while; it has handled so many messages.
struct GroupIdle {
  std::string group;
  std::uint64_t handled = 0;
};
/// What the coordinator has to know of a group in order to list it and to keep or drop its offsets.
struct GroupChanged {
  std::string group;
  GroupState state = GroupState::empty;
  std::string protocol_type;
  bool occupied = false;  ///< has members
  GroupKind kind = GroupKind::classic;
  /// What they subscribe to; null when that is not known.
  std::shared_ptr<const TopicNames> subscribed_topics;
};
/// To the coordinator: this generation has begun, or nobody is left; answered when that is durable.
struct KeepGroup {
  std::string group;
  Generation generation;  ///< of its members one, or none
  Bytes record;           ///< all of it
};
/// The same of a group that is no classic one, for the members that have changed.
struct KeepConsumers {
  std::string group;
  std::int32_t epoch = 0;
  ConsumerChanges members;
  GroupKind kind = GroupKind::consumer;
};
using GroupOwner = Interface<Takes<GroupIdle>, Takes<GroupChanged>, Answers<KeepGroup, GroupError>,
                             Answers<KeepConsumers, GroupError>>;

class GroupActor : public Pinned<GroupActorHandle::base> {
 public:
  static constexpr std::int64_t kIdle_ms = 60'000;
  /// Of an actor without members.
  static constexpr std::size_t kBytes = 2048;

  /// `record`: of the generation that was kept last, if any; with `consumers` it has the epoch of those.
  GroupActor(caf::actor_config& config, Loop& loop, std::string id, std::function<GroupLimits(GroupKind)> limits,
             GroupOwner owner, MemoryBudget& budget, const Directory& directory, Bytes record,
             OffsetTable::Consumers consumers)
      : Pinned(config, loop),
        id_(std::move(id)),
        limits_(std::move(limits)),
        group_(limits_(GroupKind::classic)),
        owner_(std::move(owner)),
        kept_memory_(budget),
        held_memory_(budget),
        directory_(directory),
        stored_record_(std::move(record)),
        stored_consumers_(std::move(consumers)) {}
  const char* name() const override { return "group"; }
  void on_exit() override;

 protected:
  behavior_type make_behavior() override;

 private:
  template <class Answer>
  struct Waiting {
    Promise<Answer> promise;
    std::string member;
    caf::actor_id asker = 0;
  };
  /// A session with members that wait here; watched, since an answer to a connection that has ended reaches nobody.
  struct Asker {
    caf::actor_addr address;
    std::set<GroupTicket> tickets;
  };
  /// Answers of a group that is no classic one, which wait until the same changes are durable.
  struct AfterKeep {
    static constexpr std::size_t kPromiseBytes = 256;
    std::vector<std::function<void(kafka::ErrorCode)>> answers;
    std::size_t bytes = 0;
  };

  /// Makes the group of its records: a large one on another thread.
  void restore();
  /// A handler that counts its request, and has it come again while the group is being restored.
  template <class Request, class Answer, class Handler>
  auto when_restored(Handler handler);
  caf::result<JoinedGroup> join(const JoinGroup& request);
  caf::result<SyncedGroup> sync(const SyncGroup& request);
  caf::result<LeftGroup> leave(const LeaveGroup& request);
  /// After every event: tells the coordinator what it has to know, gives the answers out, sets the timer.
  void settle(GroupAnswers& answers);
  void tell_owner();
  /// Gives answers out in their order, some hundred each turn: a rebalance of thousands sets all of them free at once.
  void deliver(GroupAnswers& answers);
  void deliver_some(std::size_t most);
  /// Has the generation kept, and gives `held_` out when it is.
  bool must_keep() const;
  void keep();
  void kept(kafka::ErrorCode error);
  void count_held(std::size_t bytes);
  void give_out_held(kafka::ErrorCode error);
  void set_timer();
  template <class Answer>
  caf::result<Answer> wait(std::unordered_map<GroupTicket, Waiting<Answer>>& into, GroupTicket ticket,
                           std::string member);
  template <class Answer>
  void answer(std::unordered_map<GroupTicket, Waiting<Answer>>& from, GroupTicket ticket, Answer& answer);
  /// The connection of somebody who waits has ended.
  void asker_gone(caf::actor_id asker);
  /// Memory is short, and this group keeps most of it.
  void give_up_memory();
  kafka::ErrorCode check_commit(const CommitOffsets& request);
  std::string fresh_member_id(std::string_view prefix) {
    return make_member_id(prefix, loop().random(), loop().random());
  }

  // group_actor_consumers.cpp
  caf::result<ConsumerTold> heartbeat(const ConsumerHeartbeat& request);
  /// With an error when the classic group has to stay one.
  ConsumerTold leave_classic(const ConsumerHeartbeat& request);
  void return_to_classic(GroupSnapshot snapshot);
  /// What `settle` is for a classic group.
  void settle_consumers();
  void keep_consumers();
  void give_out(AfterKeep& waiting, kafka::ErrorCode error);
  void assign_elsewhere(AssignmentInput input);
  /// Settles, and gives the answer when all that has changed so far is durable.
  template <class Answer>
  caf::result<Answer> answer_when_kept(Answer answer) {
    settle_consumers();
    if (!is_keeping_consumers_) return answer;
    const auto promise = std::make_shared<Promise<Answer>>(this);
    AfterKeep& waiting = unkept_ ? after_next_keep_ : after_keep_;
    waiting.bytes += AfterKeep::kPromiseBytes + bytes_of_answer(answer);
    waiting.answers.push_back([promise, answer](kafka::ErrorCode error) mutable {
      if (error != kafka::ErrorCode::none) answer = {}, answer.error = error;
      promise->deliver(std::move(answer));
    });
    count_held(after_keep_.bytes + after_next_keep_.bytes);
    return promise->later();
  }

  std::string id_;
  const std::function<GroupLimits(GroupKind)> limits_;  ///< as they are now
  Group group_;
  GroupOwner owner_;
  KeptMemory kept_memory_;
  KeptMemory held_memory_;  ///< of answers that wait for the disk: `held_`, or else those of AfterKeep
  const Directory& directory_;
  Bytes stored_record_;  ///< these two until `restore` takes them
  OffsetTable::Consumers stored_consumers_;
  bool is_restoring_ = false;
  std::unique_ptr<ConsumerGroup> consumers_;  ///< while it is there `group_` is empty, and is asked nothing
  std::optional<StreamsGroup> streams_;
  std::optional<ConsumerChanges> unkept_;
  bool is_keeping_consumers_ = false, is_assigning_ = false;
  AfterKeep after_keep_, after_next_keep_;
  std::uint64_t kept_version_ = 0;  ///< that the coordinator has, or is about to have
  bool keeping_ = false;
  std::vector<std::pair<Promise<LeftGroup>, LeftGroup>> leaves_;  ///< not answered before the generation is kept
  GroupAnswers held_;  ///< good answers that must not be given before the generation is kept
  std::deque<std::pair<GroupTicket, std::variant<JoinedGroup, SyncedGroup>>> outgoing_;
  bool delivering_ = false;  ///< the next turn goes on with `outgoing_`
  std::unordered_map<GroupTicket, Waiting<JoinedGroup>> joins_;
  std::unordered_map<GroupTicket, Waiting<SyncedGroup>> syncs_;
  std::unordered_map<caf::actor_id, Asker> askers_;
  GroupTicket last_ticket_ = 0;
  std::uint64_t handled_ = 0;
  GroupChanged told_;  ///< what the coordinator knows
  std::int32_t told_generation_ = 0;
  Timer timer_;
  std::int64_t timer_due_ms_ = 0;
  Timer idle_timer_;
};

}  // namespace braid

BRAID_MESSAGE(braid::CheckCommit)
BRAID_MESSAGE(braid::EndGroup)
BRAID_MESSAGE(braid::GroupIdle)
BRAID_MESSAGE(braid::KeepGroup)
BRAID_MESSAGE(braid::KeepConsumers)
BRAID_MESSAGE(braid::GroupChanged)
BRAID_MESSAGE(braid::CloseIfEmpty)
