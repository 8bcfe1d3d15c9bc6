// Braid, Apache-2.0.
//
// The stored forms of incarnations and summaries, and the wire form of the notes between members.
#include "actors/member/routing_facts.hpp"

#include <catch2/catch.hpp>

#include "actors/member/notes.hpp"

namespace braid::member {

TEST_CASE("incarnations are read as they were written, and no text comes twice", "[member]") {
  const leases::Incarnations lives(
      {{NodeId{1}, {3, UINT64_MAX, true, false, {{NodeId{2}, 5}}, 6}}, {NodeId{2}, {7, 8, false, true}}});
  const IncarnationsFact fact{lives, {5, {NodeId{1}, NodeId{2}}}};
  const std::string text = write_incarnations(fact, "");
  const IncarnationsFact read = read_incarnations(text);
  CHECK(read.incarnations.lives() == lives.lives());
  CHECK((read.voters.version == 5 && read.voters.nodes == fact.voters.nodes));
  CHECK(write_incarnations(fact, text) != text);
  CHECK(read_incarnations("").incarnations.lives().empty());
}

TEST_CASE("summaries are read as they were written", "[member]") {
  const interest::StoredSummaries stored{{ShardId{1}, {{LeaderEpoch{4}, 1ull << 40}, {true}}},
                                         {ShardId{2}, {{LeaderEpoch{5}, 1}, {}}},
                                         {ShardId{9}, {{LeaderEpoch{6}, 2}, {false, {1, UINT64_MAX}}}}};
  CHECK(read_summaries(write_summaries(stored, "")) == stored);
  CHECK(read_summaries("").empty());
}

TEST_CASE("a piece of interest travels as bulk, and a note that is cut short is refused", "[member]") {
  const interest::OwnedFilter filter{interest::Owner::of(ShardId{2}), interest::key_of_filter("a/+/c/#", 1)};
  const interest::Piece piece{{1, 2, 3, 4},  {}, {{ShardId{5}, LeaderEpoch{6}, 7}}, {filter}, {filter, filter},
                              {filter.owner}};
  cluster::MemberNote note = encode_note(piece);
  CHECK(note.is_bulk);
  const auto read = std::get<interest::Piece>(decode_note(note).value());
  CHECK((read.id == piece.id && read.opened == piece.opened && read.completed == piece.completed));
  CHECK((read.added == piece.added && read.removed == piece.removed));
  note.fields = note.fields.slice(0, note.fields.size() - 1);
  CHECK_FALSE(decode_note(note));
  CHECK_FALSE(encode_note(leases::LeaseRequest{}).is_bulk);
}

}  // namespace braid::member
