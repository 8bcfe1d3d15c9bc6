// Braid, Apache-2.0.
//
// What is done to a cluster (the nemesis): at times that the scenario names, or as the seed draws it. A new kind is a
// function and a row in faults.cpp, and a row in docs/simulation.md.
#pragma once

#include "actors/simulation/cluster.hpp"
#include "actors/simulation/operator.hpp"

namespace braid::simulation {

std::vector<std::string_view> fault_names();
/// Such a fault changes the members or the leaders of a cluster, which only the cloud's operator does.
bool needs_operator(std::string_view fault);

class Faults {
 public:
  /// It strikes `cluster`. `other_side` is the cluster at the other end of the link, which may have no machines.
  Faults(Stage& stage, Cluster& cluster, Cluster& other_side, Operator& steering)
      : stage_(stage), cluster_(cluster), other_side_(other_side), operator_(steering) {}

  void begin();
  /// The cluster is healthy.
  void note_whole() { ++times_whole_; }
  /// Ends all that last, and lets no more come.
  void heal();
  /// By kind.
  const std::map<std::string, std::int64_t>& struck() const { return struck_; }

 private:
  friend std::vector<std::string_view> fault_names();
  using Undo = std::function<void()>;
  struct Kind {
    std::string_view name;
    Undo (Faults::*strike)(Machine&);
    bool destroys_data = false;
  };
  static const Kind kinds[];

  void strike_planned(const FaultPlan& plan);
  void strike_drawn(const FaultPlan& plan, const std::vector<std::string>& weighted);
  void strike(const Kind& kind, Machine& victim, std::int64_t for_ms);
  void undo(std::uint64_t number);
  Machine& find_victim(std::int32_t node);
  std::vector<Machine*> all_but(const Machine& machine);
  Undo start_again(Machine& machine);
  Undo count_among(Machine::Spells& spells, Undo undoing);
  /// Records that a fault also harms these machines until `undoing` has run.
  Undo affect(const std::vector<Machine*>& machines, Undo undoing);
  Undo block(const std::vector<Machine*>& from, const std::vector<Machine*>& to, bool is_one_way);
  Undo disturb_store(Machine& machine, int TierEnvironment::StoreFaults::*fault);
  void put_back_when_whole(Machine& machine, const std::map<std::string, std::string>& copy, std::int64_t since);

  Undo crash(Machine&), kill(Machine&), stop(Machine&), blackout(Machine&), pause(Machine&), lag(Machine&),
      jump_clock(Machine&);
  Undo isolate(Machine&), cut(Machine&), split(Machine&), mute(Machine&), deafen(Machine&), drop_clients(Machine&),
      break_connection(Machine&);
  Undo hang_disk(Machine&), hang_reads(Machine&), fail_disk(Machine&), fill_disk(Machine&), crowd_disk(Machine&),
      damage(Machine&), rot(Machine&), wipe(Machine&), put_back(Machine&);
  Undo replace(Machine&), join(Machine&), transfer(Machine&), move(Machine&), move_leader(Machine&), drain(Machine&);
  Undo move_state(Machine&), cut_link(Machine&);
  Undo slow_store(Machine&), fail_store(Machine&), hang_store(Machine&);

  Stage& stage_;
  Cluster &cluster_, &other_side_;
  Operator& operator_;
  std::map<std::uint64_t, std::pair<Event, Undo>> lasting_;
  std::uint64_t numbers_ = 0;
  std::map<std::string, std::int64_t> struck_;
  /// Of drawn faults only this one's data is destroyed, and only once others have it: more is promised to nobody.
  Machine* unlucky_ = nullptr;
  std::int64_t times_whole_ = 0;
  bool is_draining_ = false;
};

}  // namespace braid::simulation
