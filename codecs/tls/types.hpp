// Braid, Apache-2.0.
//
// What TLS is set up from, and what can be said of it without OpenSSL's headers.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

namespace braid::tls {

struct PemFile {
  std::string name;  ///< as a sentence calls it: "tls.key 'broker.key'"
  std::string text;
  friend bool operator==(const PemFile&, const PemFile&) = default;
};

struct IdentityFiles {
  PemFile certificate, key;
  friend bool operator==(const IdentityFiles&, const IdentityFiles&) = default;
};

/// What in a client's certificate names its user.
enum class UserField : std::uint8_t { common_name, dns, email, uri, none };

struct Credentials {
  std::vector<IdentityFiles> identities;  ///< the first is for clients that dial none of their names
  std::optional<PemFile> client_ca, crl;
  bool client_certificate_required = true;  ///< with a client_ca
  UserField user_field = UserField::common_name;
  std::optional<PemFile> shared_keys = {};  ///< no PEM: "USER:HEX" in each line
  std::optional<PemFile> chain = {};
  std::string ciphers = {};
  friend bool operator==(const Credentials&, const Credentials&) = default;
};

/// For the end that dials. Between nodes that is TLS 1.3, and any certificate of `client_ca` will do.
struct Dialling {
  std::string shared_key_of = {};  ///< the line of `shared_keys` that it offers; empty: its certificate
  std::string host = {};           ///< towards anybody else: the name or address that their certificate has to have
};

/// From when to when a certificate or a revocation list holds, in seconds since 1970.
struct Validity {
  std::string what;  ///< "the certificate of CN=broker in tls.certificate 'broker.pem'"
  std::int64_t from_s = 0, until_s = 0;
  bool is_revocation_list = false;
  friend bool operator==(const Validity&, const Validity&) = default;
};

}  // namespace braid::tls
