// Braid, Apache-2.0.
//
// The one place where AMQP definitions change. The actor lives on loop 0 and works on that loop's own directory, which
// is so the authority: a request is checked and applied there first. What it changed goes into a batch, and the batch
// to the catalog and to all other loops and nodes; when all have it, all who asked are answered. What comes meanwhile
// is the next batch, so a thousand declarations cost a few syncs.
//
// A queue is its host's: it is declared, found and deleted there, and what the host says is applied here. Hosts tell
// too when one goes by itself.
//
//   definitions_start.cpp    what was there before
//   definitions.cpp          batches, virtual hosts, exchanges
//   definitions_bindings.cpp bindings
//   definitions_queues.cpp   queues
//   definitions_streams.cpp  queues on their way to topics
//   definitions_policies.cpp policies
#pragma once

#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <unordered_set>
#include <vector>

#include "actors/vhosts/bridge_interface.hpp"
#include "actors/vhosts/definitions/catalog_room.hpp"
#include "actors/vhosts/definitions/followers.hpp"
#include "actors/vhosts/definitions/policy_search.hpp"
#include "actors/vhosts/definitions/queue_arguments.hpp"
#include "actors/vhosts/definitions/stored.hpp"
#include "actors/vhosts/services.hpp"
#include "persistence/catalog/definitions.hpp"
#include "runtime/pinned.hpp"
#include "runtime/request_gate.hpp"

namespace braid::amqp {

/// As names are kept.
std::string without_line_ends(const std::string& name);

class DefinitionsKeeper : public Pinned<DefinitionsLeader::base> {
 public:
  DefinitionsKeeper(caf::actor_config& config, Loop& loop, VhostServices& services,
                    std::vector<DefinitionReplica> replicas, std::vector<QueueListener> listeners, TopicBridge bridge,
                    std::vector<Definition> stored, std::vector<DefinitionEdit> fence, DefinitionFeed feed);
  const char* name() const override { return "amqp-definitions"; }

 protected:
  behavior_type make_behavior() override;
  void on_exit() override;

 private:
  static constexpr std::int64_t kRetryMs = 1000;
  /// Called when a batch is everywhere; false: the catalog has not stored it yet.
  using Answer = std::function<void(bool stored)>;
  struct Batch {
    DefinitionChanges changes;
    std::vector<DefinitionEdit> edits;
    std::vector<Answer> answers;
    bool empty() const { return changes.empty() && edits.empty() && answers.empty(); }
  };

  /// While the definitions are being restored, sessions go on with those that their loop had.
  VhostDirectory& directory() const { return services_.amqp.newest(); }

  // definitions_start.cpp
  void find_queues();
  void found(const QueuesDescribed& described);
  /// Calls `each` with these indexes, some in a turn, and then `finished`.
  void in_parts(std::size_t from, std::size_t end, const std::function<void(std::size_t)>& each,
                const std::function<void()>& finished);
  void restore();
  /// Brings back one that the catalog has. If it is refused it is to be forgotten there.
  void restore_stored(std::size_t index);
  void restore_queue(std::size_t index);
  void restore_policies();
  void restore_rules(std::size_t index);
  void restore_bindings();
  void restore_reported_bindings();
  void finish_restore();
  void start_bridge();
  void bridge_declared(const QueueDeclared& declared, std::uint32_t host);
  void get_ready();
  void listen();

