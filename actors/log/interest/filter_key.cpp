// Braid, Apache-2.0.
#include "actors/log/interest/filter_key.hpp"

#include "codecs/mqtt/topic.hpp"

namespace braid::interest {
namespace {

using LevelHashes = std::array<std::uint64_t, kMostLevels>;

/// The finalizer of SplitMix64.
std::uint64_t scramble(std::uint64_t value) {
  value = (value ^ (value >> 30)) * 0xbf58476d1ce4e5b9ull;
  value = (value ^ (value >> 27)) * 0x94d049bb133111ebull;
  return value ^ (value >> 31);
}

std::uint64_t hash_level(std::string_view level, std::uint64_t seed) {
  std::uint64_t hash = scramble(seed + level.size()), word = 0;
  for (std::size_t i = 0; i < level.size(); ++i) {
    word = word << 8 | static_cast<std::uint8_t>(level[i]);
    if (i % 8 == 7) hash = scramble(hash ^ word);
  }
  return scramble(hash + word);
}

std::uint64_t hash_with_shape(const LevelHashes& levels, Shape shape) {
  std::uint64_t hash = scramble(std::uint64_t{shape.wildcards} << 16 | shape.levels << 1u | shape.is_open);
  for (std::size_t i = 0; i < shape.levels; ++i)
    if ((shape.wildcards >> i & 1) == 0) hash = scramble(hash + levels[i]);
  return hash;
}

}  // namespace

std::uint64_t seed_of_cluster(std::string_view cluster_id) {
  return hash_level(cluster_id, 0);
}

std::uint64_t hash_first_level(std::optional<std::string_view> level, std::uint64_t seed) {
  return level ? hash_level(*level, ~seed) : scramble(seed) + 1;
}

FilterKey key_of_filter(std::string_view filter, std::uint64_t seed) {
  LevelHashes hashes{};
  Shape exact, prefix{.is_open = true};
  bool is_too_deep = false;
  for (mqtt::TopicLevels levels(filter); !levels.done(); levels.next()) {
    exact.is_open = levels.level() == "#";
    is_too_deep = !exact.is_open && exact.levels == kMostLevels;
    if (exact.is_open || is_too_deep) break;
    if (levels.level() == "+") exact.wildcards |= 1u << exact.levels;
    if (exact.wildcards == 0 && prefix.levels < kMostPrefixLevels) ++prefix.levels;
    hashes[exact.levels++] = hash_level(levels.level(), seed);
  }
  if (is_too_deep) exact = prefix;
  const auto first = prefix.levels == 0 ? std::nullopt : std::optional(mqtt::first_level(filter));
  return {{exact, hash_with_shape(hashes, exact)},
          {prefix, hash_with_shape(hashes, prefix)},
          hash_first_level(first, seed)};
}

HashedName::HashedName(std::string_view name, std::uint64_t seed) : is_reserved_(name.starts_with('$')) {
  for (mqtt::TopicLevels levels(name); !levels.done() && count_ <= kMostLevels; levels.next(), ++count_)
    if (count_ < kMostLevels) levels_[count_] = hash_level(levels.level(), seed);
}

std::optional<std::uint64_t> HashedName::hash_as(Shape shape) const {
  if (shape.is_open ? count_ < shape.levels : count_ != shape.levels) return std::nullopt;
  if (is_reserved_ && shape.begins_with_wildcard()) return std::nullopt;  // [MQTT-4.7.2-1]
  return hash_with_shape(levels_, shape);
}

}  // namespace braid::interest
