// Braid, Apache-2.0.
#include "actors/mqtt_bridge/bridge.hpp"

#include <cassert>

#include "actors/mqtt_bridge/catch_up.hpp"
#include "actors/mqtt_bridge/side.hpp"
#include "actors/routing/broker_names.hpp"
#include "actors/routing/mapping.hpp"
#include "actors/sessions/only_subscribes.hpp"
#include "actors/sessions/session_calls.hpp"
#include "cluster/member_link.hpp"
#include "config/config_list.hpp"
#include "runtime/log.hpp"
#include "runtime/pinned.hpp"

namespace braid::mqtt {
namespace {

constexpr std::uint16_t kLocalKeepAliveS = 600, kRemoteWindow = 256;
constexpr int kMostPutOffS = 60;
constexpr ProtocolLevel kLevels[] = {ProtocolLevel::v5, ProtocolLevel::v3_1_1,
                                     ProtocolLevel::v3_1};  // by BridgeVersion

/// Of a session that never expires.
PropertyWriter lasting_properties(std::uint16_t receive_maximum) {
  PropertyWriter properties;
  properties.number(PropertyId::session_expiry_interval, UINT32_MAX);
  properties.number(PropertyId::receive_maximum, receive_maximum);
  return properties;
}

/// A broker says 0x97 of a quota that passes, and of a message that it will never take. It is the message's fault only
/// if, try after try, one behind it is taken.
class QuotaRefusals {
 public:
  bool is_any_open() const { return open_ != 0; }
  /// True: it is given up.
  bool note_refused() {
    if (tries_ < kTries) return ++open_, false;
    if (--overtaken_ == 0) tries_ = 0;
    return true;
  }
  void note_taken() {
    tries_ = open_ == 0 ? 0 : tries_ + 1;
    overtaken_ = open_;
  }
  void note_hung_up() { open_ = 0; }

 private:
  static constexpr int kTries = 8;  ///< half a minute, with the pauses between them
  int open_ = 0;                    ///< refused in this connection, and not acknowledged to their source
  int tries_ = 0, overtaken_ = 0;   ///< in a row; and how many were overtaken in the last of them
};

class Bridge : public Pinned<BridgeActor::base> {
 public:
  Bridge(caf::actor_config& config, Loop& loop, SessionServices& services, const BridgeSetting& settings,
         federation::Dialer& dialer, BridgeWays ways, std::shared_ptr<BridgeState> state)
      : Pinned(config, loop),
        services_(services),
        settings_(settings),
        dialer_(dialer),
        ways_(std::move(ways)),
        state_(std::move(state)),
        addresses_(split_config_list(settings.address)),
        state_topic_("$SYS/broker/connection/" + settings.name + "/state"),
        out_(settings.name, services.settings.mqtt_protocol.bridge_topics, BridgeDirection::out),
        in_(settings.name, services.settings.mqtt_protocol.bridge_topics, BridgeDirection::in),
        catch_up_(*this, services, settings.name, out_, ways_.store, [this] { send_logged_soon(); }) {}

  const char* name() const override { return "mqtt-bridge"; }
  void on_exit() override {
    leave_phase();
    hang_up();
    Pinned::on_exit();
  }

 protected:
  behavior_type make_behavior() override {
    begin();
    return {[this](const DrainSession&) { quit(); }};
  }

 private:
  enum class Phase : std::uint8_t {
    resting,
    subscribing,  ///< here only, so that messages are kept though the other broker was never reached
    connecting,
    carrying,
  };
  using Side = std::unique_ptr<BridgeSide>;

  // -- connecting -----------------------------------------------------------------------------------------------------

  void begin() {
    hang_up();
    if (!state_->has_subscribed) {
      phase_ = Phase::subscribing;
      return compare_filters();
    }
    if (!std::exchange(has_started_catch_up_, true)) return catch_up_.start([this] { begin(); });
    phase_ = Phase::connecting;
    using Opened = Result<std::unique_ptr<Stream>, std::string>;
    const Network::Connected opened =
        guard([this](Opened stream) { stream ? connect_remote(std::move(*stream)) : fail(stream.error()); });
    const HostPort to = parse_host_port(address()).value();
    dialer_.connect(to, guard([this, to, opened](Opened tcp) {
                      tcp ? dialer_.encrypt(std::move(*tcp), to.host, ways_.tls, opened) : fail(tcp.error());
                    }));
  }

