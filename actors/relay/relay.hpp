// Braid, Apache-2.0.
//
// Clients of AMQP and of extensions on any node. Their sessions live where the residents are, so every other node is an
// entrance: it accepts the connection, takes TLS off, and passes the bytes on. One for each loop.
#pragma once

#include "actors/core/briefing.hpp"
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

  /// Null where that protocol has none.
  using Cast = std::function<std::unique_ptr<Understudy>(const std::string& listener)>;

  /// It outlives the turning of its loop.
  Relay(LogServices& services, cluster::MemberLink& link, GateOf gate_of, Serve serve, Cast cast)
      : services_(services),
        link_(link),
        gate_of_(std::move(gate_of)),
        serve_(std::move(serve)),
        cast_(std::move(cast)) {}

  /// Has a client of this node's own ports served, here or by the data node. While there is none it waits a little.
  void take(const std::string& listener, std::unique_ptr<Stream> stream, Admission admission);
  void hear(NodeId from, const cluster::Bundle& bundle);
  /// Who serves now, is in reach, and may be sent this node's clients.
  std::optional<NodeId> find_target() const;
  /// Why this node takes no clients, or nothing.
  std::string refusal() const;
  /// One is about to be chosen, if there is none.
  bool expects_data_node() const { return refusal().empty() && reaches_majority(); }
  /// Before the node gets residents: an understudy's subscriptions would take messages, and exclusive filters, from the
  /// session that it stands for. None steps in any more, and `gone` is called when those that have are ended.
  void dismiss_understudies(std::function<void()> gone);
  /// Takes no more, has the data node end the sessions of its clients, and gives all a moment for their last words.
  void stop();

  // For its splices.

  LogServices& services() const { return services_; }
  /// Null while no data node is in reach. The error says why this node passes nobody on.
  Result<std::unique_ptr<Stream>, std::string> open(cluster::Origin origin, bool is_briefed);
  /// Of a client that has lost its data node. No, if there is a majority: then it is better off connecting again.
  void ask_if_stranded(std::function<void(bool)> answer);
  /// An understudy has stepped in with this session. It is ended when there is a majority again.
  void note_stranded(std::uint64_t session);

 private:
  using Route = std::pair<NodeId, std::uint64_t>;  ///< the other end, and the trunk's id
  struct Doubt {
    std::int64_t until_ms;
    std::function<void(bool)> answer;
  };

  /// Clients are to come again, or go elsewhere.
  bool lets_clients_go() const;
  bool reaches_majority() const { return cluster::reaches_both_majorities(*link_.status()); }
  Trunk* find_outgoing() const;
  Trunk& add_trunk(NodeId to, cluster::Bundle blank);
  void accept(std::string listener, std::unique_ptr<Stream> stream);
  void tick();
  std::size_t lingering_bytes() const;
  void count_lingering();
  void watch_doubts();
  void watch_stranded();

  LogServices& services_;
  cluster::MemberLink& link_;
  const GateOf gate_of_;
  const Serve serve_;
  const Cast cast_;
  std::map<Route, std::shared_ptr<Trunk>> trunks_;
  Route outgoing_{};
  KeptMemory lingering_{services_.budget};
  Fifo<Doubt> doubts_;                   ///< oldest first; thousands come together
  std::vector<std::uint64_t> stranded_;  ///< watched for as long as there are any
  std::function<void()> stranded_gone_;
  std::optional<std::int64_t> last_words_until_ms_;  ///< once it stops
  bool is_ticking_ = false, are_understudies_dismissed_ = false;
};

}  // namespace braid::relay
