// Braid, Apache-2.0.
//
// Brings a mirror's local topics in line with their stored states and with the source: it creates them, copies their
// settings, and opens them for writing. Each step can be repeated after a crash. Its calls throw Failure.
#pragma once

#include <map>
#include <string>

#include "actors/mirrors/copier.hpp"

namespace braid::mirrors {

using TopicRecords = std::map<std::string, TopicRecord>;

/// These are the keys in the shard's state. A topic's name follows the prefix.
inline std::string definition_key(const std::string& mirror) {
  return 'D' + mirror;
}
inline std::string topic_key_prefix(const std::string& mirror) {
  return 'T' + mirror + '/';
}
inline std::string acls_key(const std::string& mirror) {
  return 'A' + mirror;
}

class TopicKeeper {
 public:
  TopicKeeper(const Definition& definition, TopicRecords records, LocalCluster& local, Copier& copier);

  const TopicRecords& records() const { return records_; }
  /// These are the reasons why topics are not copied for now.
  const std::map<std::string, std::string>& obstacles() const { return obstacles_; }

  /// Opens the topics that fail over, and those that were being opened. It does not need the source.
  void open_ordered_topics();
  void follow(const Topics& of_source);
  /// Stores the divergences that the copier has found.
  void stop_diverged_topics();
  void open_for_writing(const std::string& name);

 private:
  void follow_topic(const std::string& name, const TopicFacts& source, const TopicFacts* own);
  /// Returns true if the topic still exists afterwards.
  bool turn_around(const std::string& name, const TopicFacts& own);
  void update_settings(const std::string& name, const TopicFacts& source, const TopicFacts& own);
  /// Waits until each leader knows whether the topic is a mirror.
  void set_mirror(const std::string& name, std::int32_t partitions, bool is_mirror);
  Offsets ends_of(const std::string& name, std::int32_t partitions);
  void stop(const std::string& name, std::string why);
  void store(const std::string& name, TopicRecord record);

  const Definition& definition_;
  TopicRecords records_;
  std::map<std::string, std::string> obstacles_;
  LocalCluster& local_;
  Copier& copier_;
};

}  // namespace braid::mirrors
