// Braid, Apache-2.0.
//
// Where a command finds the port of a protocol, for the clients of clients/. Their trouble is a Failure.
#pragma once

#include "apps/braid/call.hpp"
#include "clients/socket.hpp"

namespace braid::cli {

using clients::Endpoint;
using clients::Socket;

/// Of "mqtt", "kafka" or "amqp": what `--address` says, or else the broker on its admin port.
Endpoint find_endpoint(Call& call, const std::string& protocol);
/// Asks the broker at `place` for the port.
Endpoint find_endpoint(const Place& place, AdminClient& admin, const std::string& protocol);

}  // namespace braid::cli
