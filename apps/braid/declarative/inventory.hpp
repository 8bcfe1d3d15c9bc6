// Braid, Apache-2.0.
//
// What `braid apply` has created for one owner. The list is kept on the broker, in a compacted topic, so any machine
// can prune. It is split into a few records by the hash of the id, so that a small change writes little.
#pragma once

#include "apps/braid/client.hpp"
#include "apps/braid/declarative/plan.hpp"

namespace braid::cli::declarative {

class Inventory {
 public:
  /// Reads the owner's list.
  Inventory(AdminClient& admin, std::string owner);

  const Owned& owned() const { return owned_; }
  /// Records the resources that a plan is about to create, so that they are owned even if the command is killed.
  void record_intent(const Plan& plan);
  /// Records what the plan has really created and deleted.
  void record_outcome(const Plan& plan);

 private:
  /// Writes the records that differ from those on the broker.
  void save();

  AdminClient& admin_;
  std::string owner_;
  bool has_topic_ = false;
  Owned owned_;
  std::map<std::string, std::string> stored_;  ///< The values on the broker, by key.
};

}  // namespace braid::cli::declarative
