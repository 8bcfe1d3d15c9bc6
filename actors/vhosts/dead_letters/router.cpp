// Braid, Apache-2.0.
#include "actors/vhosts/dead_letters/router.hpp"

#include <algorithm>
#include <map>
#include <vector>

#include "actors/queues/delays.hpp"
#include "actors/routing/broker_names.hpp"
#include "actors/vhosts/bridge_interface.hpp"
#include "actors/vhosts/dead_letters/copies.hpp"
#include "actors/vhosts/dead_letters/history.hpp"
#include "actors/vhosts/dead_letters/part_arrivals.hpp"
#include "actors/vhosts/definitions/policy.hpp"
#include "actors/vhosts/definitions/stored.hpp"
#include "actors/vhosts/message_record.hpp"
#include "actors/vhosts/topic_names.hpp"
#include "codecs/mqtt/topic.hpp"
#include "config/check.hpp"
#include "model/batch_builder.hpp"
#include "model/fifo.hpp"
#include "runtime/log.hpp"
#include "runtime/pinned.hpp"

namespace braid::amqp {

namespace {

constexpr std::size_t kDeadLetterBatchBytes = 1u << 20;

/// One answer for all the batches that dead letters became.
struct Routing {
  /// One that has to arrive.
  struct Letter {
    PartArrivals::Letter where;
    bool kept = false;                   ///< some queue has not taken it
    std::vector<QueueId> taken_by = {};  ///< noted where there are several
    bool is_routed = false;
  };
  Promise<DeadLettersRouted> promise;
  std::size_t missing = 1;
  bool done = true;
  std::uint64_t bytes = 0;  ///< of the batches
  QueueId from;
  DeadReason reason = DeadReason::rejected;
  std::uint64_t deaths = 0;     ///< counted when they will not be tried again
  std::vector<Letter> letters;  ///< all of them, or none when what nobody takes is gone
  std::size_t held_back = 0;    ///< of these: no queue was asked
  /// MQTT names under which only subscribers would get letters; whether there are any, once routers have been asked.
  std::map<std::string, std::optional<bool>> subscribed;
  MatchProgress matching;
  /// The letter at which a long match has interrupted the routing, until the next turn.
  std::optional<std::uint32_t> interrupted_at;
  bool may_be_interrupted = true;
};

class DeadLetterRouter : public Pinned<QueueListener::base> {
 public:
  DeadLetterRouter(caf::actor_config& config, Loop& loop, VhostServices& services)
      : Pinned(config, loop), services_(services), on_their_way_(services.budget), remembered_(services.budget, true) {}
  const char* name() const override { return "amqp-dead-letters"; }

 protected:
  behavior_type make_behavior() override {
    return {[this](const QueueGone& gone) {
              part_arrivals_.erase(gone.queue);
              remembered_.set(part_arrivals_.bytes());
              if (services_.amqp_definitions)
                send(services_.amqp_definitions, gone);
              else
                send(services_.queue_proxy, gone);
            },
            [this](const DeadLetters& letters) { return route(letters); }};
  }

  void on_exit() override {
    on_their_way_.set(0);
    remembered_.set(0);
    Pinned::on_exit();
  }

 private:
  struct Target {
    QueueId queue;
    std::uint32_t loop = 0;
    bool passes_on = false;  ///< it has a dead-letter exchange itself
    bool is_bridge = false;
  };
  /// Consecutive messages that go to the same queues in the same way are one batch: their order stays.
  struct Group {
    std::vector<Target> targets;
    std::uint8_t priority = 0;
    bool persistent = false;

    bool same(const Group& other) const {
      return priority == other.priority && persistent == other.persistent &&
             std::equal(targets.begin(), targets.end(), other.targets.begin(), other.targets.end(),
                        [](const auto& a, const auto& b) { return a.queue == b.queue; });
    }
  };

