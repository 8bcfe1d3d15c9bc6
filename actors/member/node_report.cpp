// Braid, Apache-2.0.
#include "actors/member/node_report.hpp"

#include <algorithm>

namespace braid::member {
namespace {

constexpr std::int64_t kDistrustDiskMs = 30'000;

}  // namespace

void NodeReport::note_endpoints(std::optional<cluster::KafkaEndpoints> endpoints) {
  if (!endpoints) is_stopping_ = false;  // That was the node before the restart.
  endpoints_ = std::move(endpoints);
}

void NodeReport::note_failed_disk(std::int64_t now_ms) {
  disk_trusted_from_ms_ = now_ms + kDistrustDiskMs;
}

Bytes NodeReport::endpoints_command() const {
  const PlacementFacts& known = member_.placement;
  if (member_.duty == cluster::Duty::waiting || !endpoints_ || std::ranges::count(known.brokers, *endpoints_) > 0)
    return {};
  const auto enrolled = member_.catalog.roster.enrolled();
  auto all = known.brokers;
  std::erase_if(all, [&](const cluster::KafkaEndpoints& each) {
    return each.node == node_ || std::ranges::count(enrolled, each.node, &cluster::ReplicaId::node) == 0;
  });
  all.push_back(*endpoints_);
  return member_.facts.note(all);
}

/// If this node is one of the voters, their reports tell that.
bool NodeReport::is_cut_off_from_voters() const {
  const std::set<NodeId>& voters = member_.placement.noted->copies;
  const auto is_reached = [this](NodeId node) { return member_.catalog.peers.contains(node); };
  return !voters.empty() && !voters.contains(node_) &&
         2 * std::ranges::count_if(voters, is_reached) <= std::ssize(voters);
}

Bytes NodeReport::state_command(const Own& own, std::int64_t now_ms) const {
  const std::optional<cluster::LaneStatus>& lanes = own.lanes;
  const PlacementFacts& known = member_.placement;
  if (!known.noted || member_.duty == cluster::Duty::waiting) return {};
  cluster::Borrower report{node_};
  report.is_able =
      own.may_lead && endpoints_ && !is_stopping_ && lanes && lanes->ending.empty() && !lanes->lacks_assigned_copy;
  report.is_willing =
      report.is_able && lanes->damaged.empty() && lanes->room > DiskRoom::low && !is_cut_off_from_voters();
  report.has_failed_lately = now_ms < disk_trusted_from_ms_;
  report.generation = known.noted->generation;
  report.first_epoch = own.first_epoch;
  report.setup = setup_;
  const cluster::Borrower* last = known.report_of(node_);
  if (lanes) {
    report.followers = lanes->followers;
    report.is_second_behind = lanes->is_second_behind;
    report.has_copies = lanes->has_copies;
    report.lacks_copies = lanes->without_copy > 0 && known.noted->copies.contains(node_);
    report.apart = lanes->apart;
    report.remains = lanes->remains;
    report.room = lanes->room;
    report.in_memory = lanes->in_memory;
  } else if (last) {
    report.room = last->room;
  }
  if (report == (last ? *last : cluster::Borrower{node_})) return {};
  auto all = known.reports;
  std::erase_if(all,
                [&](const auto& each) { return each.node == node_ || !member_.catalog.roster.card_of(each.node); });
  all.push_back(report);
  return member_.facts.note(all);
}

}  // namespace braid::member