  void compare_filters() {
    const std::string client_id = local_client_id();
    calls::call(this, services_, {client_shard(services_, client_id)}, DescribeSessions{{client_id}, SIZE_MAX}, {},
                [this](const Result<SessionsDescribed, Errc>& described) {
                  if (!described) return fail("its stored session cannot be read");
                  std::set<std::string> filters;
                  for (const SessionFacts& session : described->sessions)
                    for (const auto& [filter, qos] : session.filters) filters.insert(filter);
                  changes_.emplace(out_, in_, std::move(filters));
                  if (!changes_->gone_here.empty() && do_nodes_differ())
                    return fail("this node lacks one of its filters, and the nodes differ in mqtt.bridge_topics");
                  connect_local(1);
                });
  }

  /// A filter is removed, with its waiting messages, only when no node has it any more.
  bool do_nodes_differ() const {
    const auto status = services_.member ? services_.member->status() : nullptr;
    return status && status->differing_settings.contains("mqtt.bridge_topics");
  }

  std::string local_client_id() const { return std::string(kBridgeClientPrefix) + settings_.name; }
  const std::string& address() const { return addresses_.at(state_->redial.address()); }

  void connect_remote(std::unique_ptr<Stream> stream) {
    const std::string client_id = settings_.client_id.empty() ? "braid." + settings_.name : settings_.client_id;
    const PropertyWriter properties = lasting_properties(kRemoteWindow);
    Connect connect;
    connect.level = kLevels[static_cast<std::size_t>(settings_.version)];
    connect.bridge = settings_.try_private && connect.level != ProtocolLevel::v5;
    connect.clean_start = false;
    connect.keep_alive_s = settings_.keep_alive_s;
    connect.client_id = client_id;
    if (!settings_.user.empty()) connect.user_name = settings_.user;
    if (!settings_.password.empty()) connect.password = settings_.password;
    connect.properties.block = properties.view();
    stream->limit_backlog(services_.budget, services_.settings.limits.send_timeout_ms);
    open(remote_, std::move(stream), connect);
  }

  /// It is sent no more at a time than the other broker takes, so its acknowledgements never wait behind a message.
  void connect_local(std::uint16_t window) {
    assert((phase_ == Phase::subscribing || remote_) && "only the first connection here comes without the other");
    auto stream = ways_.open_local();
    if (!stream) return fail(stream.error());
    const std::string client_id = local_client_id();
    const PropertyWriter properties = lasting_properties(window);
    Connect connect;
    connect.clean_start = false;
    connect.keep_alive_s = kLocalKeepAliveS;
    connect.client_id = client_id;
    if (phase_ == Phase::subscribing) connect.user_name = kOnlySubscribes;
    connect.will = Will{state_topic_, "0", QoS::at_least_once, true, {}};
    connect.properties.block = properties.view();
    open(local_, std::move(*stream), connect);
  }

  void open(Side& side, std::unique_ptr<Stream> stream, const Connect& connect) {
    const auto take = [this, &side](const Packet& packet) {
      bool is_taken = false;
      enter([&] { is_taken = phase_ != Phase::resting && handle(side, packet); });
      return is_taken;
    };
    const auto has_room = [this, &side] {
      if (const Side& other = opposite(side)) other->read_on();
      enter([this] { send_logged_soon(); });
    };
    side = std::make_unique<BridgeSide>(
        std::move(stream), connect,
        BridgeSide::Callbacks{take, has_room, guard([this](std::string why) { fail(why); })});
    if (!tick_.running()) tick();
  }

  Side& opposite(const Side& side) { return &side == &local_ ? remote_ : local_; }

