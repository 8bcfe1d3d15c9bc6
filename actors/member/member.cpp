// Braid, Apache-2.0.
//
// No step is remembered: each round compares the catalog with what should be in it, so a crash, a time-out or another
// node that was quicker all end the same way, in one more round.
#include "actors/member/member.hpp"

#include "actors/log/partition/interface.hpp"
#include "actors/member/absences.hpp"
#include "actors/member/awaited.hpp"
#include "actors/member/common_login.hpp"
#include "actors/member/default_set.hpp"
#include "actors/member/directions.hpp"
#include "actors/member/emptied_nodes.hpp"
#include "actors/member/errands.hpp"
#include "actors/member/first_accounts.hpp"
#include "actors/member/loop_watch.hpp"
#include "actors/member/new_start.hpp"
#include "actors/member/node_report.hpp"
#include "actors/member/placement.hpp"
#include "actors/member/problem_log.hpp"
#include "actors/member/room_watch.hpp"
#include "actors/member/routing_part.hpp"
#include "actors/member/setup.hpp"
#include "actors/member/tenure_mark.hpp"

#include "cluster/nodes/steering.hpp"
#include "cluster/replica/catalog_replica.hpp"
#include "config/check.hpp"
#include "runtime/log.hpp"
#include "runtime/pinned.hpp"

namespace braid::member {
namespace {

using cluster::Duty;

constexpr std::int64_t kRoundMs = 100, kRefreshTrustMs = 1000, kTellProblemsMs = 1000;
constexpr int kRoundsToMakeWay = 10;

class Member final : public Pinned<caf::event_based_actor>, cluster::MemberRequests {
 public:
  Member(caf::actor_config& config, Loop& loop, const Settings& settings, MemberNetwork& network, MemberOptions options)
      : Pinned(config, loop), own_(settings), in_force_(settings), network_(network), options_(std::move(options)) {}
  const char* name() const override { return "member"; }

 protected:
  caf::behavior make_behavior() override {
    options_.place.network = &network_;
    options_.place.watch = [this](const cluster::ReplicaStatus& status) { watch(status); };
    options_.place.receive = [this](NodeId from, cluster::Cargo cargo) {
      if (auto* parcel = std::get_if<cluster::Parcel>(&cargo)) return options_.link->deliver(from, std::move(*parcel));
      const auto note = decode_note(std::get<cluster::MemberNote>(cargo));
      note ? hear_note(from, *note) : replica_->disconnect(from, "it sent a note that cannot be read");
    };
    options_.place.data_loops = {[this] { return options_.link->count_data_loops(); },
                                 [this](std::size_t index, std::function<void(cluster::LoopLinks&)> work) {
                                   options_.link->post_to_data_loop(index, std::move(work));
                                 }};
    if (options_.duty == Duty::alone) started_in_ = cluster::Tenure{options_.alone_epoch};
    replica_ = std::make_shared<cluster::CatalogReplica>(loop(), options_.place);
    connect_link();
    refresh_trust();
    replica_->open(guard([this](CatalogUpdate update, std::function<void()> seen) {
      follow(update);
      options_.link->carry(std::move(update), std::move(seen));
    }));
    // Not at once: every start has a problem at first.
    next_telling_ = after(kTellProblemsMs, [this] { tell_problems(); });
    return {[](const Wake&) {}};  // its work comes over the link
  }
  void on_exit() override {
    if (const auto replica = std::exchange(replica_, nullptr)) {
      replica->halt();
      loop().post([replica] {});  // the actor may end within one of its callbacks
    }
    end("its membership actor has failed");
    if (left_) std::exchange(left_, nullptr)();
    Pinned::on_exit();
  }
  /// An update may be half done.
  void failed_to_allocate() override { end("no memory"); }

 private:
  // -- what the replica says ------------------------------------------------------------------------------------------

  void follow(const CatalogUpdate& update) {
    const CatalogChange& change = *update.change;
    state_ = update.state;
    facts_.follow(change);
    tenure_.follow(change);
    placement_.follow_topics(change);
    if (!change.facts.empty() || change.is_whole) follow_facts();
    if (change.settings) put_in_force((settings_ = *change.settings).shared, own_, in_force_);
    if (change.settings || !change.facts.empty()) refresh_trust();
    if (options_.duty != Duty::waiting) return;
    if (const auto read = accounts_.follow(change, options_); !read) end(read.error());
  }

