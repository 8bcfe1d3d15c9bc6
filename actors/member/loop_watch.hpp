// Braid, Apache-2.0.
//
// The member has its own thread, and goes on pulsing while a loop of its node stands still, as in an extension. Others
// see that only by an entry of the catalog that the node does not put in force (stalls.hpp), and in a quiet cluster
// there is none. So the member asks its loops, and provides one.
#pragma once

#include "cluster/member_link.hpp"
#include "cluster/replica/catalog_replica.hpp"
#include "persistence/catalog/commands.hpp"

namespace braid::member {

class LoopWatch {
 public:
  void look(cluster::MemberLink& link, cluster::CatalogReplica& catalog, std::int64_t now_ms) {
    if (now_ms < next_at_ms_) return;
    const bool have_all_turned = asked_.expired();
    next_at_ms_ = now_ms + (have_all_turned ? kEveryMs : kAgainAfterMs);
    if (have_all_turned) return void(asked_ = link.ask_loops());
    // Nobody reads it, but as a change it has to pass all loops.
    const DefinitionEdit probe{DefinitionKind::cluster, Bytes::copy("probe"), Bytes::copy(std::to_string(now_ms))};
    catalog.propose(encode(AlterDefinitions{{probe}, {}}), [](const ApplyResult&) {});
  }

 private:
  static constexpr std::int64_t kEveryMs = 1000, kAgainAfterMs = 3000;

  std::weak_ptr<void> asked_;
  std::int64_t next_at_ms_ = 0;
};

}  // namespace braid::member
