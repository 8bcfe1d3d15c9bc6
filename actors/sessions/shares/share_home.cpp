// Braid, Apache-2.0.
//
// The service host's end of the links. To the routers it is every member of the shards of its loop. When all shards
// that may have members have reported them, the homes open the common shard.
#include <deque>
#include <map>
#include <set>

#include "actors/log/interest/table.hpp"
#include "actors/routing/shared_groups.hpp"
#include "actors/sessions/services.hpp"
#include "actors/sessions/shares/share_frames.hpp"
#include "actors/sessions/subscription_requests.hpp"

namespace braid::mqtt {

namespace {

using HomeHandle = OfferTaker::extend<Takes<Deliver>>;

struct ServedShard {
  struct Offer {
    OfferDeliveries offered;
    Promise<DeliveriesTaken> promise;
  };
  using Members = std::map<std::uint64_t, std::set<std::string, std::less<>>>;

  std::unique_ptr<calls::Channel<ShareEvent>> events = {};  ///< To the newest life of the shard that has called.
  bool has_reported = false;
  Members members = {};
  Members unconfirmed = {};  ///< Those of earlier lives. They stay in their groups until the report.
  std::map<std::uint64_t, Offer> offers = {};
  std::deque<ShareRequest> held = {};  ///< Until the common shard is open.
};

class Home final : public Pinned<HomeHandle::base> {
 public:
  Home(caf::actor_config& config, Loop& loop, SessionServices& services,
       std::shared_ptr<std::atomic<std::size_t>> unready)
      : Pinned(config, loop), services_(services), unready_(std::move(unready)) {}
  const char* name() const override { return "share-home"; }

 protected:
  behavior_type make_behavior() override {
    calls::receive(*this, services_, kShareRequests, std::bind_front(&Home::accepts, this),
                   std::bind_front(&Home::take, this));
    await_members();
    return {[this](OfferDeliveries& offered) {
              Promise<DeliveriesTaken> promise(this);
              auto later = promise.later();
              offer(std::move(offered), std::move(promise));
              return later;
            },
            [this](Deliver& message) {
              offer({std::move(message.deliveries), false, message.session}, {});
            }};
  }
  void on_exit() override {
    shards_.clear();
    Pinned::on_exit();
  }

 private:
  // -- opening --------------------------------------------------------------------------------------------------------

  void await_members() {
    wait_until([this] { return has_all_members(); },
               [this] {
                 if (--*unready_ == 0) tell_routers({}, [this] { open_common_shard(); });
               });
    wait_until([this] { return services_.subscriber_shards->is_open(services_.common_shard()); },
               [this] { release_held(); });
  }

  bool has_all_members() {
    if (services_.shard_life.leadership()->is_initial)
      return resuming_ == 0 && std::ranges::all_of(services_.shard_lives.shards(), [this](ShardId id) {
               return id.value >= services_.state_shards || shards_[id].has_reported;
             });
    const auto& snapshot = services_.cluster_interest.leased_snapshot();
    if (!snapshot || !services_.shard_life.has_loaded() || resuming_ != 0) return false;
    const interest::Interested found = snapshot->find_members();
    return !found.must_wait && std::ranges::all_of(found.owners, [this](interest::Owner owner) {
      return !services_.has(ShardId{owner.id}) || shards_[ShardId{owner.id}].has_reported;
    });
  }

  void open_common_shard() {
    const ShardEpochRef epoch = services_.shard_life.leadership();
    const interest::ShardLoad load{services_.common_shard(), services_.service_host.epoch,
                                   services_.cluster_interest.draw_life()};
    const auto shard = services_.subscriber_shards->open({load.shard, load.life}, epoch);
    ShardLife& life = services_.shard_life;
    const auto follow_drain = [shard, &life] {
      if (life.is_draining()) shard->intake = delivery::SubscriberShard::Intake::of_own_services;
    };
    follow_drain();
    life.watch(follow_drain, life.epoch());
    life.wait_in_drain_for([shard] { return shard->admissions == 0; }, life.epoch());
    services_.cluster_interest.open_shard(load);
    services_.cluster_interest.flush();
  }

