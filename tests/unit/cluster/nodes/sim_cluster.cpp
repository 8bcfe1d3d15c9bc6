// Braid, Apache-2.0.
//
// A client lives on its machine, and so pauses and dies with it.
#include "sim_cluster.hpp"

#include "runtime/log.hpp"
#include "runtime/pinned.hpp"

namespace braid::cluster::test {
struct Errand {
  std::function<void(caf::event_based_actor*)> run;
};
}  // namespace braid::cluster::test
BRAID_MESSAGE(braid::cluster::test::Errand)

namespace braid::cluster::test {
namespace {

class ErrandRunner : public Pinned<caf::event_based_actor> {
 public:
  using Pinned::Pinned;
  caf::behavior make_behavior() override {
    return {[this](const Errand& errand) { errand.run(this); }};
  }
};

}  // namespace

bool Machine::says(std::string_view words) const {
  std::string all = status.sentence;
  for (const auto& [address, why] : status.unreached) all += "\n" + why;
  return all.find(words) != std::string::npos;
}

Files Machine::copy_files() const {
  Files files;
  for (const auto& path : node.disk().paths()) files[path] = node.disk().content(path);
  return files;
}

SimCluster::SimCluster(SimOptions options, std::size_t seeds) : world(options) {
  log::configure(std::getenv("BRAID_TEST_LOG") ? log::Level::info : log::Level::off, log::Format::text);
  std::vector<std::string> addresses;
  while (machines.size() < seeds) addresses.push_back(add_machine().options.address);
  for (auto& machine : machines) machine.options.seeds = addresses;
}

SimCluster::~SimCluster() {
  for (auto& machine : machines) crash(machine);
  log::configure(log::Level::info, log::Format::text);
}

Machine& SimCluster::add_machine() {
  auto options = machines.empty() ? ReplicaOptions{} : machines.front().options;
  options.node = NodeId{static_cast<std::int32_t>(machines.size() + 1)};
  SimNode& node = world.add_node("n" + std::to_string(options.node.value));
  options.address = node.name() + ":7000";
  options.directory = "/data";
  Machine& machine = machines.emplace_back(Machine{node, std::move(options)});
  machine.options.watch = [this, &machine](const ReplicaStatus& status) {
    machine.status = status;
    if (!machine.is_stranger) history.saw_status(status);
  };
  // The world runs a worker's job as one step. But the disk looks at its clock for each write, and so can die within.
  node.disk().set_clock([&machine] {
    if (--machine.writes_left == 0) machine.node.disk().kill();
    return Timestamp{};
  });
  node.kill();
  return machine;
}

void SimCluster::start(Machine& machine) {
  if (machine.node.running()) return;
  machine.node.restart();
  Loop& loop = machine.node.loop();
  machine.directory = std::make_unique<Directory>();
  machine.directory->on_change([this](const DirectoryChange& change) { history.saw_change(change); });
  machine.actors = spawn_replicated_catalog(loop, machine.options, {spawn_directory_actor(loop, *machine.directory)});
  machine.client = spawn_on<ErrandRunner>(loop);
}

void SimCluster::start_all() {
  for (auto& machine : machines) start(machine);
}

void SimCluster::crash(Machine& machine, bool loses_cache) {
  machine.node.disk().kill();  // first, or SQLite would close in order when its actor is destroyed
  machine.node.kill();
  if (loses_cache) machine.node.disk().crash();
  machine.writes_left = UINT64_MAX;
  machine.status = {};
}

void SimCluster::put_files(Machine& machine, const Files& files) {
  crash(machine);
  for (const auto& path : machine.node.disk().paths()) machine.node.disk().erase(path);
  for (const auto& [path, content] : files) machine.node.disk().put(path, content);
}

void SimCluster::isolate(Machine& machine) {
  for (auto& other : machines)
    if (&other != &machine) world.cut(machine.node, other.node);
}

void SimCluster::heal() {
  for (auto& machine : machines) {
    for (auto& other : machines) world.heal(machine.node, other.node);
    machine.node.pause(false);
    machine.node.disk().heal();
    hang_disk(machine.node, false);
    machine.writes_left = UINT64_MAX;
  }
}

template <class Reply, class Handle, class Request, class Check>
Pending SimCluster::request(Machine& at, const Handle& receiver, Request message, Check check) {
  auto answer = std::make_shared<std::optional<Errc>>();
  const auto answered = [answer, check](const Reply& reply) {
    check(reply);
    if constexpr (requires { reply.error; })
      *answer = reply.error;
    else
      *answer = Errc::none;
  };
  const auto failed = [this](const caf::error&) { history.require(false, "an actor has failed"); };
  if (at.node.running())
    tell_from_outside(at.client, Errand{[=](auto* self) { ask(self, receiver, message, answered, failed); }});
  return answer;
}

Pending SimCluster::create_topic(Machine& at) {
  const std::string name = "t" + std::to_string(++topics_);
  return request<TopicsApplied>(
      at, at.actors.catalog, CreateTopics{{{name, {}, 2, {}, false, {}}}},
      [this, name, &at](const auto& reply) { history.creation_answered(name, reply, *at.directory); });
}

Pending SimCluster::delete_topic(Machine& at, const std::string& name) {
  history.doomed.insert(name);
  return request<TopicsApplied>(at, at.actors.catalog, DeleteTopics{{{name, {}}}},
                                [this, name](const auto& reply) { history.deletion_answered(name, reply); });
}

Pending SimCluster::allocate_producer_id(Machine& at) {
  if (at.node.running()) ++history.allocations_asked;
  return request<ProducerIdsAllocated>(at, at.actors.catalog, AllocateProducerIds{1},
                                       [this](const auto& reply) { history.allocation_answered(reply); });
}

Pending SimCluster::read(Machine& at) {
  const auto check = [this, &at, creations = history.created.size(), deletions = history.deleted.size()](auto& reply) {
    if (reply.error == Errc::none) history.read_answered(creations, deletions, *at.directory);
  };
  return request<ReplicaAnswer>(at, at.actors.replica, SyncCatalog{}, check);
}

Pending SimCluster::remove_node(Machine& at, NodeId node) {
  return request<ReplicaAnswer>(at, at.actors.replica, RemoveNode{node}, [](const auto&) {});
}

Pending SimCluster::close(Machine& at) {
  return request<CatalogClosed>(at, at.actors.catalog, CloseCatalog{}, [](const auto&) {});
}

bool SimCluster::run_until(const std::function<bool()>& condition, std::int64_t at_most_ms) {
  const auto after_each_step = [&] {
    for (auto& machine : machines)
      if (machine.writes_left == 0) crash(machine, world.random() % 4 != 0);
    return condition();
  };
  return world.run_until(after_each_step, at_most_ms);
}

void SimCluster::run_for(std::int64_t ms) {
  run_until([] { return false; }, ms);
}

std::optional<Errc> SimCluster::await(const Pending& answer) {
  run_until([&] { return answer->has_value(); }, 30'000);
  return *answer;
}

Machine* SimCluster::leader() {
  Machine* found = nullptr;
  for (auto& machine : machines)
    if (machine.leads() && (!found || machine.status.term > found->status.term)) found = &machine;
  return found;
}

bool SimCluster::is_whole() {
  if (!leader()) return false;
  const ReplicaStatus& led = leader()->status;
  std::size_t running = 0;
  for (const auto& machine : machines) {
    if (!machine.node.running()) continue;
    ++running;
    const ReplicaStatus& own = machine.status;
    if (own.phase != Phase::member || own.leader != led.leader || own.catalog != led.catalog ||
        own.members != led.members)
      return false;
  }
  const std::size_t voters = led.members.voters.size();
  return voters + led.members.learners.size() == running && voters <= 5 &&
         voters >= (running >= 5   ? 5
                    : running >= 3 ? 3
                                   : 1);
}

bool SimCluster::settles() {
  const std::int64_t deadline_us = world.now_us() + 30'000'000;
  if (!run_until([&] { return is_whole(); })) return false;
  for (const auto action : {&SimCluster::create_topic, &SimCluster::read})
    for (auto& machine : machines)
      while (machine.node.running() && await((this->*action)(machine)) != Errc::none)
        if (world.now_us() > deadline_us || machine.status.phase == Phase::stopped) return false;
  return run_until([&] { return is_whole(); }) && world.now_us() <= deadline_us && history.violations.empty();
}

std::string SimCluster::describe() const {
  std::string text;
  for (const auto& violation : history.violations) text += "violated: " + violation + "\n";
  const auto name = [](ReplicaId id) { return fmt::format(" {}.{}", id.node.value, id.incarnation % 1000); };
  for (const auto& machine : machines) {
    const ReplicaStatus& own = machine.status;
    text += fmt::format("{}{} term {} index {} leader{} voters", machine.node.name(),
                        machine.node.running() ? name(own.replica) : " down", own.term.value, own.catalog.applied_index,
                        own.leader ? name(*own.leader) : " none");
    for (const auto id : own.members.voters) text += name(id);
    text += " learners";
    for (const auto id : own.members.learners) text += name(id);
    text += " " + own.sentence + "\n";
    for (const auto& [address, why] : own.unreached) text += "  " + address + ": " + why + "\n";
  }
  return text;
}

}  // namespace braid::cluster::test
