// Braid, Apache-2.0.
//
// A loop's part in lending shards (cluster/shards/loans.hpp): it claims those that residents need, and offers those of
// its own that none has needed for a while.
//
// A borrower has partitions and nothing else: no subscribers, coordinators, hooks or object stores. So a shard is
// *bound* to its home by a topic that needs one of these, by a subscriber who may get its records, and by each request
// that a resident sends to one of its partitions. Such traffic passes the data node anyway, and is best led there.
#pragma once

#include <cstdint>
#include <memory>
#include <vector>

#include "actors/log/published.hpp"
#include "cluster/directory.hpp"
#include "config/settings.hpp"

namespace braid {

struct LogServices;
namespace cluster {
class MemberLink;
}

/// Whether a node with these settings lends and borrows at all.
inline bool takes_part_in_loans(const Settings& settings) {
  return settings.cluster.spreads_leaders && settings.extensions.load.empty() && settings.tier.stores.empty();
}
/// Whether a partition needs nothing for them but its log.
inline bool needs_only_its_log(const TopicSettings& settings) {
  return settings.durability != Durability::memory && !settings.is_tiered() && !settings.schemas.any();
}

class Lending {
 public:
  explicit Lending(LogServices& services) : services_(services) {}
  Lending(const Lending&) = delete;
  Lending& operator=(const Lending&) = delete;

  /// Before the loop turns. Without it all shards are at home for good.
  void open(std::shared_ptr<cluster::MemberLink> link) { link_ = std::move(link); }
  /// The node has got its residents.
  void begin();
  void follow_settings() { is_survey_due_ = true; }
  /// Of a shard of this loop, whose partitions have begun or ended here.
  void tenure_changed(ShardId shard);

  /// As far as the catalog says.
  bool may_be_lent(const Topic& topic) const;
  /// On the data node.
  bool is_bound(const Topic& topic) const;

  // Each of these is true when the shards are at home and stay for a while, or when this node has no residents that
  // could wait for them. Else they are on their way: ask again in `kAskAgainMs`.
  static constexpr std::int64_t kAskAgainMs = 5;
  bool claim(ShardId shard);
  bool claim(const Topic& topic);
  /// Of the topics that these subscribers may get records of.
  bool claim(const InterestChanged& interest);
  bool claim_all();

 private:
  /// A look at all topics, in parts.
  struct Survey {
    std::size_t place = 0, partition = 0;
    std::vector<bool> is_needed;  ///< by shard
    PartitionId end{0};           ///< behind all ids
  };

  void look_regularly();
  void look();
  void survey(const std::shared_ptr<Survey>& so_far);
  bool has_more_than_records(const PartitionPlacement& partition) const;
  void conclude(const Survey& done);
  void topics_changed(const DirectoryChange& change);
  void tell_member();

  LogServices& services_;
  std::shared_ptr<cluster::MemberLink> link_;
  bool is_survey_due_ = true, is_surveying_ = false, has_surveyed_ = false;
  PartitionId end_of_changed_{0};
};

}  // namespace braid