  void release_held() {
    is_open_ = true;
    for (auto& [id, shard] : shards_)
      for (ShareRequest& request : std::exchange(shard.held, {})) carry_out(shard, request);
  }

  void tell_routers(const std::vector<std::uint64_t>& names, const std::function<void()>& then) {
    const auto missing = std::make_shared<std::size_t>(services_.routers.size());
    for (const RouterActor& router : services_.routers)
      ask(
          this, router, NoteDelivered{names},
          [missing, then](const DeliveredNoted&) {
            if (--*missing == 0) then();
          },
          [](const caf::error&) {});  // A router ends only with the node.
  }

  // -- from the links -------------------------------------------------------------------------------------------------

  bool accepts(const calls::ChannelEnds& ends) {
    if (ends.shard.value >= services_.state_shards || !services_.runs_services()) return false;
    const auto leader = services_.find_session_leader(ends.shard);
    return ends.own_life == static_cast<std::uint64_t>(services_.service_host.epoch.value) && leader &&
           leader->node == ends.peer && leader->life == ends.peer_life;
  }

  bool take(const calls::ChannelEnds& from, ShareRequest& request) {
    if (!is_sound(request, from.shard)) return false;
    ServedShard& shard = shards_[from.shard];
    if (!shard.events || shard.events->ends() != from) begin_life(shard, from);
    if (shard.has_reported && !is_open_)
      shard.held.push_back(std::move(request));
    else
      carry_out(shard, request);
    return true;
  }

  static bool is_sound(const ShareRequest& request, ShardId shard) {
    if (std::holds_alternative<MembersReported>(request.body)) return true;
    const auto is_shared_filter = [](const auto& each) { return is_shared(each.first.view()); };
    const auto has_message = [](const Delivery& each) { return each.publication != nullptr; };
    const auto* join = std::get_if<JoinGroups>(&request.body);
    const auto* redispatch = std::get_if<Redispatch>(&request.body);
    return (is_lasting(request.member) || is_clean_member(request.member)) &&
           shard_of_member(request.member) == shard &&
           (!join || std::ranges::all_of(join->filters, is_shared_filter)) &&
           (!redispatch || std::ranges::all_of(redispatch->deliveries, has_message));
  }

  void begin_life(ServedShard& shard, const calls::ChannelEnds& ends) {
    shard.events = std::make_unique<calls::Channel<ShareEvent>>(services_, kShareEvents, ends);
    shard.has_reported = false;
    shard.held.clear();
    for (auto& [member, filters] : std::exchange(shard.members, {})) shard.unconfirmed[member].merge(filters);
  }

  void carry_out(ServedShard& shard, ShareRequest& request) {
    std::visit([&](auto& body) { this->handle(shard, request, body); }, request.body);
  }

  /// The result answers the request, unless the shard has a new life by then.
  static auto answer_to(ServedShard& shard, const ShareRequest& request) {
    return [&shard, ends = shard.events->ends(), member = request.member, number = request.number](const auto& reply) {
      if (number != 0 && shard.events->ends() == ends) shard.events->send({member, number, reply});
    };
  }

  /// Sends each part to its router, and merges the answers in the order of the lines.
  template <class Reply, class Request>
  void ask_routers(SubscriptionRequests<Request>& requests, std::size_t lines,
                   const std::function<void(const Reply&)>& then) {
    const auto all = std::make_shared<std::pair<Reply, std::size_t>>(Reply{std::vector<bool>(lines)}, 1);
    const auto finish_one = [all, then] {
      if (--all->second == 0) then(all->first);
    };
    for (auto& part : requests.parts()) {
      ++all->second;
      const auto take_part = [all, finish_one, places = part.lines](const Reply& reply) {
        for (std::size_t i = 0; i < reply.existed.size(); ++i) all->first.existed[places[i]] = reply.existed[i];
        if constexpr (std::is_same_v<Reply, Subscribed>) {
          for (const std::size_t i : reply.refused) all->first.refused.push_back(places[i]);
          std::ranges::sort(all->first.refused);
        }
        finish_one();
      };
      ask(this, services_.routers[part.receiver], std::move(part.request), take_part, [](const caf::error&) {});
    }
    finish_one();
  }

