// Braid, Apache-2.0.
//
// What a store needs of the node as a whole, in rounds on a thread of its own: the description of its topics and
// groups, and the end of objects that were written ahead.
#pragma once

#include "actors/tier/archive.hpp"
#include "objects/description.hpp"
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
  bool has_described(const std::string& store, const TopicId& topic, PartitionIndex partition) const;

  // These block, and throw StepFailed.
  /// The cluster's; it is made with the manifests, if there is none.
  objects::Folder make_folder();
  /// Tries all stores; false if one has failed.
  bool describe();

 private:
  void work(std::int64_t now_ms);
  std::map<std::string, objects::Description> describe_topics();
  void describe_groups(std::map<std::string, objects::Description>& descriptions);
  void write(const std::string& store, const objects::Description& description);
  bool retire_ahead_objects(bool begins);
  void describe_if_stale();
  void spare_from(std::int64_t number);
  /// Those that this leader or one before it has written.
  std::vector<objects::SerialName> list_own(const std::string& store, objects::SerialName::Kind kind);

  Archive& archive_;

  mutable std::mutex mutex_;
  std::map<std::string, std::map<TopicId, std::int32_t>> described_;  ///< by store: their partitions
  bool is_working_ = false, is_stale_ = true;
  bool has_ahead_objects_ = true;  ///< perhaps, that are not in `retiring_`
  bool is_retiring_ = false;
  std::int64_t next_round_ms_ = 0, not_before_ms_ = 0, next_retirement_ms_ = 0;
  Backoff backoff_{{.first_ms = 50, .longest_ms = 10000}};

  std::mutex describing_;
  std::map<std::string, Bytes> written_;                ///< by store; empty: it has no description
  std::map<std::string, objects::SerialName> current_;  ///< by store: the name of that
  std::map<std::string, std::vector<objects::SerialName>> retiring_;
};

}  // namespace braid::tier
