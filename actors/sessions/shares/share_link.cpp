// Braid, Apache-2.0.
#include "actors/sessions/shares/share_link.hpp"

#include <deque>
#include <map>

#include "actors/log/calls/pending_requests.hpp"
#include "actors/log/interest/table.hpp"
#include "actors/routing/delivery_record.hpp"
#include "actors/sessions/services.hpp"
#include "actors/sessions/shares/share_frames.hpp"

namespace braid::mqtt {

namespace {

struct Member {
  struct Filter {
    SubscribeOptions options;
    bool is_granted = false;
  };

  std::uint64_t client = 0;
  std::uint32_t tenant = 0;
  SubscriberActor subscriber = {};
  MemberStanding standing = {};
  std::map<std::string, Filter, std::less<>> filters = {};
  std::size_t open_requests = 0;  ///< Offers may come until these are answered.
};

/// What the link has of one shard, for one of its lives.
struct LinkedShard {
  ShardEpochRef epoch;
  std::deque<std::uint64_t> names;  ///< As in MembersReported.
  std::uint64_t life = 0;           ///< It is 0 until the shard has all its members.
  std::map<std::uint64_t, Member> members = {};
  calls::RequestChannel<ShareRequest, ShareEvent> home = {};
  std::size_t open_offers = 0;
  bool has_announced = false;
};

class Link final : public Pinned<ShareLink::base> {
 public:
  Link(caf::actor_config& config, Loop& loop, SessionServices& services) : Pinned(config, loop), services_(services) {}
  const char* name() const override { return "share-link"; }

 protected:
  behavior_type make_behavior() override {
    calls::receive(*this, services_, kShareEvents, std::bind_front(&Link::accepts, this),
                   std::bind_front(&Link::take, this));
    services_.cluster_interest.watch(guard([this] {
      for (auto& [id, shard] : shards_) {
        announce(shard);
        follow_home(shard);
      }
    }));
    services_.shard_lives.watch(guard([this](ShardId id) {
      if (const auto at = shards_.find(id); at != shards_.end() && at->second.epoch->has_ended()) forget(id);
    }));
    return {[this](LinkShard& told) { begin(told); },
            [this](const NoteSharedNames& told) {
              if (const auto found = shards_.find(told.shard); found != shards_.end())
                note_names(found->second, told.names);
            },
            [this](const ReportMembers& request) { return report(request); },
            [this](const braid::Subscribe& request) { return subscribe(request); },
            [this](const RestoreSubscriptions& request) {
              for (const braid::Subscribe& each : *request.requests)
                if (LinkedShard* shard = find_shard(each.session)) add_filters(*shard, each, true);
              return Subscribed{};
            },
            [this](const braid::Unsubscribe& request) { return unsubscribe(request); },
            [this](const Rebind& request) {
              change_standing(request.session, [&](Member& member) {
                member.subscriber = request.subscriber;
                member.standing = {request.connected};
              });
              return Rebound{};
            },
            [this](const MemberBusy& told) {
              change_standing(told.session, [&](Member& member) {
                member.standing = {member.standing.is_connected, told.busy, told.node};
              });
            },
            [this](const Redispatch& request) { return forward<Redispatched>(request.session, request); }};
  }
  void on_exit() override {
    shards_.clear();
    Pinned::on_exit();
  }

 private:
  static constexpr std::size_t kMostNames = 1u << 16;

  // -- shards ---------------------------------------------------------------------------------------------------------

  LinkedShard* find_shard(std::uint64_t member) {
    const auto found = shards_.find(shard_of_member(member));
    return found == shards_.end() ? nullptr : &found->second;
  }

  /// The result calls `work(shard, ...)`, unless the shard's epoch is over by then.
  template <class Work>
  auto in_epoch(const LinkedShard& shard, Work work) {
    return [this, epoch = shard.epoch, work = std::move(work)](const auto&... arguments) {
      if (!epoch->is_over()) work(shards_.at(epoch->shard), arguments...);
    };
  }