  void handle(ServedShard& shard, const ShareRequest& request, const JoinGroups& join) {
    const std::uint64_t member = request.member;
    const bool is_resumed = !shard.has_reported;
    SubscriptionRequests<braid::Subscribe> requests(services_.loops);
    for (std::size_t i = 0; i < join.filters.size(); ++i) {
      const auto& [filter, options] = join.filters[i];
      requests.add(i, routing::share_loop(filter.view(), services_.loops))
          .filters.emplace_back(filter.compact(), options);
      shard.members[member].insert(filter.str());
    }
    for (auto& part : requests.parts()) {
      braid::Subscribe& it = part.request;
      std::tie(it.session, it.client, it.tenant) = std::tuple(member, join.client, join.tenant);
      std::tie(it.connected, it.is_remote, it.is_resumed) = std::tuple(join.standing.is_connected, true, is_resumed);
      if (!is_lasting(member)) it.subscriber = SubscriberActor(HomeHandle(this));
    }
    standings_[member] = join.standing;
    resuming_ += is_resumed;
    ask_routers<Subscribed>(requests, join.filters.size(),
                            [this, member, is_resumed, answer = answer_to(shard, request)](const Subscribed& reply) {
                              resuming_ -= is_resumed;
                              tell_standing(member);
                              answer(reply);
                            });
  }

  void handle(ServedShard& shard, const ShareRequest& request, const LeaveGroups& leave) {
    if (const auto member = shard.members.find(request.member); member != shard.members.end()) {
      for (const Bytes& filter : leave.filters) member->second.erase(filter.str());
      if (member->second.empty()) shard.members.erase(member);
    }
    leave_groups(shard, request.member, leave.filters, answer_to(shard, request));
  }

  /// Without filters it asks every router, so that the answer comes after all offers to that member.
  void leave_groups(const ServedShard& shard, std::uint64_t member, const std::vector<Bytes>& filters,
                    const std::function<void(const Unsubscribed&)>& then) {
    if (!shard.members.contains(member)) standings_.erase(member);
    SubscriptionRequests<braid::Unsubscribe> requests(services_.loops);
    for (std::size_t i = 0; i < filters.size(); ++i)
      requests.add(i, routing::share_loop(filters[i].view(), services_.loops)).filters.push_back(filters[i]);
    for (std::size_t router = 0; filters.empty() && router < services_.loops; ++router) requests.add(0, router);
    for (auto& part : requests.parts()) part.request.session = member;
    ask_routers<Unsubscribed>(requests, filters.size(), then);
  }

  void handle(ServedShard& shard, const ShareRequest& request, const MemberStanding& standing) {
    if (!shard.members.contains(request.member)) return;
    standings_[request.member] = standing;
    tell_standing(request.member);
  }

  void tell_standing(std::uint64_t member) {
    const auto found = standings_.find(member);
    if (found == standings_.end()) return;
    const auto& [is_connected, is_busy, node] = found->second;
    const NodeId other = node.value == services_.settings.node_id ? NodeId{-1} : node;
    for (const RouterActor& router : services_.routers) send(router, MemberBusy{member, is_busy, other, is_connected});
  }

  void handle(ServedShard& shard, const ShareRequest&, const MembersReported& report) {
    shard.has_reported = true;
    for (const auto& [member, filters] : std::exchange(shard.unconfirmed, {})) {
      const auto known = shard.members.find(member);
      std::vector<Bytes> left;
      for (const std::string& filter : filters)
        if (known == shard.members.end() || !known->second.contains(filter)) left.push_back(Bytes::copy(filter));
      if (!left.empty()) leave_groups(shard, member, left, [](const Unsubscribed&) {});
    }
    for (const auto& [number, each] : shard.offers) send_offer(shard, each.offered);
    if (report.names.empty() || is_open_) return;
    ++resuming_;
    tell_routers(report.names, [this] { --resuming_; });
  }

