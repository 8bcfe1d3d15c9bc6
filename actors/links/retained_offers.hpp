// Braid, Apache-2.0.
//
// What both ends of a link compute about retained messages.
#pragma once

#include <cstdint>
#include <span>
#include <string_view>
#include <vector>

#include "model/crc32c.hpp"
#include "model/murmur2.hpp"

namespace braid::links {

inline constexpr std::size_t kMaxOfferBuckets = 1024, kOffersOfFrame = 32 << 10;
/// A sender has at most this many frames without an answer.
inline constexpr std::size_t kMaxRetainedFrames = 4;

/// The result is stored and crosses links, so it is the same on every machine and in every release. It is never 0.
inline std::uint64_t stable_hash(std::string_view text, std::uint64_t seed = 0) {
  constexpr std::uint64_t kMultiplier = 0x9E3779B97F4A7C15;
  const std::uint64_t own = std::uint64_t{murmur2(text)} << 32 | crc32c(text);
  const std::uint64_t mixed = (own + (seed << 29 | seed >> 35)) * kMultiplier + kMultiplier;
  return mixed == 0 ? 1 : mixed ^ (mixed >> 32);
}

inline std::vector<std::uint64_t> bucket_sums(std::span<const std::uint64_t> offers, std::size_t buckets) {
  std::vector<std::uint64_t> sums(buckets);
  for (const std::uint64_t offer : offers) sums[offer % buckets] += offer;
  return sums;
}

}  // namespace braid::links
