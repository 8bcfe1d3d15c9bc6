// Braid, Apache-2.0.
//
// Admin requests and the clients of extensions' protocols are served by the data node. So every other node is an
// entrance: it accepts the connection, takes TLS off, and passes the bytes on. One for each loop.
#pragma once

#include "actors/core/connection_gate.hpp"
#include "actors/log/services.hpp"
#include "actors/relay/trunk.hpp"
#include "cluster/lacks_keepers.hpp"
#include "cluster/member_link.hpp"

namespace braid::relay {

class Relay {
 public:
  /// Starts a session on this node.
  using Serve = std::function<void(const std::string& listener, std::unique_ptr<Stream>, Admission)>;

  /// For those that come through other nodes.
  using GateOf = std::function<ConnectionGate&(const std::string& listener)>;

  /// It outlives the turning of its loop.
  Relay(LogServices& services, cluster::MemberLink& link, GateOf gate_of, Serve serve)
      : services_(services), link_(link), gate_of_(std::move(gate_of)), serve_(std::move(serve)) {}

  /// Has a client of this node's own ports served, here or by the data node. While there is none it waits a little.
  void take(const std::string& listener, std::unique_ptr<Stream> stream, Admission admission);
  void hear(NodeId from, const cluster::Bundle& bundle);
  /// Who serves now, is in reach, and may be sent this node's clients.
  std::optional<NodeId> find_target() const;
  /// Why this node takes no clients, or nothing.
  std::string refusal() const;
  bool reaches_majority() const { return cluster::reaches_both_majorities(*link_.status()); }
  /// One is about to be chosen, if there is none.
  bool expects_data_node() const { return refusal().empty() && reaches_majority(); }
  /// Takes no more, has the data node end the sessions of its clients, and gives all a moment for their last words.
  void stop();

  // For its splices.

  LogServices& services() const { return services_; }
  /// Null while no data node is in reach. The error says why this node passes nobody on.
  Result<std::unique_ptr<Stream>, std::string> open(cluster::Origin origin);

 private:
  using Route = std::pair<NodeId, std::uint64_t>;  ///< the other end, and the trunk's id

  Trunk* find_outgoing() const;
  Trunk& add_trunk(NodeId to, cluster::Bundle blank);
  void accept(std::string listener, std::unique_ptr<Stream> stream);
  void tick();
  std::size_t lingering_bytes() const;
  void count_lingering();

  LogServices& services_;
  cluster::MemberLink& link_;
  const GateOf gate_of_;
  const Serve serve_;

  std::map<Route, std::shared_ptr<Trunk>> trunks_;
  Route outgoing_{};
  KeptMemory lingering_{services_.budget};
  std::optional<std::int64_t> last_words_until_ms_;  ///< once it stops
  bool is_ticking_ = false;
};

}  // namespace braid::relay
