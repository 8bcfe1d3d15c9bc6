// Braid, Apache-2.0.
#include "actors/member/node_report.hpp"

#include <algorithm>

namespace braid::member {
namespace {

constexpr std::int64_t kDistrustDiskMs = 30'000;

}  // namespace

void NodeReport::note_endpoints(std::optional<cluster::KafkaEndpoints> endpoints) {
  // The member may restart a node while that is starting its services, and hear of them afterwards.
  if (endpoints && endpoints->epoch.value != 0 && member_.duty != cluster::Duty::data) return;
  if (!endpoints) is_stopping_ = false;  // That was the node before the restart.
  endpoints_ = std::move(endpoints);
}

void NodeReport::note_stepped_down() {
  if (endpoints_) endpoints_->epoch = LeaderEpoch{0};
}

void NodeReport::note_failed_disk(std::int64_t now_ms) {
  disk_trusted_from_ms_ = now_ms + kDistrustDiskMs;
}

Bytes NodeReport::endpoints_command() const {
  const PlacementFacts& known = member_.placement;
  const bool is_data_node = known.noted && known.noted->replica == member_.catalog.replica;
  if (is_data_node && serves_as_data_node() && endpoints_ != known.served) return member_.facts.note(*endpoints_);
  const auto row = std::ranges::find(known.brokers, node_, &cluster::KafkaEndpoints::node);
  if (member_.duty == cluster::Duty::waiting || (!endpoints_ && row == known.brokers.end())) return {};
  cluster::KafkaEndpoints own = endpoints_ ? *endpoints_ : *row;
  // Its row names an epoch that is over, because nothing else tells the others when a data node follows itself.
  const bool follows_itself = is_data_node && !serves_as_data_node() && known.served && known.served->node == node_;
  own.epoch = follows_itself ? known.served->epoch : LeaderEpoch{0};
  if (std::ranges::count(known.brokers, own) > 0) return {};
  const auto enrolled = member_.catalog.roster.enrolled();
  auto all = known.brokers;
  std::erase_if(all, [&](const cluster::KafkaEndpoints& each) {
    return each.node == node_ || std::ranges::count(enrolled, each.node, &cluster::ReplicaId::node) == 0;
  });
  all.push_back(own);
  return member_.facts.note(all);
}

/// If this node is one of the voters, their reports tell that.
bool NodeReport::is_cut_off_from_voters() const {
  const std::set<NodeId>& voters = member_.placement.noted->copies;
  const auto is_reached = [this](NodeId node) { return member_.catalog.peers.contains(node); };
  return !voters.empty() && !voters.contains(node_) &&
         2 * std::ranges::count_if(voters, is_reached) <= std::ssize(voters);
}

Bytes NodeReport::state_command(const std::optional<cluster::LaneStatus>& lanes, bool may_lead,
                                std::int64_t now_ms) const {
  const PlacementFacts& known = member_.placement;
  if (!known.noted || member_.duty == cluster::Duty::waiting) return {};
  const bool is_sound = lanes && lanes->ending.empty() && lanes->damaged.empty() && lanes->room > DiskRoom::low &&
                        now_ms >= disk_trusted_from_ms_;
  const bool listens = endpoints_ && endpoints_->listens();
  cluster::Borrower report{node_, may_lead && is_sound && listens && !is_stopping_ && !is_cut_off_from_voters()};
  report.setup = setup_;
  const cluster::Borrower* last = known.report_of(node_);
  if (lanes) {
    report.followers = lanes->borrowed;
    report.has_copies = lanes->has_copies;
    report.lacks_copies =
        lanes->without_copy > 0 && known.noted->in_sync.contains(node_) && !known.does_data_node_serve();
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
