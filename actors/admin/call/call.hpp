// Braid, Apache-2.0.
//
// A request of the admin port that works on the node itself, as an actor of its own: it begins with the request and
// ends with the answer. So whatever it calls back may refer to the call and to what that keeps, and what it holds of
// queues goes back by itself when something goes wrong. It does not end with the client's connection, unless it
// streams: a change is not left half done.
//
// It has the rights of who asked, and goes through the same verbs as the session of a protocol would.
#pragma once

#include "actors/admin/admin_agent.hpp"
#include "actors/admin/paging.hpp"
#include "actors/admin/routes.hpp"
#include "actors/hooks/fate.hpp"

namespace braid {

class ConnectionAccess;
class NodeAdmin;

class AdminCall final : public AdminAgent {
 public:
  AdminCall(caf::actor_config& config, Loop& loop, const std::vector<Services*>& all, Services& own, NodeAdmin& admin,
            const AdminRequest& asked, CallArguments arguments, AdminAnswer reply);
  const char* name() const override { return "admin-call"; }
  /// One that `changes_data` waits as clients do, until what it publishes finds all who are to have it.
  void begin(AdminTask task, bool changes_data);
  void when_clients_may_come(void (*work)(AdminCall&));
  void on_exit() override;
  /// What was dropped would never answer.
  void failed_to_allocate() override {
    AdminAgent::failed_to_allocate();
    quit();
  }

  void note_unanswered(NodeId silent) override { unanswered.insert(silent); }
  /// Returns false, and answers, if the shard has no quorum.
  bool can_reach(ShardId shard);

  std::set<NodeId> unanswered;  ///< The response names them.
  NodeAdmin& node;
  Caller caller;
  const std::string_view path;           ///< of its route
  const std::vector<std::string> names;  ///< for the stars in that
  const CallArguments given;

  /// Lives until the call and all who share it have ended, and falls on another thread.
  template <class T, class... Parts>
  std::shared_ptr<T> share(Parts&&... parts) {
    auto made = std::make_shared<T>(std::forward<Parts>(parts)...);
    kept_.push_back(made);
    return made;
  }
  template <class T, class... Parts>
  T& keep(Parts&&... parts) {
    return *share<T>(std::forward<Parts>(parts)...);
  }
  /// The verbs of a protocol.
  template <class Access>
  Access& access() {
    return keep<Access>(caller.deputy(), services);
  }
  /// Counts what it has gathered against the node's memory. False: there is no room, and that is answered.
  bool count_memory(std::uint64_t bytes);
  /// Runs when it ends, however that is.
  void at_end(Then work) { at_end_.push_back(std::move(work)); }
  std::int64_t age_ms() const { return loop().now_ms() - began_ms_; }

  /// Asks; when the other has ended, so does the call.
  template <class Reply, class Handle, class Request>
  void inquire(const Handle& whom, Request question, std::function<void(Reply&)> then) {
    ask(
        this, whom, std::move(question), [then = std::move(then)](Reply& reply) { then(reply); },
        [this](const caf::error&) { fail(Errc::shutting_down, "the broker is stopping, or the shards have moved"); });
  }
  template <class Request>
  void inquire_partition(PartitionId partition, Request question,
                         std::function<void(const PartitionReply<Request>&)> then) {
    if constexpr (std::is_same_v<Request, ReadBatches> || std::is_same_v<Request, FindOffset>)
      look_at(this, services, partition, std::move(question), std::move(then));
    else
      services.partitions.request(this, partition, std::move(question), std::move(then));
  }

  /// False: it is denied, and that is answered.
  bool allow(Verb verb, const Resource& resource);
  /// Messages may be published now. Else that is answered.
  bool has_room_to_publish();
  /// Draws from the user's quota, and goes on when that allows it, and hooks have released what was published.
  void pay(ConnectionAccess& by, bool for_publishing, std::size_t bytes, const Then& then);

  std::shared_ptr<Gate> gate;        ///< for hooked.hpp: a call publishes or reads
  std::shared_ptr<HeldAnswer> held;  ///< likewise

  // Each of these ends the call.
  void answer(AdminResponse response);
  void answer(Json body, int status = 200) { answer({status, std::move(body), {}}); }
  /// In the words of its path; in a stream of events, as the last of them.
  void fail(int status, std::string_view code, std::string message, std::string hint = {});
  void fail(Errc error, std::string message);
  void invalid(std::string message, std::string hint = {}) {
    fail(400, "bad_request", std::move(message), std::move(hint));
  }
  /// For a refusal that is audited already.
  void deny(Verb verb, const Resource& resource);
  /// An answer that may be very long. `fill` adds a piece and says whether there are more; it runs on another thread,
  /// as quickly as the client reads.
  void pour(std::string_view type, std::function<bool(std::string&)> fill);

  /// Begins to answer with server-sent events; the call ends when the client goes, or `is_allowed` says no.
  void open_events(std::function<bool()> is_allowed);
  /// `then` runs when the client has room for more.
  void send_piece(Bytes piece, Then then = {});
  void end_pieces();

  /// The list's parameters. Nothing: the cursor is none, and that is answered.
  std::optional<PageWish> page_wish();
  /// `things` makes the page's list, on another thread.
  void answer_page(std::string name, std::uint64_t total, const std::optional<std::string>& next,
                   std::function<Json::Array()> things, Json::Object more = {});

 private:
  void open_outlet(std::string_view type);
  void pour_on(std::string_view type, const std::shared_ptr<std::function<bool(std::string&)>>& fill);
  void keep_alive();

  AdminAnswer reply_;  ///< until it has answered
  void fail_if_shards_are_gone();
  void end_with_incarnation();

  bool needs_services_ = true;
  std::uint64_t incarnation_ = 0;

  std::shared_ptr<const void> lifetime_ = std::make_shared<char>();
  std::shared_ptr<AdminOutlet> outlet_;
  std::function<bool()> may_send_events_;  ///< set when it does
  Then when_drained_;
  const std::int64_t began_ms_;
  Timer timer_;
  BudgetShare memory_;
  std::vector<std::shared_ptr<const void>> kept_;
  std::vector<Then> at_end_;
};

/// One event, of a name other than "message".
Bytes event_of(std::string_view name, const Json& data);

/// For a task that looks at MQTT's sessions or their subscriptions: behind a start they come back one by one.
template <void (*work)(AdminCall&)>
void with_all_sessions(AdminCall& call) {
  call.when_clients_may_come(work);
}

}  // namespace braid