  void follow_facts() {
    const NodeId before = service_leader();
    const bool was_second_behind = noted_ && noted_->is_second_behind;
    known_.follow(facts_);
    wishes_ = facts_.wishes();
    placement_.follow_facts(loop().now_ms());
    rooms_.follow(known_.reports);
    has_authority_ = facts_.authority().has_value();
    errands_.follow_facts();
    routing_.follow_facts();
    if (before != service_leader()) absences_.note_deposed(before, loop().now_ms());
    // Sessions have to know that before the appends that have waited for the second node are answered.
    if (!was_second_behind && noted_ && noted_->is_second_behind) show_and_order();
    look_soon();
  }

  void watch(const cluster::ReplicaStatus& status) {
    look_soon();
    if (replica_) absences_.watch(status_, status, replica_->pulses(), loop().now_ms());
    status_ = status;
    if (replica_) replica_->note_drained(wishes_.drained);
    show_and_order();
    if (status.phase == cluster::Phase::stopped) end(status.sentence);
  }

  void show_and_order() {
    cluster::MemberStatus own = noted_status();
    emptied_.watch(own, loop().now_ms());
    const bool waits = !own.awaited.empty();
    options_.link->show(emptied_.corrected(std::move(own)));
    if (std::exchange(has_waited_, waits) && !waits) options_.waits_no_more();
    order_lanes();
  }

  cluster::MemberStatus own_status() const { return emptied_.corrected(noted_status()); }
  cluster::MemberStatus noted_status() const {
    cluster::MemberStatus own{status_, options_.place.address, as_follower_knows(noted_, options_.place.node, lanes()),
                              awaited()};
    own.lacks_data = noted_ && is_only_copy_gone(status_.roster, *noted_);
    own.lacks_majority = lacks_majority();
    own.reached_at_ms = absences_.reached_at_ms();
    own.stalled = absences_.stalled();
    own.cannot_start = cannot_start();
    own.certificates = network_.certificate_figures();
    own.wishes = wishes_;
    own.differences = problems_.differences();
    own.differing_settings = differing_settings(known_.reports, status_.roster);
    own.replicas = in_force_.cluster.replicas;
    own.shards = state_.shards;
    own.spreads_replicas = in_force_.cluster.spreads_replicas && in_force_.cluster.spreads_leaders;
    own.spreads_leaders = in_force_.cluster.spreads_leaders;
    if (own.default_set)
      own.keepers_in_the_end = keepers_in_the_end({.catalog = status_,
                                                   .noted = *own.default_set,
                                                   .service_leader = service_leader(),
                                                   .wishes = wishes_,
                                                   .replicas = own.replicas});
    known_.add_to(own);
    placement_.add_plan_to(own);
    if (own.has_any_apart(options_.place.node)) {
      const auto told = lanes();
      own.lacks_apart = !told || told->lacks_apart;
    }
    rooms_.complete(own);
    return own;
  }
  bool lacks_majority() const { return !status_.leader && absences_.misses_leader(loop().now_ms()); }

  bool waits_for_disk() const { return new_start_.waits_for_disk(loop().now_ms()); }
  /// It has to start anew, and its disk hangs; or it is no member, which may last for hours, and only a member starts.
  bool cannot_start() const {
    if (status_.phase == cluster::Phase::member || status_.phase == cluster::Phase::stopped) return waits_for_disk();
    const auto told = options_.link->lanes();
    return waits_for_disk() || (told && !told->ending.empty());
  }

  std::string awaited() const {
    if (waits_for_disk()) return "this node has to start again from its journals, and still reads the catalog";
    const bool leads_alone = is_noted_as_founder() && (noted_->copies.size() <= 1 || !has_anybody_served());
    if (options_.duty != Duty::waiting && leads_alone && !started_in_) return awaited_for_services(*noted_, lanes());
    if (options_.duty != Duty::waiting) return {};
    return awaited_for_start(status_, is_start_due() || is_founder() ? std::nullopt : founder());
  }

  void end(const std::string& why) {
    if (options_.ended) std::exchange(options_.ended, nullptr)(why);
  }

  void refresh_trust() {
    network_.refresh(facts_, trusts_any_node(in_force_));
    next_refresh_ = after(kRefreshTrustMs, [this] { refresh_trust(); });
  }

  void tell_problems() {
    if (!options_.ended) return;  // to stop is no problem
    problems_.look_at(options_.link->status()->problems());
    problems_.look_at_differences(differences(known_.reports, known_.brokers, status_.roster));
    next_telling_ = after(kTellProblemsMs, [this] { tell_problems(); });
  }

