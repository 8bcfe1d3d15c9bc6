// Braid, Apache-2.0.
//
// Hosts, the messages between them, and the invariants that watch. Only a script or the nemesis moves them.
#pragma once

#include "unit/cluster/raft/invariants.hpp"

namespace braid::raft::testing {

struct Packet {
  Message message;
  std::uint64_t state_hash = 0;  ///< stands for the stream that comes with a snapshot
};

struct Group {
  /// The nodes that are not founders have empty replicas.
  Group(std::size_t nodes, std::string_view founders, Limits given) : limits(given), hosts(nodes) {
    const Snapshot founding{Invariants::founding, voters_named(founders)};
    char letter = 'a';
    for (auto& host : hosts) {
      host.id = named(letter++);
      if (founding.members.is_voter(host.id)) host.disk = {{founding.last.term}, {founding}, founding.last, {}};
      host.restart(limits);
    }
  }

  Host& host_of(ReplicaId id) { return hosts.at(id.node.value); }

  void deliver(const Packet& packet) {
    Host& host = host_of(packet.message.to);
    const Position base = host.replica->log().base();
    const Receipt expected = host.id == packet.message.to ? Receipt::taken : Receipt::misaddressed;
    must(host.replica->step(packet.message) == expected, "a correct peer sends nothing impossible");
    if (host.replica->log().base() != base) host.memory.staged_hash = packet.state_hash;
  }

  ReadTicket request_read(Host& host) {
    const ReadTicket ticket = host.replica->request_read();
    invariants.read_requested(host, ticket);
    return ticket;
  }

  Output end_turn(Host& host) {
    Output output = host.replica->take_output();
    host.carry_out(output);
    for (const auto& message : output.messages) network.push_back({message, host.memory.state.hash});
    for (const auto& entry : output.committed) host.apply(entry);
    invariants.check_turn(host, output);
    invariants.check_disks(hosts);
    return output;
  }

  Limits limits;
  std::vector<Host> hosts;
  std::vector<Packet> network;
  Invariants invariants;
};

}  // namespace braid::raft::testing
