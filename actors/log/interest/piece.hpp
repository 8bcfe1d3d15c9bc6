// Braid, Apache-2.0.
//
// How a node tells another of the interest that it owns: as a stream of numbered pieces, each of which is confirmed
// before the next is sent. A stream begins with the whole interest, and goes on with its changes.
#pragma once

#include <cstdint>
#include <vector>

#include "actors/log/interest/filter_key.hpp"
#include "model/ids.hpp"

namespace braid::interest {

inline constexpr std::uint32_t kMostShards = 32'768;

struct Owner {
  enum class Kind : std::uint8_t { shard, node };
  Kind kind = Kind::shard;
  std::uint32_t id = 0;

  static Owner of(ShardId shard) { return {Kind::shard, shard.value}; }
  static Owner of(NodeId node) { return {Kind::node, static_cast<std::uint32_t>(node.value)}; }
  friend auto operator<=>(const Owner&, const Owner&) = default;  // NOLINT(modernize-use-nullptr)
};

struct OwnedFilter {
  Owner owner;
  FilterKey key;
  friend auto operator<=>(const OwnedFilter&, const OwnedFilter&) = default;  // NOLINT(modernize-use-nullptr)
};

/// The shards whose persistent sessions a node serves: all below `count`, in this leader epoch.
struct OwnedShards {
  std::uint32_t count = 0;
  LeaderEpoch epoch{0};
  friend bool operator==(const OwnedShards&, const OwnedShards&) = default;
};

/// It names a piece, and confirms it when it is sent back.
struct PieceId {
  std::uint64_t from = 0, to = 0;  ///< The incarnations of the two nodes.
  std::uint64_t stream = 0;        ///< A later stream of the same incarnation replaces an earlier one.
  std::uint64_t number = 0;
  friend bool operator==(const PieceId&, const PieceId&) = default;
};

struct Piece {
  PieceId id;
  OwnedShards shards = {};
  std::vector<OwnedFilter> added = {}, removed = {};
  bool is_complete = false;  ///< With this piece the receiver has the whole interest.
};

}  // namespace braid::interest
