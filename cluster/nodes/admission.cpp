// Braid, Apache-2.0.
//
// A sentence is shown at both ends of a connection, so it names both.
#include "cluster/nodes/admission.hpp"

#include <fmt/core.h>

namespace braid::cluster {
namespace {

/// Whether the replica was seen where the data directory of that start has never been.
bool is_ruled_out(const Mark& seen, const CommittedStart& start) {
  if (seen.start == start.mark.start) return seen.nonce != start.mark.nonce;
  return seen.start == start.previous.start && seen.start != 0 &&
         (seen.nonce != start.previous.nonce || seen.writes > start.previous.writes);
}

/// Returns the node whose old copy `follower` has accepted, as far as `witness` can tell.
std::optional<NodeId> find_accepted_copy(const Hello& follower, const Hello& witness) {
  for (const CommittedStart& start : follower.starts) {
    const auto is_same = [&](const Mark& it) { return it.start == start.mark.start && it.nonce == start.mark.nonce; };
    bool is_enrolled = false, is_shared = false, is_contradicted = false;
    for (const CommittedStart& known : witness.starts) {
      if (known.replica != start.replica) continue;
      is_enrolled = true;
      is_shared |= is_same(known.mark) || is_same(known.previous);
      is_contradicted |= is_ruled_out(known.previous, start);
    }
    if (!is_enrolled || is_shared) continue;
    for (const Sighting& seen : witness.sightings)
      is_contradicted |= seen.replica == start.replica && is_ruled_out(seen.mark, start);
    if (is_contradicted) return start.replica.node;
  }
  return std::nullopt;
}

}  // namespace

std::optional<Refusal> refusal_by_history(const Hello& own, const Hello& peer) {
  for (const auto& [follower, witness] : {std::pair(&own, &peer), std::pair(&peer, &own)})
    if (const auto copy = find_accepted_copy(*follower, *witness))
      return Refusal{fmt::format(
          "node {0} continued from an old copy of node {1} while node {2} was offline, so acknowledged messages may be "
          "lost. Node {2} keeps its own history and stays apart: empty its data directory to go on without that, or "
          "stop all nodes and run `braid cluster recover` there",
          follower->card.replica.node.value, copy->value, witness->card.replica.node.value)};
  return std::nullopt;
}

std::optional<Refusal> refusal_of_stranger(const Identity& own, const std::string& cluster_id, const Hello& peer) {
  const std::string &here = own.address, &there = peer.card.address;
  if (peer.card.replica.node == own.replica.node || here == there)
    return Refusal{fmt::format("node {} at {} and node {} at {} have the same id or address: give each its own",
                               own.replica.node.value, here, peer.card.replica.node.value, there)};
  const std::string& ours = own.charter ? own.charter->cluster_id : cluster_id;
  const std::string& theirs = peer.charter ? peer.charter->cluster_id : peer.cluster_id;
  if (!ours.empty() && !theirs.empty() && ours != theirs)
    return Refusal{fmt::format("{} belongs to cluster \"{}\", and {} to cluster \"{}\"", here, ours, there, theirs)};
  if (own.charter && peer.charter && own.charter->nonce != peer.charter->nonce)
    return Refusal{fmt::format("{} and {} belong to two clusters that are both called \"{}\"", here, there, ours)};
  if (!own.charter && !peer.charter && ours != theirs)
    return Refusal{fmt::format("only one of the new nodes {} and {} was given a cluster id", here, there)};
  return std::nullopt;
}

std::optional<Refusal> refusal_of_version(const Roster& roster, const NodeCard& card) {
  if (!roster.is_too_old(card)) return std::nullopt;
  return Refusal{
      fmt::format("node {} speaks version {} of the cluster protocol, and the cluster has been upgraded to version {}: "
                  "upgrade that node",
                  card.replica.node.value, card.traits.version, roster.version())};
}

std::optional<Refusal> refusal_by_roster(const Roster& roster, const raft::Membership& committed, ReplicaId replica) {
  const auto* row = roster.find(replica);
  if (!row || row->standing == Standing::enrolled || committed.is_member(replica)) return std::nullopt;
  const char* fate = row->standing == Standing::removed
                         ? "was removed from the cluster: empty its data directory if it is to join again"
                         : "has the data directory of a replica that has been replaced since";
  return Refusal{fmt::format("node {} {}", replica.node.value, fate), row->standing};
}

Result<std::vector<NodeCard>, std::string> gather_founders(const Identity& own, const std::vector<std::string>& seeds,
                                                           const std::vector<const Hello*>& peers) {
  const bool is_seed = std::binary_search(seeds.begin(), seeds.end(), own.address);
  std::vector<NodeCard> founders{own.card()};
  std::string missing;
  for (const auto& seed : seeds) {
    if (seed == own.address) continue;
    const auto peer = std::find_if(peers.begin(), peers.end(), [&](auto* one) { return one->card.address == seed; });
    if (!is_seed || peer == peers.end() || (*peer)->charter)
      missing += (missing.empty() ? "" : ", ") + seed;
    else if ((*peer)->seeds != seeds)
      return Unexpected{"waiting for " + seed + " to be given the same seeds as this node"};
    else
      founders.push_back((*peer)->card);
  }
  if (!is_seed) return Unexpected{"waiting for a cluster to join at " + missing};
  if (!missing.empty())
    return Unexpected{"waiting for " + missing + ": a cluster is formed when every seed has answered and all are new"};
  if (std::ranges::none_of(founders, [](const NodeCard& card) { return card.traits.is_meta; }))
    return Unexpected{"waiting for a seed that has the role meta"};
  if (own.address != seeds.front()) return Unexpected{"waiting for " + seeds.front() + " to form the cluster"};
  return founders;
}

}  // namespace braid::cluster
