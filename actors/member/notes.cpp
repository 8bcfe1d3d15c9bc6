// Braid, Apache-2.0.
#include "actors/member/notes.hpp"

#include "actors/log/calls/fields.hpp"

namespace braid::calls {

template <>
inline constexpr std::optional<interest::Owner::Kind> last_value<interest::Owner::Kind> = interest::Owner::Kind::node;

BRAID_FIELDS(leases::Incarnation, &S::node, &S::number);
BRAID_FIELDS(leases::LeaseRequest, &S::incarnation, &S::voters_version, &S::sent_at_ms);
BRAID_FIELDS(member::LeaseGrant, &S::request);
BRAID_FIELDS(leases::NoProgress, &S::from, &S::with, &S::is_silent, &S::lasts_ms);
BRAID_FIELDS(leases::Join, &S::after, &S::start);
BRAID_FIELDS(leases::Leave, &S::incarnation);
BRAID_FIELDS(leases::Report, &S::voter, &S::missed, &S::voters_version, &S::withdrawals);
BRAID_FIELDS(leases::Withdraw, &S::voter, &S::missed, &S::withdrawals);
BRAID_FIELDS(leases::Condemn, &S::incarnation);
BRAID_FIELDS(interest::Shape, &S::wildcards, &S::levels, &S::is_open);
BRAID_FIELDS(interest::ShapedHash, &S::shape, &S::hash);
BRAID_FIELDS(interest::FilterKey, &S::exact, &S::prefix, &S::first_level);
BRAID_FIELDS(interest::Owner, &S::kind, &S::id);
BRAID_FIELDS(interest::OwnedFilter, &S::owner, &S::key);
BRAID_FIELDS(interest::ShardLoad, &S::shard, &S::epoch, &S::life);
BRAID_FIELDS(interest::PieceId, &S::from, &S::to, &S::stream, &S::number);
BRAID_FIELDS(interest::Piece, &S::id, &S::loaded, &S::opened, &S::added, &S::removed, &S::completed);
BRAID_FIELDS(member::AppliedQuery, &S::index);
BRAID_FIELDS(member::AppliedEverywhere, &S::index);
BRAID_REGISTER_FORM(member::Note);

}  // namespace braid::calls

namespace braid::member {
namespace {

template <std::size_t kind = 0>
std::optional<Note> decode_note_from(const cluster::MemberNote& note) {
  if constexpr (kind == std::variant_size_v<Note>) {
    return std::nullopt;
  } else {
    if (note.kind != kind) return decode_note_from<kind + 1>(note);
    auto body = calls::decode<std::variant_alternative_t<kind, Note>>({note.fields});
    return body ? std::optional<Note>(*std::move(body)) : std::nullopt;
  }
}

}  // namespace

cluster::MemberNote encode_note(const Note& note) {
  return {static_cast<std::uint8_t>(note.index()), std::holds_alternative<interest::Piece>(note),
          std::visit([](const auto& body) { return calls::encode(body).fields; }, note)};
}

std::optional<Note> decode_note(const cluster::MemberNote& note) {
  return decode_note_from(note);
}

}  // namespace braid::member