  // -- leases and interest --------------------------------------------------------------------------------------------

  void send_note(NodeId to, Note note) {
    if (to != options_.place.node) return replica_->send(to, encode_note(note));
    loop().post(guard([this, to, note = std::move(note)] { hear_note(to, note); }));
  }

  void hear_note(NodeId from, const Note& note) {
    if (routing_.hear(from, note)) look_at_routing();
  }

  /// A storm of subscriptions calls this often, so it does not start a whole round.
  void look_at_routing() override {
    if (std::exchange(looks_at_routing_soon_, true)) return;
    loop().post(guard([this] {
      looks_at_routing_soon_ = false;
      run_routing();
    }));
  }

  void run_routing() {
    if (!replica_) return;
    // While the disk hangs, sessions cannot finish their publishes. Other nodes would wait for that at a takeover.
    has_given_up_lease_ |= waits_for_disk();
    // The next host of the cluster's services waits for this node's report, which cannot come while its catalog is
    // stalled.
    const bool is_stalled = absences_.stalled().contains(options_.place.node);
    const bool is_stalled_former_host =
        is_stalled && service_leader() == options_.place.node && !serves_service_shard();
    routing_.look({left_ || has_given_up_lease_ ? nullptr : options_.link->routing(), service_leader(), is_stalled,
                   is_stalled_former_host});
  }

  // -- what the node owes the catalog ---------------------------------------------------------------------------------

  std::optional<NodeId> founder() const { return noted_ ? noted_->founder.node : status_.founder; }
  bool is_noted_as_founder() const { return noted_ && noted_->founder == status_.replica; }
  NodeId service_leader() const { return known_.assignments->of(cluster::kServiceShard).leader; }
  bool serves_service_shard() const {
    const auto told = lanes();
    return told && told->service_shard;
  }
  bool leads_catalog() const { return status_.leader == status_.replica; }
  bool has_anybody_served() const { return known_.service_host.has_value(); }
  /// Somebody has served, or could.
  bool have_shards_begun() const { return has_anybody_served() || (noted_ && noted_->copies.size() > 1); }
  /// Until then: who wrote the charter, and when an operator has removed that, whoever leads.
  bool is_founder() const {
    const bool is_there = founder() && status_.roster.card_of(*founder());
    return !have_shards_begun() && options_.place.traits.is_journal && status_.roster.is_enrolled(status_.replica) &&
           (is_there ? founder() == options_.place.node : status_.leader == status_.replica);
  }
  std::optional<cluster::LaneStatus> lanes() const {
    const auto told = options_.link->lanes();
    return told && noted_ && told->generation == noted_->generation ? told : std::nullopt;
  }

  /// The next one, or none. The founder is noted after what it starts with: other nodes wait for that.
  Bytes owed_command() {
    const bool takes = is_founder() || service_leader() == options_.place.node;
    if (!takes && !noted_) return {};
    if (takes)
      if (Bytes it = share_settings(own_, settings_.shared); !it.empty()) return it;
    if (!has_authority_) return facts_.note(network_.drafted_authority());
    if (const auto command = accounts_.owed_command(options_, in_force_)) return *command;
    if (Bytes command = CommonLogin::owed_command(in_force_); !command.empty()) return command;
    if (takes && state_.partitions == 0) return create_own_topics(own_, state_, loop());
    if (is_founder() && !is_noted_as_founder())
      return facts_.note(cluster::DefaultSet{status_.replica, false, loop().random()});
    if (Bytes command = growth_command(); !command.empty()) return command;
    if (leads_catalog() && wishes_ != cluster::Wishes{})
      if (const auto lasting = lasting_wishes(own_status()); lasting != wishes_) return facts_.note(lasting);
    if (Bytes command = report_.endpoints_command(); !command.empty()) return command;
    return placement_command();
  }

  /// A node that has been alone goes on leading all shards and running the services, in the epoch that it has.
  Bytes growth_command() const {
    if (options_.duty != Duty::alone || !is_noted_as_founder() || has_anybody_served()) return {};
    const cluster::Loan own{options_.place.node, options_.alone_epoch};
    if (!known_.assignments->shards.empty()) return facts_.note(cluster::ServiceHost{own.leader, own.epoch});
    return facts_.note(cluster::Loans{.generation = noted_->generation, .shards = std::vector(state_.shards, own)});
  }

