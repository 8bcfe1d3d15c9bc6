// Braid, Apache-2.0.
//
// What the members of two nodes say to each other about leases and interest. actors/member/notes.hpp gives the fields
// their meaning. A note may be lost.
#pragma once

#include <cstdint>

#include "model/bytes.hpp"

namespace braid::cluster {

struct MemberNote {
  std::uint8_t kind = 0;
  bool is_bulk = false;  ///< It may be large, so it must not travel with the heartbeats.
  Bytes fields{};
};

}  // namespace braid::cluster
