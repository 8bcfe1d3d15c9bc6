// Braid, Apache-2.0.
//
// The few primitives that log-in needs, over strings of bytes. They are Nettle's: its PBKDF2 takes a fraction of the
// time of OpenSSL 3.0's, which is what a fleet waits for when it connects.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

namespace braid::security {

/// MD5 is for hashes that RabbitMQ exported, and has `digest` only.
enum class Hash : std::uint8_t { sha256, sha512, md5 };

std::size_t digest_bytes(Hash hash);
std::string digest(Hash hash, std::string_view data);
std::string hmac_of(Hash hash, std::string_view key, std::string_view data);
/// HMAC-SHA1 of both texts in a row, with which RocketMQ signs requests.
std::string hmac_sha1_of(std::string_view key, std::string_view first, std::string_view second);
/// PBKDF2 (RFC 8018), one block. A millisecond and more: not for a loop.
std::string stretch(Hash hash, std::string_view password, std::string_view salt, std::uint32_t iterations);

/// Takes as long wherever they differ.
bool same_secret(std::string_view a, std::string_view b);
std::string random_bytes(std::size_t count);
/// 24 letters and digits.
std::string random_word();

std::string to_base64(std::string_view bytes);
/// Either alphabet of RFC 4648, with padding or without.
std::optional<std::string> from_base64(std::string_view text);

}  // namespace braid::security
