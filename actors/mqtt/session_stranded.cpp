// Braid, Apache-2.0.
//
// A connection on a deposed data node. It gets and publishes messages of QoS 0 among that node's clients, and its
// pings are answered. What would be a promise is neither done nor answered, so the client sends it again to the session
// that it finds when the node has let it go.

#include "actors/hooks/hooks.hpp"
#include "actors/mqtt/session.hpp"
#include "actors/routing/broker_names.hpp"

namespace braid::mqtt {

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
  if (type == PacketType::subscribe || type == PacketType::unsubscribe) return !lasting_;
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
