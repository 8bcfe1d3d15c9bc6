// Braid, Apache-2.0.
//
// Reduces topic filters, and the names that are matched against them, to shapes and stable hashes.
#pragma once

#include <array>
#include <compare>
#include <cstdint>
#include <optional>
#include <string_view>

namespace braid::interest {

inline constexpr std::uint8_t kMostLevels = 24, kMostPrefixLevels = 3;

struct Shape {
  std::uint32_t wildcards = 0;  ///< Bit n is set if level n is `+`.
  std::uint8_t levels = 0;      ///< Without a final `#`.
  bool is_open = false;         ///< It ends in `#`.

  /// These few shapes need no place among the limited ones.
  bool is_prefix() const { return wildcards == 0 && is_open && levels <= kMostPrefixLevels; }
  bool begins_with_wildcard() const { return levels == 0 || (wildcards & 1) != 0; }
  friend auto operator<=>(const Shape&, const Shape&) = default;  // NOLINT(modernize-use-nullptr)
};

struct ShapedHash {
  Shape shape;
  std::uint64_t hash = 0;
  friend auto operator<=>(const ShapedHash&, const ShapedHash&) = default;  // NOLINT(modernize-use-nullptr)
};

struct FilterKey {
  ShapedHash exact;   ///< It equals `prefix` for a filter with too many levels.
  ShapedHash prefix;  ///< Of its first literal levels, followed by `#`.
  std::uint64_t first_level = 0;
  friend auto operator<=>(const FilterKey&, const FilterKey&) = default;  // NOLINT(modernize-use-nullptr)
};

/// All nodes of a cluster hash alike.
std::uint64_t seed_of_cluster(std::string_view cluster_id);

/// For a valid filter, without the prefix of a shared subscription.
FilterKey key_of_filter(std::string_view filter, std::uint64_t seed);
/// As FilterKey::first_level. Without a level it is that of the filters that begin with a wildcard.
std::uint64_t hash_first_level(std::optional<std::string_view> level, std::uint64_t seed);

/// A topic name whose levels are hashed once, for all shapes.
class HashedName {
 public:
  HashedName(std::string_view name, std::uint64_t seed);
  /// Returns the hash of the one filter of this shape that matches the name, if there can be one.
  std::optional<std::uint64_t> hash_as(Shape shape) const;

 private:
  std::array<std::uint64_t, kMostLevels> levels_{};
  std::size_t count_ = 0;  ///< It stops at one more than `kMostLevels`.
  bool is_reserved_ = false;
};

}  // namespace braid::interest
