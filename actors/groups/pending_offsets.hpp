// Braid, Apache-2.0.
//
// Offsets that transactions have committed which are still open (KIP-447). Nobody reads them; but who is about to take
// a partition over has to know that there are some, or it would begin before what is about to count as done.
//
// Of two offsets that count the one that was asked for later stands, whenever its transaction ends. So each has a
// number, and an offset that is committed does away with the earlier ones of its partition.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <vector>

#include "actors/groups/messages.hpp"

namespace braid {

class PendingOffsets {
 public:
  struct Key {
    ProducerId producer;
    std::string group;
    OffsetKey of;
    friend auto operator<=>(const Key&, const Key&) = default;
  };
  using Partition = std::pair<std::string, OffsetKey>;  ///< of a group
  using Line = std::map<std::uint64_t, ProducerId>;     ///< by number
  /// Of one partition. More than one are a producer and those that it has outlived.
  static constexpr std::size_t kMostInLine = 16;

  bool has_room_for(const Key& key) const {
    const auto line = lines_.find({key.group, key.of});
    return line == lines_.end() || line->second.size() < kMostInLine || all_.contains(key);
  }
  void put(Key key, CommittedOffset committed) {
    erase(key);
    bytes_ += bytes_of(key, committed);
    lines_[{key.group, key.of}].emplace(next_number_, key.producer);
    all_.emplace(std::move(key), Numbered{std::move(committed), next_number_++});
  }
  /// Unless it has been put again, with the number `before` or a later one.
  void erase(const Key& key, std::uint64_t before = UINT64_MAX) {
    const auto found = all_.find(key);
    if (found == all_.end() || found->second.number >= before) return;
    bytes_ -= bytes_of(key, found->second.committed);
    const auto line = lines_.find({key.group, key.of});
    line->second.erase(found->second.number);
    if (line->second.empty()) lines_.erase(line);
    all_.erase(found);
  }
  bool has(const std::string& group, const OffsetKey& key) const {
    return !lines_.empty() && lines_.contains({group, key});
  }
  bool has_any_of(const std::string& group) const {
    const auto line = lines_.lower_bound({group, {}});
    return line != lines_.end() && line->first.first == group;
  }
  bool contains(const Key& key) const { return all_.contains(key); }
  const CommittedOffset& at(const Key& key) const { return all_.at(key).committed; }
  std::uint64_t next_number() const { return next_number_; }

  /// Adds those of a partition that came before the one of `producer`, or all if it has none.
  void add_earlier(const std::string& group, const OffsetKey& of, ProducerId producer, std::vector<Key>& to) const {
    if (!has(group, of)) return;
    for (const auto& [number, each] : lines_.at({group, of})) {
      if (each == producer) break;
      to.push_back({each, group, of});
    }
  }
  /// Up to `most` of a producer's, all of one group.
  CommitOffsets some_of(ProducerId producer, std::size_t most) const {
    CommitOffsets some;
    for (auto at = all_.lower_bound({producer, {}, {}}); at != all_.end() && some.offsets.size() < most; ++at) {
      if (some.offsets.empty()) some.group = at->first.group;
      if (at->first.producer != producer || at->first.group != some.group) break;
      some.offsets.emplace_back(at->first.of, at->second.committed);
    }
    return some;
  }
  const std::map<Partition, Line>& lines() const { return lines_; }
  /// Memory that it takes, about.
  std::uint64_t bytes() const { return bytes_; }

 private:
  struct Numbered {
    CommittedOffset committed;
    std::uint64_t number;
  };
  static std::uint64_t bytes_of(const Key& key, const CommittedOffset& committed) {
    return 480 + 2 * (key.group.size() + key.of.topic.size()) + committed.metadata.size();
  }

  std::map<Key, Numbered> all_;
  std::map<Partition, Line> lines_;
  std::uint64_t next_number_ = 0, bytes_ = 0;
};

}  // namespace braid