  // definitions.cpp
  void watch(VhostView& view);
  /// Applies to the authority; what goes along with it is noted for the catalog.
  Refusal apply(DefinitionChange change);
  /// `answer` when all that was applied so far is everywhere.
  void when_everywhere(Answer answer);
  static Refusal not_stored() { return TopologyError{ReplyCode::internal_error, "the definition could not be stored"}; }
  /// A refusal if the catalog has not taken all of that; with `only`, if not the definition of that key (empty: of
  /// none). So while the catalog takes nothing, clients still connect, and declare what is there.
  template <class Reply>
  void answer_later(Promise<Reply> promise, Reply reply, std::optional<Bytes> only = {}) {
    when_everywhere([this, only, held = std::make_shared<Promise<Reply>>(std::move(promise)),
                     answer = std::make_shared<Reply>(std::move(reply))](bool stored) {
      if (!stored && (!only || unstored_.contains(only->view()))) answer->refusal = not_stored();
      held->deliver(std::move(*answer));
    });
  }
  void schedule();
  void start_batch();
  void one_finished();
  void finish_batch();
  void store(std::vector<DefinitionEdit> edits);
  /// Whether one more fits; 406 in the words that RabbitMQ has for queues.
  Refusal check_limit(std::string_view verb, std::string_view kind, const std::string& name, std::string_view counted,
                      const VhostView& view, std::size_t there, std::size_t limit) const;
  /// Whether there is memory for one more.
  Refusal check_memory(std::string_view verb, std::string_view kind, const std::string& name,
                       const VhostView* view = nullptr) const;
  /// Brings the account of a virtual host up to date.
  void count_usage(const VhostView& view) const;
  /// Null for an empty key. The virtual host has its own count.
  std::shared_ptr<const usage::Charge> charge_user(const std::string& owner_key) const;
  void count_memory();
  /// Whether the catalog has room for one more, behind those on their way to it.
  Refusal check_room();
  void count_room();
  /// The bridge's queue and its binding do not count.
  static std::size_t own_objects(const VhostView& view);
  void open(const OpenVhost& request, Promise<Defined> promise);
  void define(const DefineExchange& request, Promise<Defined> promise);
  void drop(const DropExchange& request, Promise<Defined> promise);
  void define(const DefineVhost& request, Promise<Defined> promise);
  struct WaitingVhost {
    DefineVhost request;
    std::shared_ptr<Promise<Defined>> promise;
  };
  void await_stored_ends(const WaitingVhost& waiting);
  void define_waiting(const WaitingVhost& waiting) { define(waiting.request, std::move(*waiting.promise)); }
  void drop(const DropVhost& request, Promise<Defined> promise);
  struct VhostEnd;
  /// Of what was in it; true when that was all.
  bool drop_some(VhostEnd& end);
  void drop_delayed(std::string_view vhost);
  /// Whether the catalog has such an exchange, or that binding. A cluster has those that are not durable too: to its
  /// clients the broker has not ended when a node has.
  bool is_kept(bool durable, bool auto_delete) const;
  bool is_kept(const Vhost& topology, ExchangeNumber source, Destination to) const;

  void add_follower(const FollowerJoined&);

  // definitions_bindings.cpp
  /// Keeps the bridge's filters what the bindings of amq.topic are.
  void count_binding(const DefineBinding& binding, bool is_new);
  void bind(const DefineBinding& request, Promise<Defined> promise);
  void unbind(const DropBinding& request, Promise<Defined> promise);

