// Braid, Apache-2.0.
#include "actors/vhosts/definitions/policy_search.hpp"

namespace braid::amqp {

/// The highest priority counts, of equals the first by name: a policy that could not win is not tried.
bool PolicySearch::go_on(const VhostView& view, unsigned& patterns) {
  for (; kind_ < best_.size(); ++kind_, behind_.clear()) {
    const PolicyMap& policies = view.policies(kind_ == 1);
    auto& best = best_[kind_];
    for (auto at = behind_.empty() ? policies.begin() : policies.upper_bound(behind_); at != policies.end(); ++at) {
      const Policy& policy = *at->second;
      if (best && policy.definition().priority <= best->definition().priority) continue;
      if (patterns == 0) return false;
      --patterns;
      behind_ = at->first;
      if (queue_ ? policy.is_for_queue(name_, *queue_) : policy.is_for_exchange(name_)) best = at->second;
    }
  }
  return true;
}

}  // namespace braid::amqp
