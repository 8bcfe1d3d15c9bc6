// Braid, Apache-2.0.
//
// No step is remembered: each round compares the catalog with what should be in it, so a crash, a time-out or another
// node that was quicker all end the same way, in one more round.
#include "actors/member/member.hpp"

#include "actors/door/follower.hpp"
#include "actors/log/partition/interface.hpp"
#include "actors/member/join_token.hpp"
#include "cluster/replica/catalog_replica.hpp"
#include "config/check.hpp"
#include "runtime/log.hpp"
#include "runtime/pinned.hpp"

namespace braid::member {
namespace {

using cluster::Duty;

constexpr std::int64_t kRoundMs = 100, kRefreshTrustMs = 1000, kTellProblemsMs = 1000;
/// Longer than an election takes.
constexpr std::int64_t kNoMajorityAfterMs = 5000;
constexpr int kRoundsToLeave = 100;
constexpr std::size_t kMostInvitations = 100;

class Member final : public Pinned<caf::event_based_actor>, cluster::MemberRequests {
 public:
  Member(caf::actor_config& config, Loop& loop, const Settings& settings, NodeNetwork& network, MemberOptions options)
      : Pinned(config, loop),
        own_(settings),
        in_force_(settings),
        network_(network),
        options_(std::move(options)),
        has_new_epoch_(options_.duty == Duty::data) {}
  const char* name() const override { return "member"; }

 protected:
  caf::behavior make_behavior() override {
    options_.place.network = &network_;
    options_.place.watch = [this](const cluster::ReplicaStatus& status) { watch(status); };
    replica_ = std::make_shared<cluster::CatalogReplica>(loop(), options_.place);
    connect_link();
    refresh_trust();
    replica_->open(guard([this](CatalogUpdate update, std::function<void()> seen) {
      follow(update);
      options_.link->carry(std::move(update), std::move(seen));
    }));
    begin_round();
    tell_problems();
    return {[](const Wake&) {}};  // its work comes over the link
  }
  void on_exit() override {
    if (const auto replica = std::exchange(replica_, nullptr)) {
      replica->halt();
      loop().post([replica] {});  // the actor may end within one of its callbacks
    }
    end("its member has failed");
    if (left_) std::exchange(left_, nullptr)();
    Pinned::on_exit();
  }
  /// An update may be half done.
  void failed_to_allocate() override { end("no memory"); }

 private:
  // -- what the replica says
  // -------------------------------------------------------------------------------------------

  void follow(const CatalogUpdate& update) {
    const CatalogChange& change = *update.change;
    state_ = update.state;
    facts_.follow(change);
    if (change.settings) put_in_force(shared_ = change.settings->shared, own_, in_force_);
    if (change.settings || !change.facts.empty()) refresh_trust();
    if (options_.duty != Duty::waiting) return;
    if (const auto read = follow_accounts(accounts_, change); !read) return end(read.error());
    for (auto* wanted : {&options_.reset, &first_administrator_})
      if (*wanted && (*wanted)->is_in(accounts_)) options_.made_administrator(*std::exchange(*wanted, std::nullopt));
  }

  void watch(const cluster::ReplicaStatus& status) {
    status_ = status;
    if (status.leader) led_at_ms_ = loop().now_ms();
    const auto noted = facts_.data_node();
    options_.link->show({status_, options_.place.address, data_node(), awaited(),
                         noted && status_.roster.find(noted->replica) && !status_.roster.is_enrolled(noted->replica)});
    if (status.phase == cluster::Phase::stopped) end(status.sentence);
  }

  std::string awaited() const {
    if (options_.duty != Duty::waiting) return {};
    if (!status_.sentence.empty()) return status_.sentence;
    if (status_.phase == cluster::Phase::member && !status_.leader)
      return "waiting for a majority of the cluster's voters";
    if (status_.leader && !facts_.kafka() && !takes_data())
      return fmt::format("waiting for the first start of node {}, which is to have the messages", data_node()->value);
    return "the catalog is being read";
  }

