// Braid, Apache-2.0.
//
// Work is posted under the lock, so a loop that has been taken away is never touched, and visits keep their order.
#include "cluster/member_link.hpp"

#include <fmt/core.h>

#include "cluster/lacks_keepers.hpp"
#include "cluster/lacks_listeners.hpp"
#include "cluster/rpc/loop_links.hpp"
#include "cluster/shards/lane.hpp"

namespace braid::cluster {
namespace {

void add_problems_apart(const MemberStatus& status, std::vector<std::string>& all) {
  const auto is_in_reach = [&](NodeId it) { return status.is_in_reach(it); };
  std::size_t halted = 0, weak = 0;
  for (const auto& [shard, set] : status.loans->apart) {
    const auto well = static_cast<std::size_t>(std::ranges::count_if(set.found.in_sync, is_in_reach));
    2 * well <= set.found.voters.size() ? ++halted : weak += well < status.wanted_copies();
  }
  if (halted > 0)
    all.push_back(fmt::format("{} shards with their own replica sets have no reachable in-sync majority", halted));
  if (weak > 0) all.push_back(fmt::format("{} shards with their own replica sets are under-replicated", weak));
  if (status.lacks_apart) all.emplace_back("this node lacks replicas of shards that have their own replica sets");
}

/// Adds what the catalog says about the shards of the default replica set.
void add_replication_problem(const MemberStatus& status, std::vector<std::string>& all) {
  if (!status.default_set) return;
  if (lacks_keepers(status))
    return void(all.emplace_back("the shards have no majority: most of their replicas are unreachable"));
  const DefaultSet& data = *status.default_set;
  // Keepers that have given up the role stay while there would be fewer than three.
  const auto is_enrolled = [&](NodeId node) { return status.replica.roster.card_of(node) != nullptr; };
  const bool has_three = std::ranges::count_if(data.copies, is_enrolled) >= 3;
  const std::size_t wanted = std::max<std::size_t>(status.wanted_copies(), has_three ? 3 : 0);
  std::size_t in_sync = 0;
  std::string behind;
  for (const auto* nodes : {&data.copies, &data.moving})
    for (const NodeId node : *nodes)
      if (status.is_in_sync(node))
        ++in_sync;
      else
        behind += fmt::format("; node {} is {}", node.value, status.is_in_reach(node) ? "behind" : "down");
  if (wanted >= 2 && in_sync < wanted)
    all.push_back(fmt::format("the shards are under-replicated: {} of {} nodes have all of them and are in sync{}",
                              in_sync, wanted, behind));
}

}  // namespace

/// Who knows no voters is no member, and must not keep its clients as if the others could do no more for them.
bool MemberStatus::reaches_majority() const {
  const auto& voters = replica.members.voters;
  const auto is_there = [this](ReplicaId it) { return it == replica.replica || replica.peers.contains(it.node); };
  return voters.empty() || 2 * std::ranges::count_if(voters, is_there) > std::ssize(voters);
}

bool MemberStatus::follows_majority() const {
  if (!replica.leader) return false;
  return replica.leader == replica.replica ? reaches_majority() : is_in_reach(replica.leader->node);
}

bool MemberStatus::has_services() const {
  const Loan assigned = loans->of(kServiceShard);
  return service_host && service_host->node == assigned.leader && service_host->epoch >= assigned.epoch &&
         is_in_reach(assigned.leader);
}

bool MemberStatus::is_in_sync(NodeId node) const {
  if (!default_set) return false;
  const bool is_second =
      wanted_copies() == 2 && default_set->copies.size() == 1 && default_set->moving == std::set{node};
  return is_second ? !default_set->is_second_behind : default_set->in_sync.contains(node);
}

std::vector<NodeId> MemberStatus::possible_keepers() const {
  auto nodes = replica.roster.with_role(&Traits::is_journal);
  std::erase_if(nodes, [&](NodeId node) { return wishes.drained.contains(node); });
  return nodes;
}

bool MemberStatus::keeps_apart() const {
  return spreads_replicas && wishes.replicas.empty() && replica.roster.with_role(&Traits::is_journal).size() > replicas;
}

std::size_t MemberStatus::shards_kept_by(NodeId node) const {
  std::size_t count = default_set && default_set->copies.contains(node) ? shards - loans->apart.size() : 0;
  for (const auto& [shard, set] : loans->apart) count += set.found.voters.contains(node);
  return count;
}

bool MemberStatus::has_any_apart(NodeId node) const {
  return std::ranges::any_of(loans->apart, [&](const auto& it) { return it.second.involves(node); });
}

bool MemberStatus::is_behind_apart(NodeId node) const {
  return std::ranges::any_of(loans->apart, [&](const auto& it) {
    return it.second.found.voters.contains(node) && !it.second.found.in_sync.contains(node);
  });
}

std::string_view MemberStatus::drain_obstacle(NodeId node) const {
  // It still votes on the catalog, and so do others that are drained and may be stopped as well.
  const auto stays = [&](ReplicaId it) {
    return replica.roster.is_enrolled(it) && is_in_reach(it.node) && !wishes.drained.contains(it.node);
  };
  if (std::ranges::count(replica.members.voters, node, &ReplicaId::node) > 0 && !replica.members.has_majority(stays))
    return "the catalog needs its vote, because too many other voters are drained or down";
  if (loans->count_of(node) > 0) return "it still leads shards, until another node is in sync and takes them";
  if (has_any_apart(node)) return "its replicas are still moving to other nodes";
  if (!default_set || !default_set->keeps_any(node))
    return is_in_reach(node) && with_copies.contains(node) ? "it is still deleting its replicas" : "";
  const auto others = possible_keepers();
  if (others.size() >= replicas) return "its replicas are still moving to other nodes";
  if (2 * others.size() <= default_set->copies.size()) return "too few other nodes would keep the shards";
  const auto is_in_sync = [&](NodeId other) { return default_set->in_sync.contains(other); };
  return std::ranges::all_of(others, is_in_sync) ? "" : "another node that keeps the shards is not in sync";
}

bool MemberStatus::lacks_kafka(NodeId node) const {
  const auto own = std::ranges::find(brokers, node, &KafkaEndpoints::node);
  return default_set && own != brokers.end() && lacks_listeners(*own, brokers, *default_set);
}

bool MemberStatus::is_reassigning() const {
  const std::set<NodeId> wished(wishes.replicas.begin(), wishes.replicas.end());
  return default_set && !wished.empty() &&
         (wished != default_set->copies || !default_set->moving.empty() || !loans->apart.empty());
}

std::vector<std::string> MemberStatus::problems() const {
  std::vector<std::string> all;
  if (!awaited.empty()) all.push_back(awaited);
  if (!replica.sentence.empty() && replica.sentence != awaited) all.push_back(replica.sentence);
  if (all.empty() && !follows_majority())
    all.emplace_back("the catalog has no leader: nothing in it can change until a majority of its voters is connected");
  if (!replica.missing_files.empty()) all.push_back(replica.missing_files);
  if (lacks_data)
    all.push_back(
        fmt::format("no node has the messages: start node {0} on the directory that has them, or abandon them with "
                    "`braid node remove {0} --force`",
                    default_set->founder.node.value));
  // The last other one may have been removed.
  const auto is_drained = [this](NodeId node) { return wishes.drained.contains(node); };
  if (const auto doors = replica.roster.with_role(&Traits::is_broker);
      !doors.empty() && std::ranges::all_of(doors, is_drained))
    all.emplace_back("all nodes that would take clients of MQTT and AMQP are drained: `braid node undrain` one");
  auto may_vote = replica.roster.with_role(&Traits::is_meta);
  if (std::erase_if(may_vote, is_drained) > 0 && 2 * may_vote.size() <= replica.members.voters.size())
    all.emplace_back(
        "too many nodes are drained for the others to have a majority, so none of them may be stopped: "
        "undrain or remove one");
  // Without a majority nobody can update the catalog, so what it says about replicas and leaders may be stale.
  const bool is_current = follows_majority();
  if (is_current) add_replication_problem(*this, all);
  if (is_current) add_problems_apart(*this, all);
  if (is_current && lacks_kafka(service_leader()))
    all.push_back(fmt::format(
        "node {} leads shards and lacks a Kafka listener that another node has, so that listener's clients miss them",
        service_leader().value));
  for (const NodeId node : stalled)
    if (replica.roster.card_of(node))
      all.push_back(
          fmt::format("node {} makes no progress with the catalog: it is reading its journals, hangs, or is cut off "
                      "from the catalog's leader",
                      node.value));
  for (const NodeId node : low_on_disk)
    if (with_copies.contains(node))
      all.push_back(fmt::format(
          "node {} has less free disk space than limits.disk_free_bytes: it falls behind, or publishers wait for it",
          node.value));
  // Seeds that are no nodes matter only to who looks for its cluster.
  for (const auto& each : replica.unreached) {
    const auto is_there = [&](const RosterRow& row) { return row.card.address == each.first; };
    if (replica.phase != Phase::member &&
        std::none_of(replica.roster.rows.begin(), replica.roster.rows.end(), is_there))
      all.push_back(each.first + " is not reached: " + each.second);
  }
  for (const RosterRow& row : replica.roster.rows) {
    const NodeId node = row.card.replica.node;
    if (row.standing != Standing::enrolled || is_in_reach(node)) continue;
    const auto why = replica.unreached.find(row.card.address);
    all.push_back(fmt::format("node {} at {}{} is not reached{}", node.value, row.card.address,
                              is_current && loans->count_of(node) > 0 ? ", which leads shards," : "",
                              why == replica.unreached.end() ? "" : ": " + why->second));
  }
  return all;
}

void MemberLink::lead_to(Loop* home) {
  const std::lock_guard lock(mutex_);
  home_ = home;
  if (home) return;
  lanes_.clear();
  loop_links_.clear();
}

void MemberLink::set_routing(std::shared_ptr<interest::RoutingLink> routing) {
  const std::lock_guard lock(mutex_);
  routing_ = std::move(routing);
  if (visitor_) visitor_([](MemberRequests& member) { member.look_at_routing(); });
}

std::shared_ptr<interest::RoutingLink> MemberLink::routing() const {
  const std::lock_guard lock(mutex_);
  return routing_;
}

void MemberLink::send(NodeId to, Cargo cargo) {
  visit([to, held = std::make_shared<Cargo>(std::move(cargo))](MemberRequests& member) {
    member.send(to, std::move(*held));
  });
}

std::weak_ptr<void> MemberLink::ask_loops() {
  const auto question = std::make_shared<char>();
  const std::lock_guard lock(mutex_);
  for (Lane* lane : lanes_) lane->loop().post([question] {});
  return question;
}

void MemberLink::open_lanes(std::vector<Lane*> lanes, std::vector<LoopLinks*> links) {
  const std::lock_guard lock(mutex_);
  lanes_ = std::move(lanes);
  loop_links_ = std::move(links);
  if (visitor_) visitor_([](MemberRequests& member) { member.look_at_lanes(); });
  post_order();
}

std::size_t MemberLink::count_data_loops() const {
  const std::lock_guard lock(mutex_);
  return loop_links_.size();
}

void MemberLink::post_to_data_loop(std::size_t loop, std::function<void(LoopLinks&)> work) {
  const std::lock_guard lock(mutex_);
  if (loop >= loop_links_.size()) return;
  LoopLinks& links = *loop_links_[loop];
  links.loop().post([&links, work = std::move(work)] { work(links); });
}

void MemberLink::order_lanes(const LaneOrder& order) {
  const std::lock_guard lock(mutex_);
  if (std::exchange(order_, order) != order) post_order();
}

void MemberLink::post_order() {
  if (!order_) return;
  for (Lane* lane : lanes_) lane->loop().post([lane, order = *order_] { lane->follow(order); });
}

void MemberLink::deliver(NodeId from, Parcel parcel) {
  const std::size_t bytes = bytes_of(parcel);
  const auto shared = std::make_shared<const Parcel>(std::move(parcel));
  const std::lock_guard lock(mutex_);
  for (Lane* lane : lanes_) lane->post(from, shared, bytes);
}

void MemberLink::report(const Lane* lane, LaneStatus status) {
  std::unique_lock lock(mutex_);
  reports_[lane] = std::move(status);
  lock.unlock();
  visit([](MemberRequests& member) { member.look_at_lanes(); });
}

std::optional<LaneStatus> MemberLink::lanes() const {
  const std::lock_guard lock(mutex_);
  if (reports_.empty() || reports_.size() != lanes_.size()) return std::nullopt;
  // In the order of the lanes, not of their addresses: a seed has to replay.
  LaneStatus all = reports_.at(lanes_.front());
  for (std::size_t i = 1; i < lanes_.size(); ++i) all.add(reports_.at(lanes_[i]));
  return all;
}

void MemberLink::post_to_node(Loop* loop, std::function<void()> work) {
  const std::lock_guard lock(mutex_);
  if (home_) (loop ? loop : home_)->post(std::move(work));
}

void MemberLink::open(Publish publish) {
  publish_ = std::move(publish);
  publish_carried();
}

void MemberLink::apply(std::vector<Bytes> commands, Answer answer) {
  visit(
      [self = shared_from_this(), commands = std::move(commands), answer = std::move(answer)](MemberRequests& member) {
        const std::uint64_t number = ++self->batches_;
        self->unanswered_[number] = {commands.size(), answer};
        if (self->is_released_) return self->release();
        member.apply(commands,
                     [self, number](std::vector<ApplyResult> results) { self->answer(number, std::move(results)); });
      });
}

void MemberLink::await_all_nodes(Answer answer) {
  visit([self = shared_from_this(), answer = std::move(answer)](MemberRequests& member) {
    const std::uint64_t number = ++self->batches_;
    self->unanswered_[number] = {1, answer};
    if (self->is_released_) return self->release();
    member.await_all_nodes(
        [self, number](std::vector<ApplyResult> results) { self->answer(number, std::move(results)); });
  });
}

void MemberLink::answer(std::uint64_t batch, std::vector<ApplyResult> results) {
  if (auto waiting = unanswered_.extract(batch))
    post_to_node(nullptr, [reply = std::move(waiting.mapped().second), results = std::move(results)]() mutable {
      reply(std::move(results));
    });
}

void MemberLink::close(std::function<void()> closed) {
  publish_ = nullptr;
  closed();
}

std::shared_ptr<const MemberStatus> MemberLink::status() const {
  const std::lock_guard lock(mutex_);
  return status_;
}

void MemberLink::visit(Visit visit) {
  const std::lock_guard lock(mutex_);
  visitor_ ? visitor_(std::move(visit)) : early_visits_.push_back(std::move(visit));
}

MemberLink::Done MemberLink::back_to(Loop& loop, Done done) {
  // Moved along, so that what it holds ends on its own loop.
  return [self = shared_from_this(), &loop, held = std::make_shared<Done>(std::move(done))](MemberAnswer answer) {
    self->post_to_node(&loop, [held, answer = std::move(answer)] { std::exchange(*held, nullptr)(answer); });
  };
}

void MemberLink::connect(Visitor visitor) {
  const std::lock_guard lock(mutex_);
  visitor_ = std::move(visitor);
  for (Visit& early : std::exchange(early_visits_, {})) visitor_(std::move(early));
}

void MemberLink::show(MemberStatus status) {
  clock_limit_ = status.replica.earlier_clock.value_or(ExpiryClock::kNoLimit);
  auto shown = std::make_shared<const MemberStatus>(std::move(status));
  const std::lock_guard lock(mutex_);
  status_.swap(shown);
  if (home_) home_->conditions().wake_node();
}

void MemberLink::carry(CatalogUpdate update, std::function<void()> seen) {
  unseen_.push_back(std::move(seen));
  const std::lock_guard lock(mutex_);
  carried_.push_back(std::move(update));
  if (home_) home_->post([self = shared_from_this()] { self->publish_carried(); });
}

void MemberLink::publish_carried() {
  if (!publish_) return;
  std::unique_lock lock(mutex_);
  auto updates = std::exchange(carried_, {});
  lock.unlock();
  for (CatalogUpdate& update : updates)
    publish_(std::move(update),
             [self = shared_from_this()] { self->visit([self](MemberRequests&) { self->note_seen(); }); });
}

void MemberLink::note_seen() {
  if (unseen_.empty()) return;
  const auto seen = std::move(unseen_.front());
  unseen_.pop_front();
  seen();
}

void MemberLink::release() {
  is_released_ = true;
  while (!unseen_.empty()) note_seen();
  // Their answers would wait until the next node has seen them, and that for this one to end.
  while (!unanswered_.empty())
    answer(unanswered_.begin()->first, std::vector(unanswered_.begin()->second.first,
                                                   refused_command(Errc::unknown_outcome, "the node is restarting")));
}

}  // namespace braid::cluster
