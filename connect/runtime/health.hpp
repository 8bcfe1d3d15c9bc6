// Braid, Apache-2.0.
//
// Decides when a connector counts as failing, and keeps that in the node's health report meanwhile. A single failed
// attempt is no reason to call an operator, so errors have to last for a while.
#pragma once

#include "connect/runtime/ground.hpp"

namespace braid::connect {

class ConnectorHealth : private Mortal {
 public:
  /// `is_urgent` tells whether waiting cannot help, as when the connector holds its position.
  ConnectorHealth(Ground& ground, std::function<bool()> is_urgent)
      : ground_(ground), is_urgent_(std::move(is_urgent)) {}
  ConnectorHealth(const ConnectorHealth&) = delete;
  ~ConnectorHealth() { set_broken(false); }

  void note_error();
  /// Its settings cannot be used, so it has no tasks.
  void set_broken(bool is_broken);
  /// Retention has deleted records at its position.
  void set_overtaken(bool is_overtaken);
  bool is_failing() const { return problem_ != nullptr; }

 private:
  void review();
  void judge();

  Ground& ground_;
  const std::function<bool()> is_urgent_;
  bool is_broken_ = false, is_reviewing_ = false;
  std::int64_t first_error_us_ = 0, last_error_us_ = 0;
  ext::Lease problem_, overtaken_;
};

}  // namespace braid::connect