  void end(const std::string& why) {
    if (options_.ended) std::exchange(options_.ended, nullptr)(why);
  }

  void refresh_trust() {
    network_.refresh(facts_, trusts_any_node(in_force_));
    next_refresh_ = after(kRefreshTrustMs, [this] { refresh_trust(); });
  }

  /// Those that last, once each.
  void tell_problems() {
    std::map<std::string, int> now;
    for (const std::string& problem : options_.link->status()->problems())
      if ((now[problem] = std::min(problems_[problem] + 1, 3)) == 2) log::warning("cluster", "{}", problem);
    if (now.empty() && std::any_of(problems_.begin(), problems_.end(), [](auto& each) { return each.second >= 2; }))
      log::info("cluster", "all nodes are together");
    problems_ = std::move(now);
    next_telling_ = after(kTellProblemsMs, [this] { tell_problems(); });
  }

  // -- what the node owes the catalog
  // ----------------------------------------------------------------------------------

  std::optional<NodeId> data_node() const {
    const auto noted = facts_.data_node();
    return noted ? noted->replica.node : status_.founder;
  }
  bool is_noted_for_data() const {
    const auto noted = facts_.data_node();
    return noted && noted->replica == status_.replica;
  }
  /// A node that has the data node's id and nothing else: its volume is not mounted, or it has forgotten to say its
  /// own.
  bool is_namesake() const {
    return data_node() == options_.place.node && !is_noted_for_data() && facts_.kafka() && !options_.has_journals &&
           options_.duty != Duty::data;
  }
  /// The founder, until an operator removes it; then whoever leads.
  bool takes_data() const {
    const auto node = data_node();
    const auto all = status_.roster.enrolled();
    const bool is_there = std::any_of(all.begin(), all.end(), [&](auto each) { return each.node == node; });
    return status_.roster.is_enrolled(status_.replica) &&
           (is_there ? node == options_.place.node && !is_namesake() : status_.leader == status_.replica);
  }

  /// The next one, or none. The data node is noted last: other nodes wait for that.
  Bytes owed_command() {
    const bool takes = takes_data();
    if (!takes && !facts_.data_node()) return {};
    if (Bytes command = takes ? share_settings(own_, shared_) : Bytes(); !command.empty()) return command;
    if (!facts_.authority()) return facts_.note(network_.drafted_authority());
    if (options_.duty == Duty::waiting) {
      if (options_.reset) return options_.reset->command(accounts_).value_or({});
      if (!first_administrator_) first_administrator_ = Administrator::first(in_force_, accounts_);
      if (first_administrator_ && !accounts_.has_administrator())
        return first_administrator_->command(accounts_).value_or({});
    }
    // Users are the cluster's: a node on loopback must not stay open beside one that is not.
    if (in_force_.security.authentication == Authentication::automatic && needs_login(in_force_))
      return encode(SetClusterSettings{{{"security.authentication", "required"}}});
    if (!takes) return {};
    if (!is_noted_for_data()) return facts_.note(cluster::DataNode{status_.replica, facts_.kafka().has_value()});
    return endpoints_ && endpoints_ != facts_.kafka() ? facts_.note(*endpoints_) : Bytes();
  }

  Duty due_duty() const {
    if (is_noted_for_data()) return Duty::data;
    return facts_.kafka() && (data_node() != options_.place.node || is_namesake()) ? Duty::catalog : options_.duty;
  }

  /// A round lasts as long as a callback holds this.
  using Round = std::shared_ptr<void>;

  void begin_round() {
    next_round_ = after(kRoundMs, [this] { begin_round(); });
    if (!round_.expired() || !is_at_work() || !status_.leader) return;
    if (due_duty() == options_.duty && owed_command().empty()) return;
    const Round round = std::make_shared<char>();
    round_ = round;
    replica_->read(guard([this, round](const ApplyResult& read) {
      if (read.error == Errc::none) go_on(round);
    }));
  }

