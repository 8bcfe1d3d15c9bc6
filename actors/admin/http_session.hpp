// Braid, Apache-2.0.
//
// The admin port: a session per connection on the event loops, as every protocol has it, in front of the tables of
// routes (routes.hpp). HTTP/1.1 with connections that stay, pipelining, chunked bodies and 100-continue; answers are
// JSON, or text where a route says so. `GET /mqtt` is MQTT over WebSocket: the connection goes to a session of MQTT.
//
// Nobody holds the port: a request has its time, grows as its body comes, and what is kept of it counts against the
// node's budget; JSON that takes long to read or to write is read and written beside the loop. A web page in a browser
// on this machine can reach the port too, so a body needs the content type application/json or one of the Schema
// Registry, for which browsers ask leave, and while only loopback is bound the Host has to be an address or localhost
// (DNS rebinding).
//
// Each request logs in for itself, between its head and its body. An answer that comes piece by piece is the last of
// its connection, and is cut off when the rights of its reader change.
#pragma once

#include <functional>
#include <memory>

#include "actors/admin/admin_api.hpp"
#include "actors/core/connection_gate.hpp"
#include "actors/core/session_registry.hpp"
#include "actors/door/caller.hpp"
#include "runtime/memory_budget.hpp"
#include "runtime/stream.hpp"

namespace braid {

class RequestForwarder;
struct Services;

/// What the sessions of a loop share; outlives them.
struct AdminPort {
  AdminApi& api;
  bool local_only = true;  ///< only loopback is bound
  /// Takes a connection that asks for /mqtt, which is nobody's yet and has everything still to be read; without it
  /// there is no such path.
  std::function<void(std::unique_ptr<Stream>)> take_mqtt = {};
  std::function<void(std::unique_ptr<Stream>)> take_link = {};  ///< The same for /link.
  std::shared_ptr<RequestForwarder> forwarder = {};             ///< Without it, every route runs on this node.
  bool knows_users = true;                                      ///< not while the node waits for its cluster
  std::int64_t request_ms = 10'000;  ///< from a request's first byte to its last; more for a long body
  std::int64_t answer_ms = 60'000;
  std::int64_t idle_ms = 60'000;  ///< between requests
  /// The connections of all clients. One that uses a stream moves there, so that it keeps no operator out.
  ConnectionGate* client_gate = nullptr;
  Services* services = nullptr;  ///< Without them there are no streams.
};

DrainTarget spawn_http_session(const AdminPort& port, Caller caller, std::unique_ptr<Stream> stream);

}  // namespace braid
