// Braid, Apache-2.0.
//
// What a session has written and is not encrypted yet. It stays so until the socket has room: a message to a thousand
// slow connections lies in memory once, while encrypted it would be another for each.
#pragma once

#include <cstdint>

#include "codecs/tls/engine.hpp"
#include "model/bytes.hpp"
#include "model/fifo.hpp"

namespace braid::tls {

class Outbox {
 public:
  void add(Bytes chunk);
  /// Encrypts up to `limit_bytes` from the front. Small chunks share a record.
  void seal(Engine& engine, std::size_t limit_bytes);
  /// For a peer that does not read: small slices get blocks of their own, and pin no more than they show.
  void compact();

  std::size_t bytes() const { return bytes_; }
  /// The part of them that would be free without this connection.
  std::uint64_t own_bytes() const;
  std::uint64_t sealed_bytes() const { return sealed_bytes_; }  ///< ever

 private:
  std::string_view front() const { return chunks_.front().view().substr(front_sealed_); }
  void drop_from_front(std::size_t bytes);

  Fifo<Bytes> chunks_;
  std::size_t front_sealed_ = 0, bytes_ = 0;
  std::size_t compacted_ = 0;  ///< chunks, from the front
  std::uint64_t sealed_bytes_ = 0;
  bool has_grown_ = false;
};

}  // namespace braid::tls
