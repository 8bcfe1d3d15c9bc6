// Braid, Apache-2.0.
//
// The two ways in which a handshake says who the client is.
#pragma once

#include <string>
#include <unordered_map>

#include "codecs/tls/types.hpp"
#include "model/result.hpp"

struct x509_st;

namespace braid::tls {

/// Of a certificate that was verified; empty when there is none, or it has no such field.
std::string user_of(const x509_st* certificate, UserField field);

using SharedKeys = std::unordered_map<std::string, std::string>;  ///< by user
/// "USER:HEX" in each line, as Mosquitto has them; '#' begins a comment. The error names a line and shows nothing of
/// it.
Result<SharedKeys, std::string> parse_shared_keys(const PemFile& file);

}  // namespace braid::tls
