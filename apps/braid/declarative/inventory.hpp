// Braid, Apache-2.0.
//
// What `braid apply` has created for each owner, and what each owner declares. The lists are kept on the broker, in a
// compacted topic, so any machine can prune. Each is split into a few records by the hash of the id, so that a small
// change writes little.
#pragma once

#include "apps/braid/client.hpp"
#include "apps/braid/declarative/plan.hpp"

namespace braid::cli::declarative {

class Inventory {
 public:
  /// Reads the lists of all owners.
  Inventory(AdminClient& admin, std::string owner);

  /// Whether `braid apply` has ever been used on this broker.
  bool exists() const { return has_topic_; }
  const Owned& owned() const { return owned_; }
  const Declarers& declared_by_others() const { return declared_by_others_; }
  /// Adds to what the owner declares. If `is_all` it replaces that; otherwise there may be further files. The owner
  /// then shares what others have created, so that the last one to declare a resource can prune it.
  void declare(const std::set<std::string>& ids, bool is_all);
  /// Records the resources that a plan is about to create, so that they are owned even if the command is killed.
  void record_intent(const Plan& plan);
  /// Records what the plan has really created and deleted.
  void record_outcome(const Plan& plan);
  /// Writes the records that differ from those on the broker.
  void save();

 private:
  void take_record(const std::string& key, const std::string& value);

  AdminClient& admin_;
  std::string owner_;
  bool has_topic_ = false;
  Owned owned_, owned_by_others_;
  std::set<std::string> declared_;
  Declarers declared_by_others_;
  std::map<std::string, std::string> stored_;  ///< The values of the owner's records on the broker, by key.
};

}  // namespace braid::cli::declarative
