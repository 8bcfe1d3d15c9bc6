// Braid, Apache-2.0.
//
// Where a TLS record ends (RFC 8446, 5.1). OpenSSL is given whole ones only: for half of one it would hold a buffer
// that nobody counts, while in the connection's own it is counted like any beginning.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string_view>

namespace braid::tls {

inline constexpr std::size_t kRecordHeaderBytes = 5;
inline constexpr std::size_t kMaxPlainBytes = 16 << 10;  ///< of one record
inline constexpr std::size_t kMaxSealedBytes = kMaxPlainBytes + 2048;
inline constexpr char kHandshakeRecord = 22;

/// The size of the record in front, 0 while it is not whole. A header that no record has stands for itself, so that it
/// is refused at once and not when what it announces has come.
inline std::size_t first_record_bytes(std::string_view bytes) {
  if (bytes.size() < kRecordHeaderBytes) return 0;
  const std::size_t body = std::size_t{static_cast<std::uint8_t>(bytes[3])} << 8 | static_cast<std::uint8_t>(bytes[4]);
  if (bytes[1] != 3 || body > kMaxSealedBytes) return kRecordHeaderBytes;
  return kRecordHeaderBytes + body <= bytes.size() ? kRecordHeaderBytes + body : 0;
}

}  // namespace braid::tls
