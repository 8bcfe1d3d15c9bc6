// Braid, Apache-2.0.
//
// Work is posted under the lock, so a loop that has been taken away is never touched, and visits keep their order.
#include "cluster/member_link.hpp"

#include <fmt/core.h>

namespace braid::cluster {

std::vector<std::string> MemberStatus::problems() const {
  std::vector<std::string> all;
  if (!awaited.empty() || !replica.sentence.empty())
    all.push_back(awaited.empty() ? replica.sentence : awaited);
  else if (!replica.leader)
    all.emplace_back("the catalog has no leader: nothing in it can change until a majority of its voters is together");
  if (lacks_data)
    all.push_back(
        fmt::format("no node has the messages: start node {0} on the directory that has them, or give them up with "
                    "`braid node remove {0} --force`",
                    data_node->value));
  // Seeds that are no nodes matter only to who looks for its cluster.
  for (const auto& each : replica.unreached) {
    const auto is_there = [&](const RosterRow& row) { return row.card.address == each.first; };
    if (replica.phase != Phase::member &&
        std::none_of(replica.roster.rows.begin(), replica.roster.rows.end(), is_there))
      all.push_back(each.first + " is not reached: " + each.second);
  }
  for (const RosterRow& row : replica.roster.rows) {
    const NodeId node = row.card.replica.node;
    if (row.standing != Standing::enrolled || node == replica.replica.node || replica.peers.contains(node)) continue;
    const auto why = replica.unreached.find(row.card.address);
    all.push_back(fmt::format("node {} at {}{} is not reached{}", node.value, row.card.address,
                              node == data_node ? ", which has the messages," : "",
                              why == replica.unreached.end() ? "" : ": " + why->second));
  }
  return all;
}

void MemberLink::lead_to(Loop* home) {
  const std::lock_guard lock(mutex_);
  home_ = home;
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
        member.apply(commands, [self, answer](std::vector<ApplyResult> results) {
          self->post_to_node(nullptr, [answer, results = std::move(results)]() mutable { answer(std::move(results)); });
        });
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
  auto shown = std::make_shared<const MemberStatus>(std::move(status));
  const std::lock_guard lock(mutex_);
  status_.swap(shown);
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
  while (!unseen_.empty()) note_seen();
}

}  // namespace braid::cluster