  /// This node's report, or else the next change of the replicas and leaders if it leads the catalog.
  Bytes placement_command() {
    if (!noted_) return {};
    const NodeReport::Own own{lanes(), options_.place.traits.is_journal, first_epoch_};
    if (Bytes report = report_.state_command(own, loop().now_ms()); !report.empty() || !leads_catalog()) return report;
    const Situation now = situation();
    if (const auto next = next_default_set(now, *known_.assignments, known_.reports); next != *noted_)
      return facts_.note(next);
    const auto next = placement_.next_assignments(placement_input(now));
    return next ? facts_.note(*next) : Bytes();
  }

  Placement::Input placement_input(const Situation& now) const {
    return {now, loop().now_ms(), options_.link->status()->keeps_apart(), report_.is_stopping()};
  }

  bool can_lead(NodeId node) {
    const Candidates all = placement_.find_candidates(placement_input(situation()));
    return node == service_leader() || all.willing.contains(node) || all.suspect.contains(node);
  }

  Situation situation() {
    Situation now{status_, *noted_, {}, loop().random(), wishes_, in_force_.cluster.replicas};
    known_.add_to(now);
    rooms_.complete(now);
    now.stalled = absences_.stalled();
    now.unfit = absences_.unfit();
    now.next_producer = ProducerId{state_.next_producer_id};
    return now;
  }

  // -- what the node is to do -----------------------------------------------------------------------------------------

  void order_lanes() {
    if (!noted_ || options_.duty == Duty::waiting || status_.phase != cluster::Phase::member) return;
    cluster::LaneOrder order =
        order_for(situation(), *known_.assignments, is_confirmed_ || options_.duty == Duty::alone);
    order.suspects = former_lanes_.damaged;
    order.unpatched = former_lanes_.being_patched;
    order.first_epoch = first_epoch_;
    order.copy_bytes_per_second = in_force_.cluster.copy_bytes_per_second;
    options_.link->order_lanes(order);
  }

  /// Why the node that runs has to restart, or nothing. A lost election is never the reason.
  std::string ending() const {
    const auto told = options_.link->lanes();
    if (told && !told->ending.empty()) return told->ending;
    return has_given_up_lease_ ? "the node has given up its lease while its disk hung" : "";
  }

  bool is_start_due() const {
    return options_.duty == Duty::waiting &&
           (is_noted_as_founder() || has_anybody_served() || (noted_ && !noted_->copies.empty()));
  }

  /// Returns the tenure of shard 0 in which this node has yet to start the cluster's services.
  std::optional<cluster::Tenure> due_tenure() const {
    const auto told = lanes();
    if (!told || !told->service_shard || told->service_shard == started_in_ || !told->ending.empty())
      return std::nullopt;
    const cluster::Loan served{options_.place.node, told->service_shard->epoch};
    return served == known_.assignments->of(cluster::kServiceShard) ? told->service_shard : std::nullopt;
  }

  /// A round lasts as long as a callback holds this.
  using Round = std::shared_ptr<void>;

  /// With each tick of the replica, and whenever clients may be waiting for what has just happened.
  void look_soon() {
    if (std::exchange(looks_soon_, true)) return;
    loop().post(guard([this] {
      looks_soon_ = false;
      run_routing();
      look();
    }));
  }

  void look() {
    if (!is_at_work()) return;
    order_lanes();
    if (!is_noted_as_founder()) is_confirmed_ = false;
    if (!leads_catalog()) placement_.forget_observations();
    if (noted_ && placement_.is_plan_due(loop().now_ms())) update_plans();
    if (const auto unfit = absences_.unfit(); unfit.contains(options_.place.node)) replica_->make_way(unfit);
    if (known_.assignments->count_of(options_.place.node) > 0)
      loop_watch_.look(*options_.link, *replica_, loop().now_ms());
    // This must not wait behind a round.
    if (!ending().empty()) start_anew();
    const bool owes_nothing = !is_start_due() && !due_tenure() && is_confirmed_ == is_noted_as_founder();
    if (!round_.expired() || !status_.leader || (owes_nothing && owed_command().empty())) return;
    const Round round = std::make_shared<char>();
    round_ = round;
    replica_->read(guard([this, round](const ApplyResult& read) {
      if (read.error == Errc::none) go_on(round);
    }));
  }

  void update_plans() {
    const auto plans = std::make_shared<Placement::Plans>();
    loop().offload([plans, work = placement_.begin_plans(placement_input(situation()))] { *plans = work(); },
                   guard([this, plans] { placement_.finish_plans(std::move(*plans), loop().now_ms()); }));
  }