  void begin(const LinkShard& told) {
    if (told.epoch->has_ended()) return;
    const ShardId id = told.epoch->shard;
    const LinkedShard& shard = shards_[id] = {told.epoch, {told.names.begin(), told.names.end()}};
    ShardLife& life = services_.shard_lives.of(id);
    life.wait_in_drain_for(
        [&shard, &life] {
          const bool has_work = shard.open_offers != 0 || !shard.home.empty();
          return life.takes_requests() ? !has_work : shard.open_offers == 0 && shard.home.await_confirmation();
        },
        life.epoch());
  }

  void forget(ShardId id) {
    services_.cluster_interest.give_up(id);
    LinkedShard& shard = shards_.at(id);
    shard.members.clear();
    announce(shard);
    shards_.erase(id);
  }

  MembersAnnounced report(const ReportMembers& request) {
    if (const auto found = shards_.find(request.shard); found != shards_.end()) {
      found->second.life = request.life;
      follow_home(found->second);
    }
    return {};
  }

  void announce(LinkedShard& shard) {
    if (!services_.cluster_interest.has_begun()) return;
    if (std::exchange(shard.has_announced, !shard.members.empty()) != !shard.members.empty())
      services_.cluster_interest.announce(interest::Owner::of(shard.epoch->shard), interest::kMembersFilter,
                                          shard.has_announced);
  }

  void follow_home(LinkedShard& shard) {
    auto ends = shard.life != 0 ? calls::find_ends_to_services(services_, shard.epoch->shard) : std::nullopt;
    if (!ends || (shard.home.ends() && shard.home.ends()->peer_life >= ends->peer_life)) return;
    ends->own_life = shard.life;
    shard.home.open(services_, kShareRequests, *ends);
    for (const auto& [number, member] : shard.members) {
      JoinGroups join{member.client, member.tenant, {}, member.standing};
      for (const auto& [filter, its] : member.filters)
        if (its.is_granted) join.filters.emplace_back(Bytes::copy(filter), its.options);
      if (!join.filters.empty()) tell(shard, {number, 0, std::move(join)});
    }
    MembersReported report;
    if (!shard.members.empty()) report.names.assign(shard.names.begin(), shard.names.end());
    tell(shard, {0, 0, std::move(report)});
    shard.home.resend();
  }

  // -- to the home ----------------------------------------------------------------------------------------------------

  static void tell(LinkedShard& shard, ShareRequest request) { shard.home.send(std::move(request)); }

  /// `take` gets the reply, and the function that passes it on.
  template <class Reply>
  using Take = std::function<void(LinkedShard&, const Reply&, const std::function<void()>&)>;

  template <class Reply>
  caf::result<Reply> forward(std::uint64_t member, ShareRequest::Body body, Take<Reply> take = {}) {
    const auto promise = std::make_shared<Promise<Reply>>(this);
    auto later = promise->later();
    LinkedShard* const shard = find_shard(member);
    if (!shard) return later;  // The promise answers with an error.
    const auto answer = [shard, promise, take = std::move(take)](ShareEvent& event) {
      const Reply* const reply = std::get_if<Reply>(&event.body);
      if (!reply) return false;
      const auto pass_on = [promise, kept = *reply] { promise->deliver(kept); };
      take ? take(*shard, *reply, pass_on) : pass_on();
      return true;
    };
    shard->home.request({member, ++last_request_, std::move(body)}, answer);
    return later;
  }

  Member& add_filters(LinkedShard& shard, const braid::Subscribe& request, bool are_granted) {
    const Member first{request.client, request.tenant, request.subscriber, {request.connected}};
    Member& member = shard.members.try_emplace(request.session, first).first->second;
    for (const auto& [filter, options] : request.filters) {
      Member::Filter& its = member.filters[filter.str()];
      its = {options, its.is_granted || are_granted};
    }
    announce(shard);
    return member;
  }