  caf::result<DeadLettersRouted> route(const DeadLetters& letters) {
    // Each queue's letter is a copy of its own. They are turned away as by a journal that has too much to write, and do
    // not wait here: what is on its way may be refused, and then waits for its own dead letter.
    if (on_their_way_.bytes() > services_.budget.cache_bytes(services_.loops) && services_.budget.exceeded()) {
      BRAID_LOG_LIMITED(warning, "amqp", {},
                        "memory budget exceeded: dead-lettering is delayed, and dead letters of rejected messages are "
                        "dropped; raise limits.memory_budget_bytes");
      return DeadLettersRouted{false, {}};
    }
    auto routing = std::make_shared<Routing>();
    routing->promise = Promise<DeadLettersRouted>(this);
    routing->from = letters.queue;
    routing->reason = letters.reason;
    if (letters.keep)
      for (const MessageRun& run : letters.runs)
        for (std::uint32_t i = 0; i < run.count; ++i)
          routing->letters.push_back({{run.priority, Offset(run.first.value + i)}});
    else  // a policy may have changed that, and then nothing else would forget those that waited
      part_arrivals_.erase(letters.queue);
    const auto later = routing->promise.later();
    if (!parse_delay_queue_name(letters.name))
      for (const MessageRun& run : letters.runs) routing->deaths += run.count;
    if (const auto waiting = interrupted_.find(letters.queue); waiting != interrupted_.end()) {
      waiting->second.push_back({letters, routing});
    } else if (!services_.has_current_definitions() || !route_some(letters, routing)) {
      interrupted_[letters.queue].push_back({letters, routing});
      resume_later(letters.queue);
    }
    return later;
  }

  /// Returns false if it was interrupted.
  bool route_some(const DeadLetters& letters, const std::shared_ptr<Routing>& routing) {
    const std::uint32_t first = std::exchange(routing->interrupted_at, std::nullopt).value_or(0);
    const auto delayed = parse_delay_queue_name(letters.name);
    delayed ? go_on(letters, *delayed, routing, first) : bury(letters, routing, first);
    flush(routing);
    if (routing->interrupted_at) return false;
    routing->may_be_interrupted = false;
    if (routing->subscribed.empty()) {
      one_finished(*routing);
    } else {
      unsure_.push_back({letters, routing});
      if (unsure_.size() == 1) find_subscribers();
    }
    return true;
  }

  void resume_later(QueueId queue) {
    if (!services_.has_current_definitions())
      return wait_until([this] { return services_.has_current_definitions(); }, [this, queue] { resume_later(queue); });
    loop().post(guard([this, queue] {
      if (!services_.has_current_definitions()) return resume_later(queue);
      Fifo<Unsure>& waiting = interrupted_.at(queue);
      if (route_some(waiting.front().letters, waiting.front().routing)) waiting.pop_front();
      waiting.empty() ? void(interrupted_.erase(queue)) : resume_later(queue);
    }));
  }

  /// Returns false if the letter has to wait for the next turn.
  static bool prepare(Routing& routing, std::uint32_t place, Vhost& topology, ExchangeNumber exchange,
                      const MessageRecordEncoder::Publish& publish, const BasicProperties& properties) {
    if (!routing.may_be_interrupted || !topology.may_match_long()) return true;
    with_bcc(properties, publish.bcc, [&](const BasicProperties& seen) {
      if (!topology.prepare(exchange, {publish.routing_key, seen}, routing.matching)) routing.interrupted_at = place;
    });
    if (routing.interrupted_at && !routing.letters.empty()) routing.letters[place].is_routed = false;
    return !routing.interrupted_at;
  }

  /// Whether amq.topic's own queue, which takes everything, leads to a topic or a subscriber. Nothing: not known yet.
  std::optional<bool> leads_on(Routing& routing, std::string_view routing_key) {
    const auto name = to_topic_name(routing_key);
    if (!name || !mqtt::is_open_to_clients(*name)) return false;
    if (services_.routes.topic_for(*name, services_.directory) || services_.is_wanted_elsewhere(*name)) return true;
    if (services_.may_be_wanted_by_services(*name)) return true;
    if (services_.interest.loops(mqtt::first_level(*name)).empty()) return false;
    return routing.subscribed[*name];
  }

  /// If it is the only one: that it took the letter beside a queue that was full, and has gone since, counts for
  /// nothing.
  void forget_taker(const Routing& routing, std::uint32_t place, QueueId bridge) {
    const auto* takers = part_arrivals_.find(routing.from, routing.letters[place].where);
    if (takers && *takers == std::vector{bridge}) part_arrivals_.erase(routing.from, routing.letters[place].where);
  }

