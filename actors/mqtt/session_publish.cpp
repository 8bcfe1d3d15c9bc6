// Braid, Apache-2.0.
//
// Messages from the client.
#include "actors/mqtt/session.hpp"
#include "codecs/mqtt/topic.hpp"

namespace braid::mqtt {

bool Session::resolve_topic(const Publish& publish, std::string_view& topic) {
  topic = publish.topic;
  const auto alias = publish.properties.topic_alias;
  if (!publish.properties.has(PropertyId::topic_alias)) return true;
  if (!topic.empty()) {
    if (!topic_aliases_) topic_aliases_ = std::make_unique<TopicAliases>();
    auto& name = (*topic_aliases_)[alias];
    topic_alias_bytes_ += topic.size() - name.size();
    name = std::string(topic);
    return true;
  }
  const auto at = topic_aliases_ ? topic_aliases_->find(alias) : TopicAliases::iterator();
  if (!topic_aliases_ || at == topic_aliases_->end()) {
    end_after_protocol_error(ReasonCode::protocol_error, "a topic alias that was never set [MQTT-3.3.2-8]");
    return false;
  }
  topic = at->second;
  if (aliased_bytes_ >= kAliasedBytesPerTurn) return true;
  aliased_bytes_ += topic.size();
  if (aliased_bytes_ >= kAliasedBytesPerTurn)
    loop().post(guard([this] {
      aliased_bytes_ = 0;
      put_back_pressure();
    }));
  return true;
}

std::optional<Acknowledger::Receipt> Session::open_receipt(const Publish& publish) {
  if (publish.qos == QoS::at_most_once) return Acknowledger::none;
  // Sent again before PUBREL: acknowledged again, and not passed on a second time [MQTT-4.3.3-10].
  if (publish.qos == QoS::exactly_once) {
    if (UnreleasedIds::Publish* known = state_.unreleased.find(publish.packet_id)) {
      if (!known->uncertain || (known->name == 0 && !services_.store_hooks)) {
        acknowledger_.repeat(publish.packet_id);
        return std::nullopt;
      }
      // After a restart only those who store it know how far it came. DUP does not matter [MQTT-4.3.3-10].
      *known = {known->name};
      once_ = {known->name, true};
      // Its name is stored once more, so that it gets no further while the disk takes nothing: each try would leave
      // notes in memory (actors/log/publish_names.hpp).
      if (lasting_ && once_.name != 0) lasting_->resent.emplace_back(publish.packet_id, once_.name);
      return acknowledger_.open(publish.packet_id, publish.qos);
    }
  }
  // A QoS 1 publish counts until it is acknowledged, one of QoS 2 until it is released.
  if (v5() && acknowledger_.waiting_at_least_once() + state_.unreleased.size() >=
                  services_.settings.mqtt_protocol.receive_maximum) {
    end_after_protocol_error(ReasonCode::receive_maximum_exceeded,
                             "more unacknowledged publishes than Receive Maximum [MQTT-3.3.4-7]");
    return std::nullopt;
  }
  if (publish.qos == QoS::exactly_once) {
    // The origin sends the message of a remote session again when a leader changes.
    once_ = {lasting_ || access_.may_resend_publishes() ? loop().random() | 1 : 0, false};
    if (lasting_) lasting_->begun.emplace_back(publish.packet_id, once_.name);
    state_.unreleased.insert(publish.packet_id, {once_.name});
  }
  return acknowledger_.open(publish.packet_id, publish.qos);
}

void Session::handle(const Publish& publish) {
  // Refused, it would be lost: unanswered, it comes again with the next log-in.
  if (is_revoked()) [[unlikely]]
    return rights_changed();
  std::string_view topic;
  if (!resolve_topic(publish, topic)) return;
  ++services_.metrics.mqtt_published;
  if (is_limited_) [[unlikely]] {
    if (const auto refusal = check_flags(publish.qos, publish.retain)) return end(refusal->reason, refusal->sentence);
    draw_from_rates(topic.size() + publish.payload.size());
  }
  once_ = {};
  const auto opened = open_receipt(publish);
  if (!opened) return;
  if (topic.starts_with(kSparkplugNamespace)) [[unlikely]]
    return publish_sparkplug(topic, publish, *opened);
  publish_or_inspect(topic, publish, *opened);
}

void Session::publish_sparkplug(std::string_view topic, Publish publish, Acknowledger::Receipt receipt) {
  const auto parsed = SparkplugTopic::parse(topic);
  if (!parsed || !services_.settings.mqtt_protocol.sparkplug_aware) return publish_or_inspect(topic, publish, receipt);
  if (!births_) births_ = std::make_unique<SparkplugBirths>();
  const std::vector<std::string> notes = births_->note(*parsed, publish.payload);
  PropertyWriter block;
  block.encoded(publish.properties.block);
  for (const std::string& each : notes) block.user(kSparkplugHeader, each);
  if (Properties noted; !parse_properties(block.view(), place(PacketType::publish), Sender::client, UINT16_MAX, noted))
    publish.properties = noted;
  publish_or_inspect(topic, publish, receipt);
  if (parsed->type.ends_with("BIRTH")) count_kept();
}

[[gnu::always_inline]] inline void Session::publish_or_inspect(std::string_view topic, const Publish& publish,
                                                               Acknowledger::Receipt receipt) {
  if (topic.front() == '$' || extensions_.inspects_publishes) [[unlikely]]
    return publish_inspected(topic, publish, receipt);
  // MQTT 3 has no word for a refusal, and a client that is told nothing would send it again (3.1.1: [MQTT-3.3.5-2]).
  const bool is_allowed = publish_now(topic, publish, receipt);
  acknowledger_.finish(receipt, is_allowed || !v5() ? ReasonCode::success : ReasonCode::not_authorized);
}

void Session::finished(const std::vector<Publisher::Receipt>& receipts, ReasonCode reason) {
  if (phase_ == Phase::ended) return;
  for (const auto receipt : receipts) acknowledger_.finish(receipt, reason);
  if (in_read_) return;
  if (phase_ == Phase::leaving) {
    // Not at once: this may be called from the inside of the publisher.
    loop().at_turn_end(guard([this] { go_on_leaving(); }));
    return;
  }
  acknowledge_ready();
  flush();
  put_back_pressure();
}

void Session::acknowledge_ready() {
  if (lasting_ && lasting_->noting) return;
  bool failed = false, frees = false;
  acknowledger_.drain([&](const Acknowledger::Ready& ready) {
    ReasonCode reason = gates_ && note_failed_hold(ready) ? ReasonCode::unspecified_error : ready.reason;
    // It may be stored, and its name with it. A PUBREC would free the identifier, and behind a crash the next message
    // under it would be taken for this one. So it stays, and the client sends it again.
    if (lasting_ && ready.qos == QoS::exactly_once && reason == ReasonCode::unspecified_error) {
      if (UnreleasedIds::Publish* publish = state_.unreleased.find(ready.packet_id)) publish->uncertain = true;
      failed = true;
      return;
    }
    // What is too large for its topic today is so tomorrow. MQTT 5 has no such reason here, and a bridge would wait
    // for a quota.
    if (reason == ReasonCode::packet_too_large && !listener_) reason = ReasonCode::implementation_specific_error;
    if (reason == ReasonCode::packet_too_large) reason = ReasonCode::quota_exceeded;
    if (ready.qos == QoS::exactly_once) {
      // A refused publish is over with its PUBREC (4.3.3); a repetition of it shares its fate.
      if (is_failure(reason) && state_.unreleased.erase(ready.packet_id) && lasting_) {
        lasting_->released.push_back(ready.packet_id);
        frees = true;
      }
      if (ready.repeated && !state_.unreleased.find(ready.packet_id)) reason = ReasonCode::unspecified_error;
      if (!is_failure(reason)) state_.unreleased.acknowledge(ready.packet_id);
    }
    // Only here: an identifier that was kept for a refused publish would have its repetition acknowledged.
    if (failed) return;
    const bool is_cut_short = (draining_ || is_revoked()) && reason == ReasonCode::unspecified_error;
    if (is_failure(reason) && (!v5() || is_cut_short)) {
      // MQTT 3 has no word for it, nor MQTT 5 for "not now": without an acknowledgement the client sends the message
      // again, later.
      failed = true;
      return;
    }
    const Acknowledger::Ready answer{ready.packet_id, ready.qos, reason, ready.repeated};
    frees ? lasting_->withheld.push_back(answer) : write_acknowledgement(answer);
  });
  if (failed) return end(ReasonCode::unspecified_error, "a publish could not be stored");
  if (frees) note_begun();
}

void Session::write_acknowledgement(const Acknowledger::Ready& ready) {
  const auto type = ready.qos == QoS::at_least_once ? PacketType::puback : PacketType::pubrec;
  if (is_failure(ready.reason) && gates_) return write_refusal(type, ready.packet_id, ready.reason);
  encode_acknowledgement(out(), level_, type, ready.packet_id, ready.reason);
}

void Session::handle(const Pubrel& pubrel) {
  const UnreleasedIds::Publish* publish = state_.unreleased.find(pubrel.packet_id);
  if (publish && !publish->acknowledged)
    return end_after_protocol_error(ReasonCode::protocol_error,
                                    "a PUBREL for a publish that no PUBREC was sent for [MQTT-4.3.3-4]");
  const bool known = state_.unreleased.erase(pubrel.packet_id);
  // Not before that is stored: the client may use the identifier for another message then. One that is not known may
  // have been released by the connection before, and not be stored yet. Nor is it called unknown: its message has
  // arrived, and clients take that reason for a failure.
  if (lasting_) return lasting_->completed.push_back(pubrel.packet_id);
  encode_acknowledgement(out(), level_, PacketType::pubcomp, pubrel.packet_id,
                         known ? ReasonCode::success : ReasonCode::packet_identifier_not_found);
}

}  // namespace braid::mqtt