  // definitions_policies.cpp
  using RulesRef = std::shared_ptr<const PolicyRules>;
  /// All names of a virtual host, looked at anew since its policies have changed.
  struct Refresh {
    std::string vhost;
    std::function<void(const Refresh&)> finished;
    std::uint32_t next_queue = 0, next_exchange = 0;
    std::string name = {};  ///< that is looked at now
    std::optional<PolicySearch> search = {};
    std::map<std::uint32_t, std::vector<QueueId>> changed = {};  ///< queues with other rules than before, by loop
  };
  struct OpenSearch {
    std::string vhost;
    PolicySearch search;
    std::function<void(const PolicySearch&)> found;
  };
  void define(const DefinePolicy& request, Promise<Defined> promise);
  void drop(const DropPolicy& request, Promise<Defined> promise);
  /// Calls `found` with what policies apply to a name: at once, or in a later turn when there are many.
  void find_policies(const std::string& vhost, const std::string& name, std::optional<QueueType> queue,
                     std::function<void(const PolicySearch&)> found);
  void refresh_names(std::string vhost, std::function<void(const Refresh&)> finished);
  void match_policies();
  bool refresh_some(Refresh& refresh, unsigned& patterns);
  /// The next name's search is done; false: it goes on in another turn.
  bool search_name(Refresh& refresh, const VhostView& view, std::string_view name, std::optional<QueueType> queue,
                   unsigned& patterns);
  /// For a queue that was declared while policies changed.
  void set_rules_anew(const std::string& vhost, const std::string& name, QueueType type);
  RulesRef rules_of(const PolicySearch& search);
  static std::string alternate_of(const PolicySearch& search);
  void policies_changed(const std::string& vhost, Promise<Defined> promise);
  /// Rules of a queue as its arguments and the policies of now want them; nothing for what is none of AMQP's clients'.
  std::optional<QueueSettings> wanted_settings(const QueueDescription& queue) const;
  /// Calls `finished` when these queues have the rules that are in force now at their hosts.
  void change_queues(const std::map<std::uint32_t, std::vector<QueueId>>& queues, std::function<void()> finished);
  /// The same at one host, some queues after the others.
  void change_queues_at(std::uint32_t at, const std::shared_ptr<std::deque<QueueId>>& queues,
                        const std::function<void()>& finished);

  // definitions_queues.cpp
  /// What a declaration on its way has come to.
  struct Declaration {
    DefineQueue request;
    QueueDefinition wanted;
    QueueType type = QueueType::classic;
    RulesRef rules = {};                               ///< of a new queue
    std::uint64_t policies_version = 0;                ///< that they are from
    QueueId found{0};                                  ///< what had the name in the directory
    std::shared_ptr<const usage::Charge> charge = {};  ///< of a new queue
  };
  static void add_default_type(const VhostView& view, DefineQueue& request);
  void declare(const DefineQueue& request, Promise<QueueDefined> promise);
  void declare_new(Declaration declaration, const QueueSettings& of_arguments, Promise<QueueDefined> promise);
  void declare_at_host(const Declaration& declaration, DeclareQueue to_host, Promise<QueueDefined> promise);
  void declared(const Declaration& declaration, const QueueDeclared& answer, Promise<QueueDefined> promise);
  void find(const DefineQueue& request, const VhostView& view, const QueuePlace& place, Promise<QueueDefined> promise);
  void remove(const DropQueue& request, Promise<QueueDropped> promise);
  void removed(const DropQueue& request, QueueId queue, QueueType type, const QueueEmptied& answer,
               Promise<QueueDropped> promise);
  void purge(const EmptyQueue& request, Promise<QueueDropped> promise);
  void gone(const QueueGone& gone);
  void forget_queue(const std::string& vhost, const std::string& name, QueueId queue, std::function<void()> forgotten);
  void forget_node(const FollowerFenced& fenced);
  SessionAddress asker_of(const DefineQueue& request) const;
  /// `actor` is what the queue's host says of its session.
  ConnectionNumber owner_of(QueueId queue, std::uint64_t actor) const;
  /// A passive declaration for the host of this queue.
  static DeclareQueue look_up(const std::string& vhost, const std::string& name, QueueId queue);
  std::string new_queue_name();
  std::size_t being_declared(const std::string& vhost) const {
    const auto found = declaring_.find(vhost);
    return found == declaring_.end() ? 0 : found->second;
  }

