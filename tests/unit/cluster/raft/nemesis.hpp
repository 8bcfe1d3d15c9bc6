// Braid, Apache-2.0.
//
// Does to a group whatever may happen to one, in a random order; then leaves it in peace and expects it to
// work, and again with a bare majority. Each seed draws its own size of group, limits and mix of events, with some left
// out altogether: one even mix would make all runs alike.
#pragma once

#include <random>

#include "unit/cluster/raft/group.hpp"

namespace braid::raft::testing {

/// What the runs have been through: a nemesis that no longer gets somewhere proves nothing about it.
struct Reached {
  std::uint64_t leaders = 0, commits = 0, truncations = 0, snapshots = 0, loads = 0, changes = 0, reads = 0, wipes = 0;
  std::uint64_t terms_of_learners = 0;
  friend bool operator==(const Reached&, const Reached&) = default;
};

class Nemesis {
 public:
  Nemesis(std::uint64_t seed, Reached& reached);

  void wreak_havoc(int steps);
  /// Within bounded time a new entry is applied and a read served by all who are left in peace; then the leader stays.
  void expect_recovery();

 private:
  enum class Event {
    deliver,
    reorder,
    lose,
    duplicate,
    tick,
    sync_vote,
    sync_write,
    load,
    end_stream,
    propose,
    read,
    change_members,
    transfer,
    campaign,
    take_over,
    compact,
    crash,
    wipe,
    refuse,
    hang,
    cut,
    isolate,
    heal
  };
  static constexpr std::size_t max_nodes = 6;

  std::uint64_t below(std::uint64_t bound) { return random_() % bound; }
  Host& any_host() { return group_.hosts[below(group_.hosts.size())]; }
  Group draw_group();
  void draw_mix();
  void admit_learners();

  void ambush_leader();
  void inflict(Event event, Host& host);
  void meddle_with_packet(Event event);
  void deliver_unless_cut(const Packet& packet);
  void isolate(const Host& host);
  void change_members(Replica& replica);
  void try_change(Replica& replica, MemberChange change, ReplicaId id);
  void wipe_if_bearable(Host& host);
  void end_turn(Host& host);

  Host* newest_leader();
  void calm_tick();
  void expect_service(const std::set<ReplicaId>& absent);

  std::mt19937_64 random_;
  Reached& reached_;
  Group group_;
  std::vector<Event> mix_;                                    ///< each as often as it is likely
  std::array<std::array<bool, max_nodes>, max_nodes> cut_{};  ///< from, to
  std::size_t max_packets_ = 0;                               ///< under way; without a bound, runs drown in heartbeats
  std::uint64_t ambush_odds_ = 1;
  Position last_ambush_chance_;
  const Host* stopped_clock_ = nullptr;  ///< a leader that does not notice that it is alone
  std::vector<Packet> echoes_;           ///< may come again, terms later
  std::vector<Membership> members_ever_{group_.hosts[0].disk.members()};
  std::array<bool, max_nodes> disk_hangs_{};
  std::array<ReadTicket, max_nodes> readable_{};
};

}  // namespace braid::raft::testing
