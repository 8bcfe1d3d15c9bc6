// Braid, Apache-2.0.
//
// How nodes beyond the keepers get their share, and lose it.
#include <catch2/catch.hpp>

#include "actors/member/lender.hpp"

namespace braid::member {
namespace {

using cluster::guest_of;
using cluster::Guests;
using cluster::Loans;
using cluster::shards_of;

constexpr NodeId kFour{4};

/// Three keepers, and the nodes from 4 to `last`.
Fitness up_to_node(std::int32_t last) {
  Fitness fitness{.is_settled = true, .guests = {.keepers = 3}};
  for (std::int32_t id = 1; id <= last; ++id) (id <= 3 ? fitness.may_keep : fitness.guests.may_stay).emplace(id);
  fitness.may_get = fitness.may_keep;
  fitness.guests.may_lead = fitness.guests.may_stay;
  return fitness;
}

Loans invited(const Fitness& fitness) {
  cluster::ShardClaims::Asked asked;
  for (std::uint32_t shard = 128; shard < 256; ++shard) asked.released.emplace_back(shard);
  return next_loans(next_loans({}, asked, fitness, LeaderEpoch{5}), {}, fitness, LeaderEpoch{6});
}

/// Guests are invited, get their copies, and borrow.
Loans at_rest(Loans loans, Fitness fitness) {
  for (int round = 0; round < 3; ++round) {
    fitness.guests.in_sync = loans.guests;
    loans = next_loans(loans, {}, fitness, LeaderEpoch{7});
  }
  REQUIRE(next_loans(loans, {}, fitness, LeaderEpoch{8}) == loans);
  return loans;
}

}  // namespace

TEST_CASE("each node that joins gets its share of the loans, and no other copy is made", "[member]") {
  Loans loans = invited(up_to_node(3));
  for (std::int32_t nodes = 4; nodes <= 12; ++nodes) {
    const Loans before = std::exchange(loans, at_rest(loans, up_to_node(nodes)));
    const auto share = static_cast<std::size_t>(128 / nodes);
    for (NodeId node{1}; node.value <= nodes; ++node.value) {
      CAPTURE(nodes, node.value, loans.count_of(node));
      CHECK((loans.count_of(node) + 4 >= share && loans.count_of(node) <= share + 4));
    }
    for (const auto& [shard, guest] : loans.guests)
      CHECK((guest.value == nodes || guest_of(before.guests, shard) == guest));
  }
}

TEST_CASE("a guest has its part of each topic and of each loop", "[member]") {
  const Loans loans = at_rest(invited(up_to_node(4)), up_to_node(4));
  for (std::uint32_t first = 128; first + 12 <= 256; ++first) {
    const auto count =
        std::distance(loans.guests.lower_bound(ShardId(first)), loans.guests.lower_bound(ShardId(first + 12)));
    CHECK((count >= 2 && count <= 4));
  }
  for (const std::uint32_t loops : {2, 3, 4, 6, 8}) {
    std::set<std::uint32_t> used;
    for (const auto& [shard, guest] : loans.guests) used.insert(shard.value % loops);
    CHECK(used.size() == loops);
  }
}

TEST_CASE("a guest borrows only what it has, and keeps its copies while it is away", "[member]") {
  Fitness fitness = up_to_node(4);
  Loans loans = invited(fitness);
  CHECK(std::pair(shards_of(loans.guests, kFour), loans.count_of(kFour)) == std::pair<std::size_t, std::size_t>(32, 0));
  fitness.guests.in_sync = {*loans.guests.begin()};
  CHECK(next_loans(loans, {}, fitness, LeaderEpoch{7}).count_of(kFour) == 1);

  loans = at_rest(loans, fitness);
  fitness.is_settled = GENERATE(false, true);
  CHECK(next_loans(loans, {}, fitness, LeaderEpoch{8}) == loans);
  fitness.guests.may_lead = {};
  const Loans away = next_loans(loans, {}, fitness, LeaderEpoch{8});
  CHECK((away.borrowers() == fitness.may_get && away.guests == loans.guests));
  fitness.guests.may_stay = {};
  CHECK(next_loans(loans, {}, fitness, LeaderEpoch{8}).guests.empty());
}

TEST_CASE("a shard that comes home keeps its guest, and moves no other", "[member]") {
  const Loans loans = at_rest(invited(up_to_node(4)), up_to_node(4));
  const ShardId shard = loans.guests.begin()->first;
  const Loans next = at_rest(next_loans(loans, {.recalled = {shard}}, up_to_node(4), LeaderEpoch{8}), up_to_node(4));
  CHECK((!next.of(shard).borrower && next.guests == loans.guests));
}

TEST_CASE("an operator's word on a shard's guest and leader holds", "[member]") {
  Fitness fitness = up_to_node(4);
  const Loans before = at_rest(invited(fitness), fitness);
  const ShardId taken = before.guests.begin()->first, followed = before.guests.rbegin()->first;
  ShardId given{128};
  while (before.guests.contains(given)) ++given.value;
  fitness.guests.fixed = {{taken, std::nullopt}, {followed, kFour}, {given, kFour}};
  fitness.preferred = {{taken, NodeId{2}}, {followed, NodeId{3}}, {given, kFour}};
  const Loans loans = at_rest(before, fitness);
  for (const auto& [shard, guest] : fitness.guests.fixed) {
    CHECK(guest_of(loans.guests, shard) == guest);
    CHECK(loans.of(shard).borrower == fitness.preferred.at(shard));
  }

  // Nor is one that has gone brought back before it is willing.
  CHECK(without_guest(loans, kFour) == loans);
  fitness.guests.may_lead = {};
  CHECK(at_rest(without_guest(at_rest(loans, fitness), kFour), fitness).guests.empty());
}

TEST_CASE("the guest book forgives a short absence, and no loan that is not served", "[member]") {
  constexpr ShardId kShard{0};
  const std::set<NodeId> four{kFour};
  const Guests guests{{kShard, kFour}};
  Loans loans{.shards = {{kFour, LeaderEpoch{1}}}, .guests = guests};
  GuestBook book;
  REQUIRE(book.judge(loans, guests, four, four, 0).may_lead == four);

  SECTION("away") {
    CHECK(book.judge(loans, guests, four, {}, 100).may_lead.empty());
    CHECK(book.judge(loans, guests, four, four, 3000).may_lead.empty());
    CHECK(book.judge(loans, guests, four, four, 3100).may_lead == four);
    CHECK(book.judge(loans, guests, four, {}, 3000 + GuestBook::kDismissedAfterMs).may_stay == four);
    CHECK(book.judge(loans, guests, four, {}, 3100 + GuestBook::kDismissedAfterMs).may_stay.empty());
  }
  SECTION("it says that it is well, and does not lead") {
    CHECK(book.judge(loans, {}, four, four, 1900).may_lead == four);
    CHECK(book.judge(loans, {}, four, four, 2000).may_lead.empty());
    loans.shards[0].borrower = NodeId{1};
    CHECK(book.judge(loans, guests, four, four, 31'900).may_lead.empty());
    CHECK(book.judge(loans, guests, four, four, 32'000).may_lead == four);
  }
  SECTION("its shard stays at home") {
    loans.shards[0].borrower.reset();
    CHECK(next_guests(loans, book.judge(loans, guests, four, four, GuestBook::kDismissedAfterMs - 1), true) == guests);
    CHECK(next_guests(loans, book.judge(loans, guests, four, four, GuestBook::kDismissedAfterMs), true).empty());
  }
}

}  // namespace braid::member