  /// Name by name, from `from` on, and router by router: letters keep their order, and few requests are open.
  void find_subscribers(const std::string& from = {}, std::size_t router = 0) {
    const auto routing = unsure_.front().routing;
    const auto is_open = [](const auto& each) { return !each.second.has_value(); };
    const auto name = std::find_if(routing->subscribed.lower_bound(from), routing->subscribed.end(), is_open);
    if (name == routing->subscribed.end()) return bury_unsure();
    const auto answered = [this, routing, name, router](const SubscribersFound& found) {
      if (!found.any && router + 1 < services_.routers.size()) return find_subscribers(name->first, router + 1);
      name->second = found.any;
      find_subscribers(name->first);
    };
    ask(this, services_.routers[router], FindSubscribers{Bytes::copy(name->first), bridge_client()}, answered,
        [answered](const caf::error&) { answered({}); });
  }

  void bury_unsure() {
    const auto [letters, routing] = unsure_.pop_front();
    bury(letters, routing, 0);
    // A policy may have given them other names meanwhile.
    for (Routing::Letter& letter : routing->letters) letter.kept |= !letter.is_routed;
    flush(routing);
    one_finished(*routing);
    if (!unsure_.empty()) find_subscribers();
  }

  void count(DeadReason reason, std::uint64_t messages) {
    LoopMetrics& metrics = services_.metrics;
    (reason == DeadReason::rejected  ? metrics.amqp_dead_rejected
     : reason == DeadReason::expired ? metrics.amqp_dead_expired
     : reason == DeadReason::maxlen  ? metrics.amqp_dead_maxlen
                                     : metrics.amqp_dead_delivery_limit) += messages;
  }

  void one_finished(Routing& routing) {
    if (--routing.missing > 0) return;
    on_their_way_.set(on_their_way_.bytes() - routing.bytes);
    DeadLettersRouted reply{routing.done, {}};
    for (std::uint32_t place = 0; place < routing.letters.size(); ++place) {
      const Routing::Letter& letter = routing.letters[place];
      if (!letter.kept) {
        part_arrivals_.erase(routing.from, letter.where);
        continue;
      }
      reply.kept.push_back(place);
      part_arrivals_.add(routing.from, letter.where, letter.taken_by);
    }
    remembered_.set(part_arrivals_.bytes());
    if (routing.done) count(routing.reason, routing.deaths - reply.kept.size());
    routing.promise.deliver(std::move(reply));
  }

  /// What has to arrive waits while there is nobody for it; what has reached some of its queues is for the others.
  void keep_or_narrow(Routing& routing, std::uint32_t place, std::vector<Target>& targets, std::string_view queue) {
    Routing::Letter& letter = routing.letters[place];
    if (const auto* takers = part_arrivals_.find(routing.from, letter.where)) {
      std::erase_if(targets, [&](const Target& target) {
        return std::find(takers->begin(), takers->end(), target.queue) != takers->end();
      });
    } else if (targets.empty()) {
      letter.kept = true;
      BRAID_LOG_LIMITED(warning, "amqp", {{"queue", queue}},
                        "dead letters stay in their queue, because no queue is bound to receive them");
    } else if (targets.size() > 1 && part_arrivals_.has_any(routing.from) &&
               part_arrivals_.bytes() > services_.budget.cache_bytes(services_.loops) / 4) {
      // There is no room to remember who takes it. Queues whose letters all arrive are not held up.
      letter.kept = true;
      targets.clear();
      if (++routing.held_back == routing.letters.size()) routing.done = false;
    }
  }

