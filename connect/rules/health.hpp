// Braid, Apache-2.0.
//
// While there are rules, the data node leads all partitions, and the node's health report names the rules that fail.
#pragma once

#include "connect/rules/book.hpp"

namespace braid::connect::ruling {

class RulesHealth {
 public:
  /// `failing` is the gauge of failing rules.
  RulesHealth(ext::Shard& shard, std::shared_ptr<Shelf> shelf, ext::Metric& failing);
  RulesHealth(const RulesHealth&) = delete;
  ~RulesHealth() { failing_ = 0; }

  /// Called after each commit to the shard's state.
  void follow_state();

 private:
  void review();

  ext::Shard& shard_;
  const std::shared_ptr<Shelf> shelf_;
  ext::Metric& failing_;
  ext::Lease leaders_;
  std::vector<ext::Lease> problems_;
  bool is_reviewing_ = false;
};

}  // namespace braid::connect::ruling
