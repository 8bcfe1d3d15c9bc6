// Braid, Apache-2.0.
//
// A node's connections to all others: a control and a bulk connection for each pair, dialled by whoever misses them,
// and the data links, which it hands to the event loops. Frames to a peer that is not there are dropped; everybody
// above repeats what matters.
#pragma once

#include <map>
#include <set>

#include "cluster/rpc/data_link_table.hpp"
#include "cluster/rpc/link.hpp"

namespace braid::cluster {

class Mesh final : Link::Owner {
 public:
  class Handler {
   public:
    virtual Hello own_hello() const = 0;
    virtual Pulse own_pulse() const = 0;
    /// Nothing of a peer is heard before it has passed here.
    virtual std::optional<Refusal> judge_peer(const Hello& peer) = 0;
    virtual void hear_peer(const NodeCard& peer, Frame frame) = 0;
    virtual void hear_refusal(const Refusal& refusal) = 0;
    virtual void on_room() = 0;

   protected:
    ~Handler() = default;
  };

  /// `own` is read for each frame, and outlives the mesh.
  Mesh(Loop& loop, Network& network, const Identity& own, Handler& handler, DataLoops data_loops)
      : loop_(loop), network_(network), own_(own), handler_(handler), data_links_(std::move(data_loops)) {}
  Mesh(const Mesh&) = delete;
  Mesh& operator=(const Mesh&) = delete;

  Outcome<std::string> listen(const std::string& bind, std::uint16_t port);
  /// Dials those of `wanted` that are missing, sends pulses, and has every peer judged again.
  void tick(const std::set<std::string>& wanted);

  /// A peer is reached when all channels work: heartbeats must not vouch for a way that appends cannot take.
  bool reaches(ReplicaId peer) const { return is_connected(peer) && !data_links_.is_stuck(peer.node); }
  std::vector<const Hello*> reached_peers() const;
  bool has_room_for(ReplicaId peer) const { return reaches(peer) && find_link(peer, Channel::bulk)->has_room(); }
  bool send(ReplicaId to, FrameBody body);
  bool send(NodeId to, FrameBody body);
  /// Closes the connections to a node that has sent something malformed. They are made again with the next tick.
  void disconnect(NodeId node, const std::string& sentence);
  /// To all, before they are due.
  void send_pulses();

  /// Call it when the node's event loops may have started or stopped.
  void follow_data_loops();
  void stop_data_links() { data_links_.stop(); }
  /// See DataLinkTable::take_shards_written.
  bool take_shards_written() { return data_links_.take_shards_written(); }
  /// Why wanted addresses are not reached, as far as anybody has said.
  const std::map<std::string, std::string>& problems() const { return problems_; }

 private:
  struct Route {
    std::string address;
    Channel channel;
    std::uint16_t data_link = 0;
    friend auto operator<=>(const Route&, const Route&) = default;  // NOLINT(modernize-use-nullptr)
  };

  void on_frame(Link& link, Frame frame) override;
  void on_violation(Link& link, const std::string& sentence) override;
  void on_room() override { handler_.on_room(); }

  bool is_connected(ReplicaId peer) const {
    return find_link(peer, Channel::control) && find_link(peer, Channel::bulk);
  }
  /// Returns the control connections of the peers whose bulk connection is up too.
  std::vector<const Link*> connected_peers() const;
  Link* find_link(ReplicaId peer, Channel channel) const;
  bool send_on(Link& link, FrameBody body) { return link.send({own_.starts.back().writes, std::move(body)}); }
  Pulse pulse_for(const Link& link, Pulse pulse) const;
  void dial(const Route& route);
  void dial_data_links(const Link& control);
  void hand_over_data_links();
  void say_hello(Link& link);
  void hear_hello(Link& link, Hello hello);
  std::optional<Refusal> refusal_of_double(const NodeCard& card) const;
  void close_duplicate_of(Link& link);
  void refuse(Link& link, const Refusal& refusal);

  Loop& loop_;
  Network& network_;
  const Identity& own_;
  Handler& handler_;
  DataLinkTable data_links_;
  std::unique_ptr<Listener> listener_;
  std::vector<std::unique_ptr<Link>> links_;
  /// Shared, so that a connection that is made after the mesh's end finds it gone.
  std::shared_ptr<std::set<Route>> dialling_ = std::make_shared<std::set<Route>>();
  std::map<std::string, std::string> problems_;
  std::uint64_t ticks_ = 0;
};

}  // namespace braid::cluster
