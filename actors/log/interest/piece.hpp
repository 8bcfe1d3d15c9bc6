// Braid, Apache-2.0.
//
// How a node tells another of the interest that it owns: as a stream of numbered pieces, each of which is confirmed
// before the next is sent. A stream begins with the whole interest, and goes on with its changes.
#pragma once

#include <cstdint>
#include <utility>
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

/// A node has loaded a shard. It may do that more than once in a leader epoch.
struct ShardLoad {
  ShardId shard;
  LeaderEpoch epoch{0};
  std::uint64_t life = 0;  ///< It grows with each load on that node.

  std::pair<LeaderEpoch, std::uint64_t> rank() const { return {epoch, life}; }
  friend bool operator==(const ShardLoad&, const ShardLoad&) = default;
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
  std::vector<ShardLoad> loaded = {};  ///< Connections may attach to these shards.
  std::vector<ShardLoad> opened = {};  ///< These take messages. Their interest begins again with this piece.
  std::vector<OwnedFilter> added = {}, removed = {};
  std::vector<Owner> completed = {};  ///< With this piece the receiver has their whole interest.
};

}  // namespace braid::interest
