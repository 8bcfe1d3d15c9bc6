// Braid, Apache-2.0.
//
// The answer to POST /api/v1/batches. For each position of the request it has these big-endian fields:
//
//   error length u32 | error | leader epoch i32 | log start i64 | log end i64 | length of the batches u32 | batches
#pragma once

#include <cstddef>
#include <optional>
#include <span>
#include <string>
#include <vector>

#include "actors/mirrors/source.hpp"

namespace braid::mirrors {

inline constexpr std::size_t kMaxPositions = 1000;

/// `batches` has the slices of each answer, in the place of its own field.
std::string encode_fetch_answer(std::span<const Fetched> answers, std::span<const std::vector<Bytes>> batches);
std::optional<std::vector<Fetched>> decode_fetch_answer(const Bytes& bytes);

}  // namespace braid::mirrors
