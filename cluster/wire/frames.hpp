// Braid, Apache-2.0.
//
// What nodes say to each other. A connection begins with a greeting from each end (greeting.hpp); then come
// frames, each a sealed FlatBuffer (sealed.hpp). Pure: tests/fuzz/cluster_wire_fuzz.cpp runs it.
#pragma once

#include "cluster/nodes/roster.hpp"
#include "cluster/wire/member_note.hpp"
#include "cluster/wire/parcel.hpp"
#include "cluster/wire/sealed.hpp"

namespace braid::cluster {

/// A pair of nodes has one control connection for heartbeats and votes, one bulk connection for the catalog's entries
/// and the tables of interest, and a data link for each event loop (cluster/rpc/README.md).
enum class Channel : std::uint8_t { control = 0, bulk = 1, data = 2 };

/// A loop without a shard has no data link, so there are no more of them than shards.
inline constexpr std::uint16_t max_data_links = 256;

inline constexpr std::size_t max_command_bytes = 64 << 20;
inline constexpr std::size_t max_control_frame_bytes = 64 << 10;  ///< also of any frame before the peer is admitted
inline constexpr std::size_t max_bulk_frame_bytes = 514 << 20;    ///< the largest batch that a journal takes, and more

/// The first frame of each end.
struct Hello {
  Channel channel = Channel::control;
  NodeCard card{};
  std::optional<Charter> charter{};
  std::string cluster_id{};  ///< that the sender was told to be in, or empty
  std::vector<std::string> seeds{};
  std::vector<Sighting> sightings{};
  std::uint16_t data_link = 0;           ///< The number of the link, if the channel is `data`.
  std::vector<CommittedStart> starts{};  ///< The last ones of each enrolled replica, by the sender's catalog.
};
/// The last one.
struct Refusal {
  std::string sentence;                    ///< empty: nothing is wrong, try again
  Standing standing = Standing::enrolled;  ///< any other: the receiver is retired
};
/// A sign of life. It names the leader's address, which is how a node that knows only seeds finds it.
struct Pulse {
  std::string leader{};
  std::uint64_t in_force = 0;  ///< the last entry that the sender's loops have; 0: none, or it does not say
  std::int64_t wall_ms = 0;    ///< the sender's time of day; 0: it does not say
  std::uint32_t reached = 0;   ///< how many other nodes the sender reaches; 0: it does not say
  std::uint16_t loops = 0;     ///< The sender's event loops that have shards. It is 0 while they do not run.
  std::vector<std::uint16_t> missing_data_links{};  ///< Those to the receiver that the sender lacks.
  friend bool operator==(const Pulse&, const Pulse&) = default;
};
/// For the leader to append, in their order.
struct Forward {
  std::vector<Proposal> proposals;
};
/// Of an encoded `Base` (records.hpp).
struct SnapshotPiece {
  Term term;
  std::uint64_t offset = 0;
  bool is_last = false;
  Bytes bytes{};
};

/// A `RaftFrame` by itself is between the catalog's replicas that greeted each other.
using FrameBody = std::variant<Hello, Refusal, Pulse, RaftFrame, Forward, SnapshotPiece, Parcel, MemberNote>;
struct Frame {
  std::uint64_t writes = 0;  ///< of the sender's mark: whatever the frame promises is among them
  FrameBody body;
};

Bytes encode_frame(const Frame& frame);
std::optional<Frame> decode_frame(const Bytes& sealed);

}  // namespace braid::cluster
