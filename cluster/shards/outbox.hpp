// Braid, Apache-2.0.
//
// What a lane's turn has for one node, in parcels of bounded size. The messages of a shard keep their order, those
// of different shards need not: so one goes where the bodies are that its entries share. Pure.
#pragma once

#include <bitset>

#include "cluster/wire/parcel.hpp"
#include "cluster/wire/shared_bodies.hpp"
#include "persistence/journal/journal.hpp"

namespace braid::cluster {

/// About as many as it takes in memory.
std::size_t bytes_of(const Parcel& parcel);

class Outbox {
 public:
  void add(ShardMessage message);
  /// Calls `send` with the messages of each parcel, and is empty then.
  void empty_into(const std::function<void(std::vector<ShardMessage>)>& send);

 private:
  struct Open {
    std::vector<ShardMessage> messages;
    std::size_t own_bytes = 0;
    SharedBodies shared;
    std::bitset<journal::kMaxShards> shards;

    bool has_room_for(const ShardMessage& message, std::size_t its_own_bytes) const;
  };

  std::vector<Open> parcels_;
};

}  // namespace braid::cluster
