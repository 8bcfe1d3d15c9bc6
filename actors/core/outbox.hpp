// Braid, Apache-2.0.
//
// What a session has written to a stream that is not the socket itself (TLS, a relay). It stays as it is until there is
// room behind: a message to a thousand slow connections lies in memory once, while encrypted or framed it would be
// another for each.
#pragma once

#include <cstdint>
#include <span>

#include "model/bytes.hpp"
#include "model/fifo.hpp"

namespace braid {

class Outbox {
 public:
  /// For its `Backlog`: that the peer takes nothing is the TCP stream's to notice, which sees every byte go.
  static constexpr std::int64_t never_stalled_ms = std::int64_t{1} << 40;

  void add(Bytes chunk);
  /// What is left of the first chunk. It is not empty.
  std::string_view front() const { return chunks_.front().view().substr(front_taken_); }
  /// These two: no more than `front` has.
  void drop(std::size_t bytes);
  Bytes take(std::size_t bytes);
  /// Fills `room`, which is no larger than `bytes`.
  void move_to(std::span<char> room);
  /// For a peer that does not read: small slices get blocks of their own, and pin no more than they show.
  void compact();

  std::size_t bytes() const { return bytes_; }
  /// The part of them that would be free without this connection.
  std::uint64_t own_bytes() const;
  std::uint64_t taken_bytes() const { return taken_bytes_; }  ///< ever

 private:
  Fifo<Bytes> chunks_;
  std::size_t front_taken_ = 0, bytes_ = 0;
  std::size_t compacted_ = 0;  ///< chunks, from the front
  std::uint64_t taken_bytes_ = 0;
  bool has_grown_ = false;
};

}  // namespace braid