  void handle(ServedShard& shard, const ShareRequest& request, Redispatch& redispatch) {
    redispatch.session = request.member;
    const RouterActor& router = services_.routers[routing::SharedGroups::loop_of(redispatch.share, services_.loops)];
    ask(
        this, router, std::move(redispatch),
        [answer = answer_to(shard, request)](const Redispatched& reply) { answer(reply); }, [](const caf::error&) {});
  }

  // -- offers ---------------------------------------------------------------------------------------------------------

  static void send_offer(ServedShard& shard, const OfferDeliveries& offered) {
    shard.events->send({offered.session, 0, offered});
  }

  void offer(OfferDeliveries offered, Promise<DeliveriesTaken> promise) {
    ServedShard& shard = shards_[shard_of_member(offered.session)];
    if (std::ranges::all_of(offered.deliveries, [](const Delivery& it) { return it.qos == 0; })) {
      if (shard.has_reported && shard.events->unconfirmed_bytes() <= services_.budget.cache_bytes(services_.loops))
        send_offer(shard, offered);
      else
        services_.metrics.mqtt_dropped += offered.deliveries.size();
      return promise.deliver({});
    }
    offered.number = ++last_offer_;
    if (shard.has_reported) send_offer(shard, offered);
    shard.offers.emplace(last_offer_, ServedShard::Offer{std::move(offered), std::move(promise)});
  }

  static void handle(ServedShard& shard, const ShareRequest& request, const DeliveriesTaken& taken) {
    if (auto offered = shard.offers.extract(request.number)) offered.mapped().promise.deliver(taken);
  }

  /// Other members get those of QoS 1. Of QoS 2 nobody can say whether the client has them [MQTT-4.8.2-5].
  void handle(ServedShard& shard, const ShareRequest& request, const MemberGone&) {
    auto found = shard.offers.extract(request.number);
    if (!found) return;
    const auto gone = std::make_shared<ServedShard::Offer>(std::move(found.mapped()));
    if (gone->offered.can_wait) return gone->promise.deliver({Errc::shutting_down});
    std::map<std::uint64_t, std::vector<Delivery>> by_share;
    for (const Delivery& each : gone->offered.deliveries)
      if (each.qos == 1) by_share[each.share].push_back(each);
    if (by_share.empty()) return gone->promise.deliver({});
    const auto missing = std::make_shared<std::size_t>(by_share.size());
    // As of a clean member, they cannot wait.
    const std::uint64_t besides = is_lasting(request.member) ? 0 : request.member;
    for (auto& [share, deliveries] : by_share)
      ask(
          this, services_.routers[routing::SharedGroups::loop_of(share, services_.loops)],
          Redispatch{share, besides, false, std::move(deliveries)},
          [gone, missing](const Redispatched& reply) {
            if (!reply.taken || --*missing == 0)
              gone->promise.deliver({reply.taken ? Errc::none : Errc::storage_failed});
          },
          [](const caf::error&) {});
  }

  SessionServices& services_;
  const std::shared_ptr<std::atomic<std::size_t>> unready_;
  std::map<ShardId, ServedShard> shards_;
  std::map<std::uint64_t, MemberStanding> standings_;  ///< A router takes one only when it has the member.
  std::size_t resuming_ = 0;                           ///< Answers of routers that the opening waits for.
  bool is_open_ = false;
  /// They lie above those of all earlier homes.
  std::uint64_t last_offer_ = static_cast<std::uint64_t>(services_.service_host.epoch.value) << 33;
};

}  // namespace

OfferTaker spawn_share_home(SessionServices& services, std::shared_ptr<std::atomic<std::size_t>> unready) {
  return spawn_on<Home>(services.loop, services, std::move(unready));
}

}  // namespace braid::mqtt
