// Braid, Apache-2.0.
//
// A loop's part in lending shards (cluster/shards/loans.hpp): it pins those that the data node has to lead itself, and
// releases those of its own that nothing has needed for `cluster.spread_after`.
//
// An internal topic that a service of the data node writes is *bound* to that node. All others are reached by calls
// (calls/).
#pragma once

#include <algorithm>
#include <functional>
#include <memory>
#include <vector>

#include "cluster/directory.hpp"
#include "config/settings.hpp"

namespace braid {

struct LogServices;
namespace cluster {
class MemberLink;
}

class Lending {
 public:
  /// Who waits for a shard to come home asks again so often, and for so long.
  static constexpr std::int64_t kAskAgainMs = 5, kAwaitHomecomingMs = 10'000;

  explicit Lending(LogServices& services) : services_(services) {}
  Lending(const Lending&) = delete;
  Lending& operator=(const Lending&) = delete;

  /// Before the loop turns. Without it all shards are at home for good.
  void open(std::shared_ptr<cluster::MemberLink> link) { link_ = std::move(link); }
  const std::shared_ptr<cluster::MemberLink>& member() const { return link_; }
  /// The node has got the shards, at each of its leader epochs.
  void begin();
  /// Of a shard of this loop, whose partitions have begun or ended here.
  void tenure_changed(ShardId shard);

  /// Whether a borrower may serve it.
  static bool may_be_lent(const Topic& topic);
  /// On the data node.
  bool is_bound(const Topic& topic) const;

  /// These two return true when the shards are at home and stay for a while, or when this node has no residents that
  /// could wait for them. Otherwise the shards are on their way.
  bool pin(ShardId shard);
  bool pin_all();

 private:
  /// A look at all topics, in parts.
  struct Survey {
    std::size_t place = 0, partition = 0;
    std::vector<bool> is_needed;  ///< by shard
  };

  void look_regularly();
  void look();
  void survey(const std::shared_ptr<Survey>& so_far);
  bool has_spilled_messages(const Topic& topic, const PartitionPlacement& partition) const;
  void conclude(const Survey& done);
  void topics_changed(const DirectoryChange& change);
  void tell_member();

  LogServices& services_;
  std::shared_ptr<cluster::MemberLink> link_;
  bool has_begun_ = false, is_surveying_ = false, is_telling_ = false;
};

}  // namespace braid
