// Braid, Apache-2.0.
//
// What a store needs of the cluster as a whole, in rounds on a thread of its own: the description of its topics and
// groups, and the end of objects that were written ahead. The leader of shard 0 does this. The other nodes only ask it
// which topics are described.
#pragma once

#include "actors/tier/archive.hpp"
#include "actors/tier/tier_calls.hpp"
#include "runtime/backoff.hpp"

namespace braid::tier {

class Keeper {
 public:
  explicit Keeper(Archive& archive) : archive_(archive) {}

  // From any thread.
  void topics_have_changed(bool has_lost_one);
  void note_ahead_object();
  /// Whether it has anything left to do that no partition will remind of.
  bool work_if_due(std::int64_t now_ms);
  /// Nothing is uploaded before: a restore would not know whose it is.
  bool may_upload(const std::string& store, const TopicId& topic, PartitionIndex partition);
  bool has_described(const TopicId& topic) const;
  DescribedTopics described() const;

  // These block, and throw StepFailed.
  /// The cluster's; it is made with the manifests, if there is none.
  objects::Folder make_folder();
  /// Tries all stores; false if one has failed.
  bool describe();

 private:
  void work(LeaderEpoch epoch, std::int64_t now_ms);
  void ask_for_described(std::int64_t now_ms);
  std::vector<DescribedLog> describe_logs();
  std::map<std::string, objects::Description> describe_topics();
  void describe_groups(std::map<std::string, objects::Description>& descriptions);
  void write(const std::string& store, const objects::Description& description, LeaderEpoch epoch);
  bool retire_ahead_objects(bool begins);
  void describe_if_stale();
  /// Those with this epoch or a lower one.
  std::vector<objects::SerialName> list_own(const std::string& store, objects::SerialName::Kind kind,
                                            LeaderEpoch epoch);

  Archive& archive_;

  mutable std::mutex mutex_;
  std::map<std::string, std::map<TopicId, std::int32_t>> described_;  ///< by store: their partitions
  bool is_working_ = false, is_stale_ = true;
  bool has_ahead_objects_ = true;       ///< perhaps, that are not in `retiring_`
  bool expects_ahead_objects_ = false;  ///< Other nodes may write some at any time.
  bool is_retiring_ = false;
  bool lacks_description_ = false;    ///< A partition of this node waits for one.
  std::optional<LeaderEpoch> epoch_;  ///< Of shard 0, if this node led that at the last look.
  std::int64_t next_round_ms_ = 0, not_before_ms_ = 0, next_retirement_ms_ = 0;
  Backoff backoff_{{.first_ms = 50, .longest_ms = 10000}};

  std::mutex describing_;
  LeaderEpoch written_in_{-1};
  std::map<std::string, Bytes> written_;                ///< by store; empty: it has no description
  std::map<std::string, objects::SerialName> current_;  ///< by store: the name of that
  std::map<std::string, std::vector<objects::SerialName>> retiring_;
  std::uint64_t flush_mark_ = 0;
};

}  // namespace braid::tier
