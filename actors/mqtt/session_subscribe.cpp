// Braid, Apache-2.0.
//
// Subscriptions. Each line of a SUBSCRIBE stands for itself: a filter that is refused does not spoil the others
// [MQTT-3.8.4-6]. Most lines go to one router, those of shared subscriptions to the router that has the group. The
// SUBACK goes out when every loop of every node knows of the subscriptions; retained messages follow: those of before,
// since what is retained from then on comes live.
//
// What a client sends takes effect in its order: a PUBLISH waits for the SUBSCRIBE and UNSUBSCRIBE before it, and these
// for the publishes before them. Many of a kind go together.
//
// A packet may have a hundred thousand lines: some thousand are taken in a turn, and no other packet before the last.
#include <algorithm>
#include <string_view>
#include <unordered_set>

#include "actors/mqtt/session.hpp"
#include "actors/routing/broker_names.hpp"
#include "actors/routing/shared_groups.hpp"
#include "actors/sessions/subscription_requests.hpp"
#include "codecs/mqtt/topic.hpp"

namespace braid::mqtt {

namespace {

constexpr std::size_t kLinesPerTurn = 500;
constexpr std::size_t kMostFiltersInEvent = 100;
/// In a cluster a SUBACK waits so long for the retained store, which may have no leader.
constexpr std::int64_t kAwaitRetainedMs = 500;
/// Packets that wait for a router or the disk: SUBSCRIBE and UNSUBSCRIBE, and a lasting session's PUBREL. More are not
/// read: each is an open request, and one read could make many thousand.
constexpr std::size_t kMostChanging = 500, kMostReleasing = 4000;
/// What a line of theirs takes meanwhile, beside its filter.
constexpr std::size_t kChangedLineBytes = 128;

/// Of lines that wait for a router. Few do not count: while memory is short their client's pings would not be read.
std::size_t unless_few(std::size_t bytes) {
  return bytes > (4u << 10) ? bytes : 0;
}

/// Of a line of a SUBACK or an UNSUBACK: it has changed something.
bool is_granted(char reason) {
  return static_cast<std::uint8_t>(reason) <= static_cast<std::uint8_t>(ReasonCode::granted_qos_2);
}

}  // namespace

/// A SUBSCRIBE or UNSUBSCRIBE until it is answered.
struct Session::Subscribing {
  PacketId packet_id;  ///< 0: the client has not asked
  std::uint32_t subscription_identifier = 0;
  std::string reasons = {};                   ///< by line
  std::size_t missing = 1;                    ///< answers of routers, and the end of its lines
  std::vector<Bytes> anew = {};               ///< filters whose retained messages are sent once more
  std::vector<RetainedCursor> retained = {};  ///< that are to be sent
  std::vector<std::string> said = {};         ///< its first filters, when there is to be an event
  bool has_shared = false;
  std::optional<std::string> stream_offset = {};  ///< The user property of that name.
};

bool Session::waits(PacketType type) {
  if (takes_lines_) return true;
  switch (type) {
    case PacketType::publish:
      return subscribing_ + unsubscribing_ != 0 || (is_limited_ && is_held_back()) ||
             aliased_bytes_ >= kAliasedBytesPerTurn;
    case PacketType::unsubscribe:
      if (subscribing_ != 0) return true;
      [[fallthrough]];
    case PacketType::subscribe:
      publish_read();
      return is_publishing() || subscribing_ + unsubscribing_ >= kMostChanging;
    case PacketType::pubrel:
      return lasting_ && lasting_->completed.size() + lasting_->completing >= kMostReleasing;
    default:
      return false;
  }
}

std::size_t Session::router_of(std::string_view filter) const {
  return state_.router_of(filter);
}

/// Calls `take(request)` for the lines of a packet until it ends the connection; `go_on(rest)` in one of the next turns
/// when there are more than go into this one. True behind the last.
template <class Request, class Take, class GoOn>
bool Session::take_lines(const Bytes& kept, std::string_view lines, Take take, GoOn go_on) {
  std::size_t left = kLinesPerTurn;
  for (const Request& request : RequestList<Request>(lines, 0, services_.settings.mqtt_protocol.max_topic_levels)) {
    const bool has_room = left-- > 0;
    if (has_room) take(request);
    if (phase_ != Phase::connected) return false;
    if (has_room) continue;
    takes_lines_ = true;
    const auto at = static_cast<std::size_t>(request.filter.data() - lines.data()) - sizeof(std::uint16_t);
    const Bytes rest = kept.empty() ? Bytes::copy(lines.substr(at)) : kept.slice(at);
    changing_bytes_ += rest.size();
    const auto resume = guard([this, go_on, rest] {
      changing_bytes_ -= rest.size();
      if (phase_ != Phase::connected) return;
      takes_lines_ = false;
      go_on(rest);
      put_back_pressure();
    });
    loop().post(resume);
    return false;
  }
  return true;
}

void Session::handle(const Subscribe& subscribe) {
  ++subscribing_;
  const auto work = std::make_shared<Subscribing>(Subscribing{subscribe.packet_id});
  work->subscription_identifier = subscribe.properties.subscription_identifier;
  for (const Property& each : subscribe.properties.all())
    if (each.id == PropertyId::user_property && each.name == "stream-offset") work->stream_offset = each.text;
  this->subscribe(work, {}, subscribe.requests.encoded());
}

void Session::subscribe_unasked(std::string_view lines) {
  ++subscribing_;
  subscribe(std::make_shared<Subscribing>(Subscribing{PacketId(0)}), {}, lines);
}

void Session::subscribe(const std::shared_ptr<Subscribing>& work, const Bytes& kept, std::string_view lines) {
  struct Line {
    std::size_t number;
    RetainHandling retain_handling;
  };
  const auto& settings = services_.settings.mqtt_protocol;
  SubscriptionRequests<braid::Subscribe, Line> requests(services_.loops + 1);
  SubscriptionRequests<ChangeSubscriptions, Line> changes(1);
  Access::Subscriber subscriber;
  const auto take = [&](const SubscriptionRequest& request) {
    const std::size_t number = work->reasons.size();
    const auto answer = [&](ReasonCode reason) {
      note_for_event(*work, request.filter);
      work->reasons.push_back(static_cast<char>(reason));
    };
    if (const auto reason = subscribe_to_replay(work, request)) return answer(*reason);
    std::string room;
    const auto meant = request.fault == TopicFault::none ? meant_filter(request.filter, room) : std::nullopt;
    if (!meant) return answer(ReasonCode::topic_filter_invalid);
    // An exclusive one is shared to routers only.
    const bool has_group = is_shared(*meant), shared = has_group && !is_exclusive(*meant);
    work->has_shared = work->has_shared || shared;
    if (shared && request.options.no_local)
      return end_after_protocol_error(ReasonCode::protocol_error, "No Local on a shared subscription [MQTT-3.8.3-4]");
    const Access::Subscriber granted = access_.subscribe(*meant);
    if (!granted) return answer(ReasonCode::not_authorized);
    subscriber = granted;
    const Bytes filter = access_.whole_filter(*meant);
    if (!lasting_ && !state_.filters.contains(filter.view())) {
      if (state_.filters.size() >= settings.max_subscriptions || !state_.filters.has_room_for(filter.view()))
        return answer(ReasonCode::quota_exceeded);
      if (!usage_ && access_.owner()) usage_ = std::make_unique<SessionUsage>(access_.owner(), false);
      if (usage_ && !usage_->add_subscription(filter.view())) return answer(ReasonCode::quota_exceeded);
      state_.filters.insert(filter.view(), state_.filters.empty() ? loop().random() : 0);
    }
    // Without a majority the other nodes cannot be told of it, so it promises nothing.
    const bool is_local = !lasting_ && !has_group && access_.is_cut_off();
    const QoS qos = is_local ? QoS::at_most_once : std::min(request.options.maximum_qos, max_qos());  // [MQTT-3.2.2-10]
    answer(static_cast<ReasonCode>(qos));
    // Retained messages are not for shared subscriptions (4.8.2).
    const auto retain_handling = shared || is_local ? RetainHandling::do_not_send : request.options.retain_handling;
    SubscribeOptions options;
    options.qos = static_cast<std::uint8_t>(qos);
    // A bridge before MQTT 5 cannot ask for what it needs: without No Local the two brokers would send a message to and
    // fro for ever.
    options.no_local = request.options.no_local || (bridge_ && !shared);
    options.retain_as_published = request.options.retain_as_published || bridge_;
    options.subscription_identifier = work->subscription_identifier;
    if (has_group) note_shared(filter.view(), options);
    if (lasting_) {
      changes.add({number, retain_handling}, 0)
          .lines.push_back({filter, options, retain_handling != RetainHandling::do_not_send,
                            retain_handling == RetainHandling::send_if_new});
      return;
    }
    auto& to_router = requests.add({number, retain_handling}, router_of(filter.view()));
    to_router.filters.emplace_back(filter, options);
    to_router.wants_retained |= retain_handling != RetainHandling::do_not_send;
  };
  const bool all = take_lines<SubscriptionRequest>(
      kept, lines, take, [this, work](const Bytes& rest) { this->subscribe(work, rest, rest.view()); });
  if (phase_ != Phase::connected) return;
  for (auto& part : changes.parts()) {
    ++work->missing;
    part.request.subscriber = SubscriberActor(SessionActor(this));
    part.request.is_unasked = work->packet_id == PacketId(0);
    const auto wanted = part.request.lines;
    change_lasting(subscriber.registry(), std::move(part.request),
                   [this, work, wanted, lines = std::move(part.lines)](const SubscriptionsChanged& reply) {
                     for (std::size_t i = 0; i < lines.size(); ++i) {
                       const auto& [refused, existed, as_of, in_force] = reply.lines[i];
                       const auto& [filter, options, wants, if_new] = wanted[i];
                       if (refused) work->reasons[lines[i].number] = static_cast<char>(ReasonCode::quota_exceeded);
                       if (!refused && shares_.contains(filter.view())) note_shared(filter.view(), in_force);
                       const RetainHandling handling = lines[i].retain_handling;
                       if (refused || handling == RetainHandling::do_not_send ||
                           (handling == RetainHandling::send_if_new && existed))
                         continue;
                       if (existed) work->anew.push_back(filter);
                       work->retained.push_back({filter, {}, options.qos, options.subscription_identifier, as_of});
                     }
                     subscribed(*work);
                   });
  }
  for (auto& part : requests.parts()) {
    ++work->missing;
    sign(part.request);
    const auto filters = part.request.filters;
    std::size_t bytes = 0;
    for (const auto& [filter, options] : filters) bytes += filter.size() + kChangedLineBytes;
    bytes = unless_few(bytes);
    changing_bytes_ += bytes;
    ask(
        this, subscriber.router(part.receiver), std::move(part.request),
        [this, work, filters, bytes, lines = std::move(part.lines)](const Subscribed& reply) {
          changing_bytes_ -= bytes;
          for (const std::size_t i : reply.refused) {
            work->reasons[lines[i].number] = static_cast<char>(ReasonCode::quota_exceeded);
            // Another request for it may be on its way, and be granted. A filter too many here does no harm.
            if (subscribing_ != 1 || work->missing != 1) continue;
            state_.filters.erase(filters[i].first.view());
            shares_.erase(filters[i].first.view());
          }
          for (std::size_t i = 0; i < lines.size(); ++i) {
            if (std::ranges::binary_search(reply.refused, i)) continue;
            const auto& [filter, options] = filters[i];
            const RetainHandling handling = lines[i].retain_handling;
            if (handling == RetainHandling::do_not_send ||
                (handling == RetainHandling::send_if_new && reply.existed[i]))
              continue;
            if (reply.existed[i]) work->anew.push_back(filter);
            work->retained.push_back({filter, {}, options.qos, options.subscription_identifier, reply.as_of});
          }
          subscribed(*work);
          put_back_pressure();
        },
        [this](caf::error) { end(ReasonCode::unspecified_error, "the router is gone"); });
  }
  if (all) subscribed(*work);
}

std::optional<ReasonCode> Session::subscribe_to_replay(const std::shared_ptr<Subscribing>& work,
                                                       const SubscriptionRequest& line) {
  const auto name = line.fault == TopicFault::none ? split_replay(line.filter) : std::nullopt;
  if (!name) return std::nullopt;
  const TopicRef topic = access_.find_replayed_topic(name->topic);
  // Earlier releases took any such filter for an ordinary one.
  if (!topic && !work->stream_offset) return std::nullopt;
  if (!access_.allow_replay(name->topic, name->filter)) return ReasonCode::not_authorized;
  const auto start = parse_replay_start(work->stream_offset.value_or("latest"));
  if (!topic || !start) return ReasonCode::topic_filter_invalid;
  if (!replays_) {
    const auto send = [this] {
      send_replayed();
      flush();
      put_back_pressure();
    };
    const auto fail = [this](std::string_view reason) {
      if (phase_ == Phase::connected) end(ReasonCode::administrative_action, reason);
    };
    replays_ = std::make_unique<Replays>(*this, access_, Replays::Callbacks{send, fail});
  }
  if (!replays_->has_room_for(line.filter) || topic->partitions.size() > Replay::kMaxPartitions)
    return ReasonCode::quota_exceeded;
  // The packet identifiers of a persistent session are positions in its queue, which a replay does not pass.
  const QoS qos = lasting_ ? QoS::at_most_once : std::min({line.options.maximum_qos, max_qos(), QoS::at_least_once});
  ++work->missing;
  replays_->add(
      {line.filter, topic, name->filter, *start, static_cast<std::uint8_t>(qos), work->subscription_identifier},
      [this, work, number = work->reasons.size()](bool has_started) {
        if (!has_started) work->reasons[number] = static_cast<char>(ReasonCode::unspecified_error);
        subscribed(*work);
      });
  return static_cast<ReasonCode>(qos);
}

void Session::sign(braid::Subscribe& request) {
  request.session = state_.number;
  request.client = client_number(access_.whole_id());
  request.tenant = tenant_number_of_client(access_.whole_id());
  request.subscriber = SubscriberActor(SessionActor(this));
}

/// Of a session that outlives its connection the registry of clients has the subscriptions.
void Session::change_lasting(const StoredSubscriptions& registry, ChangeSubscriptions request,
                             std::function<void(const SubscriptionsChanged& reply)> changed) {
  request.client_id = access_.whole_id();
  request.session = state_.number;
  std::size_t bytes = 0;
  for (const auto& line : request.lines) bytes += line.filter.size() + kChangedLineBytes;
  changing_bytes_ += bytes;
  ask(
      this, registry, std::move(request),
      [this, bytes, changed = std::move(changed)](const SubscriptionsChanged& reply) {
        changing_bytes_ -= bytes;
        if (!reply.stored) return end(ReasonCode::unspecified_error, "the subscriptions cannot be stored");
        changed(reply);
        put_back_pressure();
      },
      [this](caf::error) { end(ReasonCode::unspecified_error, "the registry of clients is gone"); });
}

void Session::subscribed(Subscribing& work) {
  if (--work.missing != 0 || phase_ != Phase::connected) return;
  forget_retained(work.anew);
  const bool is_looked_up_first =
      state_.retained.empty() && !work.retained.empty() && work.retained.front().as_of == UINT64_MAX;
  for (auto& cursor : work.retained) state_.retained.push_back(std::move(cursor));
  if (!is_looked_up_first || subscribing_ != 1 || work.packet_id == PacketId(0)) return send_suback(work);
  // The look-up has no mark. If the SUBACK went first, a publish that follows it could be found too, and come twice.
  const auto waiting = std::make_shared<std::optional<Subscribing>>(std::move(work));
  const auto answer = [this, waiting] {
    if (auto due = std::exchange(*waiting, std::nullopt); due && phase_ == Phase::connected) send_suback(*due);
  };
  if (!advance_retained(answer)) return answer();
  loop().after(kAwaitRetainedMs, guard(answer));
}

void Session::send_suback(Subscribing& work) {
  --subscribing_;

  if (packet_bytes(3 + work.reasons.size()) > client_max_packet_bytes_)
    return end(ReasonCode::packet_too_large, "the Maximum Packet Size is too small for the SUBACK [MQTT-3.1.2-24]");
  Suback suback;
  suback.packet_id = work.packet_id;
  suback.reasons.encoded = work.reasons;
  if (work.packet_id != PacketId(0)) {
    encode(out(), level_, suback);
  } else {
    services_.metrics.mqtt_auto_subscribed +=
        static_cast<std::uint64_t>(std::ranges::count_if(work.reasons, is_granted));
    flush();  // the CONNACK
  }
  for (std::size_t i = 0; i < work.said.size(); ++i)
    if (is_granted(work.reasons[i]))
      access_.announce_subscription(work.said[i], static_cast<std::uint8_t>(work.reasons[i]));
  tell_changed("session/subscribed", work);
  if (work.has_shared && lasting_) tell_standing();
  if (lasting_ && !lasting_->consuming) consume();
  advance_retained();
  if (replays_) send_replayed();
  if (in_read_) return;
  flush();
  put_back_pressure();
}

void Session::note_for_event(Subscribing& work, std::string_view filter) const {
  if ((services_.settings.mqtt_protocol.session_events || services_.hooks) && work.said.size() == work.reasons.size() &&
      work.said.size() < kMostFiltersInEvent)
    work.said.emplace_back(filter);
}

void Session::tell_changed(std::string_view event, const Subscribing& work) {
  Json::Array filters;
  for (std::size_t i = 0; i < work.said.size(); ++i)
    if (is_granted(work.reasons[i])) filters.push_back(work.said[i]);
  if (!filters.empty() && services_.settings.mqtt_protocol.session_events)
    tell_event(event, {{"filters", std::move(filters)}});
}

void Session::forget_retained(const std::vector<Bytes>& filters) {
  if (filters.empty() || state_.retained.empty()) return;
  std::unordered_set<std::string_view> unwanted;
  for (const auto& filter : filters) unwanted.insert(filter.view());
  // The cursor in front may be waiting for its next lot: it is taken out when that comes.
  if (auto& front = state_.retained.front(); asking_retained_ && unwanted.contains(front.filter.view()))
    front.filter = Bytes();
  // One pass for all of them: there may be a hundred thousand cursors.
  state_.retained.erase_if([&](const RetainedCursor& cursor) { return unwanted.contains(cursor.filter.view()); });
}

void Session::handle(const Unsubscribe& unsubscribe) {
  ++unsubscribing_;
  this->unsubscribe(std::make_shared<Subscribing>(Subscribing{unsubscribe.packet_id}), {},
                    unsubscribe.requests.encoded());
}

void Session::unsubscribe(const std::shared_ptr<Subscribing>& work, const Bytes& kept, std::string_view lines) {
  SubscriptionRequests<braid::Unsubscribe> requests(services_.loops + 1);
  SubscriptionRequests<ChangeSubscriptions> changes(1);
  std::vector<Bytes> forgotten;
  const auto take = [&](const UnsubscriptionRequest& request) {
    note_for_event(*work, request.filter);
    std::string room;
    const auto meant = request.fault == TopicFault::none ? meant_filter(request.filter, room) : std::nullopt;
    work->reasons.push_back(static_cast<char>(meant ? ReasonCode::success : ReasonCode::topic_filter_invalid));
    if (!meant || (replays_ && replays_->remove(request.filter))) return;
    const Bytes filter = access_.whole_filter(*meant);
    shares_.erase(filter.view());
    resting_shares_.erase(filter.view());
    if (lasting_) {
      changes.add(work->reasons.size() - 1, 0).lines.push_back({filter});
      return forgotten.push_back(filter);
    }
    requests.add(work->reasons.size() - 1, router_of(filter.view())).filters.push_back(filter);
    if (state_.filters.erase(filter.view())) forgotten.push_back(filter);
  };
  const bool all = take_lines<UnsubscriptionRequest>(
      kept, lines, take, [this, work](const Bytes& rest) { this->unsubscribe(work, rest, rest.view()); });
  forget_retained(forgotten);
  if (usage_)
    usage_->set(state_.filters.size(),
                2 * state_.filters.memory_bytes() + state_.filters.size() * indexed_filter_bytes);
  for (auto& part : changes.parts()) {
    ++work->missing;
    part.request.removes = true;
    change_lasting(access_.unsubscribe(), std::move(part.request),
                   [this, work, lines = std::move(part.lines)](const SubscriptionsChanged& reply) {
                     for (std::size_t i = 0; i < lines.size(); ++i)
                       if (!reply.lines[i].existed)
                         work->reasons[lines[i]] = static_cast<char>(ReasonCode::no_subscription_existed);
                     unsubscribed(*work);
                   });
  }
  for (auto& part : requests.parts()) {
    ++work->missing;
    part.request.session = state_.number;
    std::size_t bytes = 0;
    for (const Bytes& filter : part.request.filters) bytes += filter.size() + kChangedLineBytes;
    bytes = unless_few(bytes);
    changing_bytes_ += bytes;
    ask(
        this, access_.router(part.receiver), std::move(part.request),
        [this, work, bytes, lines = std::move(part.lines)](const Unsubscribed& reply) {
          changing_bytes_ -= bytes;
          for (std::size_t i = 0; i < lines.size(); ++i)
            if (!reply.existed[i]) work->reasons[lines[i]] = static_cast<char>(ReasonCode::no_subscription_existed);
          unsubscribed(*work);
          put_back_pressure();
        },
        [this](caf::error) { end(ReasonCode::unspecified_error, "the router is gone"); });
  }
  if (all) unsubscribed(*work);
}

void Session::unsubscribed(Subscribing& work) {
  if (--work.missing != 0 || phase_ != Phase::connected) return;
  --unsubscribing_;
  if (packet_bytes(3 + work.reasons.size()) > client_max_packet_bytes_)
    return end(ReasonCode::packet_too_large, "the Maximum Packet Size is too small for the UNSUBACK");
  Unsuback unsuback;
  unsuback.packet_id = work.packet_id;
  unsuback.reasons.encoded = work.reasons;
  encode(out(), level_, unsuback);
  for (std::size_t i = 0; i < work.said.size(); ++i)
    if (static_cast<ReasonCode>(work.reasons[i]) == ReasonCode::success) access_.announce_unsubscription(work.said[i]);
  tell_changed("session/unsubscribed", work);
  if (in_read_) return;
  flush();
  put_back_pressure();
}

}  // namespace braid::mqtt