  bool is_at_work() const { return replica_ && options_.ended && status_.phase == cluster::Phase::member; }

  void go_on(const Round& round) {
    if (!is_at_work()) return;
    is_confirmed_ = is_noted_as_founder();
    order_lanes();
    const auto tenure = due_tenure();
    Bytes command = owed_command();
    const bool is_mark = command.empty() && tenure && tenure != marked_in_;
    if (is_mark) {
      former_host_ = known_.service_host ? std::optional(known_.service_host->node) : std::nullopt;
      command = tenure_.note_own(options_.place.node, state_.applied_index);
    }
    if (!command.empty())
      return replica_->propose(command, guard([this, round, is_mark, tenure](const ApplyResult& result) {
                                 if (result.error == Errc::invalid_setting) return end(result.reason);
                                 if (result.error != Errc::none) return;
                                 if (is_mark) marked_in_ = tenure;
                                 go_on(round);
                               }));
    if (!is_start_due() && !tenure) return;
    replica_->load_published(guard([this, round](CatalogContents contents) {
      if (!is_at_work()) return;
      is_start_due() ? hand_over(std::move(contents)) : start_services(std::move(contents));
    }));
  }

  void start_services(CatalogContents contents) {
    const auto tenure = due_tenure();
    if (!tenure || std::exchange(marked_in_, std::nullopt) != tenure || !tenure_.is_own_in(contents.whole)) return;
    started_in_ = tenure;
    options_.start_services({options_.link, std::move(contents), *tenure, former_host_});
    show_and_order();
  }

  void start_anew() {
    const Round starting = new_start_.begin(loop().now_ms());
    if (!starting) return;
    replica_->load_published(guard([this, starting](CatalogContents contents) {
      if (!is_at_work() || ending().empty()) return;
      log::warning("cluster", "{}: clients are disconnected, and the node starts again from its journals", ending());
      hand_over(std::move(contents));
    }));
  }

  void hand_over(CatalogContents contents) {
    options_.duty = Duty::member;
    is_confirmed_ = false;
    started_in_ = marked_in_ = std::nullopt;
    first_epoch_ = epoch_of_index(contents.state.applied_index);
    new_start_.note_started(loop().now_ms());
    order_lanes();  // so that residents do not wait for answers
    former_lanes_ = options_.link->lanes().value_or(cluster::LaneStatus{});
    accounts_ = {};
    report_.note_endpoints(std::nullopt);

    has_given_up_lease_ = false;
    options_.link->release();
    options_.link = options_.link->successor();
    replica_->follow_data_loops();
    connect_link();
    options_.link->carry({std::make_shared<CatalogChange>(), contents.state, *contents.whole.settings}, [] {});
    options_.hand_over({Duty::member, options_.link, std::move(contents)});
  }

  void connect_link() {
    show_and_order();
    const auto receive = guard([this](const cluster::MemberLink::Visit& visit) { visit(*this); });
    options_.link->connect([&home = loop(), receive](cluster::MemberLink::Visit visit) {
      home.post([call = receive, visit = std::move(visit)]() mutable { call(visit); });
    });
  }

  // -- what the node asks ---------------------------------------------------------------------------------------------

  void apply(std::vector<Bytes> commands, CatalogBackend::Answer answer) override {
    // Else all who stand behind this batch wait for its time to run out, too.
    if (lacks_majority())
      return answer(std::vector(commands.size(), refused_command(Errc::timed_out, "the cluster has no majority")));
    replica_->apply(std::move(commands), std::move(answer));
  }

  void await_all_nodes(CatalogBackend::Answer answer) override {
    options_.ended ? routing_.changes().wait(std::move(answer)) : answer({ApplyResult{}});
  }
  void catch_up(Done reply) override {
    replica_->read([reply](const ApplyResult& read) { reply({read.error, read.reason}); });
  }
  void announce(cluster::KafkaEndpoints endpoints) override {
    report_.note_endpoints(std::move(endpoints));
    look_soon();
  }
  void send(NodeId to, cluster::Cargo cargo) override { replica_->send(to, std::move(cargo)); }
  void disconnect(NodeId node, const std::string& sentence) override { replica_->disconnect(node, sentence); }
  void look_at_lanes() override {
    replica_->follow_data_loops();
    if (const auto told = options_.link->lanes(); told && told->has_disk_failed)
      report_.note_failed_disk(loop().now_ms());
    look_soon();
  }

