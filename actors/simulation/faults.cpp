// Braid, Apache-2.0.
#include "actors/simulation/faults.hpp"

#include <fmt/format.h>

#include "actors/member/first_commands.hpp"
#include "cluster/assignment.hpp"
#include "persistence/testing/sim_disk.hpp"
#include "runtime/simulation/sim_faults.hpp"

namespace braid::simulation {
namespace {
constexpr std::int64_t kMostJumpMs = 600'000;
/// So many nodes may join beyond those of the scenario.
constexpr std::int32_t kMostJoining = 2;
/// Within this a node that has asked to join is listed, or never.
constexpr std::int64_t kJoiningMs = 5000;
constexpr std::int64_t kLookAgainMs = 300;
}  // namespace

const Faults::Kind Faults::kinds[] = {
    {"crash", &Faults::crash},
    {"kill", &Faults::kill},
    {"stop", &Faults::stop},
    {"blackout", &Faults::blackout},
    {"pause", &Faults::pause},
    {"lag", &Faults::lag},
    {"jump_clock", &Faults::jump_clock},
    {"isolate", &Faults::isolate},
    {"cut", &Faults::cut},
    {"split", &Faults::split},
    {"mute", &Faults::mute},
    {"deafen", &Faults::deafen},
    {"drop_clients", &Faults::drop_clients},
    {"break_connection", &Faults::break_connection},
    {"hang_disk", &Faults::hang_disk},
    {"hang_reads", &Faults::hang_reads},
    {"fail_disk", &Faults::fail_disk},
    {"fill_disk", &Faults::fill_disk},
    {"crowd_disk", &Faults::crowd_disk},
    {"damage", &Faults::damage, true},
    {"rot", &Faults::rot, true},
    {"put_back", &Faults::put_back, true},
    {"wipe", &Faults::wipe, true},
    {"replace", &Faults::replace, true},
    {"join", &Faults::join},
    {"transfer", &Faults::transfer},
    {"move_state", &Faults::move_state},
    {"move", &Faults::move},
    {"move_leader", &Faults::move_leader},
    {"drain", &Faults::drain},
    {"cut_link", &Faults::cut_link},
    {"slow_store", &Faults::slow_store},
    {"fail_store", &Faults::fail_store},
    {"hang_store", &Faults::hang_store},
};

std::vector<std::string_view> fault_names() {
  std::vector<std::string_view> names;
  for (const auto& kind : Faults::kinds) names.push_back(kind.name);
  return names;
}

bool needs_operator(std::string_view fault) {
  return fault == "replace" || fault == "join" || fault == "transfer" || fault == "drain" || fault.starts_with("move");
}

// -- when, and to whom ------------------------------------------------------------------------------------------------

void Faults::begin() {
  unlucky_ = stage_.any_of(cluster_.machines());
  for (const FaultPlan& plan : stage_.scenario.faults) {
    if (plan.is_at_edge != cluster_.is_edge()) continue;
    // Each seed has its own mixture, without some kinds: all at once would hide what only a few of them bring about.
    std::vector<std::string> weighted{stage_.any_of(plan.kinds)};
    for (const std::string& kind : plan.kinds)
      weighted.insert(weighted.end(), static_cast<std::size_t>(stage_.below(2) * stage_.below(4)), kind);
    stage_.after(plan.at_ms + stage_.below(2 * plan.every_ms),
                 [this, &plan, weighted] { plan.every_ms == 0 ? strike_planned(plan) : strike_drawn(plan, weighted); });
  }
}

void Faults::strike_planned(const FaultPlan& plan) {
  Machine& victim = find_victim(plan.node);
  if (!plan.line.empty()) return operator_.request(victim.id, plan.line, plan.body);
  strike(*std::ranges::find(kinds, plan.kinds.front(), &Kind::name), victim, plan.for_ms);
}

void Faults::strike_drawn(const FaultPlan& plan, const std::vector<std::string>& weighted) {
  if (stage_.is_healed) return;
  // Often the next one comes while the cluster is still busy with this one.
  const std::int64_t next_ms = stage_.below(stage_.below(3) == 0 ? plan.every_ms / 2 : 11 * plan.every_ms / 4);
  stage_.after(next_ms, [this, &plan, weighted] { strike_drawn(plan, weighted); });
  const Kind& kind = *std::ranges::find(kinds, stage_.any_of(weighted), &Kind::name);
  const std::int64_t for_ms = stage_.below(stage_.below(3) == 0 ? plan.for_ms / 10 : plan.for_ms);
  if (!kind.destroys_data)
    strike(kind, find_victim(stage_.below(2) == 0 ? FaultPlan::leader : FaultPlan::any_node), for_ms);
  else if (times_whole_ > 0 && (cluster_.is_edge() ? stage_.scenario.edge->nodes : stage_.scenario.nodes) >= 3)
    strike(kind, *unlucky_, for_ms);
}

Machine& Faults::find_victim(std::int32_t node) {
  if (node > 0) return cluster_.machine(node);
  return node == FaultPlan::leader && cluster_.leader() ? *cluster_.leader() : *stage_.any_of(cluster_.machines());
}

void Faults::strike(const Kind& kind, Machine& victim, std::int64_t for_ms) {
  if (stage_.is_healed || cluster_.is_retired(victim)) return;
  const std::string name(kind.name);
  ++struck_[name];
  stage_.record({.kind = Event::Kind::fault, .text = name, .node = victim.id});
  Undo undoing = (this->*kind.strike)(victim);
  if (!undoing) return;
  lasting_[++numbers_] = {{.kind = Event::Kind::healed, .text = name, .node = victim.id}, std::move(undoing)};
  stage_.after(for_ms, [this, number = numbers_] { undo(number); });
}

void Faults::undo(std::uint64_t number) {
  if (const auto fault = lasting_.extract(number)) {
    stage_.record(fault.mapped().first);
    fault.mapped().second();
  }
}

void Faults::heal() {
  stage_.is_healed = true;
  while (!lasting_.empty()) undo(lasting_.begin()->first);
}

std::vector<Machine*> Faults::all_but(const Machine& machine) {
  auto others = cluster_.machines();
  std::erase(others, &machine);
  return others;
}

Faults::Undo Faults::count_among(Machine::Spells& spells, Undo undoing) {
  ++spells.lasting;
  return [this, &spells, undoing = std::move(undoing)] {
    --spells.lasting;
    spells.ended_ms = stage_.loop.now_ms();
    undoing();
  };
}

Faults::Undo Faults::affect(const std::vector<Machine*>& machines, Undo undoing) {
  for (const Machine* each : machines) stage_.record({.kind = Event::Kind::affected, .node = each->id});
  return [this, machines, undoing = std::move(undoing)] {
    for (const Machine* each : machines)
      stage_.record({.kind = Event::Kind::healed, .text = "affected", .node = each->id});
    undoing();
  };
}

// -- processes --------------------------------------------------------------------------------------------------------

Faults::Undo Faults::start_again(Machine& machine) {
  return [this, &machine] {
    if (!cluster_.is_retired(machine)) machine.start();
  };
}

Faults::Undo Faults::crash(Machine& machine) {
  machine.cut_power();
  return start_again(machine);
}

Faults::Undo Faults::kill(Machine& machine) {
  machine.kill();
  return start_again(machine);
}

Faults::Undo Faults::stop(Machine& machine) {
  machine.stop(lasting_.empty() && cluster_.problem().empty());
  return start_again(machine);
}

Faults::Undo Faults::blackout(Machine& machine) {
  for (Machine* each : cluster_.machines()) each->cut_power();
  return affect(all_but(machine), [this] {
    for (Machine* each : cluster_.machines()) stage_.after(stage_.below(500), start_again(*each));
  });
}

Faults::Undo Faults::pause(Machine& machine) {
  machine.node.pause(true);
  return count_among(machine.standstills, [&machine] { machine.node.pause(false); });
}

Faults::Undo Faults::lag(Machine& machine) {
  braid::lag(machine.node, stage_.any_of(std::vector{5, 50, 200}));
  return count_among(machine.standstills, [&machine] { braid::lag(machine.node, 0); });
}

Faults::Undo Faults::jump_clock(Machine& machine) {
  const std::int64_t ms = stage_.below(2 * kMostJumpMs) - kMostJumpMs;
  machine.node.jump_clock(ms);
  return [&machine, ms] { machine.node.jump_clock(-ms); };
}

// -- the network ------------------------------------------------------------------------------------------------------

/// Both ways: either connections break, or all is silent and comes afterwards.
Faults::Undo Faults::block(const std::vector<Machine*>& from, const std::vector<Machine*>& to, bool is_one_way) {
  const bool breaks = stage_.below(2) == 0;
  for (Machine* a : from)
    for (Machine* b : to)
      is_one_way ? cut_one_way(a->node, b->node)
      : breaks   ? stage_.world.cut(a->node, b->node)
                 : stage_.world.hold(a->node, b->node);
  return [this, from, to] {
    for (Machine* a : from)
      for (Machine* b : to) stage_.world.heal(a->node, b->node);
  };
}

Faults::Undo Faults::isolate(Machine& machine) {
  return block({&machine}, all_but(machine), false);
}

Faults::Undo Faults::cut(Machine& machine) {
  const auto others = all_but(machine);
  if (others.empty()) return nullptr;
  Machine* const other = stage_.any_of(others);
  return affect({other}, block({&machine}, {other}, stage_.below(3) == 0));
}

Faults::Undo Faults::cut_link(Machine&) {
  return block(cluster_.machines(), other_side_.machines(), stage_.below(4) == 0);
}

Faults::Undo Faults::split(Machine& machine) {
  std::vector<Machine*> near{&machine}, far;
  for (Machine* each : all_but(machine)) (far.empty() || stage_.below(2) == 0 ? far : near).push_back(each);
  return affect(all_but(machine), block(near, far, false));
}

Faults::Undo Faults::mute(Machine& machine) {
  return block({&machine}, all_but(machine), true);
}

Faults::Undo Faults::deafen(Machine& machine) {
  return block(all_but(machine), {&machine}, true);
}

Faults::Undo Faults::drop_clients(Machine& machine) {
  stage_.world.cut(stage_.outside, machine.node);
  return [this, &machine] { stage_.world.heal(stage_.outside, machine.node); };
}

Faults::Undo Faults::break_connection(Machine& machine) {
  for (auto others = all_but(machine); !others.empty();) {
    Machine* const other = stage_.any_of(others);
    if (braid::break_connection(machine.node, other->node)) break;
    std::erase(others, other);
  }
  return nullptr;
}

// -- disks ------------------------------------------------------------------------------------------------------------

Faults::Undo Faults::hang_disk(Machine& machine) {
  braid::hang_disk(machine.node, true);
  return count_among(machine.standstills, [&machine] { braid::hang_disk(machine.node, false); });
}

Faults::Undo Faults::hang_reads(Machine& machine) {
  braid::hang_reads(machine.node, true);
  return count_among(machine.standstills, [&machine] { braid::hang_reads(machine.node, false); });
}

Faults::Undo Faults::fail_disk(Machine& machine) {
  using enum SimDisk::Operation;
  const auto operation = stage_.any_of(std::vector{write, write, sync, sync, read, name});
  machine.node.disk().fail_by_chance(operation, stage_.any_of(std::vector{50'000u, 300'000u, 1'000'000u}));
  return count_among(machine.refusals, [&machine] { machine.node.disk().heal(); });
}

Faults::Undo Faults::fill_disk(Machine& machine) {
  SimDisk& disk = machine.node.disk();
  disk.limit_bytes(disk.used_bytes() + static_cast<std::uint64_t>(stage_.below(20'000)));
  return count_among(machine.refusals, [&disk] { disk.heal(); });
}

/// Less than limits.disk_free_bytes is left, as that is by default, and mostly more than the scenario writes.
Faults::Undo Faults::crowd_disk(Machine& machine) {
  SimDisk& disk = machine.node.disk();
  disk.limit_bytes(disk.used_bytes() + (30u << 20));
  return count_among(machine.refusals, [&disk] { disk.heal(); });
}

/// Behind a kill, which leaves the note of the last sync: without that, damage at the very end may seem torn.
Faults::Undo Faults::damage(Machine& machine) {
  machine.kill();
  SimDisk& disk = machine.node.disk();
  const std::string_view ending = stage_.below(4) == 0 ? "/catalog.log" : ".journal";
  auto paths = disk.paths();
  std::erase_if(paths, [&](const std::string& path) { return !path.ends_with(ending); });
  if (!paths.empty()) {
    const std::string path = stage_.any_of(paths);
    const std::int64_t position = stage_.below(std::ssize(disk.content(path)));
    disk.flip_bit(path, static_cast<std::uint64_t>(position), static_cast<int>(stage_.below(8)));
  }
  return start_again(machine);
}

/// While it runs, so that a read meets it first. Not near a file's end, for the same reason as above.
Faults::Undo Faults::rot(Machine& machine) {
  SimDisk& disk = machine.node.disk();
  for (const std::string& path : disk.paths()) {
    const std::int64_t bytes = path.ends_with(".journal") ? std::ssize(disk.content(path)) : 0;
    for (int flips = 0; bytes >= 16384 && flips < 4; ++flips) {
      const std::int64_t position = stage_.below(bytes / 2);
      disk.flip_bit(path, static_cast<std::uint64_t>(position), static_cast<int>(stage_.below(8)));
    }
  }
  return [] {};
}

Faults::Undo Faults::wipe(Machine& machine) {
  machine.cut_power();
  for (const std::string& path : machine.node.disk().paths()) machine.node.disk().erase(path);
  return start_again(machine);
}

/// Only the start behind the copy tells it from the node's own directory, so the others have to hear of that first.
Faults::Undo Faults::put_back(Machine& machine) {
  machine.kill();
  std::map<std::string, std::string> copy;
  for (const std::string& path : machine.node.disk().paths()) copy[path] = machine.node.disk().content(path);
  machine.start();
  return [this, &machine, copy, since = times_whole_] { put_back_when_whole(machine, copy, since); };
}

void Faults::put_back_when_whole(Machine& machine, const std::map<std::string, std::string>& copy, std::int64_t since) {
  if (stage_.is_healed || cluster_.is_retired(machine)) return;
  if (times_whole_ == since)
    return stage_.after(kLookAgainMs, [=, this, &machine] { put_back_when_whole(machine, copy, since); });
  stage_.record({.kind = Event::Kind::fault, .text = "the copy is put back", .node = machine.id});
  const Undo start = wipe(machine);
  for (const auto& [path, content] : copy) machine.node.disk().put(path, content);
  start();
}

// -- the object store -------------------------------------------------------------------------------------------------

/// Half of these faults affect all machines.
Faults::Undo Faults::disturb_store(Machine& machine, int TierEnvironment::StoreFaults::*fault) {
  const std::vector<Machine*> machines = stage_.below(2) == 0 ? cluster_.machines() : std::vector{&machine};
  for (Machine* each : machines) ++(each->storage.faults.*fault);
  return affect(machines, [machines, fault] {
    for (Machine* each : machines) --(each->storage.faults.*fault);
  });
}

Faults::Undo Faults::slow_store(Machine& machine) {
  return disturb_store(machine, &TierEnvironment::StoreFaults::slow);
}

Faults::Undo Faults::fail_store(Machine& machine) {
  return disturb_store(machine, &TierEnvironment::StoreFaults::failing);
}

Faults::Undo Faults::hang_store(Machine& machine) {
  return disturb_store(machine, &TierEnvironment::StoreFaults::hanging);
}

// -- what operators do ------------------------------------------------------------------------------------------------

Faults::Undo Faults::replace(Machine& machine) {
  if (all_but(machine).empty()) return nullptr;
  cluster_.retire(machine);
  const std::string removal = fmt::format("DELETE /api/v1/nodes/{}", machine.id);
  // One that was just joining may be listed only after it has gone.
  stage_.after(kJoiningMs, [this, removal] { operator_.insist(removal, "", 404); });
  operator_.insist(removal, "", 404, [this, &machine] {
    Machine& successor = cluster_.add_machine();
    if (unlucky_ == &machine) unlucky_ = &successor;
    successor.start();
  });
  return nullptr;
}

Faults::Undo Faults::join(Machine&) {
  if (std::ssize(stage_.nodes) < std::min(stage_.scenario.nodes + kMostJoining, kMostNodes))
    cluster_.add_machine().start();
  return nullptr;
}

Faults::Undo Faults::transfer(Machine& machine) {
  const auto others = all_but(machine);
  const Machine& next = &machine == cluster_.leader() && !others.empty() ? *stage_.any_of(others) : machine;
  operator_.request(0, "PUT /api/v1/cluster/leader", fmt::format(R"({{"node": {}}})", next.id));
  return nullptr;
}

Faults::Undo Faults::move(Machine& machine) {
  const auto status = machine.status();
  std::vector<std::int32_t> left = stage_.nodes, chosen;
  while (!left.empty() && chosen.size() < (status ? status->replicas : 3))
    std::erase(left, chosen.emplace_back(stage_.any_of(left)));
  operator_.request(0, "PUT /api/v1/cluster/replicas", fmt::format(R"({{"nodes": [{}]}})", fmt::join(chosen, ",")));
  return nullptr;
}

/// Asks for a shard that the machine could lead and does not. If there is none, the cluster gets a request to refuse.
Faults::Undo Faults::move_leader(Machine& machine) {
  const auto status = cluster_.leader() ? cluster_.leader()->status() : nullptr;
  const NodeId node{machine.id};
  std::vector<std::int64_t> movable;
  for (ShardId shard{0}; status && shard.value < status->loans->shards.size(); ++shard.value) {
    const cluster::Assignment now = cluster::assignment_of(status.get(), node, shard);
    if (!status->gathers_leaders() && now.leader != node && now.in_sync.contains(node)) movable.push_back(shard.value);
  }
  const std::int64_t shard = movable.empty() ? stage_.below(stage_.scenario.shards) : stage_.any_of(movable);
  operator_.request(0, fmt::format("PUT /api/v1/shards/{}/leader", shard),
                    fmt::format(R"({{"node": {}}})", machine.id));
  return nullptr;
}

/// The cluster refuses this where all shards follow one node.
Faults::Undo Faults::move_state(Machine& machine) {
  const auto status = machine.status();
  const std::uint32_t state_shards = member::state_shards_of(status ? static_cast<std::uint32_t>(status->shards) : 0);
  if (state_shards < 2) return nullptr;
  operator_.request(0, fmt::format("PUT /api/v1/shards/{}/leader", 1 + stage_.below(state_shards - 1)),
                    fmt::format(R"({{"node": {}}})", machine.id));
  return nullptr;
}

/// One at a time, and taken back only behind its answer: clients need some node that takes them.
Faults::Undo Faults::drain(Machine& machine) {
  if (std::exchange(is_draining_, true)) return nullptr;
  const std::string path = fmt::format(" /api/v1/nodes/{}/drain", machine.id);
  const auto one_less = [this, path, left = std::make_shared<int>(2)](int = 0) {
    if (--*left == 0) operator_.insist("DELETE" + path, "", 404, [this] { is_draining_ = false; });
  };
  operator_.request(0, "PUT" + path, "", one_less);
  return one_less;
}

}  // namespace braid::simulation
