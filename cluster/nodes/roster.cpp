// Braid, Apache-2.0.
//
// Like the catalog's commands, all of this depends on the entry and the roster only.
#include "cluster/nodes/roster.hpp"

namespace braid::cluster {
namespace {

auto stands_for(NodeId node) {
  return [node](const RosterRow& row) { return row.card.replica.node == node && row.standing == Standing::enrolled; };
}

}  // namespace

const RosterRow* Roster::find(ReplicaId replica) const {
  for (const auto& row : rows)
    if (row.card.replica == replica) return &row;
  return nullptr;
}

bool Roster::is_enrolled(ReplicaId replica) const {
  const auto* row = find(replica);
  return row && row->standing == Standing::enrolled;
}

std::vector<ReplicaId> Roster::enrolled() const {
  std::vector<ReplicaId> all;
  for (const auto& row : rows)
    if (row.standing == Standing::enrolled) all.push_back(row.card.replica);
  return all;
}

const NodeCard* Roster::card_of(NodeId node) const {
  const auto row = std::ranges::find_if(rows, stands_for(node));
  return row == rows.end() ? nullptr : &row->card;
}

std::vector<NodeId> Roster::with_role(bool Traits::*role) const {
  std::vector<NodeId> all;
  for (const auto& row : rows)
    if (row.standing == Standing::enrolled && row.card.traits.*role) all.push_back(row.card.replica.node);
  return all;
}

std::uint16_t Roster::version() const {
  std::uint16_t least = 0;
  for (const auto& row : rows)
    if (row.standing == Standing::enrolled && (least == 0 || row.card.traits.version < least))
      least = row.card.traits.version;
  return least;
}

bool Roster::has_room_for(NodeId node) const {
  return card_of(node) || enrolled().size() < max_nodes;
}

bool Roster::is_news(const NodeCard& card) const {
  if (is_too_old(card)) return false;
  const auto* row = find(card.replica);
  if (!row) return has_room_for(card.replica.node);
  // A node that founds a cluster alone is first enrolled without its traits.
  const bool has_other_traits = card.mark.start == row->card.mark.start && card.traits != row->card.traits;
  return row->standing == Standing::enrolled && (card.mark.start > row->card.mark.start || has_other_traits);
}

void Roster::enrol(const NodeCard& card) {
  if (!is_news(card)) return;
  if (const auto row = std::find_if(rows.begin(), rows.end(), stands_for(card.replica.node)); row != rows.end()) {
    if (row->card.replica == card.replica) {
      row->card = card;
      return;
    }
    row->standing = Standing::replaced;
    std::rotate(row, row + 1, rows.end());  // the retired are forgotten in the order of their retirement
  }
  rows.push_back({card});
  const auto retired =
      std::find_if(rows.begin(), rows.end(), [](auto& row) { return row.standing != Standing::enrolled; });
  if (rows.size() > max_rows && retired != rows.end()) rows.erase(retired);
}

Outcome<std::string> Roster::remove_node(NodeId node) {
  const auto row = std::find_if(rows.begin(), rows.end(), stands_for(node));
  if (row == rows.end()) return Unexpected{"the cluster has no node " + std::to_string(node.value)};
  if (enrolled().size() == 1) return Unexpected{"node " + std::to_string(node.value) + " is the cluster's last node"};
  row->standing = Standing::removed;
  std::rotate(row, row + 1, rows.end());
  return ok;
}

bool Roster::count_proposal(const Proposal& proposal) {
  const auto row = std::find_if(rows.begin(), rows.end(), stands_for(proposal.origin.node));
  if (row == rows.end() || row->card.replica != proposal.origin || proposal.ticket <= row->proposed) return false;
  row->proposed = proposal.ticket;
  return true;
}

Roster::Effect Roster::apply(const Proposal& proposal) {
  if (const auto* card = std::get_if<NodeCard>(&proposal.action)) {
    enrol(*card);
    return {};
  }
  if (!count_proposal(proposal)) return {};
  if (const auto* command = std::get_if<Bytes>(&proposal.action)) return {true, *command};
  const auto removed = remove_node(std::get<RemoveNode>(proposal.action).node);
  return {true, {}, removed ? "" : removed.error()};
}

}  // namespace braid::cluster
