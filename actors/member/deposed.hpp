// Braid, Apache-2.0.
//
// A data node that has been deposed in its absence has let its clients do what they may no more. So it proposes for
// them only behind a read index, and looks again before it answers.
#pragma once

#include <algorithm>
#include <functional>
#include <utility>
#include <vector>

#include "cluster/replica/catalog_replica.hpp"

namespace braid::member {

inline void apply_unless_deposed(cluster::CatalogReplica& replica, std::function<bool()> is_deposed,
                                 std::vector<Bytes> commands, CatalogBackend::Answer answer) {
  const auto tell = [is_deposed, answer = std::move(answer)](std::vector<ApplyResult> results) {
    if (is_deposed())
      std::ranges::fill(results, refused_command(Errc::unknown_outcome, "another node leads the shards now"));
    answer(std::move(results));
  };
  replica.read([&replica, is_deposed, tell, commands = std::move(commands)](const ApplyResult& read) mutable {
    if (read.error != Errc::none || is_deposed()) return tell(std::vector<ApplyResult>(commands.size(), read));
    replica.apply(std::move(commands), tell);
  });
}

}  // namespace braid::member
