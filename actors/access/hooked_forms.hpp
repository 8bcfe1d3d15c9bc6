// Braid, Apache-2.0.
//
// Publications and messages of queues as gates (actors/hooks/) are shown them, and what becomes of their changes.
#pragma once

#include "actors/hooks/message.hpp"
#include "actors/routing/interface.hpp"
#include "actors/vhosts/message_record.hpp"

namespace braid {

struct Services;

HookedMessage::Parts hooked_mqtt(std::string_view name, std::string_view payload, std::string_view properties,
                                 std::uint8_t qos, bool is_retained);
/// `name`: as its reader says it.
HookedMessage::Parts hooked_mqtt(const Delivery& delivery, std::string_view name);
/// Itself, when nothing has changed.
std::shared_ptr<const Publication> revised(std::shared_ptr<const Publication> publication, const HookedMessage& judged);
/// Whether a client could have published under it.
bool is_routable_name(std::string_view name, const MqttSettings& settings);

/// On its way in. `encoded`: the flags and `properties`.
HookedMessage::Parts hooked_amqp(std::string_view vhost, std::string_view exchange, std::string_view key,
                                 const amqp::BasicProperties& properties, std::string_view encoded,
                                 std::string_view body, bool is_answered);
/// On its way out.
HookedMessage::Parts hooked_amqp(const amqp::MessageRecord& stored, std::string_view queue, Timestamp time,
                                 bool is_answered);
/// Makes `stored` show what a hook has made of it, which is in the two others.
void revise(amqp::MessageRecord& stored, const HookedMessage& judged, Bytes& properties, Bytes& body);

/// For Hooks::find_name.
std::string find_name(Services& services, const HookedMessage& message);
/// For Hooks::find_destinations.
Destinations find_destinations(Services& services, const HookedMessage& message);

}  // namespace braid
