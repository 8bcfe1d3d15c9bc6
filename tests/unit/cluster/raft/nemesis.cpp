// Braid, Apache-2.0.
//
// The phase of faults, then the phase of liveness.
#include "unit/cluster/raft/nemesis.hpp"

namespace braid::raft::testing {

Nemesis::Nemesis(std::uint64_t seed, Reached& reached) : random_(seed), reached_(reached), group_(draw_group()) {}

Group Nemesis::draw_group() {
  const auto nodes = 3 + below(max_nodes - 2);
  const auto founders = below(3) ? nodes - below(2) : 1 + below(nodes);
  const auto some_bytes = [&] { return std::size_t{32} << below(7); };
  const Limits limits{.election_ticks = static_cast<std::uint32_t>(4 + below(6)),
                      .probe_ticks = static_cast<std::uint32_t>(1 + below(3)),
                      .append_bytes = some_bytes(),
                      .window_bytes = some_bytes(),
                      .tail_bytes = 2 * some_bytes()};
  return Group(nodes, std::string_view("abcdef", founders), limits);
}

void Nemesis::draw_mix() {
  const auto add = [&](Event event, std::uint64_t weight) { mix_.insert(mix_.end(), weight, event); };
  max_packets_ = 4 << below(4);
  ambush_odds_ = 1 << below(6);
  mix_.clear();
  add(Event::deliver, 100 + below(200));
  add(Event::heal, 2 + below(6));
  for (const auto event : {Event::tick, Event::sync_vote, Event::sync_write, Event::load}) add(event, 20 + below(150));
  for (const auto event : {Event::propose, Event::end_stream}) add(event, 5 + below(80));
  for (const auto event : {Event::reorder, Event::lose, Event::duplicate, Event::read, Event::change_members})
    if (below(3)) add(event, below(60));
  for (const auto event : {Event::transfer, Event::campaign, Event::take_over, Event::compact})
    if (below(2)) add(event, below(25));
  for (const auto event : {Event::crash, Event::wipe, Event::refuse, Event::hang, Event::cut, Event::isolate})
    if (below(event == Event::wipe ? 6 : 2) == 0) add(event, 1 + below(3));
}

/// Under faults few come to be any, and not for long.
void Nemesis::admit_learners() {
  for (std::uint32_t ticks = 0; ticks < 4 * group_.limits.election_ticks; ++ticks) {
    calm_tick();
    if (Host* leader = newest_leader()) try_change(*leader->replica, MemberChange::add_learner, any_host().id);
  }
}

void Nemesis::wreak_havoc(int steps) {
  if (below(2)) admit_learners();
  for (int step = 0; step < steps; ++step) {
    if (step % 2000 == 0) draw_mix();
    Host& host = any_host();
    inflict(mix_[below(mix_.size())], host);
    if (below(4)) end_turn(host);  // else the turn gathers more
    while (group_.network.size() > max_packets_) meddle_with_packet(below(8) ? Event::deliver : Event::reorder);
    ambush_leader();
  }
  reached_.leaders += group_.invariants.leaders_seen();
  reached_.commits += group_.invariants.last_committed().index.value - 1;
}

/// Chance alone seldom strikes when it hurts most: just after an election or a commit, before the others know of it.
void Nemesis::ambush_leader() {
  Host* leader = newest_leader();
  if (!leader) return;
  const Position now{leader->replica->term(), leader->replica->log().commit()};
  const Position before = std::exchange(last_ambush_chance_, now);
  if (now == before || below(now.term == before.term ? 4 * ambush_odds_ : 1 + ambush_odds_ / 4) > 0) return;

  if (below(3) == 0) change_members(*leader->replica);
  cut_ = {};
  isolate(*leader);
  const auto victim = leader->id.node.value, companion = any_host().id.node.value;
  if (below(2)) cut_[victim][companion] = cut_[companion][victim] = false;
  stopped_clock_ = below(3) == 0 ? leader : nullptr;
  for (auto& host : group_.hosts)
    host.replica->log().members().is_learner(host.id) && below(2) ? host.replica->take_over()
                                                                  : host.replica->campaign();
}

void Nemesis::inflict(Event event, Host& host) {
  Replica& replica = *host.replica;
  bool& disk_hangs = disk_hangs_[host.id.node.value];
  switch (event) {
    case Event::deliver:
    case Event::reorder:
    case Event::lose:
    case Event::duplicate:
      return meddle_with_packet(event);
    case Event::tick:
      if (&host != stopped_clock_) replica.tick(random_());
      return;
    case Event::sync_vote:
      return void(host.sync_vote());
    case Event::sync_write:
      return void(disk_hangs || host.sync_write());
    case Event::load:
      return void(host.answer_load(below(10) > 0));
    case Event::end_stream:
      return void(host.end_stream());
    case Event::propose:
      return void(replica.propose(replica.term(), Bytes::copy(std::to_string(random_()))));
    case Event::read:
      return void(group_.request_read(host));
    case Event::change_members:
      return change_members(replica);
    case Event::transfer:
      return void(replica.transfer_leadership(any_host().id));
    case Event::campaign:
      return replica.campaign();
    case Event::take_over:
      if (replica.log().members().is_learner(host.id) || below(8) == 0) replica.take_over();
      return;
    case Event::compact:
      return host.compact(below(2) ? below(4) : 100);
    case Event::crash:
      if (!host.memory.writes.empty() && below(2)) host.store_oldest_write(below(3));
      return host.restart(group_.limits);
    case Event::wipe:
      return wipe_if_bearable(host);
    case Event::refuse:
      replica.disk_refused();
      [[fallthrough]];
    case Event::hang:
      disk_hangs = true;
      return;
    case Event::cut:
      cut_[host.id.node.value][any_host().id.node.value] = true;
      return;
    case Event::isolate:
      return isolate(newest_leader() ? *newest_leader() : host);
    case Event::heal:
      cut_ = {};
      disk_hangs_ = {};
      stopped_clock_ = nullptr;
      for (auto& each : group_.hosts) each.replica->disk_recovered();
  }
}

void Nemesis::meddle_with_packet(Event event) {
  auto& network = group_.network;
  if (event == Event::duplicate && !echoes_.empty()) return deliver_unless_cut(echoes_[below(echoes_.size())]);
  if (network.empty()) return;
  const auto chosen = network.begin() + (event == Event::deliver ? 0 : below(network.size()));
  const Packet packet = std::move(*chosen);
  network.erase(chosen);
  if (below(8) == 0) (echoes_.size() < 32 ? echoes_.emplace_back() : echoes_[below(32)]) = packet;
  if (event != Event::lose) deliver_unless_cut(packet);
}

void Nemesis::deliver_unless_cut(const Packet& packet) {
  if (cut_[packet.message.from.node.value][packet.message.to.node.value]) return;
  group_.deliver(packet);
  if (below(2)) end_turn(group_.host_of(packet.message.to));
}

void Nemesis::isolate(const Host& host) {
  for (std::size_t other = 0; other < max_nodes; ++other)
    cut_[host.id.node.value][other] = cut_[other][host.id.node.value] = true;
}

/// As an operator would: a replica that is lost goes before any other change.
void Nemesis::change_members(Replica& replica) {
  const Membership& members = replica.log().members();
  for (const auto id : members.everybody())
    if (group_.host_of(id).id != id) return try_change(replica, MemberChange::remove, id);
  const ReplicaId id = any_host().id;
  const auto growth = members.is_member(id) ? MemberChange::promote : MemberChange::add_learner;
  const auto loss = members.is_voter(id) && below(2) ? MemberChange::demote : MemberChange::remove;
  try_change(replica, below(members.voters.size() > 3 ? 3 : 12) ? growth : loss, id);
}

void Nemesis::try_change(Replica& replica, MemberChange change, ReplicaId id) {
  if (!replica.change_members(change, id)) return;
  ++reached_.changes;
  members_ever_.push_back(replica.log().members());
}

/// The node comes back empty, unless that takes the majority from members whom somebody may still go by.
void Nemesis::wipe_if_bearable(Host& host) {
  const auto survives = [&](ReplicaId id) { return id != host.id && group_.host_of(id).id == id; };
  for (const auto& members : members_ever_)
    if (!members.has_majority(survives)) return;
  reached_.wipes += host.disk.last() != Position{};
  ++host.id.incarnation;
  host.disk = {};
  host.restart(group_.limits);
}

void Nemesis::end_turn(Host& host) {
  const Output output = group_.end_turn(host);
  reached_.terms_of_learners += output.term_began && host.replica->log().members().is_learner(host.id);
  reached_.loads += output.loads.size();
  reached_.reads += output.readable.has_value();
  if (output.readable) readable_[host.id.node.value] = *output.readable;
  if (!output.write) return;
  reached_.snapshots += output.write->snapshot.has_value();
  for (const auto& entry : output.write->entries)
    reached_.truncations += entry.position.index <= host.disk.last().index;
}

Host* Nemesis::newest_leader() {
  Host* leader = nullptr;
  for (auto& host : group_.hosts)
    if (host.replica->role() == Role::leader && (!leader || host.replica->term() > leader->replica->term()))
      leader = &host;
  return leader;
}

void Nemesis::calm_tick() {
  for (auto& host : group_.hosts) host.replica->tick(random_());
  for (int hops = 0; hops < 1000; ++hops) {
    for (auto& host : group_.hosts) {
      do end_turn(host);
      while (host.sync_vote() || host.sync_write() || host.answer_load() || host.end_stream());
    }
    if (group_.network.empty()) return;
    for (const auto& packet : std::exchange(group_.network, {})) deliver_unless_cut(packet);
  }
  must(false, "without ticks the talk comes to an end");
}

void Nemesis::expect_recovery() {
  inflict(Event::heal, any_host());
  expect_service({});

  const Membership members = newest_leader()->replica->log().members();
  auto candidates = members.voters;
  candidates.insert(candidates.begin(), newest_leader()->id);
  std::set<ReplicaId> absent;
  for (const auto next : candidates) {
    const auto stays = [&](ReplicaId id) { return id != next && !absent.contains(id) && group_.host_of(id).id == id; };
    if (!members.has_majority(stays)) continue;
    absent.insert(next);
    isolate(group_.host_of(next));
  }
  expect_service(absent);
}

void Nemesis::expect_service(const std::set<ReplicaId>& absent) {
  std::array<ReadTicket, max_nodes> tickets;
  for (auto& host : group_.hosts) tickets[host.id.node.value] = group_.request_read(host);
  Position proposed;
  const auto all_are_served = [&](Replica& leader) {
    if (proposed.term != leader.term()) {
      proposed = leader.propose(leader.term(), Bytes::literal("calm")).value_or({});
      return false;
    }
    for (const auto id : leader.log().members().everybody()) {
      const Host& host = group_.host_of(id);
      if (host.id != id || absent.contains(id)) continue;
      if (host.memory.state.as_of.last < proposed || readable_[id.node.value] != tickets[id.node.value]) return false;
    }
    return true;
  };
  const auto timeout = group_.limits.election_ticks;
  for (std::uint32_t ticks = 0; !newest_leader() || !all_are_served(*newest_leader()->replica); ++ticks) {
    must(ticks < 30 * timeout, "a majority that is left in peace serves writes and reads");
    calm_tick();
  }
  for (std::uint32_t ticks = 0; ticks < 2 * timeout; ++ticks) calm_tick();
  must(newest_leader() && newest_leader()->replica->term() == proposed.term, "a leader that is left in peace stays");
}

}  // namespace braid::raft::testing
