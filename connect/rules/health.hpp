// Braid, Apache-2.0.
//
// Each node's health report names the rules that fail there.
#pragma once

#include "connect/rules/book.hpp"

namespace braid::connect::ruling {

class RulesHealth {
 public:
  /// `failing` is the gauge of failing rules.
  RulesHealth(ext::Host& host, std::shared_ptr<Shelf> shelf, ext::Metric& failing);
  RulesHealth(const RulesHealth&) = delete;
  ~RulesHealth() { failing_ = 0; }

 private:
  void review();

  ext::Host& host_;
  const std::shared_ptr<Shelf> shelf_;
  ext::Metric& failing_;
  std::vector<ext::Lease> problems_;
};

}  // namespace braid::connect::ruling