  /// If its exchange is not there a dead letter is just gone, as in RabbitMQ, unless it has to arrive.
  void bury(const DeadLetters& letters, const std::shared_ptr<Routing>& routing, std::uint32_t first) {
    const auto name = parse_host_name(letters.name);
    const auto definition = QueueDefinition::decode(letters.definition);
    const auto vhost = name && definition ? services_.amqp.find(name->vhost) : nullptr;
    if (!vhost) return;
    const QueuePlace* source = vhost->find_queue(name->queue);
    static const PolicyRules none;
    const std::shared_ptr<const PolicyRules> rules = source ? source->rules : nullptr;
    const auto target = dead_letter_target(*definition, rules ? *rules : none);
    const auto exchange = target ? vhost->topology().find_exchange(target->exchange) : std::nullopt;
    if (!exchange) {
      for (Routing::Letter& letter : routing->letters) letter.kept |= !letter.is_routed;
      // A policy has changed, and only one of queue and loop knows yet. The queue tries again, or takes them back.
      if (!target) routing->done = false;
      return;
    }
    const Death death{name->queue, letters.reason, target->routing_key};
    // A binding was checked when it was made, and so was the queue's own key. By the default exchange a message
    // chooses its queues itself: not those that lead into topics.
    const bool chooses = target->exchange.empty() && needs_login(services_.settings);
    const auto is_barred = [&](const QueuePlace& to) {
      return chooses && (to.exclusive_to == bridge_owner || (to.type == QueueType::stream && !target->routing_key));
    };
    for_each(letters, *routing, first, [&](const MessageRecord& message, std::uint32_t place) {
      if (letters.keep && std::exchange(routing->letters[place].is_routed, true)) return;
      if (!history_.record(message, death, loop().wall_clock())) return;
      MessageRecordEncoder::Publish publish;
      publish.exchange = target->exchange;
      publish.routing_key = death.new_routing_key.value_or(message.routing_key);
      publish.properties = history_.encoded();
      publish.body = std::span(&message.body, 1);
      if (!death.new_routing_key) publish.bcc = message.bcc;
      publish.envelope = message.envelope;
      publish.dead_lettered = true;
      std::vector<Target> targets;
      Vhost& topology = vhost->topology();
      if (!prepare(*routing, place, topology, *exchange, publish, history_.properties())) return;
      with_bcc(history_.properties(), publish.bcc, [&](const BasicProperties& properties) {
        // A dead letter does not wait, wherever it is sent.
        for (const QueueNumber number : find_queues(*vhost, *exchange, publish, properties))
          if (!history_.is_cycle(topology.queue_name(number)) && !is_barred(vhost->place(number)))
            targets.push_back(target_at(vhost->place(number)));
      });
      sort_uniquely(targets);
      const auto onward = static_cast<std::size_t>(std::ranges::count_if(targets, &Target::passes_on));
      if (const auto doublings = doublings_after(message.doublings, letters.reason, onward)) {
        publish.doublings = *doublings;
      } else {
        std::erase_if(targets, [](const Target& each) { return each.passes_on; });
        BRAID_LOG_LIMITED(warning, "amqp", {{"queue", name->queue}},
                          "dead letters are not routed further, because their message has been copied too often");
      }
      if (letters.keep && targets.size() == 1 && targets.front().is_bridge) {
        const std::optional<bool> arrives = leads_on(*routing, publish.routing_key);
        if (!arrives.has_value()) return void(routing->letters[place].is_routed = false);
        if (!*arrives) forget_taker(*routing, place, std::exchange(targets, {}).front().queue);
      }
      if (letters.keep) keep_or_narrow(*routing, place, targets, name->queue);
      append(publish, history_.properties(), std::move(targets), routing, place);
    });
  }

  /// As if it were published now: its time to live begins, and "x-delay" says by its sign that it has waited.
  void go_on(const DeadLetters& letters, const DelayQueue& waited, const std::shared_ptr<Routing>& routing,
             std::uint32_t first) {
    const auto vhost = services_.amqp.find(waited.space);
    if (vhost && waited.destination == scheduled_destination) return release_scheduled(letters, *vhost, routing);
    const auto exchange = vhost ? vhost->topology().find_exchange(waited.destination) : std::nullopt;
    if (!exchange) return;
    for_each(letters, *routing, first, [&](const MessageRecord& message, std::uint32_t place) {
      BasicProperties before, now;
      if (decode_properties(message.properties, stored_limits, before)) return;
      const std::string_view encoded =
          with_header(message.properties, "x-delay", FieldValue::integer(-delay_ms(before)), scratch_);
      if (decode_properties(encoded, stored_limits, now)) return;
      MessageRecordEncoder::Publish publish;
      publish.exchange = message.exchange;
      publish.routing_key = message.routing_key;
      publish.properties = encoded;
      if (now.has(PropertyFlag::expiration) && parse_expiration(now.expiration)) publish.expiration = now.expiration;
      publish.body = std::span(&message.body, 1);
      publish.bcc = message.bcc;
      publish.envelope = message.envelope;
      publish.dead_lettered = message.dead_lettered;
      if (!prepare(*routing, place, vhost->topology(), *exchange, publish, now)) return;
      // Its topic has had it since it was published. Of other exchanges nobody knows where they led then.
      const bool was_carried = vhost->name() == default_vhost && message.exchange == bridge_exchange;
      const auto served = was_carried ? find_own_stream(services_, *vhost, message.routing_key) : std::nullopt;
      std::vector<Target> targets;
      with_bcc(now, message.bcc, [&](const BasicProperties& properties) {
        for (const QueueNumber number : find_queues(*vhost, *exchange, publish, properties))
          if (number != served) targets.push_back(target_at(vhost->place(number)));
      });
      sort_uniquely(targets);
      append(publish, now, std::move(targets), routing, place);
    });
  }