  bool is_at_work() const { return replica_ && options_.ended && status_.phase == cluster::Phase::member; }

  void go_on(const Round& round) {
    if (!is_at_work()) return;
    if (const auto noted = facts_.data_node();
        is_namesake() && !(status_.roster.find(noted->replica) &&
                           status_.roster.find(noted->replica)->card.address == options_.place.address))
      return end(
          fmt::format("node {} is elsewhere, and has the messages: give this one another node.id, or give them up "
                      "(`braid node remove`)",
                      options_.place.node.value));
    Bytes command = owed_command();
    const bool begins_epoch = command.empty() && due_duty() == Duty::data && !has_new_epoch_;
    if (begins_epoch) command = create_own_topics(own_, state_.shards, loop());
    if (!command.empty())
      return replica_->propose(command, guard([this, round, begins_epoch](const ApplyResult& result) {
                                 if (result.error == Errc::invalid_setting) return end(result.reason);
                                 if (result.error != Errc::none) return;
                                 has_new_epoch_ |= begins_epoch;
                                 go_on(round);
                               }));
    if (const Duty due = due_duty(); due != options_.duty)
      replica_->load_published(guard([this, round, due](CatalogContents contents) {
        if (due == due_duty() && is_at_work()) hand_over(due, std::move(contents));
      }));
  }

  void hand_over(Duty duty, CatalogContents contents) {
    options_.link->release();
    options_.link = options_.link->successor();
    options_.duty = duty;
    accounts_ = {};
    connect_link();
    options_.link->carry({std::make_shared<CatalogChange>(), contents.state, *contents.whole.settings}, [] {});
    options_.hand_over({duty, options_.link, std::move(contents)});
  }

  void connect_link() {
    watch(status_);
    const auto receive = guard([this](const cluster::MemberLink::Visit& visit) { visit(*this); });
    options_.link->connect([&home = loop(), receive](cluster::MemberLink::Visit visit) {
      home.post([call = receive, visit = std::move(visit)]() mutable { call(visit); });
    });
  }

  // -- what the node asks
  // ----------------------------------------------------------------------------------------------

  void apply(std::vector<Bytes> commands, CatalogBackend::Answer answer) override {
    // Else all who stand behind this batch wait for its time to run out, too.
    if (!status_.leader && loop().now_ms() - led_at_ms_ > kNoMajorityAfterMs)
      return answer(std::vector(commands.size(), refused_command(Errc::timed_out, "the cluster has no majority")));
    replica_->apply(std::move(commands), std::move(answer));
  }
  void catch_up(Done reply) override {
    replica_->read([reply](const ApplyResult& read) { reply({read.error, read.reason}); });
  }
  void announce(cluster::KafkaEndpoints endpoints) override { endpoints_ = std::move(endpoints); }

  void remove_node(NodeId node, bool by_force, Done reply) override {
    replica_->read(guard([=, this](const ApplyResult& read) {
      if (read.error != Errc::none) return reply({read.error, read.reason});
      if (node == data_node() && !by_force)
        return reply({Errc::invalid_setting, fmt::format("node {} alone has the messages, queues and sessions: with "
                                                         "--force they are lost, and another node begins empty",
                                                         node.value)});
      if (!can_do_without(node))
        return reply(
            {Errc::invalid_setting,
             fmt::format("without node {} too few are in reach for a majority: first remove those that are gone",
                         node.value)});
      replica_->propose(cluster::RemoveNode{node}, guard([=, this](const ApplyResult& result) {
                          result.error == Errc::none ? await_leaving(node, kRoundsToLeave, reply)
                                                     : reply({result.error, result.reason});
                        }));
    }));
  }

