// Braid, Apache-2.0.
//
// AMQP's connections, channels and consumers, in the words of RabbitMQ's management API.
#pragma once

#include "actors/admin/call/clients.hpp"

namespace braid {

/// "127.0.0.1:50000 -> 127.0.0.1:5672"
std::string connection_name(const ClientFacts& client);
Json connection_json(const ClientFacts& client, const std::string& node);
Json channel_json(const ClientFacts& client, const ClientFacts::Channel& channel, const std::string& node);
Json consumer_json(const ClientFacts& client, const ClientFacts::Consumer& consumer, const std::string& node);

}  // namespace braid