  /// Passes on messages that were routed before their delay.
  void release_scheduled(const DeadLetters& letters, const VhostView& vhost, const std::shared_ptr<Routing>& routing) {
    for_each(letters, *routing, 0, [&](const MessageRecord& message, std::uint32_t place) {
      BasicProperties properties;
      if (decode_properties(message.properties, stored_limits, properties)) return;
      std::string expiration;
      std::vector<Target> targets;
      for (const Field& each : message.bcc) {
        if (each.value.is_integer())
          expiration = std::to_string(each.value.as_integer());
        else if (const QueuePlace* queue = vhost.find_queue(each.value.as_text()))
          targets.push_back(target_at(*queue));
      }
      sort_uniquely(targets);
      append({.exchange = message.exchange,
              .routing_key = message.routing_key,
              .properties = message.properties,
              .expiration = expiration,
              .body = std::span(&message.body, 1),
              .envelope = message.envelope,
              .own_stream = message.own_stream,
              .group = message.group},
             properties, std::move(targets), routing, place);
    });
  }

  std::span<const QueueNumber> find_queues(VhostView& vhost, ExchangeNumber exchange,
                                           MessageRecordEncoder::Publish& publish, const BasicProperties& properties) {
    const Routed all = vhost.topology().route_after_delay(exchange, {publish.routing_key, properties});
    const Routed routed = without_own_stream(services_, vhost, publish.routing_key, all);
    publish.own_stream = routed.left_out;
    return routed.queues;
  }

  static Target target_at(const QueuePlace& place) {
    return {place.queue, place.loop, dead_letter_target(place).has_value(), place.exclusive_to == bridge_owner};
  }

  static void sort_uniquely(std::vector<Target>& targets) {
    std::sort(targets.begin(), targets.end(), [](const auto& a, const auto& b) { return a.queue < b.queue; });
    targets.erase(
        std::unique(targets.begin(), targets.end(), [](const auto& a, const auto& b) { return a.queue == b.queue; }),
        targets.end());
  }

  /// Calls `each(message, place among them)` from `first` on, until the routing is interrupted.
  template <class Each>
  void for_each(const DeadLetters& letters, const Routing& routing, std::uint32_t first, Each&& each) {
    std::uint32_t place = 0;
    for (const MessageRun& run : letters.runs) {
      RunWalker walker(run);
      RecordView record;
      MessageRecord message;
      for (; walker.next(record); ++place) {
        if (place < first) continue;
        reader_.read(record, run.amendment, message);
        name_ = letters.were_queued && services_.is_replicated() ? letters.name_of(run, record) : 0;
        each(message, place);
        if (routing.interrupted_at) return;
      }
    }
  }

  /// Routing sees "BCC", which is no part of the message any more.
  template <class Route>
  static void with_bcc(const BasicProperties& properties, const Array& bcc, Route&& route) {
    if (bcc.empty()) return route(properties);
    BasicProperties seen = properties;
    TableWriter headers;
    for (const Field& field : properties.headers) headers.put(field.name, field.value);
    headers.put("BCC", FieldValue::array(bcc));
    seen.headers = headers.table();
    seen.set(PropertyFlag::headers);
    route(seen);
  }

  void append(const MessageRecordEncoder::Publish& publish, const BasicProperties& properties,
              std::vector<Target> targets, const std::shared_ptr<Routing>& routing, std::uint32_t place) {
    if (targets.empty()) return;
    Group group{std::move(targets), properties.priority, properties.persistent()};
    if (!group_.same(group) || batch_.bytes() > kDeadLetterBatchBytes) flush(routing);
    group_ = std::move(group);
    encoder_.add(batch_, loop().wall_clock(), publish);
    if (name_ != 0) names_.push_back(name_);
    if (!routing->letters.empty()) places_.push_back(place);
  }