  void remove_node(NodeId node, bool by_force, Done reply) override {
    if (errands_.admit(reply)) errands_.remove_node(node, by_force, std::move(reply));
  }
  void direct(cluster::Direction direction, Done reply) override {
    if (errands_.admit(reply)) errands_.direct(std::move(direction), std::move(reply));
  }
  void make_join_token(std::int64_t lifetime_ms, Done reply) override {
    if (errands_.admit(reply)) errands_.make_join_token(lifetime_ms, std::move(reply));
  }

  void hurry() override {
    options_.ended = nullptr;
    report_.note_stopping();
    routing_.changes().give_up();
    if (!status_.leader) return replica_->close([] {});
    give_up_loans();
    next_round_ = after(kRoundMs, [this] { hurry(); });
  }
  void give_up_loans() {
    const Bytes command = round_.expired() && !makes_way_ ? placement_command() : Bytes();
    if (command.empty()) return;
    const Round round = std::make_shared<char>();
    round_ = round;
    replica_->propose(command, [round](const ApplyResult&) {});
  }

  void leave(std::function<void()> left) override {
    options_.ended = nullptr;
    left_ = std::move(left);
    makes_way_ = true;
    make_way(kRoundsToMakeWay);
  }

  /// A node that stops passes the catalog's lead on, so that nobody has to miss it first.
  void make_way(int rounds) {
    run_routing();
    const bool is_leaving = status_.leader && routing_.leases().is_awaited();
    if (rounds == 0 || (!is_leaving && !replica_->make_way(absences_.stalled()))) {
      next_round_.cancel();
      return replica_->close(guard([this] { quit(); }));
    }
    next_round_ = after(kRoundMs, [this, rounds] { make_way(rounds - 1); });
  }

  const Settings& own_;
  Settings in_force_;
  MemberNetwork& network_;
  MemberOptions options_;
  std::shared_ptr<cluster::CatalogReplica> replica_;
  cluster::ReplicaStatus status_;

  // Of the catalog, as far as this node has applied it.
  CatalogState state_;
  ClusterSettings settings_;
  cluster::Facts facts_;
  TenureMark tenure_;
  PlacementFacts known_;
  const std::optional<cluster::DefaultSet>& noted_ = known_.noted;
  cluster::Wishes wishes_;
  bool has_authority_ = false;
  FirstAccounts accounts_;

  cluster::LaneStatus former_lanes_;
  LeaderEpoch first_epoch_{0};  ///< See LaneOrder.
  /// The tenures of shard 0 for which the node that runs has last committed its mark, and last started the services.
  std::optional<cluster::Tenure> marked_in_, started_in_;
  std::optional<NodeId> former_host_;  ///< Of the services, before that mark.
  bool is_confirmed_ = false;          ///< as the founder, by a majority, since the node that runs now was started
  bool makes_way_ = false, has_waited_ = false, looks_soon_ = false;
  NewStart new_start_;
  RoomWatch rooms_;
  EmptiedNodes emptied_;
  Absences absences_{loop().now_ms()};
  std::weak_ptr<void> round_;
  LoopWatch loop_watch_;
  ProblemLog problems_;
  std::function<void()> left_;
  bool looks_at_routing_soon_ = false;
  bool has_given_up_lease_ = false;  ///< Only a new start gives the node another incarnation.
  RoutingPart routing_{{loop(), options_.place.node, status_, facts_, std::bind_front(&Member::send_note, this),
                        [this](Bytes command) { replica_->propose(std::move(command), [](const ApplyResult&) {}); }}};
  Timer next_round_, next_refresh_, next_telling_;
  Errands errands_{*this,
                   options_,
                   replica_,
                   status_,
                   state_,
                   facts_,
                   [this] { return own_status(); },
                   std::bind_front(&Member::can_lead, this)};
  NodeReport report_{options_.place.node, options_.setup, {options_.duty, status_, facts_, known_}};
  Placement placement_{{in_force_, state_, known_, routing_.leases().incarnations()}};
};

}  // namespace

void spawn_member(Loop& loop, const Settings& settings, MemberNetwork& network, MemberOptions options) {
  options.link->show({{}, options.place.address, {}, options.duty == Duty::waiting ? "the catalog is being read" : ""});
  spawn_on<Member>(loop, settings, network, std::move(options));
}

}  // namespace braid::member
