// Braid, Apache-2.0.
//
// Certificates, keys and revocation lists out of PEM text. An error is a sentence that names the file and shows nothing
// of what is in it.
#pragma once

#include "codecs/tls/openssl.hpp"
#include "codecs/tls/types.hpp"
#include "model/result.hpp"

namespace braid::tls {

/// At least one.
Result<std::vector<Owned<X509>>, std::string> parse_certificates(const PemFile& file);
Result<std::vector<Owned<X509_CRL>>, std::string> parse_revocation_lists(const PemFile& file);
Result<Owned<EVP_PKEY>, std::string> parse_key(const PemFile& file);

/// "CN=broker,O=Example"
std::string subject_of(const X509& certificate);
Validity validity_of(const X509& certificate, const PemFile& file);
Validity validity_of(const X509_CRL& list, const PemFile& file);

}  // namespace braid::tls
