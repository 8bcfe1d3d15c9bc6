// Braid, Apache-2.0.
//
// A loop's part in lending shards (cluster/shards/loans.hpp): it claims those that residents need, and offers those of
// its own that none has needed for a while.
//
// A borrower has no subscribers, extensions or object stores. So a shard is *bound* to its home by a topic that needs
// one of these, and by a subscriber who may get its records. Residents reach the other partitions by calls (calls/).
#pragma once

#include <algorithm>
#include <cstdint>
#include <functional>
#include <map>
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

/// Whether every record has to pass the data node.
inline bool needs_all_at_home(const Settings& settings) {
  return !std::ranges::all_of(settings.extensions.load, is_built_in_extension) || !settings.tier.stores.empty();
}
/// Whether a node with these settings lends and borrows at all.
inline bool takes_part_in_loans(const Settings& settings) {
  return settings.cluster.spreads_leaders && !needs_all_at_home(settings);
}
/// Whether a partition needs nothing for them but its log.
inline bool needs_only_its_log(const TopicSettings& settings) {
  return settings.durability != Durability::memory && !settings.is_tiered();
}

class Lending {
 public:
  explicit Lending(LogServices& services) : services_(services) {}
  Lending(const Lending&) = delete;
  Lending& operator=(const Lending&) = delete;

  /// Before the loop turns. Without it all shards are at home for good.
  void open(std::shared_ptr<cluster::MemberLink> link) { link_ = std::move(link); }
  const std::shared_ptr<cluster::MemberLink>& member() const { return link_; }
  /// Whether stored rules or connectors need the data node to lead all partitions. While they are still being read,
  /// the leaders stay where they are.
  enum class Demand : std::uint8_t { none, unknown, all };
  std::function<Demand()> demand_of_extensions = [] { return Demand::none; };

  /// The node has got its residents.
  void begin();
  void follow_settings() { is_survey_due_ = true; }
  /// Of a shard of this loop, whose partitions have begun or ended here.
  void tenure_changed(ShardId shard);

  /// As far as the catalog says.
  bool may_be_lent(const Topic& topic) const;
  /// On the data node.
  bool is_bound(const Topic& topic) const;
  /// Nobody has served it, nor will before its shard, which is kept apart, is at home.
  bool is_withheld(const PartitionPlacement& partition) const;

  // Each of these is true when the shards are at home and stay for a while, or when this node has no residents that
  // could wait for them. Else they are on their way: ask again in `kAskAgainMs`.
  static constexpr std::int64_t kAskAgainMs = 5;
  bool claim(ShardId shard);
  bool claim(const Topic& topic);
  /// Of the topics that these subscribers may get records of.
  bool claim(const InterestChanged& interest);
  bool claim_all();
  /// For what a client may ask for again and again; null: all. The answer may be `kGatherAgainMs` old.
  bool gather(const Topic* topic);

  /// A resident has no other node to turn to, and waits so long.
  static constexpr std::int64_t kAwaitHomecomingMs = 10'000;
  /// For who is about to subscribe to that MQTT filter; false while a shard that it needs is kept apart, and has to be
  /// copied home. A router must not wait for that: all other subscriptions would wait with it.
  bool gather_for(std::string_view filter);
  static constexpr std::int64_t kGatherAgainMs = 100;
  /// `done(true)` on this loop as soon as `gather_for` is, or `done(false)` when a resident's patience is over.
  void await_gathered(std::string filter, std::function<void(bool)> done, std::int64_t left_ms = kAwaitHomecomingMs);
  static constexpr const char* kNotGathered =
      "the required partitions are being transferred to the data node; try again later";

 private:
  /// A look at all topics, in parts.
  struct Survey {
    std::size_t place = 0, partition = 0;
    std::vector<bool> is_needed;  ///< by shard
    PartitionId end{0};           ///< behind all ids
  };

  /// If it is too new to be served by a borrower, it is to stay so.
  void withhold(const PartitionPlacement& partition);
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
  /// Answers of `gather` by name: each takes a look at all partitions.
  std::map<std::string, bool> gathered_;
  std::int64_t gathered_until_ms_ = INT64_MIN;
};

}  // namespace braid
