// Braid, Apache-2.0.
//
// Brings a mirror's local topics in line with their stored states and with the source: it creates them, copies their
// settings, and opens them for writing. Each step can be repeated after a crash. Its calls throw Failure.
#pragma once

#include <map>
#include <set>
#include <string>

#include "actors/mirrors/copier.hpp"

namespace braid::mirrors {

using TopicRecords = std::map<std::string, TopicRecord>;

/// These are the keys in the shard's state. A topic's name follows the prefix.
inline std::string definition_key(const std::string& mirror) {
  return federation::definition_key(federation::JobKind::mirror, mirror);
}
inline std::string topic_key_prefix(const std::string& mirror) {
  return "MT" + mirror + '/';
}
inline std::string acls_key(const std::string& mirror) {
  return "MA" + mirror;
}
inline std::string groups_key(const std::string& mirror) {
  return "MG" + mirror;
}
/// Its field `splits` is true while the copy may end inside a transaction.
inline std::string transactions_key(const std::string& mirror) {
  return "MW" + mirror;
}
/// While a promotion has not listed the source yet, it has its pattern as `unlisted`. Then `uncopied` and `problems`
/// say what it lacks.
inline std::string promotion_key(const std::string& mirror) {
  return "MP" + mirror;
}

/// Leaves out the settings that belong to each cluster, and those that Braid does not know.
TopicConfig followed_settings(const TopicConfig& config);
/// Returns false for a topic that a mirror leaves out although it matches.
bool is_copied(const std::string& topic, const TopicFacts& source, const std::string& mirror);

class TopicKeeper {
 public:
  TopicKeeper(const Definition& definition, TopicRecords records, LocalCluster& local, Copier& copier);

  const TopicRecords& records() const { return records_; }
  /// These are the reasons why topics are not copied for now.
  const std::map<std::string, std::string>& obstacles() const { return obstacles_; }

  /// Opens the topics that fail over, and those that were being opened. It does not need the source.
  void open_ordered_topics();
  /// New topics that match `promoted` are promoted as soon as they are copied. It adds a sentence for each thing that a
  /// copied topic lacks.
  void follow(const Topics& of_source, const NamePattern* promoted, std::set<std::string>& problems);
  /// Stores the divergences that the copier has found.
  void stop_diverged_topics();
  void open_for_writing(const std::string& name);

 private:
  void follow_topic(const std::string& name, const TopicFacts& source, const TopicFacts* own, bool is_promoted);
  /// Returns true if the topic still exists afterwards.
  bool turn_around(const std::string& name, const TopicFacts& own);
  void update_settings(const std::string& name, const TopicFacts& source, const TopicFacts& own);
  bool can_delete(const std::string& name, const Json::Member& change);
  void watch_tombstones(const std::string& name, const TopicFacts& source);
  /// Waits until each leader knows whether the topic is a mirror.
  void set_mirror(const std::string& name, std::int32_t partitions, bool is_mirror);
  Offsets ends_of(const std::string& name, std::int32_t partitions);
  void stop(const std::string& name, std::string why);
  void store(const std::string& name, TopicRecord record);

  const Definition& definition_;
  TopicRecords records_;
  std::map<std::string, std::string> obstacles_;
  std::set<std::string> problems_;
  LocalCluster& local_;
  Copier& copier_;
};

}  // namespace braid::mirrors
