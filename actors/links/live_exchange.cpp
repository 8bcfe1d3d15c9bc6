// Braid, Apache-2.0.
#include "actors/links/live_exchange.hpp"

#include <fmt/format.h>

#include <algorithm>

#include "actors/access/extension_calls.hpp"
#include "actors/access/hooked_forms.hpp"
#include "actors/federation/requests.hpp"
#include "actors/links/batches.hpp"
#include "actors/links/record_sender.hpp"
#include "actors/links/subscribed_filters.hpp"
#include "actors/routing/broker_names.hpp"
#include "actors/routing/mapping.hpp"
#include "codecs/link/filters.hpp"
#include "model/crc32c.hpp"
#include "model/murmur2.hpp"
#include "model/reserved_topics.hpp"

namespace braid::links {
namespace {

/// Live messages have no hidden headers, so their mark of origin is a user property.
constexpr std::string_view kViaProperty = "braid-via";
/// A message is dropped when this much waits for the line, or when the rate limit would delay it this long.
constexpr std::size_t kMaxWaitingLiveBytes = 1 << 20;
constexpr std::int64_t kMaxLiveDelayMs = 2000;
/// The search for subscribers is repeated less often when it finds many, or has to ask other nodes.
constexpr std::int64_t kPauseForFilterMs = 5, kPauseInClusterMs = 1000;
constexpr std::size_t kBytesOfSubscription = 1024;

/// It includes the MQTT topic, so that an answer which copies the properties of its request is not taken for a loop.
std::string live_token(std::string_view cluster_id, std::string_view name) {
  const std::string both = fmt::format("{} {}", cluster_id, name);
  return fmt::format("{:08x}{:08x}", murmur2(both), crc32c(both));
}

/// Returns the properties with which the receiver publishes a message, or nothing if the frame's are malformed.
std::optional<Bytes> with_origin(const Live& frame, const Terms& terms) {
  using namespace mqtt;
  Properties given;
  if (parse_properties(frame.properties.view(), place(PacketType::publish), Sender::client, UINT16_MAX, given) ||
      !only_application_properties(given))
    return std::nullopt;
  PropertyWriter out;
  std::string_view earlier_site;
  for (const Property& each : given.all()) {
    if (each.id == PropertyId::payload_format_indicator)
      out.number(each.id, each.number);
    else if (each.id != PropertyId::user_property)
      out.text(each.id, each.text);
    else if (each.name == kSiteHeader && !terms.site.empty())
      earlier_site = each.text;
    else
      out.user(each.name, each.text);
  }
  if (!terms.site.empty()) out.user(kSiteHeader, site_path(terms.site, earlier_site));
  out.user(kViaProperty, live_token(terms.peer_cluster_id, frame.name));
  if (frame.expiry_s >= 0)
    out.number(PropertyId::message_expiry_interval,
               static_cast<std::uint32_t>(std::min<std::int64_t>(frame.expiry_s, UINT32_MAX)));
  return out.finish();
}

}  // namespace

LiveExchange::LiveExchange(Connection& connection)
    : connection_(connection),
      access_(connection.caller().deputy(), connection.services),
      client_(connection.caller()),
      incarnation_(connection.services.cluster_interest.own_incarnation()),
      memory_(connection.services.budget),
      kept_(connection.services.budget) {
  access_.connect("$link/" + connection.terms().name);
  const auto enter = connection.guard([this](const Gate::Work& work) {
    work();
    flush();
  });
  in_gate_ = std::make_shared<Gate>(connection.services, Gate::Way::in, enter);
  out_gate_ = std::make_shared<Gate>(connection.services, Gate::Way::out, enter);
}

LiveExchange::~LiveExchange() {
  ForgetSession request{connection_.id(), {}};
  for (const std::string& each : subscribed_) request.filters.push_back(access_.whole_filter(each));
  if (!request.filters.empty()) connection_.send(router(), std::move(request));
}

const RouterActor& LiveExchange::router() const {
  return connection_.services.routers[connection_.loop().index().value];
}

bool LiveExchange::has_enough() const {
  return open_changes_ != 0 || in_gate_->bytes() > kMaxWaitingLiveBytes || memory_.should_wait() ||
         memory_.bytes() > connection_.services.settings.limits.max_inflight_bytes;
}

bool LiveExchange::is_within_patterns(std::string_view filter) const {
  return std::ranges::any_of(connection_.terms().live,
                             [&](const std::string& pattern) { return intersect_filters(filter, pattern) == filter; });
}

// -- interest ---------------------------------------------------------------------------------------------------------

void LiveExchange::tick() {
  // The other nodes forget the subscriptions of a fenced node.
  const std::uint64_t before = std::exchange(incarnation_, connection_.services.cluster_interest.own_incarnation());
  if (before != 0 && before != incarnation_) return connection_.end("the node has lost contact with its cluster");
  if (!is_asking_ && connection_.loop().now_ms() >= ask_at_ms_) ask_for_subscribers();
}

void LiveExchange::ask_for_subscribers() {
  Services& services = connection_.services;
  const auto responder = federation::find_service(services)->find_responder(0, std::nullopt);
  if (!responder) return;
  is_asking_ = true;
  const FilterQuery query{connection_.terms().live, std::string(access_.tenant()), connection_.terms().peer_cluster_id};
  const std::string path = kFiltersPath + to_json(query.to_json());
  const std::function<void(const ext::Response&)> take_own = connection_.guard([this, path](const ext::Response& own) {
    ask_extension_on_other_nodes(connection_, connection_.services,
                                 {std::string(kFederationService), federation::kInternalMethod, path},
                                 [this, own](std::vector<ext::Response> answers) {
                                   answers.push_back(own);
                                   announce(answers);
                                 });
  });
  responder->loop->post([answer = responder->answer, path, &home = connection_.loop(), take_own] {
    answer({federation::kInternalMethod, path, {}, {}, {}},
           [&home, take_own](const ext::Response& own) { home.post([take_own, own] { take_own(own); }); });
  });
}

void LiveExchange::announce(const std::vector<ext::Response>& answers) {
  std::set<std::string> wanted;
  bool are_too_many = false;
  for (const ext::Response& each : answers) {
    const Json found = parse_json(each.body).value_or({});
    are_too_many |= found.find("too_many") != nullptr;
    for (const Json& filter : found.items("filters"))
      if (const auto* text = filter.get<std::string>()) wanted.insert(*text);
  }
  are_too_many |= wanted.size() > kMaxWantedFilters;
  const auto cost = static_cast<std::int64_t>(are_too_many ? kMaxWantedFilters : wanted.size());
  ask_at_ms_ = connection_.loop().now_ms() + cost * kPauseForFilterMs + (answers.size() > 1 ? kPauseInClusterMs : 0);
  is_asking_ = false;
  if (are_too_many) wanted = {connection_.terms().live.begin(), connection_.terms().live.end()};
  // A site does not learn the filters under which it may not publish.
  if (!access_.is_unlimited())
    std::erase_if(wanted, [this](const std::string& filter) {
      return !access_.rights().decide(Verb::write, {Kind::mqtt, filter}) &&
             !access_.rights().decide_some(Verb::write, filter);
    });

  Interest change;
  std::ranges::set_difference(wanted, announced_, std::back_inserter(change.added));
  std::ranges::set_difference(announced_, wanted, std::back_inserter(change.removed));
  announced_ = std::move(wanted);
  if (!change.added.empty() || !change.removed.empty()) connection_.send_frame(change);
}

void LiveExchange::take(const Interest& frame) {
  Unsubscribe leave{connection_.id(), {}};
  for (const std::string& filter : frame.removed)
    if (subscribed_.erase(filter) != 0) leave.filters.push_back(access_.whole_filter(filter));
  Subscribe join{.session = connection_.id(),
                 .client = link_client_number(connection_.terms().peer_cluster_id),
                 .subscriber = &connection_,
                 .filters = {},
                 .tenant = tenant_number_of_client(access_.whole_id())};
  std::string error;
  for (const std::string& filter : frame.added) {
    if (filter.size() > kMaxFilterBytes || !mqtt::valid_topic_filter(filter) || !is_within_patterns(filter))
      error = "protocol error: a filter is not within the link's live patterns";
    else if (subscribed_.size() == kMaxWantedFilters)
      error = "protocol error: the other side wants too many filters";
    // The rights are checked for each message, so that a change of the ACLs applies at once.
    else if (subscribed_.insert(filter).second)
      join.filters.push_back({access_.whole_filter(filter), {.qos = 1}});
  }
  const auto changed = [this] {
    --open_changes_;
    connection_.reconsider_flow();
  };
  const auto failed = [changed](const caf::error&) { changed(); };
  // The new filters come first, so that no message falls between a filter and the one that replaces it.
  std::erase_if(leave.filters, [&](const Bytes& whole) {
    return std::ranges::any_of(join.filters, [&](const auto& each) { return each.first == whole; });
  });
  open_changes_ += 2;
  ask(
      &connection_, router(), std::move(join), [changed](const Subscribed&) { changed(); }, failed);
  ask(
      &connection_, router(), std::move(leave), [changed](const Unsubscribed&) { changed(); }, failed);
  kept_.set(&connection_, subscribed_.size() * kBytesOfSubscription,
            [this] { connection_.end("the memory budget is exceeded, and this link uses a large share"); });
  if (!error.empty()) connection_.end(error);
}

// -- sending ----------------------------------------------------------------------------------------------------------

void LiveExchange::deliver(const Deliver& message) {
  Services& services = connection_.services;
  for (const Delivery& delivery : message.deliveries) {
    const Publication& publication = *delivery.publication;
    std::string_view name = publication.topic.view();
    if (!publication.stored_in.is_zero() || services.routes.topic_for(name, services.directory) ||
        !access_.receive(name))
      continue;
    const std::string token = live_token(connection_.terms().peer_cluster_id, name);
    if (publication.properties.view().find(token) != std::string_view::npos) continue;
    HookedMessage shown(client_, hooked_mqtt(delivery, name));
    if (!services.delivery_hooks) {
      send(delivery, shown);
    } else if (out_gate_->bytes() > kMaxWaitingLiveBytes) {
      ++connection_.traffic().live_dropped;
    } else {
      out_gate_->pass(shown, [this, delivery](const HookedMessage& judged) {
        if (judged.fate() == Fate::passed) send(delivery, judged);
      });
    }
  }
}

void LiveExchange::send(const Delivery& delivery, const HookedMessage& message) {
  const auto publication = revised(delivery.publication, message);
  const std::optional<std::uint32_t> expiry_s = mqtt::remaining_expiry_s(*publication, connection_.loop().wall_clock());
  if (expiry_s == 0u) return;
  SendWindow& window = connection_.record_sender().window();
  const std::int64_t now_ms = connection_.loop().now_ms();
  // Every receiver accepts a frame of this size.
  const bool is_too_large = publication->payload.size() + publication->properties.size() > kMaxPlainBytes;
  if (is_too_large || connection_.unsent_bytes() > window.in_flight_bytes() + kMaxWaitingLiveBytes ||
      window.delay_ms(now_ms) > kMaxLiveDelayMs || connection_.topics().is_over_quota(Direction::consume))
    return void(++connection_.traffic().live_dropped);
  const std::size_t bytes = connection_.send_frame(Live{std::string(message.topic()), delivery.qos != 0,
                                                        expiry_s ? std::int64_t{*expiry_s} : -1,
                                                        publication->properties, publication->payload});
  window.charge(bytes, now_ms);
  connection_.topics().charge(&connection_, Direction::consume, bytes, [] {});
}

// -- receiving --------------------------------------------------------------------------------------------------------

void LiveExchange::take(const Live& frame) {
  const auto properties = with_origin(frame, connection_.terms());
  const auto matches = [&](const std::string& pattern) { return mqtt::matches(pattern, frame.name); };
  if (!properties || mqtt::check_topic_name(frame.name, UINT16_MAX) != mqtt::TopicFault::none ||
      std::ranges::none_of(connection_.terms().live, matches))
    return connection_.end("protocol error: a live message is malformed, or is not within the link's patterns");
  if (std::string_view whole = frame.name; !access_.allow_publish(whole)) return;
  auto parts = hooked_mqtt(frame.name, frame.payload.view(), properties->view(), frame.is_at_least_once ? 1 : 0, false);
  parts.feedback = Feedback::none;
  HookedMessage message(client_, parts);
  if (!connection_.services.store_hooks) return publish(message);
  in_gate_->pass(message, [this](const HookedMessage& judged) {
    // Nobody waits for the answer that a hook may hold.
    if (const auto held = in_gate_->take_holds()) held->then([](const ext::Status&) {});
    if (judged.fate() == Fate::passed) publish(judged);
  });
}

void LiveExchange::publish(const HookedMessage& message) {
  using namespace mqtt;
  Services& services = connection_.services;
  const Bytes changed = message.has_other_headers() ? message.mqtt_properties() : Bytes();
  const std::string_view block = message.has_other_headers() ? changed.view() : message.parts().headers.encoded;
  Publish packet;
  packet.payload = message.value();
  packet.qos = message.qos() != 0 ? QoS::at_least_once : QoS::at_most_once;
  if (!is_routable_name(message.topic(), services.settings.mqtt_protocol) || services.disk_space->low() ||
      parse_properties(block, place(PacketType::publish), Sender::client, UINT16_MAX, packet.properties))
    return void(++connection_.traffic().live_dropped);
  access_.publish(message.topic(), packet, acknowledger_, Acknowledger::none, connection_.loop().wall_clock(), {});
}

void LiveExchange::flush() {
  if (access_.publisher())
    access_.publisher()->flush(&connection_, [this](const auto&, mqtt::ReasonCode) { count_memory(); });
  count_memory();
}

void LiveExchange::note_stored(const MessagesStored& message) {
  access_.publisher()->stored(message, [](const auto&, mqtt::ReasonCode) {});
  count_memory();
}

void LiveExchange::count_memory() {
  memory_.set(access_.publisher() ? access_.publisher()->in_flight_bytes() : 0);
  connection_.reconsider_flow();
}

}  // namespace braid::links
