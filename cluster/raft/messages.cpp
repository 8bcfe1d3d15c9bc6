// Braid, Apache-2.0.
//
// The log asserts that its entries are in order. What a peer sends is checked here first, so it cannot trip that.
#include "cluster/raft/messages.hpp"

namespace braid::raft {
namespace {

bool can_exist_in(Term term, Position position) {
  return position.term <= term && position.index.value > 0 && position.index <= max_index;
}

bool is_piece_of_a_log(Term term, const Append& append) {
  Position previous = append.previous;
  for (const auto& entry : append.entries) {
    if (entry.position.index != index_after(previous.index) || entry.position.term < previous.term) return false;
    if (entry.members && !entry.members->is_valid()) return false;
    previous = entry.position;
  }
  return can_exist_in(term, append.previous) && can_exist_in(term, previous);
}

}  // namespace

bool Message::is_well_formed() const {
  if (from == to || term > max_term) return false;
  if (const auto* request = std::get_if<VoteRequest>(&payload)) return can_exist_in(term, request->last);
  if (const auto* append = std::get_if<Append>(&payload)) return is_piece_of_a_log(term, *append);
  if (const auto* accepted = std::get_if<AppendAccepted>(&payload)) return accepted->synced <= accepted->received;
  if (const auto* snapshot = std::get_if<Snapshot>(&payload))
    return can_exist_in(term, snapshot->last) && snapshot->members.is_valid();
  return true;
}

}  // namespace braid::raft