  /// What the queues of a loop have said of a batch of letters that have to arrive.
  static void note_arrivals(Routing& routing, const std::vector<std::uint32_t>& places,
                            const std::vector<QueueId>& queues, bool several, const Published& published) {
    for (const QueueId queue : queues) {
      std::size_t taken = places.size();
      if (published.error != QueueErrc::none ||
          std::find(published.unknown.begin(), published.unknown.end(), queue) != published.unknown.end())
        taken = 0;
      for (const auto& refusal : published.refused)
        if (refusal.queue == queue) taken = std::min<std::size_t>(taken, refusal.from);
      for (std::size_t i = 0; i < places.size(); ++i) {
        Routing::Letter& letter = routing.letters[places[i]];
        if (i >= taken)
          letter.kept = true;
        else if (several)
          letter.taken_by.push_back(queue);
      }
    }
  }

  /// Letters go on longer than publishers, since a queue is emptied by them. But they may be many of one message, and
  /// must not take the room, and then the reserve, that deletes and restarts need.
  bool has_room_on_disk() const {
    if (services_.disk_space->room() != DiskRoom::exhausted) return true;
    BRAID_LOG_LIMITED(
        warning, "amqp", {},
        "low on disk: dead-lettering is delayed, and dead letters of rejected messages are dropped; free disk space");
    return false;
  }

  void flush(const std::shared_ptr<Routing>& routing) {
    if (batch_.empty()) return;
    Bytes batch = batch_.finish();
    services_.mark_batch(batch);
    routing->bytes += batch.size();
    on_their_way_.set(on_their_way_.bytes() + batch.size());
    const auto places = std::make_shared<const std::vector<std::uint32_t>>(std::exchange(places_, {}));
    const std::vector<std::uint64_t> names = std::exchange(names_, {});
    const bool several = group_.targets.size() > 1;
    for (std::uint32_t at = 0; at < services_.queue_hosts(); ++at) {
      PublishToQueues request{batch, {}, group_.priority, group_.persistent};
      for (const Target& target : group_.targets)
        if (target.loop == at) request.queues.push_back(target.queue);
      if (request.queues.empty()) continue;
      request.names = names;
      ++routing->missing;
      // Where a queue refuses it for its length, or has gone, a letter that need not arrive is lost: "at most once".
      const auto answered = [this, routing, places, several, queues = request.queues](const Published& published) {
        if (!routing->letters.empty())
          note_arrivals(*routing, *places, queues, several, published);
        else if (published.error != QueueErrc::none)
          routing->done = false;
        one_finished(*routing);
      };
      const auto fail = [answered](QueueErrc error) {
        Published failed;
        failed.error = error;
        answered(failed);
      };
      if (has_room_on_disk())
        ask(this, services_.queue_host(at), std::move(request), answered,
            [fail](const caf::error&) { fail(QueueErrc::shutting_down); });
      else
        fail(QueueErrc::storage_failed);
    }
    group_ = {};
  }

  VhostServices& services_;
  BudgetShare on_their_way_;
  BudgetShare remembered_;  ///< by `part_arrivals_`
  MessageRecordReader reader_;
  MessageRecordEncoder encoder_;
  DeathHistory history_;
  BatchBuilder batch_;
  Group group_;
  std::vector<std::uint32_t> places_;  ///< of the letters in the batch, when they have to arrive
  std::uint64_t name_ = 0;             ///< of the letter that is being routed, if it has one
  std::vector<std::uint64_t> names_;   ///< of those in the batch
  PartArrivals part_arrivals_;
  /// Some of their letters wait for `find_subscribers`, which is at the first.
  struct Unsure {
    DeadLetters letters;
    std::shared_ptr<Routing> routing;
  };
  Fifo<Unsure> unsure_;
  /// The first of each queue has a long match, or needs current definitions. The others wait, so that a queue's letters
  /// stay in order.
  std::map<QueueId, Fifo<Unsure>> interrupted_;
  std::string scratch_;
};

}  // namespace

QueueListener spawn_dead_letter_router(VhostServices& services) {
  return spawn_on<DeadLetterRouter>(services.loop, services);
}

}  // namespace braid::amqp