  void finish_request(LinkedShard& shard, std::uint64_t number) {
    const auto member = shard.members.find(number);
    if (--member->second.open_requests == 0 && member->second.filters.empty()) shard.members.erase(member);
    announce(shard);
  }

  caf::result<Subscribed> subscribe(const braid::Subscribe& request) {
    LinkedShard* const shard = find_shard(request.session);
    if (!shard) return caf::make_error(caf::sec::request_receiver_down);
    const bool is_part_of_report = request.is_resumed && !shard->home.ends();
    Member& member = add_filters(*shard, request, is_part_of_report);
    if (is_part_of_report) return Subscribed{std::vector<bool>(request.filters.size())};
    ++member.open_requests;
    return forward<Subscribed>(request.session,
                               JoinGroups{member.client, member.tenant, request.filters, member.standing},
                               [this, number = request.session, filters = request.filters](
                                   LinkedShard& own, const Subscribed& reply, const std::function<void()>& pass_on) {
                                 take_grants(own, number, filters, reply.refused);
                                 // The next home has to know that this shard has members.
                                 services_.cluster_interest.when_in_force(guard(pass_on));
                               });
  }

  void take_grants(LinkedShard& shard, std::uint64_t number,
                   const std::vector<std::pair<Bytes, SubscribeOptions>>& filters,
                   const std::vector<std::size_t>& refused) {
    Member& member = shard.members.at(number);
    LeaveGroups left;
    for (std::size_t i = 0; i < filters.size(); ++i) {
      const auto its = member.filters.find(filters[i].first.view());
      if (std::ranges::binary_search(refused, i)) {
        // Another request for it may be on its way, and be granted.
        if (its != member.filters.end() && member.open_requests == 1) member.filters.erase(its);
      } else if (its != member.filters.end()) {
        its->second.is_granted = true;
      } else {
        left.filters.push_back(filters[i].first);  // The request was sent again, after a later one was answered.
      }
    }
    if (!left.filters.empty()) tell(shard, {number, 0, std::move(left)});
    tell(shard, {number, 0, member.standing});
    finish_request(shard, number);
  }

  caf::result<Unsubscribed> unsubscribe(const braid::Unsubscribe& request) {
    LinkedShard* const shard = find_shard(request.session);
    if (!shard) return caf::make_error(caf::sec::request_receiver_down);
    Member& member = shard->members[request.session];
    for (const Bytes& filter : request.filters) member.filters.erase(filter.str());
    ++member.open_requests;
    return forward<Unsubscribed>(
        request.session, LeaveGroups{request.filters},
        [this, number = request.session](LinkedShard& own, const Unsubscribed&, const std::function<void()>& pass_on) {
          finish_request(own, number);
          pass_on();
        });
  }

  template <class Change>
  void change_standing(std::uint64_t number, Change change) {
    LinkedShard* const shard = find_shard(number);
    if (!shard || !shard->members.contains(number)) return;
    change(shard->members.at(number));
    tell(*shard, {number, 0, shard->members.at(number).standing});
  }

  // -- from the home --------------------------------------------------------------------------------------------------

  bool accepts(const calls::ChannelEnds& ends) const {
    const auto found = shards_.find(ends.shard);
    return found != shards_.end() && found->second.home.ends() == ends && !found->second.epoch->is_over() &&
           services_.shard_lives.of(ends.shard).takes_requests();
  }

  bool take(const calls::ChannelEnds& from, ShareEvent& event) {
    LinkedShard& shard = shards_.at(from.shard);
    if (auto* offer = std::get_if<OfferDeliveries>(&event.body)) {
      if (std::ranges::any_of(offer->deliveries, [](const Delivery& it) { return !it.publication; })) return false;
      return take_offer(shard, event.member, *offer), true;
    }
    return shard.home.finish(event);
  }

  using Answer = std::function<void(const ShareRequest::Body&)>;

