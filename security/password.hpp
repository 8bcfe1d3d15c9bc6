// Braid, Apache-2.0.
//
// What is kept of a password: SCRAM's keys (RFC 5802, section 3). They answer a SCRAM exchange and check a password
// that comes as text, so one password works over every protocol; nobody can log in with the keys themselves.
#pragma once

#include <array>
#include <optional>
#include <string>

#include "security/crypto.hpp"

namespace braid::security {

inline constexpr std::uint32_t kLeastIterations = 4096, kMostIterations = 16384;  ///< Kafka's
inline constexpr std::size_t kSaltBytes = 16;

struct ScramKeys {
  std::uint32_t iterations = 0;
  std::string salt, stored_key, server_key;

  static ScramKeys of_salted(Hash hash, std::string_view salted_password, std::string salt, std::uint32_t iterations);
  /// "ITERATIONS:SALT$STORED:SERVER" (RFC 5803).
  std::string text() const;
  static std::optional<ScramKeys> parse(Hash hash, std::string_view text);
  friend bool operator==(const ScramKeys&, const ScramKeys&) = default;
};

struct Password {
  std::array<std::optional<ScramKeys>, 2> keys = {};  ///< by Hash
  bool keys_apart = false;                            ///< Kafka's tools set them one by one, maybe from two passwords
  /// Another broker's hash, instead of keys until the first log-in: Mosquitto's "$6$..." and "$7$...", or
  /// "$rabbit_password_hashing_sha256$BASE64" and the like.
  std::string foreign_hash = {};

  /// This and `matches` take milliseconds: not for a loop.
  static Password of(std::string_view text, std::uint32_t iterations);
  /// Nothing when it is of no known kind.
  static std::optional<Password> of_foreign(std::string_view hash);
  bool matches(std::string_view text) const;

  bool is_set() const { return keys[0] || keys[1] || !foreign_hash.empty(); }
  const std::optional<ScramKeys>& keys_for(Hash hash) const { return keys.at(static_cast<std::size_t>(hash)); }
  /// The other keys stay only if they were set in this way too: else they are the old password's.
  void set_keys(Hash hash, ScramKeys made);
  /// Changes whenever the password does.
  std::string stamp() const;
  friend bool operator==(const Password&, const Password&) = default;
};

}  // namespace braid::security