  void accepted(Side& side, bool has_session) {
    const BridgedNames& names = &side == &local_ ? out_ : in_;
    if (&side == &remote_) catch_up_.note_connected(true);
    if (&side == &remote_) connect_local(remote_->window());
    if (&side == &local_ && remote_) remote_->read_on();
    if (&side == &remote_) plan_subscribing(has_session);
    const bool subscribes_now = !names.lines().empty() && !(&side == &remote_ && put_off_);
    if (subscribes_now) side->subscribe(names);
    // Behind that, so that nothing falls between a filter and the one that replaces it.
    if (phase_ == Phase::subscribing) {
      for (const std::string& note : changes_->new_notes) side->subscribe_to_note(note);
      for (const std::string& filter : changes_->gone_here) side->unsubscribe(filter);
    } else if (&side == &remote_ && tidied_.insert(address()).second) {
      for (const std::string& filter : changes_->gone_there) side->unsubscribe(filter);
    }
    if (!subscribes_now) subscribed();
  }

  /// Before MQTT 5 each SUBSCRIBE brings all retained messages. They would replace newer ones that still wait here.
  void plan_subscribing(bool has_session) {
    const bool have_changed = !changes_->new_notes.empty() || !changes_->gone_there.empty();
    if (!has_session || (have_changed && !tidied_.contains(address()))) lack_filters_.insert(address());
    const bool is_5 = kLevels[static_cast<std::size_t>(settings_.version)] == ProtocolLevel::v5;
    if (!is_5 && !out_.lines().empty() && !in_.lines().empty() && !lack_filters_.contains(address()))
      put_off_ = PutOff{};
  }

  /// Each second. The backlog has gone when a whole one has not filled the window.
  void subscribe_behind_backlog() {
    const bool is_quiet = std::exchange(put_off_->sent, 0) < remote_->window() && remote_->has_room(QoS::at_least_once);
    if (++put_off_->ticks < (is_quiet ? 2 : kMostPutOffS)) return;
    put_off_.reset();
    remote_->subscribe(in_);
  }

  void subscribed() {
    ++answers_;
    if (phase_ == Phase::subscribing) {
      state_->has_subscribed = answers_ == 1 + changes_->new_notes.size() + changes_->gone_here.size();
      if (state_->has_subscribed) rest(0);
      return;
    }
    if (answers_ != 2) return;
    phase_ = Phase::carrying;
    state_->is_connected = true;
    note_contact();
    ++services_.metrics.bridges_connected;
    log::info("mqtt", {{"bridge", settings_.name}}, "connected to {}", address());
    Publish state;
    state.payload = "1";
    state.retain = true;
    local_->publish(state_topic_, state, PacketId(0));
    send_logged_soon();
  }

  void tick() {
    tick_ = after(1000, [this] {
      tick();
      if ((local_ && !local_->keep_alive(remote_.get())) || (remote_ && !remote_->keep_alive(local_.get())))
        fail("no answer in time");
      if (refused_here_.is_any_open() || refused_there_.is_any_open()) fail("a message exceeds a quota");
      if (phase_ == Phase::carrying) note_contact();
      if (put_off_ && phase_ == Phase::carrying) subscribe_behind_backlog();
    });
  }

  void note_contact() {
    state_->redial.note_contact(loop().now_ms());
    state_->last_contact_ms = loop().wall_clock().value;
  }

  void fail(const std::string& why) {
    if (phase_ == Phase::resting) return;
    ++services_.metrics.bridge_failures;
    if (state_->redial.note_failure(why, loop().now_ms(), loop().random()))
      BRAID_LOG_LIMITED(warning, "mqtt", {{"bridge", settings_.name}, {"peer", address()}}, "not connected: {}", why);
    // Another address may be another broker, which does not have the session.
    if (phase_ == Phase::connecting) state_->redial.addresses().turn();
    rest(state_->redial.wait_ms(loop().now_ms()));
  }

  void leave_phase() {
    if (std::exchange(phase_, Phase::resting) == Phase::carrying) --services_.metrics.bridges_connected;
    state_->is_connected = false;
  }

  /// The sides go behind the callback that this is in.
  void rest(std::int64_t for_ms) {
    leave_phase();
    tick_ = after(0, [this, for_ms] {
      hang_up();
      tick_ = after(for_ms, [this] { begin(); });
    });
  }

