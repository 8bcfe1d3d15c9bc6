// Braid, Apache-2.0.
//
// The verbs of an MQTT connection (access.hpp). Names and filters go in as the client says them, and come out whole.
#pragma once

#include "actors/access/access.hpp"
#include "actors/sessions/delayed_publishes.hpp"
#include "actors/sessions/delivery_queue.hpp"
#include "actors/sessions/publisher.hpp"
#include "actors/sessions/replay.hpp"
#include "actors/sessions/services.hpp"

namespace braid::mqtt {

/// A router and the registry of clients, for all that brings no new subscription.
using SubscriptionUpkeep = Interface<Answers<braid::Unsubscribe, Unsubscribed>, Takes<ForgetSession>,
                                     Answers<Rebind, Rebound>, Takes<MemberBusy>, Answers<Redispatch, Redispatched>>;
using SessionUpkeep = Interface<Answers<ClaimClient, ClientClaimed>, Takes<ReleaseClient>, Takes<RetainedSent>,
                                Answers<NoteIds, IdsNoted>, Takes<PublishWill>, Takes<Deliver>>;
using NewSubscriptions = Interface<Answers<braid::Subscribe, Subscribed>>;
using StoredSubscriptions = Interface<Answers<ChangeSubscriptions, SubscriptionsChanged>>;
/// Whatever comes from these three passes `receive`.
using RetainedSearch = Interface<Answers<FindRetained, RetainedFound>>;
using RetainedQueuing = Interface<Answers<QueueRetained, RetainedQueued>>;
using SessionQueue = DeliveryUpkeep::extend<Answers<StartConsuming, ConsumeStarted>>;

/// A Publisher that takes messages from its Access only.
class CheckedPublisher : private Publisher {
 public:
  using Publisher::discard, Publisher::flush, Publisher::idle, Publisher::in_flight_bytes, Publisher::stored;
  using Publisher::Publisher;

 private:
  friend class Access;
};

/// Likewise.
class CheckedDelays : private DelayedPublishes {
 public:
  using DelayedPublishes::DelayedPublishes;
  using DelayedPublishes::discard, DelayedPublishes::flush, DelayedPublishes::has_enough;
  using DelayedPublishes::in_flight_bytes;

 private:
  friend class Access;
};

class Access final : public ConnectionAccess {
 public:
  Access(Caller caller, Services& services);

  /// Behind the log-in, and before all that follows.
  void connect(std::string_view client_id);
  /// Whether the broker itself may send a publish on twice, so that one of QoS 2 needs a name.
  bool may_resend_publishes() const { return services_.routes_across_nodes(); }
  /// Whether this node has lacked its lease for a while.
  bool is_cut_off() const { return services_.cluster_interest.is_cut_off(); }
  /// As the broker knows it.
  const std::string& whole_id() const { return whole_id_; }
  /// Of names that it remembers.
  std::size_t memory_bytes() const;

  /// False, and nothing is done, when that is not allowed. Else as Publisher::add.
  bool publish(std::string_view name, const Publish& message, Acknowledger& acknowledger, Acknowledger::Receipt receipt,
               Timestamp now, const PublishOnce& once) {
    if (!is_unlimited()) {
      if (!allow_publish(name)) return false;
      if (check_disk() && takes_disk(name, message)) [[unlikely]]
        return refuse_over_quota(acknowledger, receipt);
    }
    if (!publisher_) make_publisher();
    publisher_->add(name, message, acknowledger, receipt, now, once);
    return true;
  }
  /// For an extension, which uses whole names: its next record gets the key that the name's tenant would give it.
  void speak_for_tenant_of(std::string_view whole_name);
  /// After `publish` has allowed it: retains a copy of a Sparkplug birth. The client needs no permission for the copy.
  void retain_if_birth(std::string_view name, const Publish& message, Acknowledger& acknowledger, Timestamp now);
  /// The same as `publish` for a message that is to come later. What counts is what the client may now.
  bool publish_later(DelayedName delayed, const Publish& message, Acknowledger& acknowledger,
                     Acknowledger::Receipt receipt, Timestamp now);
  /// The same check for a will. `name` becomes the whole one, until the next call.
  bool allow_publish(std::string_view& name);
  /// Returns false, and counts the will as dropped, if it would be stored beyond the disk quota.
  bool has_room_for_will(std::string_view whole_name, bool is_retained);
  /// Null until something was published.
  CheckedPublisher* publisher() const { return publisher_.get(); }
  CheckedDelays* delays() const { return delays_.get(); }

