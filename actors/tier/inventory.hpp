// Braid, Apache-2.0.
//
// The node's objects that are shared or small, with how much of each is live. A pack has sections in the manifests of
// many shards, and so of many loops: only here is it known when the last one is gone. From any thread.
#pragma once

#include <map>
#include <mutex>
#include <vector>

#include "actors/tier/records.hpp"

namespace braid::tier {

inline constexpr std::uint64_t kSmallObjectBytes = 16u << 20, kLargestObjectBytes = 128u << 20;

class Inventory {
 public:
  /// A manifest has changed.
  void note(const objects::Extent& extent, ObjectState before, ObjectState now);
  /// From when its first section is named until its last one is live.
  void note_writing(const objects::Extent& extent, bool is_writing);
  /// Until then it is neither deleted nor chosen.
  void leave_alone(const objects::Extent& extent, std::int64_t until_ms);
  void note_deleted(const objects::Extent& extent);

  enum class Fate : std::uint8_t { wait, forget, delete_object };
  /// Of one that is loose. `is_unwanted`: its bytes must not stay beside others, so it waits until they have moved.
  Fate judge_loose(const objects::Extent& extent, bool is_unwanted, std::int64_t now_ms);

  struct Wishes {
    std::uint64_t object_bytes;
    std::int64_t dead_for_ms;  ///< the longest that a pack keeps dead sections
  };
  /// Objects of one store that are worth being written anew as one; an extent of each.
  std::vector<objects::Extent> choose(const Wishes& wishes, std::int64_t now_ms);
  /// Since the last choice.
  bool has_changed() const;

 private:
  struct Object {
    objects::Extent any;
    std::int64_t named = 0, live = 0;  ///< extents
    std::uint64_t live_bytes = 0;
    std::int64_t dead_since_ms = -1, alone_until_ms = 0;
    bool is_writing = false, has_unwanted = false, is_deleted = false;
  };
  Object* find(const objects::Extent& extent);
  static bool is_wasteful(Object& object, const Wishes& wishes, std::int64_t now_ms);

  mutable std::mutex mutex_;
  std::map<std::pair<std::string, std::string>, Object> objects_;  ///< by store and key
  bool has_changed_ = false;
};

}  // namespace braid::tier
