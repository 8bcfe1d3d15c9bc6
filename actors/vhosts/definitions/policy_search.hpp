// Braid, Apache-2.0.
//
// Which policies apply to a name. There may be a thousand of each kind, and a pattern may be a bad one, so it is found
// out some patterns at a time, between which others of the loop have their turn. Whoever has the answer keeps it: a
// name is looked at again when a policy changes, and not when it is used.
#pragma once

#include <array>
#include <memory>
#include <optional>
#include <string>

#include "actors/vhosts/definitions/policy.hpp"

namespace braid::amqp {

class PolicySearch {
 public:
  /// `queue` is its type; nothing for the name of an exchange.
  PolicySearch(std::string name, std::optional<QueueType> queue) : name_(std::move(name)), queue_(queue) {}

  /// Tries `patterns` at most, which it counts down; true when there is none left to try. Policies may change between
  /// two calls; what was found is checked again then (DefinitionsKeeper::refresh_names).
  bool go_on(const VhostView& view, unsigned& patterns);

  bool is_for_stream() const { return queue_ == QueueType::stream; }
  /// Null when none applies.
  const std::shared_ptr<const Policy>& found(bool of_operator = false) const { return best_[of_operator ? 1 : 0]; }

 private:
  std::string name_;
  std::optional<QueueType> queue_;
  std::array<std::shared_ptr<const Policy>, 2> best_;
  unsigned kind_ = 0;   ///< of `best_`, that is looked through now
  std::string behind_;  ///< the policy that was tried last
};

}  // namespace braid::amqp
