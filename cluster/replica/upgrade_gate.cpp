// Braid, Apache-2.0.
#include "cluster/replica/upgrade_gate.hpp"

#include <fmt/format.h>

#include "config/address.hpp"

namespace braid::cluster {
namespace {

constexpr int least_ticks_per_round = 4;
/// One round could miss an older node because it ran before this node had its certificate.
constexpr int good_rounds_to_open = 2;
constexpr std::int64_t probe_timeout_ms = 1000;
constexpr std::size_t max_probe_links = 8 * max_nodes;

}  // namespace

UpgradeGate::UpgradeGate(Network& network, const ReplicaOptions& options, const Recovered& found)
    : network_(network),
      own_address_(options.address),
      cluster_nonce_(found.votes.identity.charter.value_or(Charter{}).nonce),
      peers_(options.seeds.begin(), options.seeds.end()) {
  const Roster roster = latest_roster(found.log);
  raft::Membership members = found.log.base.snapshot.members;
  for (const raft::Entry& entry : found.log.entries)
    if (entry.members) members = *entry.members;
  for (const RosterRow& row : roster.rows) {
    const bool is_voter = members.is_voter(row.card.replica);
    if (is_voter) voters_.insert(row.card.address);
    if (is_voter || row.standing == Standing::enrolled) peers_.insert(row.card.address);
  }
  peers_.erase(own_address_);
  is_open_ = peers_.empty();
}

Outcome<std::string> UpgradeGate::listen(const std::string& bind, std::uint16_t port) {
  auto listener = network_.listen(bind, port, [this](std::unique_ptr<Stream> stream) {
    Link::Owner& owner = *this;
    if (links_.size() < max_probe_links)
      links_.push_back(std::make_unique<Link>(owner, std::move(stream), "", Channel::control));
  });
  if (!listener) return Unexpected{listener.error()};
  listener_ = std::move(*listener);
  return ok;
}

void UpgradeGate::tick() {
  for (const auto& link : links_) {
    if (link->was_dialled() && link->greeting() && greeting_problem(*link->greeting()).empty()) {
      round_->upgraded.insert(link->address());
      link->close();
    }
    link->count_tick();
  }
  std::erase_if(links_, [](const auto& link) { return !link->is_open(); });
  if (round_ && (++ticks_in_round_ < least_ticks_per_round || !is_round_over())) return;
  if (round_) end_round();
  if (!is_open_) begin_round();
}

void UpgradeGate::begin_round() {
  round_ = std::make_shared<Round>();
  ticks_in_round_ = 0;
  for (const std::string& address : peers_) {
    const auto target = parse_host_port(address);
    if (!target) continue;
    round_->connecting.insert(address);
    auto connected = [this, address, weak = std::weak_ptr(round_)](Result<std::unique_ptr<Stream>, std::string> made) {
      const auto round = weak.lock();
      if (!round) return;
      round->connecting.erase(address);
      Link::Owner& owner = *this;
      if (made)
        links_.push_back(std::make_unique<Link>(owner, std::move(*made), address, Channel::control));
      else
        round->problems[address] = made.error();
    };
    network_.connect(target->host, target->port, probe_timeout_ms, std::move(connected));
  }
}

bool UpgradeGate::is_round_over() const {
  return round_->connecting.empty() && std::ranges::none_of(links_, &Link::was_dialled);
}

void UpgradeGate::end_round() {
  const bool is_good = round_->older.empty() && has_majority();
  good_rounds_ = is_good ? good_rounds_ + 1 : 0;
  is_open_ |= good_rounds_ >= good_rounds_to_open;
  if (!is_good) reason_ = describe_round();
}

/// A node that has lost its log does not know the voters. It cannot vote either, so any upgraded peer is enough.
bool UpgradeGate::has_majority() const {
  if (voters_.empty()) return !round_->upgraded.empty();
  const auto is_upgraded = [this](const std::string& voter) {
    return voter == own_address_ || round_->upgraded.contains(voter);
  };
  return 2 * std::ranges::count_if(voters_, is_upgraded) > std::ssize(voters_);
}

std::string UpgradeGate::describe_round() const {
  std::vector<std::string> nodes;
  for (const auto& [address, version] : round_->older)
    nodes.push_back(fmt::format("{} (version {})", address, version));
  if (!nodes.empty())
    return fmt::format(
        "waiting to upgrade the data directory, because nodes with an older cluster protocol are running: {}. This "
        "node speaks version {} and has changed nothing. Stop all nodes and then start them with the new release, or "
        "start the previous release on this node again",
        fmt::join(nodes, ", "), protocol_version());
  for (const std::string& address : peers_) {
    if (round_->upgraded.contains(address)) continue;
    const auto problem = round_->problems.find(address);
    nodes.push_back(fmt::format("{} ({})", address, problem == round_->problems.end() ? "no answer" : problem->second));
  }
  return fmt::format(
      "waiting to upgrade the data directory until a majority of the cluster's voters runs this release. This node "
      "has changed nothing. Start the new release on: {}",
      fmt::join(nodes, ", "));
}

/// Only a node that is past its own gate sends a frame, and only a member of this cluster has its charter.
void UpgradeGate::on_frame(Link& link, Frame frame) {
  const auto* hello = std::get_if<Hello>(&frame.body);
  is_open_ |= hello != nullptr && hello->charter && hello->charter->nonce == cluster_nonce_;
  link.close();
}

void UpgradeGate::on_violation(Link& link, const std::string& sentence) {
  if (!round_ || !link.was_dialled()) return;
  const std::uint16_t version = link.greeting().value_or(Greeting{}).newest;
  if (version != 0 && version < protocol_versions().oldest)
    round_->older[link.address()] = version;
  else
    round_->problems[link.address()] = sentence;
}

}  // namespace braid::cluster
