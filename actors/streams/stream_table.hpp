// Braid, Apache-2.0.
//
// Streams by key. The table has many parts, because rehashing a million entries at once would stall the event loop.
// Clients choose the keys, so the hash has a secret seed.
#pragma once

#include <string_view>
#include <unordered_set>
#include <vector>

#include "actors/streams/stream.hpp"
#include "persistence/compaction/key_hash.hpp"

namespace braid::streams {

class StreamTable {
 public:
  explicit StreamTable(compaction::HashSeed seed) : hash_{seed} {
    parts_.reserve(kParts);
    while (parts_.size() < kParts) parts_.emplace_back(0, hash_);
  }

  Stream* find(std::string_view key) {
    const HashedKey hashed{key, hash_.of(key)};
    Part& part = part_of(hashed.hash);
    const auto at = part.find(hashed);
    return at == part.end() ? nullptr : &changeable(*at);
  }

  /// There must be no stream with this key.
  Stream& add(std::string_view key, std::int64_t first_offset) {
    ++size_;
    return changeable(*part_of(hash_.of(key)).emplace(key, first_offset).first);
  }

  void erase(const Stream& stream) {
    --size_;
    Part& part = part_of(hash_(stream));
    part.erase(part.find(stream));
  }

  /// Returns about `count` streams, and the next ones at the next call. A rehash may make a round skip some.
  std::vector<Stream*> take_turn(std::size_t count) {
    std::vector<Stream*> some;
    for (std::size_t steps = 0, parts = 0; some.size() < count && steps < 4 * count && parts < kParts; ++steps) {
      const Part& part = parts_[turn_part_];
      if (part.empty() || turn_bucket_ >= part.bucket_count()) {
        turn_part_ = (turn_part_ + 1) % kParts;
        turn_bucket_ = 0;
        ++parts;
        continue;
      }
      for (auto at = part.begin(turn_bucket_); at != part.end(turn_bucket_); ++at) some.push_back(&changeable(*at));
      ++turn_bucket_;
    }
    return some;
  }

  std::size_t size() const { return size_; }

 private:
  static constexpr std::size_t kParts = 256;

  struct HashedKey {
    std::string_view text;
    std::uint64_t hash;

    std::string_view key() const { return text; }
  };
  struct Hash {
    using is_transparent = void;
    compaction::HashSeed seed;

    std::uint64_t of(std::string_view key) const { return compaction::hash_key(seed, key).first; }
    std::size_t operator()(const Stream& stream) const { return of(stream.key()); }
    std::size_t operator()(const HashedKey& key) const { return key.hash; }
  };
  struct Equal {
    using is_transparent = void;
    bool operator()(const auto& left, const auto& right) const { return left.key() == right.key(); }
  };
  using Part = std::unordered_set<Stream, Hash, Equal>;

  /// A stream's key never changes, so its place in the table stays right.
  static Stream& changeable(const Stream& stream) { return const_cast<Stream&>(stream); }
  Part& part_of(std::uint64_t hash) { return parts_[(hash >> 32) % kParts]; }

  Hash hash_;
  std::vector<Part> parts_;
  std::size_t size_ = 0, turn_part_ = 0, turn_bucket_ = 0;
};

}  // namespace braid::streams