  void hang_up() {
    local_.reset();
    remote_.reset();
    answers_ = 0;
    put_off_.reset();
    catch_up_.note_connected(false);
    refused_here_.note_hung_up();
    refused_there_.note_hung_up();
  }

  // -- carrying -------------------------------------------------------------------------------------------------------

  /// False: not now.
  bool handle(Side& side, const Packet& packet) {
    if (const auto* publish = std::get_if<Publish>(&packet))
      return phase_ == Phase::subscribing || pass_on(side, *publish);
    if (const auto* puback = std::get_if<Puback>(&packet)) acknowledged(side, *puback);
    const auto* suback = std::get_if<Suback>(&packet);
    if (suback && BridgeSide::is_about_names(*suback))
      check_subscriptions(*side, *suback);
    else if (phase_ == Phase::subscribing && (suback || std::holds_alternative<Unsuback>(packet)))
      subscribed();
    if (const auto* connack = std::get_if<Connack>(&packet))
      side->is_accepted() ? accepted(side, connack->session_present)
                          : fail("refused: " + std::string(to_string(connack->reason)));
    if (const auto* disconnect = std::get_if<Disconnect>(&packet)) fail(std::string(to_string(disconnect->reason)));
    return true;
  }

  void check_subscriptions(BridgeSide& side, const Suback& suback) {
    const auto& lines = side.ungranted();
    for (std::size_t i = 0; i < std::min(lines.size(), suback.reasons.size()); ++i)
      if (is_failure(suback.reasons[i]))
        BRAID_LOG_LIMITED(warning, "mqtt", {{"bridge", settings_.name}, {"topic", lines[i].filter}},
                          "the subscription is refused: {}", to_string(suback.reasons[i]));
    if (&side == remote_.get()) lack_filters_.erase(address());
    if (side.note_subscribed(suback)) subscribed();
  }

  bool pass_on(Side& from, const Publish& message) {
    const Side& to = opposite(from);
    if (!to || !to->has_room(message.qos)) return false;
    const bool is_queued = message.qos != QoS::at_most_once;
    const std::size_t bytes = message.topic.size() + message.payload.size() + message.properties.block.size();
    if (&from == &local_ && catch_up_.replaces(message.topic, bytes, is_queued)) {
      if (is_queued) acknowledge(*from, message.packet_id);
      send_logged_soon();
      return true;
    }
    if (message.qos == QoS::exactly_once) return fail("a message of QoS 2, which was not subscribed to"), true;
    const bool is_out = &from == &local_;
    const auto name = (is_out ? out_ : in_).name_there(message.topic, most_levels());
    if (name && (is_out || is_taken_here(*name, message)) && to->publish(*name, message, message.packet_id)) {
      ++(is_out ? services_.metrics.bridge_out : services_.metrics.bridge_in);
      if (is_out && put_off_) ++put_off_->sent;
    } else {
      drop(name ? "it is too large" : "mqtt.bridge_topics has no mapping for its MQTT topic");
      to->pass_over(message.packet_id);
    }
    acknowledge_finished(*to, *from);
    return true;
  }

  /// The other broker does not say its limit, and would hang up at a name beyond it.
  std::uint32_t most_levels() const {
    return std::max(default_max_topic_levels, services_.settings.mqtt_protocol.max_topic_levels);
  }

  void send_logged_soon() {
    if (std::exchange(sends_logged_soon_, true)) return;
    loop().post(guard([this] {
      sends_logged_soon_ = false;
      while (phase_ == Phase::carrying && remote_->has_room_for_logged()) {
        const auto message = catch_up_.take_next();
        if (!message) break;
        send_logged(*message);
      }
    }));
  }

