// Braid, Apache-2.0.
//
// What a session writes, with its briefing (actors/core/briefing.hpp) in between, so that both keep their order and
// share the strand's credit. Towards the entrance only, as records:
//
//   kind (1 byte), length (4), body     packets: whole ones, for the client
//                                       note: a key with its length as a varint, and its value
//                                       give_up: nothing
#pragma once

#include "actors/core/briefing.hpp"
#include "model/receive_buffer.hpp"

namespace braid::relay {

/// At the data node. `strand` can be taken over.
std::unique_ptr<Stream> open_briefed(std::unique_ptr<Stream> strand);

/// At the entrance.
class BriefingReader {
 public:
  /// Of one connection, with what its entries cost. Past it nobody steps in.
  static constexpr std::size_t most_bytes = 256 << 10;

  /// Packets go to `client` as they come. False: that was no record.
  bool read(ReceiveBuffer& received, Stream& client);

  const Briefing& briefing() const { return briefing_; }
  /// The client has no part of a packet, and all is known that an understudy needs.
  bool is_complete() const { return packet_bytes_left_ == 0 && briefing_.contains(kConnectionKey); }
  std::size_t memory_bytes() const { return bytes_; }

 private:
  bool take_note(Bytes body);
  void give_up();

  Briefing briefing_;
  std::size_t bytes_ = 0;
  std::size_t packet_bytes_left_ = 0;
  bool has_given_up_ = false;
};

}  // namespace braid::relay