  bool can_do_without(NodeId node) const {
    int lead = 0;  // of the living
    for (const auto each : status_.roster.enrolled())
      if (each.node != node)
        lead += each == status_.replica || status_.peers.contains(each.node) ? 1 : -status_.members.is_voter(each);
    return lead > 0;
  }

  /// Who is told "removed" switches the machine off.
  void await_leaving(NodeId node, int rounds, const Done& reply) {
    const auto all = status_.members.everybody();
    const bool counts = std::any_of(all.begin(), all.end(), [&](auto each) { return each.node == node; });
    if (!counts && (!all.empty() || node == options_.place.node)) return reply({});
    if (rounds == 0)
      return reply(
          {Errc::unknown_outcome, "it still counts: keep it running until `braid node list` does not show it"});
    loop().after(kRoundMs, guard([=, this] { await_leaving(node, rounds - 1, reply); }));
  }

  void make_join_token(std::int64_t lifetime_ms, Done reply) override {
    replica_->read(guard([=, this](const ApplyResult& read) {
      if (read.error != Errc::none) return reply({read.error, read.reason});
      // A node that has just grown founds its cluster first.
      if (!facts_.kafka())
        return void(loop().after(kRoundMs, guard([=, this] { make_join_token(lifetime_ms, reply); })));
      const std::int64_t now_ms = loop().wall_clock().value;
      auto all = facts_.invitations();
      std::erase_if(all, [&](const cluster::Invitation& each) { return each.until_ms <= now_ms; });
      if (all.size() >= kMostInvitations) return reply({Errc::overloaded, "a hundred join tokens hold already"});
      JoinToken token{
          state_.cluster_id, {options_.place.address}, security::random_word().substr(0, 8), security::random_word()};
      for (const auto each : status_.roster.enrolled())
        if (each.node != options_.place.node && token.nodes.size() < cluster::max_seeds)
          token.nodes.push_back(status_.roster.find(each)->card.address);
      all.push_back({token.id, token.secret, now_ms + lifetime_ms});
      replica_->apply({facts_.note(all)},
                      guard([=, this, before = state_.digest](const std::vector<ApplyResult>& results) {
                        const ApplyResult& result = results.front();
                        if (result.error == Errc::overloaded && state_.digest != before)
                          return make_join_token(lifetime_ms, reply);
                        reply({result.error, result.error == Errc::none ? token.text() : result.reason});
                      }));
    }));
  }

  void hurry() override {
    options_.ended = nullptr;
    if (!status_.leader) return replica_->close([] {});
    next_round_ = after(kRoundMs, [this] { hurry(); });
  }

  void leave(std::function<void()> left) override {
    options_.ended = nullptr;
    next_round_.cancel();
    left_ = std::move(left);
    replica_->close(guard([this] { quit(); }));
  }

  const Settings& own_;
  Settings in_force_;
  NodeNetwork& network_;
  MemberOptions options_;
  std::shared_ptr<cluster::CatalogReplica> replica_;
  cluster::ReplicaStatus status_;

  // Of the catalog, as far as this node has applied it.
  CatalogState state_;
  SharedSettings shared_;
  cluster::Facts facts_;
  security::Accounts accounts_;  ///< only while the node waits

  std::optional<Administrator>
      first_administrator_;  ///< the same in each round: any of them may be the one that counts
  std::optional<cluster::KafkaEndpoints> endpoints_;
  bool has_new_epoch_;
  std::int64_t led_at_ms_ = loop().now_ms();
  std::weak_ptr<void> round_;
  std::map<std::string, int> problems_;  ///< and how often in a row they were seen
  std::function<void()> left_;
  Timer next_round_, next_refresh_, next_telling_;
};

}  // namespace

void spawn_member(Loop& loop, const Settings& settings, NodeNetwork& network, MemberOptions options) {
  options.link->show({{}, options.place.address, {}, options.duty == Duty::waiting ? "the catalog is being read" : ""});
  spawn_on<Member>(loop, settings, network, std::move(options));
}

}  // namespace braid::member
