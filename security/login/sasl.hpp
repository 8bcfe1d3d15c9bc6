// Braid, Apache-2.0.
//
// The server's side of SASL, for every protocol that carries it: messages in, challenges out, and at the end a claim.
// PLAIN (RFC 4616), SCRAM (RFC 5802, 7677) and OAUTHBEARER (RFC 7628). Names and passwords are bytes, as in Kafka:
// there is no SASLprep. Nobody acts as somebody else, and there is no channel binding.
#pragma once

#include "security/accounts.hpp"
#include "security/login/claim.hpp"

namespace braid::security {

enum class Mechanism : std::uint8_t { plain, scram_sha_256, scram_sha_512, oauthbearer };
inline constexpr std::string_view kMechanismNames[] = {"PLAIN", "SCRAM-SHA-256", "SCRAM-SHA-512", "OAUTHBEARER"};
std::optional<Mechanism> parse_mechanism(std::string_view name);

Claim read_plain(std::string_view message);

class SaslExchange {
 public:
  /// `iterations`: what a user who does not exist is said to have.
  SaslExchange(Mechanism mechanism, std::uint32_t iterations, std::string nonce = random_word())
      : mechanism_(mechanism), iterations_(iterations), nonce_(std::move(nonce)) {}

  struct Step {
    std::optional<Claim> claim;  ///< the exchange is over
    std::string reply = {};      ///< a challenge; with a claim, what goes along if that is accepted
  };
  /// Takes microseconds. Behind a claim there is no further step.
  Step step(std::string_view message, const Accounts& accounts);
  Mechanism mechanism() const { return mechanism_; }

 private:
  Hash hash() const { return mechanism_ == Mechanism::scram_sha_256 ? Hash::sha256 : Hash::sha512; }
  Step scram_first(std::string_view message, const Accounts& accounts);
  Step scram_final(std::string_view message) const;

  const Mechanism mechanism_;
  const std::uint32_t iterations_;
  std::string nonce_;
  std::string user_, header_, transcript_, stamp_;
  ScramKeys keys_;
};

}  // namespace braid::security
