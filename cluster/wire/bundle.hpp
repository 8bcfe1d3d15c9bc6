// Braid, Apache-2.0.
//
// What the two ends of a trunk say to each other (actors/relay/): the connections of many clients, in one frame.
#pragma once

#include <optional>

#include "runtime/stream.hpp"

namespace braid::cluster {

/// A client's connection as the node that has accepted it sees it.
struct Origin {
  std::string listener;  ///< "mqtt", "amqp", ...
  Address peer, local;
  std::optional<TlsFacts> tls{};
};

/// What has become of one connection, in the order of the fields.
struct StrandStep {
  enum class End : std::uint8_t { none, closed, aborted };

  std::uint64_t strand = 0;
  std::optional<Origin> opens{};
  std::vector<Bytes> data{};       ///< arrives as one piece
  std::uint32_t credit_bytes = 0;  ///< so many more the other end may send
  End end = End::none;
};

struct Bundle {
  std::uint64_t trunk = 0;  ///< drawn by the entrance
  std::uint32_t loop = 0;   ///< the entrance's
  bool is_from_entrance = false;
  std::uint64_t number = 0;  ///< of the bundles that this end has sent before
  std::uint64_t heard = 0;   ///< and that it has got
  bool is_over = false;      ///< the sender has no such trunk, or no more
  bool winds_up = false;     ///< the entrance lets its clients go. An older node overlooks it, and loses them
  std::vector<StrandStep> steps{};
};

}  // namespace braid::cluster
