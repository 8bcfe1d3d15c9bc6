// Braid, Apache-2.0.
//
// The cluster's problems come and go with each election. The log gets those that last, once each.
#pragma once

#include <algorithm>
#include <map>
#include <string>
#include <vector>

#include "runtime/log.hpp"

namespace braid::member {

class ProblemLog {
 public:
  /// At a steady pace, with all that there are.
  void look_at(const std::vector<std::string>& problems) {
    std::map<std::string, int> now;
    for (const std::string& problem : problems)
      if ((now[problem] = std::min(seen_[problem] + 1, 3)) == 2) log::warning("cluster", "{}", problem);
    if (now.empty() && std::any_of(seen_.begin(), seen_.end(), [](auto& each) { return each.second >= 2; }))
      log::info("cluster", "all nodes are connected");
    seen_ = std::move(now);
  }

  /// The same for what leaves the cluster healthy.
  void look_at_differences(std::vector<std::string> all) {
    for (const std::string& each : all)
      if (std::ranges::count(differences_, each) == 0) log::warning("cluster", "{}", each);
    differences_ = std::move(all);
  }
  const std::vector<std::string>& differences() const { return differences_; }

 private:
  std::vector<std::string> differences_;
  std::map<std::string, int> seen_;  ///< how often in a row
};

}  // namespace braid::member