  // definitions_streams.cpp
  void declare_stream(const Declaration& declaration, DeclareQueue to_host, Promise<QueueDefined> promise);
  /// If the queue is a stream with a topic of its own: gives that topic the retention that its policies ask for.
  void set_retention(const QueueDescription& queue, std::function<void()> finished);
  void declare_behind_end(const DefineQueue& request, Promise<QueueDefined> promise);
  struct VhostStream {
    std::string topic;
    QueueId queue;
    std::uint32_t loop;
  };
  void finish_vhost_streams(const std::string& vhost, std::vector<VhostStream> streams, Promise<Defined> promise);
  /// Only its queue knows that a topic is a stream's own, so the catalog must have this before the queue goes.
  void note_topic_end(const std::string& topic);
  bool is_left(const std::string& topic) const {
    return topic_ends_.contains(topic) && !directory().stream_owner(topic);
  }
  void drop_left_topics();
  void drop_own_topic(const std::string& topic, std::function<void(const Refusal&)> dropped);
  /// Between these two no stream of that topic is declared or deleted: the topic is about to go, and has not gone.
  void begin_stream_end(const std::string& topic) { ++stream_ends_[topic].under_way; }
  void finish_stream_end(const std::string& topic);
  struct StreamEnd {
    std::size_t under_way = 0;
    std::vector<std::function<void()>> waiting;
  };

  VhostServices& services_;
  std::vector<DefinitionReplica> replicas_;  ///< of the other loops
  std::vector<QueueListener> listeners_;     ///< by loop
  TopicBridge bridge_;
  DefinitionFeed feed_;  ///< To the other nodes.
  NodeReport reported_;  ///< until it has been restored
  bool wants_snapshot_ = false;
  const std::vector<DefinitionEdit> fence_;
  std::map<std::string, std::uint32_t> topic_filters_;  ///< bindings of amq.topic by filter
  SetTopicFilters next_filters_;
  std::vector<Definition> stored_;                            ///< until it has been restored
  std::size_t first_binding_ = 0, restored_definitions_ = 0;  ///< of these
  std::vector<QueueDescription> found_;
  std::map<std::string, std::size_t> declaring_;  ///< by virtual host: queues that hosts were asked to make
  /// In a cluster two hosts could make a queue of one name, so further declarations of it wait here.
  std::map<std::string, std::vector<std::function<void()>>> claimed_names_;
  std::set<std::string> own_topics_;              ///< that declarations of streams have made
  std::map<std::string, StreamEnd> stream_ends_;  ///< by topic; for all of a virtual host, by that of the name ""
  std::map<std::string, TopicId> topic_ends_;     ///< that are noted, while the catalog is not asked to delete them
  std::set<TopicId> limited_by_policy_;  ///< topics whose retention goes back to the arguments' with their policy
  std::deque<OpenSearch> searches_;
  std::deque<Refresh> refreshes_;
  bool matching_ = false;
  std::map<std::tuple<std::shared_ptr<const Policy>, std::shared_ptr<const Policy>, bool>, RulesRef> merged_rules_;
  std::size_t answers_missing_ = 0;
  /// How often hosts were told to delete queues that have no virtual host any more, and how many of these are durable.
  std::uint64_t told_ends_ = 0, stored_ends_ = 0;
  RequestGate restored_;

  struct VhostUsage {
    usage::Charge queues, bytes;
  };
  mutable std::map<std::string, VhostUsage> usage_;
  DefinedMemory memory_;           ///< of all loops' directories
  CatalogRoom room_;               ///< counted in a cluster only
  std::size_t edits_in_room_ = 0;  ///< the first so many of the next batch are counted
  Batch next_, now_;
  std::size_t parts_missing_ = 0;                  ///< of the batch that is under way
  std::unordered_set<std::string_view> unstored_;  ///< keys of a batch that has failed, while it is answered
  bool busy_ = false, scheduled_ = false, storing_failed_ = false;
  std::vector<std::function<void()>> once_stored_;  ///< what waits until a batch that has failed is stored
  Timer retry_, retry_topics_;
};

/// Before the loops run; `services` by loop. `stored` is what the catalog has; until it is in force requests wait.
/// The catalog takes changes while `fence` is as it was then (actors/member/tenure_mark.hpp).
DefinitionsActor spawn_definitions(const std::vector<VhostServices*>& services, TopicBridge bridge,
                                   std::vector<Definition> stored, std::vector<DefinitionEdit> fence = {},
                                   DefinitionFeed feed = {});

}  // namespace braid::amqp
