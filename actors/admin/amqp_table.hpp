// Braid, Apache-2.0.
//
// Tables of AMQP as JSON and back, as RabbitMQ's management API has them: arguments of queues, exchanges and bindings,
// and definitions of policies.
#pragma once

#include "codecs/amqp/table.hpp"
#include "config/json.hpp"
#include "model/bytes.hpp"

namespace braid {

Json to_json_object(const amqp::Table& table);

/// The fields of a table; the error is a sentence.
Result<Bytes, std::string> to_table(const Json& object);

}  // namespace braid
