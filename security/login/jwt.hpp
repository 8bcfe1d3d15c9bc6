// Braid, Apache-2.0.
//
// Tokens that somebody else has signed (RFC 7519), with RSA, ECDSA, EdDSA or HMAC. Only keys that the operator named
// count: what a token says about its key chooses among those. "none" is no signature, and a public key never serves as
// a shared secret (RFC 8725).
#pragma once

#include "config/settings.hpp"
#include "security/rights.hpp"

namespace braid::security {

bool looks_like_jwt(std::string_view text);

/// Returns the token's `iss`, which nothing has proved yet.
std::string claimed_issuer(std::string_view token);

/// Never changes once it is shared, so any thread may use it.
class KeySet {
 public:
  /// A JWKS (RFC 7517), or public keys and certificates in PEM form. Keys that are not for signatures, or too weak, are
  /// left out. The error is a sentence.
  static Result<KeySet, std::string> parse(std::string_view text);
  /// Also accepts tokens that are signed with this secret.
  void add_secret(const std::string& secret);

  bool has_key_for(std::string_view token) const;
  /// A tenth of a millisecond and more. The error says why not, for the audit.
  Result<Principal, std::string> verify(std::string_view token, const JwtSettings& settings, std::int64_t now_ms) const;

 private:
  struct Key;
  std::vector<const Key*> keys_for(std::string_view token) const;
  std::vector<std::shared_ptr<const Key>> keys_;
};

/// A list of texts, or one with blanks or commas between the names.
Roles read_roles(const Json* value);

}  // namespace braid::security
