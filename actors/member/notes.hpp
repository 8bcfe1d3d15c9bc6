// Braid, Apache-2.0.
//
// What members say to each other about leases and interest, and its wire form (cluster/wire/member_note.hpp).
#pragma once

#include <functional>
#include <optional>
#include <variant>

#include "actors/log/interest/piece.hpp"
#include "cluster/leases/fence_judge.hpp"
#include "cluster/leases/lease_holder.hpp"
#include "cluster/wire/member_note.hpp"

namespace braid::member {

struct LeaseGrant {
  leases::LeaseRequest request;
};

/// Asks the catalog's leader whether all unfenced nodes have applied this entry. The sender may not reach them all.
struct AppliedQuery {
  std::uint64_t index = 0;
};
struct AppliedEverywhere {
  std::uint64_t index = 0;
};

/// The order of the alternatives is on the wire. A PieceId confirms that piece.
using Note =
    std::variant<leases::LeaseRequest, LeaseGrant, leases::NoProgress, interest::Piece, interest::PieceId, AppliedQuery,
                 AppliedEverywhere, leases::Join, leases::Leave, leases::Report, leases::Withdraw, leases::Condemn>;
/// The note may be lost. One to the node itself arrives in a later turn.
using SendNote = std::function<void(NodeId to, Note)>;

cluster::MemberNote encode_note(const Note& note);
std::optional<Note> decode_note(const cluster::MemberNote& note);

}  // namespace braid::member
