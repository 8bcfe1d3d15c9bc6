// Braid, Apache-2.0.
//
// The envelopes of calls to the leader of a shard. actors/log/calls/ gives their bodies a meaning.
#pragma once

#include <cstdint>
#include <vector>

#include "model/bytes.hpp"
#include "model/errors.hpp"
#include "model/ids.hpp"

namespace braid::cluster {

struct CallBody {
  Bytes fields{};
  std::vector<Bytes>
      payloads{};  ///< The byte strings among the fields, in their order. They are not copied into those.

  std::size_t bytes() const {
    std::size_t sum = fields.size();
    for (const Bytes& payload : payloads) sum += payload.size();
    return sum;
  }
};

struct Call {
  std::uint8_t kind = 0;
  std::uint64_t sender = 0;     ///< Names one life of the sending event loop.
  std::uint64_t id = 0;         ///< It stays the same when the call is resent.
  std::uint64_t attempt = 0;    ///< It grows with everything that the sender sends.
  LeaderEpoch epoch{0};         ///< The leader epoch of the shard that the call is meant for.
  LeaderEpoch sender_epoch{0};  ///< The epoch of the shard whose service is the sender, or else 0.
  PartitionId partition{0};     ///< For kinds that concern one partition.
  CallBody body{};
  ShardId sender_shard{0};
};

struct CallReply {
  std::uint64_t sender = 0, id = 0;  ///< Those of the call.
  Errc error = Errc::none;           ///< With an error there is no body, and the call may succeed when it is resent.
  CallBody body{};
};

}  // namespace braid::cluster
