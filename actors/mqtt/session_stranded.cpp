// Braid, Apache-2.0.
//
// A connection on a node without a majority. It gets and publishes messages of QoS 0 among that node's clients, and its
// pings are answered. What would be a promise is neither done nor answered, so the client sends it again to the session
// that it finds when the node has let it go.
//
// On the data node that is the session that was there. At an entrance it is a new one, made from what that one has
// told.
#include "actors/hooks/hooks.hpp"
#include "actors/mqtt/session.hpp"
#include "actors/routing/broker_names.hpp"
#include "actors/sessions/session_log.hpp"
#include "actors/sessions/subscription_requests.hpp"

namespace braid::mqtt {

namespace {

void write_principal(ByteWriter& to, const security::Principal& principal) {
  for (const std::string* text : {&principal.name, &principal.tenant, &principal.serial}) to.sized(*text);
  to.i64(principal.expires_ms);
  for (const std::string& role : principal.roles) to.sized(role);
}

/// All that is left of `from`.
security::Principal read_principal(ByteReader& from) {
  security::Principal principal;
  for (std::string* text : {&principal.name, &principal.tenant, &principal.serial}) *text = from.take_sized();
  principal.expires_ms = from.i64();
  while (from.remaining() > 0) principal.roles.emplace(from.take_sized());
  return principal;
}

}  // namespace

// -- while all is well ------------------------------------------------------------------------------------------------

void Session::brief_connection() {
  BriefedStream* const entrance = find_briefed(stream());
  if (!entrance) return;
  ByteWriter said;
  said.sized(client_id_);
  said.sized(said_user_);
  said.u32(keep_alive_s_);
  said.u32(client_max_packet_bytes_);
  said.u8(bridge_);
  said.u8(lasting_ != nullptr);
  said.sized(enhanced_ ? security::kMechanismNames[static_cast<std::size_t>(enhanced_->mechanism)] : "");
  if (!access_.is_unlimited()) write_principal(said, access_.principal());
  entrance->brief(kConnectionKey, said.view());
}

void Session::brief_filter(std::string_view filter, const SubscribeOptions* options) {
  BriefedStream* const entrance = find_briefed(stream());
  if (!entrance) return;
  char note[subscription_note_bytes];
  if (options) write_note({*options}, note);
  entrance->brief(filter, {note, options ? sizeof note : 0});
}

void Session::brief_filters(const LastingSession& session) {
  BriefedStream* const entrance = find_briefed(stream());
  if (!entrance) return;
  if (!session.filters) return entrance->give_up_briefing();
  for (const auto& [filter, options] : *session.filters) brief_filter(filter.view(), &options);
}

// -- when it is not ---------------------------------------------------------------------------------------------------

void Session::step_in(const Briefing& briefing, Overheard heard) {
  ByteReader said(Bytes::copy(briefing.find(kConnectionKey)->second));
  client_id_ = said.take_sized();
  said_user_ = said.take_sized();
  keep_alive_s_ = said.u32();
  client_max_packet_bytes_ = said.u32();
  bridge_ = said.u8() != 0;
  has_session_elsewhere_ = said.u8() != 0;
  if (const auto mechanism = security::parse_mechanism(said.take_sized()))
    enhanced_ = std::make_unique<Enhanced>(Enhanced{*mechanism, nullptr});
  const auto principal = said.remaining() > 0 ? std::optional(read_principal(said)) : std::nullopt;
  if (said.failed() || !access_.enter_again(principal)) return quit();
  access_.connect(client_id_);
  begin_connected();
  if (check_rate({RatePer::listener, listener_->name}) || check_client()) return quit();
  access_.watch(this, [this] { rights_changed(); });

  decoder_ = heard.decoder;
  decoder_.set_limits(decode_limits(services_.settings.mqtt_protocol, false));
  level_ = *decoder_.level();
  topic_aliases_ = std::make_unique<TopicAliases>(std::move(heard.aliases));
  topic_alias_bytes_ = heard.alias_bytes;
  state_.number = id();
  state_.router = static_cast<std::uint8_t>(loop().index().value);
  subscribe_again(briefing);
  // Its last one may have gone the way that is cut.
  if (heard.has_pinged) encode_pingresp(out());
  paused_ = true;
  strand();
}

void Session::subscribe_again(const Briefing& briefing) {
  SubscriptionRequests<braid::Subscribe> requests(services_.loops);
  for (const auto& [filter, note] : briefing) {
    // The data node has counted its levels.
    if (check_topic_filter(filter, UINT32_MAX) != TopicFault::none || note.size() != subscription_note_bytes) continue;
    state_.filters.insert(filter, loop().random());
    if (is_shared(filter)) note_shared(filter, read_note(note.data()).options);
    requests.add(0, router_of(filter)).filters.emplace_back(Bytes::copy(filter), read_note(note.data()).options);
  }
  for (auto& part : requests.parts()) {
    sign(part.request);
    ask(
        this, access_.subscribe_again()[part.receiver], std::move(part.request), [](const Subscribed&) {},
        [](caf::error) {});
  }
}

bool Session::strand() {
  if (phase_ != Phase::connected || !listener_) return false;
  enter([&] {
    if (std::exchange(is_stranded_, true)) return;
    is_limited_ = true;
    held_.reset();
    state_.retained.clear();
    if (lasting_ && lasting_->noting && access_.publisher()) access_.publisher()->discard();
    flush();
    if (!in_read_) put_back_pressure();
  });
  return true;
}

bool Session::is_taken_while_stranded(PacketType type) const {
  // A session that lasts would not know of it when its client comes again.
  if (type == PacketType::subscribe || type == PacketType::unsubscribe) return !lasting_ && !has_session_elsewhere_;
  return type != PacketType::puback && type != PacketType::pubrec && type != PacketType::pubrel &&
         type != PacketType::pubcomp;
}

/// What an extension would say of a message may depend on its state, which is with the residents.
void Session::publish_stranded(std::string_view topic, Publish publish) {
  if (publish.qos != QoS::at_most_once) return;
  const auto may_judge = [](const std::shared_ptr<Extension>& each) {
    return !each->is_built_in || (each->on_each_loop && each->is_used);
  };
  if ((services_.hooks && std::ranges::any_of(services_.hooks->extensions(), may_judge)) ||
      topic.starts_with(kDelayedPrefix))
    return void(++services_.metrics.mqtt_dropped);
  publish.retain = false;
  once_ = {};
  publish_inspected(topic, publish, Acknowledger::none);
}

}  // namespace braid::mqtt