  void send_logged(const BridgeLogReader::Message& logged) {
    const Publication& publication = *logged.publication;
    Publish message;
    message.payload = publication.payload.view();
    message.qos = QoS::at_least_once;
    message.retain = logged.is_retained;
    PropertyWriter properties;
    properties.encoded(publication.properties.view());
    const auto expiry_s = remaining_expiry_s(publication, services_.expiry_clock.now());
    if (expiry_s) properties.number(PropertyId::message_expiry_interval, *expiry_s);
    const bool is_sendable = expiry_s != 0u && !parse_properties(properties.view(), place(PacketType::publish),
                                                                 Sender::client, UINT16_MAX, message.properties);
    const auto name = is_sendable ? out_.name_there(publication.topic.view(), most_levels()) : std::nullopt;
    if (remote_->publish_logged(name, message)) {
      ++services_.metrics.bridge_out;
      if (put_off_) ++put_off_->sent;
    } else if (expiry_s != 0u) {
      drop(name ? "it is too large" : "mqtt.bridge_topics has no mapping for its MQTT topic");
    }
    acknowledge_finished(*remote_, *local_);
  }

  /// Else the session here would end the connection, and the message come again for ever.
  bool is_taken_here(std::string_view name, const Publish& message) const {
    const MqttSettings& limits = services_.settings.mqtt_protocol;
    return check_topic_name(name, limits.max_topic_levels) == TopicFault::none &&
           message.properties.user_property_count <= limits.max_user_properties;
  }

  void acknowledged(Side& by, const Puback& puback) {
    // Refusals that need not be about the message: it is not acknowledged, and so comes again.
    if (puback.reason == ReasonCode::unspecified_error) return fail("a message could not be stored");
    QuotaRefusals& refusals = &by == &local_ ? refused_here_ : refused_there_;
    // Until the next tick, to hear what becomes of those behind it.
    if (puback.reason == ReasonCode::quota_exceeded && !refusals.note_refused()) return;
    if (is_failure(puback.reason)) {
      drop(to_string(puback.reason));
    } else {
      refusals.note_taken();
      if (refusals.is_any_open()) return fail("a message exceeds a quota");
    }
    by->note_acknowledged(puback.packet_id);
    if (const Side& source = opposite(by)) acknowledge_finished(*by, *source);
  }

  void acknowledge_finished(BridgeSide& receiver, BridgeSide& source) {
    while (const auto id = receiver.take_finished()) {
      if (*id != PacketId(0)) {
        acknowledge(source, *id);
      } else {
        catch_up_.reader().note_finished();
      }
    }
    source.read_on();
    if (catch_up_.reads_logs()) send_logged_soon();
  }

  void acknowledge(BridgeSide& source, PacketId id) {
    source.acknowledge(id);
    if (&source == local_.get()) catch_up_.note_acknowledged();
  }

  void drop(std::string_view why) {
    ++services_.metrics.bridge_dropped;
    BRAID_LOG_LIMITED(warning, "mqtt", {{"bridge", settings_.name}}, "a message is dropped: {}", why);
  }

  SessionServices& services_;
  const BridgeSetting& settings_;
  federation::Dialer& dialer_;
  const BridgeWays ways_;
  const std::shared_ptr<BridgeState> state_;
  const std::vector<std::string> addresses_;
  const std::string state_topic_;
  const BridgedNames out_, in_;
  BridgeCatchUp catch_up_;
  bool has_started_catch_up_ = false, sends_logged_soon_ = false;
  Phase phase_ = Phase::resting;
  Side local_, remote_;
  std::size_t answers_ = 0;  ///< to what is asked before the next phase
  std::optional<FilterChanges> changes_;
  std::set<std::string> tidied_;  ///< addresses; once, since a broker may hang up at the very filter that was taken out
  std::set<std::string> lack_filters_;  ///< addresses, as far as is known since the start
  struct PutOff {
    int ticks;
    std::size_t sent;  ///< since the last
  };
  std::optional<PutOff> put_off_;  ///< the subscription at the other broker, whose session has it from before
  QuotaRefusals refused_here_, refused_there_;
  Timer tick_;  ///< while it rests, the end of that
};

}  // namespace

BridgeActor spawn_bridge(SessionServices& services, const BridgeSetting& settings, federation::Dialer& dialer,
                         BridgeWays ways, std::shared_ptr<BridgeState> state) {
  return spawn_on<Bridge>(services.loop, services, settings, dialer, std::move(ways), std::move(state));
}

}  // namespace braid::mqtt
