// Braid, Apache-2.0.
#include "actors/member/errands.hpp"

#include <fmt/core.h>

#include <algorithm>

#include "actors/member/default_set.hpp"
#include "actors/member/directions.hpp"
#include "actors/member/join_token.hpp"
#include "security/crypto.hpp"

namespace braid::member {
namespace {

constexpr std::int64_t kLookAgainMs = 100;
constexpr int kRoundsToLeave = 100, kRoundsToRejoin = 50;
constexpr std::size_t kMostInvitations = 100;
/// Of those that change one fact all but one begin again, so their cost grows with the square; heartbeats wait for it.
constexpr std::size_t kMostErrands = 32;

/// Whether that node is among those that count in some shard apart, and the others are no majority.
bool is_needed_apart(const cluster::Loans& loans, NodeId node, const auto& counts) {
  return std::ranges::any_of(loans.apart, [&](const auto& apart) {
    const auto& [shard, set] = apart;
    if (set.found.voters.empty()) return loans.of(shard).leader == node;
    const auto count = std::ranges::count_if(set.found.voters, std::bind_front(counts, std::cref(set)));
    return set.found.voters.contains(node) && counts(set, node) && 2 * (count - 1) <= std::ssize(set.found.voters);
  });
}

}  // namespace

void Errands::follow_facts() {
  const auto departure = facts_.departure();
  if (departure == departure_) return;
  departure_ = departure;
  departure_given_up_at_ms_ = member_.loop().now_ms() + options_.place.request_timeout_ms;
}

bool Errands::admit(Done& reply) {
  if (under_way_ == kMostErrands) {
    reply({Errc::overloaded, "too many requests about nodes and replicas are under way"});
    return false;
  }
  ++under_way_;
  reply = [this, reply](cluster::MemberAnswer answer) {
    --under_way_;
    reply(std::move(answer));
  };
  return true;
}

/// One at a time in the whole cluster: of two that are judged side by side, each counts on the other's node.
void Errands::remove_node(NodeId node, bool by_force, Done reply) {
  replica_->read(member_.guard([=, this](const ApplyResult& read) {
    if (read.error != Errc::none) return reply({read.error, read.reason});
    const std::function<void()> again = [=, this] { remove_node(node, by_force, reply); };
    if (is_another_departing(node)) return void(member_.loop().after(kLookAgainMs, member_.guard(again)));
    if (status_.roster.card_of(node) && status_.roster.enrolled().size() == 1)
      return reply({Errc::invalid_setting, fmt::format("node {} is the cluster's last node", node.value)});
    if (!by_force && may_lose_messages_with(node)) {
      const bool is_filling = facts_.default_set() && !facts_.default_set()->moving.empty();
      return reply({Errc::invalid_setting,
                    fmt::format("without node {} the messages, queues and sessions have no majority: {}with --force, "
                                "another node continues with what it has, and the rest is lost",
                                node.value, is_filling ? "wait for those that are behind, or " : "")});
    }
    const auto is_enrolled = [this](const cluster::ReplicaSet&, NodeId each) {
      return status_.roster.card_of(each) != nullptr;
    };
    if (!by_force && is_needed_apart(facts_.loans(), node, is_enrolled))
      return reply({Errc::invalid_setting,
                    fmt::format("without node {} some shards with their own replica sets have no majority: with "
                                "--force, each continues with what another node has, and the rest is lost",
                                node.value)});
    if (!can_do_without(node))
      return reply(
          {Errc::invalid_setting, fmt::format("without node {} too few nodes are reachable for a majority: first "
                                              "remove the nodes that are gone, or add a node with the role meta",
                                              node.value)});
    if (!by_force && would_halt_shards(node))
      return reply(
          {Errc::invalid_setting, fmt::format("without node {} too few replicas are in sync for a majority: wait for "
                                              "those that are behind, or first remove those that are gone",
                                              node.value)});
    const cluster::NodeCard* card = status_.roster.card_of(node);
    const cluster::NodeDeparture departure{card ? card->replica : cluster::ReplicaId{}, member_.loop().random()};
    const Done in_turn = [=, this](const cluster::MemberAnswer& answer) {
      answer.error == Errc::none ? propose_removal(node, reply) : reply(answer);
    };
    replica_->propose(facts_.note(departure), unless_overtaken(again, in_turn));
  }));
}

bool Errands::is_another_departing(NodeId node) const {
  return departure_ && departure_->replica.node != node && status_.roster.is_enrolled(departure_->replica) &&
         member_.loop().now_ms() < departure_given_up_at_ms_;
}

void Errands::propose_removal(NodeId node, const Done& reply) {
  replica_->propose(cluster::RemoveNode{node}, member_.guard([=, this](const ApplyResult& result) {
    result.error == Errc::none ? await_leaving(node, kRoundsToLeave, reply) : reply({result.error, result.reason});
  }));
}

bool Errands::may_lose_messages_with(NodeId node) const {
  const auto noted = facts_.default_set();
  if (!noted || has_majority_of_copies(status_.roster, *noted, node)) return false;
  if (!noted->copies.contains(node)) return noted->copies.empty() && node == noted->founder.node;
  // Each of two voters has all that was committed.
  const auto has_all = [&](NodeId other) { return other != node && status_.roster.card_of(other); };
  return noted->copies.size() != 2 || !noted->moving.empty() ||
         std::ranges::none_of(own_status_().default_set->in_sync, has_all);
}

/// Their voters are not the catalog's. And a removed node ends at once, so it does not help to vote itself out of them.
bool Errands::would_halt_shards(NodeId node) const {
  const auto noted = facts_.default_set();
  if (!noted) return false;
  const auto is_there = [&](NodeId each) { return status_.roster.card_of(each) && status_.is_in_reach(each); };
  const auto counts_apart = [&](const cluster::ReplicaSet& set, NodeId each) {
    return set.found.in_sync.contains(each) && is_there(each);
  };
  if (is_needed_apart(facts_.loans(), node, counts_apart)) return true;
  const auto counts = [&](NodeId each) { return noted->in_sync.contains(each) && is_there(each); };
  if (!counts(node)) return false;
  if (has_majority_of_copies(status_.roster, *noted, node))
    return 2 * (std::ranges::count_if(noted->copies, counts) - 1) <= std::ssize(noted->copies);
  // They would be founded anew from one copy. That is how two shrink to one, and needless where a third is to come.
  return std::ranges::any_of(status_.roster.with_role(&cluster::Traits::is_journal),
                             [&](NodeId each) { return !noted->copies.contains(each); });
}

/// A learner in reach counts if it may be given a vote.
bool Errands::can_do_without(NodeId node) const {
  int lead = 0;  // of the living
  for (const auto each : status_.roster.enrolled()) {
    if (each.node == node) continue;
    const bool votes = status_.members.is_voter(each);
    if (each == status_.replica || status_.peers.contains(each.node))
      lead += votes || status_.roster.find(each)->card.traits.is_meta;
    else
      lead -= votes;
  }
  return lead > 0;
}

/// Who is told "removed" switches the machine off.
void Errands::await_leaving(NodeId node, int rounds, const Done& reply) {
  const auto all = status_.members.everybody();
  const bool counts = std::any_of(all.begin(), all.end(), [&](auto each) { return each.node == node; });
  if (!counts && (!all.empty() || node == options_.place.node)) return reply({});
  if (rounds == 0)
    return reply({Errc::unknown_outcome,
                  "the node is still a member: keep it running until `braid node list` does not show it"});
  member_.loop().after(kLookAgainMs, member_.guard([=, this] { await_leaving(node, rounds - 1, reply); }));
}

void Errands::direct(cluster::Direction direction, Done reply, int waits) {
  replica_->read(member_.guard([=, this](const ApplyResult& read) {
    if (read.error != Errc::none) return reply({read.error, read.reason});
    const auto command = command_for(direction, own_status_(), facts_);
    if (!command) return reply({Errc::invalid_setting, command.error()});
    // A node that is in sync may still have to rejoin after a fence.
    if (direction.kind == cluster::Direction::Kind::lead && !can_lead_(direction.nodes.front())) {
      if (waits < kRoundsToRejoin)
        return void(
            member_.loop().after(kLookAgainMs, member_.guard([=, this] { direct(direction, reply, waits + 1); })));
      return reply({Errc::invalid_setting,
                    fmt::format("node {} cannot lead now: it is stopping, fenced, damaged or low on disk space, or its "
                                "extensions differ from those of the present leader",
                                direction.nodes.front().value)});
    }
    change_fact(*command, unless_overtaken([=, this] { direct(direction, reply); }, reply));
  }));
}

Errands::FactChanged Errands::unless_overtaken(std::function<void()> again, Done reply) {
  return member_.guard([=, this, before = state_.digest](const ApplyResult& result) {
    (result.error == Errc::overloaded) && state_.digest != before ? again() : reply({result.error, result.reason});
  });
}

void Errands::change_fact(Bytes command, FactChanged answer) {
  replica_->apply({std::move(command)}, [=](const std::vector<ApplyResult>& results) { answer(results.front()); });
}

void Errands::make_join_token(std::int64_t lifetime_ms, Done reply) {
  replica_->read(member_.guard([=, this](const ApplyResult& read) {
    if (read.error != Errc::none) return reply({read.error, read.reason});
    // A node that has just grown founds its cluster first.
    if (!facts_.service_host())
      return void(
          member_.loop().after(kLookAgainMs, member_.guard([=, this] { make_join_token(lifetime_ms, reply); })));
    const std::int64_t now_ms = member_.loop().wall_clock().value;
    auto all = facts_.invitations();
    std::erase_if(all, [&](const cluster::Invitation& each) { return each.until_ms <= now_ms; });
    if (all.size() >= kMostInvitations)
      return reply({Errc::overloaded, "100 join tokens are already valid: use one of them, or wait until one expires"});
    JoinToken token{
        state_.cluster_id, {options_.place.address}, security::random_word().substr(0, 8), security::random_word()};
    for (const auto each : status_.roster.enrolled())
      if (each.node != options_.place.node && token.nodes.size() < cluster::max_seeds)
        token.nodes.push_back(status_.roster.find(each)->card.address);
    all.push_back({token.id, token.secret, now_ms + lifetime_ms});
    const auto tell = [=](const cluster::MemberAnswer& answer) {
      reply(answer.error == Errc::none ? cluster::MemberAnswer{.text = token.text()} : answer);
    };
    change_fact(facts_.note(all), unless_overtaken([=, this] { make_join_token(lifetime_ms, reply); }, tell));
  }));
}

}  // namespace braid::member