  /// Where subscriptions are made: by a session that ends with its connection, and by one that lasts.
  class Subscriber {
   public:
    Subscriber() = default;
    explicit operator bool() const { return access_ != nullptr; }
    NewSubscriptions router(std::size_t loop) const { return access_->router_or_proxy<NewSubscriptions>(loop); }
    StoredSubscriptions registry() const { return access_->proxy(); }

   private:
    friend class Access;
    explicit Subscriber(const Access& access) : access_(&access) {}
    const Access* access_ = nullptr;
  };
  /// For a filter of which the client may have any name. Of a shared one it needs all, since what it does not get
  /// nobody gets.
  Subscriber subscribe(std::string_view filter);
  /// Returns whether the client may replay any record of the topic that matches the filter.
  bool allow_replay(std::string_view topic, std::string_view filter);
  /// Returns null if the client's tenant has no such topic.
  TopicRef find_replayed_topic(std::string_view name) const;
  /// What it reads passes `receive`.
  std::unique_ptr<Replay> begin_replay(const TopicRef& topic, std::string_view filter, std::int64_t start,
                                       Replay::Callbacks callbacks);
  /// For filters that were granted before. What comes of them passes `receive`.
  Subscriber subscribe_again() const { return Subscriber(*this); }
  bool may_keep_shared(std::string_view whole_filter);
  StoredSubscriptions unsubscribe() const { return proxy(); }
  Bytes whole_filter(std::string_view filter) const;
  /// Whether the client gets a message. `name` becomes what it is told, until the next call.
  bool receive(std::string_view& name) { return is_unlimited() || may_receive(name); }
  /// The same for a message that may be a record whose key is no name. The denies of its stream hold too.
  bool receive(std::string_view& name, const Publication& message) {
    return is_unlimited() || (may_receive(name) && !is_key_denied(name, message));
  }

  SessionUpkeep registry() const { return proxy(); }

  /// `loop` is as SessionState::router_of returns it.
  SubscriptionUpkeep router(std::size_t loop) const { return router_or_proxy<SubscriptionUpkeep>(loop); }
  SubscriptionUpkeep shared_groups() const { return proxy(); }
  RetainedSearch retained() const { return services_.retained; }
  RetainedQueuing retained_queuing() const { return proxy(); }
  SessionQueue queue() const { return services_.queue_access; }
  /// For a session that ends with its connection.
  std::shared_ptr<DeliveryQueue> make_delivery_queue() const;
  template <class Self>
  void work_on(DeliveryQueue& queue, Self* self, std::function<void()> changed) {
    if (!services_.has_spill_logs()) queue.stay_in_memory();
    queue.work(self, services_, std::move(changed));
  }

 private:
  /// Most messages of a client have the name of the one before.
  struct LastName {
    std::string said, whole;
    std::pair<std::uint64_t, std::uint64_t> versions;  ///< of rights and topics
    security::Decision decision;
  };
  /// Forgotten when anything has changed.
  LastName& last_name(Verb verb);
  bool may_receive(std::string_view& name);
  bool is_key_denied(std::string_view name, const Publication& message) const;
  void make_publisher();
  /// Whether a topic, a session or the keeper of retained messages may store it.
  bool takes_disk(std::string_view whole_name, const Publish& message) const;
  /// Returns true, since the message was allowed.
  bool refuse_over_quota(Acknowledger& acknowledger, Acknowledger::Receipt receipt);
  security::Decision decide_filter(std::string_view filter, bool shared) const;
  const SessionProxy& proxy() const {
    return services_.proxies.at(services_.loop_of(client_shard(services_, whole_id_)));
  }
  template <class Handle>
  Handle router_or_proxy(std::size_t loop) const {
    return loop != services_.loop.index().value ? Handle(proxy()) : Handle(services_.routers[loop]);
  }

  SessionServices& services_;
  std::string whole_id_;
  std::unique_ptr<CheckedPublisher> publisher_;
  std::unique_ptr<CheckedDelays> delays_;
  std::unique_ptr<std::array<LastName, 2>> last_names_;
};

}  // namespace braid::mqtt
