// Braid, Apache-2.0.
//
// Certificates that nobody has to ask anybody for: those of a cluster's nodes. ECDSA P-256, as PEM text. Times are
// seconds since 1970; each holds from a day before, for clocks that differ.
#pragma once

#include "codecs/tls/types.hpp"
#include "model/result.hpp"

namespace braid::tls {

/// It never runs out. `name` has at most 64 bytes.
Result<IdentityFiles, std::string> make_authority(const std::string& name);
/// With a key of its own, for both ends of a connection.
Result<IdentityFiles, std::string> issue_identity(const IdentityFiles& authority, const std::string& name,
                                                  std::int64_t now_s, std::int64_t lifetime_s);

/// Of a certificate that an operator has given: whether a node with the same `authorities` would take it, at both ends
/// of a connection. Its dates are not looked at.
Outcome<std::string> check_fit_for_nodes(const PemFile& certificate, const PemFile& authorities);
/// The subject of an authority whose key is in both files.
std::optional<std::string> common_authority(const PemFile& one, const PemFile& other);

}  // namespace braid::tls