  void take_offer(LinkedShard& shard, std::uint64_t number, OfferDeliveries& offer) {
    ++shard.open_offers;
    const Answer answer = in_epoch(shard, [number, offered = offer.number, ends = shard.home.ends()](
                                              LinkedShard& own, const ShareRequest::Body& body) {
      --own.open_offers;
      if (offered != 0 && own.home.ends() == ends) tell(own, {number, offered, body});
    });
    const auto member = shard.members.find(number);
    if (member == shard.members.end()) return answer(MemberGone{});
    const SubscriberActor& subscriber = member->second.subscriber;
    if (is_lasting(number)) return store(shard, number, subscriber, offer, answer);
    if (offer.number == 0)
      return send(subscriber, Deliver{number, std::move(offer.deliveries)}), answer(DeliveriesTaken{});
    const auto taken = [answer, can_wait = offer.can_wait](const DeliveriesTaken& reply) {
      reply.error == Errc::none || can_wait ? answer(reply) : answer(MemberGone{});
    };
    note_names(shard, names_of(offer.deliveries));
    offer.session = number;
    ask(this, caf::actor_cast<OfferTaker>(subscriber), std::move(offer), taken,
        [answer](const caf::error&) { answer(MemberGone{}); });
  }

  static std::uint64_t name_of(const Delivery& delivery) {
    return delivery.publication->name == 0 ? 0 : PublishNames::by(delivery.publication->name, delivery.share);
  }

  static std::vector<std::uint64_t> names_of(const std::vector<Delivery>& deliveries) {
    std::vector<std::uint64_t> names;
    for (const Delivery& each : deliveries)
      if (each.qos == 2 && name_of(each) != 0) names.push_back(name_of(each));
    return names;
  }

  static void note_names(LinkedShard& shard, const std::vector<std::uint64_t>& names) {
    for (const std::uint64_t name : names) {
      if (shard.names.size() >= kMostNames) shard.names.pop_front();
      shard.names.push_back(name);
    }
  }

  void store(LinkedShard& shard, std::uint64_t session, const SubscriberActor& subscriber, OfferDeliveries& offer,
             const Answer& answer) {
    const MqttSettings& settings = services_.settings.mqtt_protocol;
    // The home offers again what an earlier life of the shard has not answered, and may have stored.
    std::erase_if(offer.deliveries,
                  [this](const Delivery& it) { return it.qos == 2 && services_.publish_names.has(name_of(it)); });
    services_.note_for_retained_watches(session, offer.deliveries);
    if (!settings.queue_qos0)
      if (auto live = take_unstored(offer.deliveries); !live.empty() && subscriber)
        send(subscriber, Deliver{session, std::move(live)});
    if (offer.deliveries.empty()) return answer(DeliveriesTaken{});
    const QueueHost& host = services_.queues[loop().index().value];
    const std::vector<std::uint64_t> names = names_of(offer.deliveries);
    // A new home is told of them even while they are being stored, or it would give them to a second member.
    note_names(shard, names);
    const auto stored = [this, &host, answer, names, can_wait = offer.can_wait,
                         id = shard.epoch->shard](const StoredForSessions& reply) {
      if (reply.error != QueueErrc::none || reply.has_moved) return answer(DeliveriesTaken{Errc::storage_failed});
      NoteStored note;
      for (const std::uint64_t name : names) note.names.emplace_back(id, name);
      if (!names.empty()) send(host, std::move(note));
      answer(can_wait && reply.refused != 0 ? DeliveriesTaken{Errc::overloaded}
                                            : DeliveriesTaken{Errc::none, reply.refused});
    };
    ask(this, host,
        StoreForSessions{encode_for_sessions(offer.deliveries, {queue_of_session(session)}, loop().wall_clock()),
                         std::max(settings.session_durability, Durability::os)},
        stored, [answer](const caf::error&) { answer(DeliveriesTaken{Errc::unknown_outcome}); });
  }

  SessionServices& services_;
  std::map<ShardId, LinkedShard> shards_;
  std::uint64_t last_request_ = 0;
};

}  // namespace

ShareLink spawn_share_link(SessionServices& services) {
  return spawn_on<Link>(services.loop, services);
}

}  // namespace braid::mqtt
