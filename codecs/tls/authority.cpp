// Braid, Apache-2.0.
#include "codecs/tls/authority.hpp"

#include <openssl/pem.h>
#include <openssl/rand.h>
#include <openssl/x509v3.h>

#include "codecs/tls/pem.hpp"

namespace braid::tls {
namespace {

constexpr std::int64_t kClocksDifferS = 24 * 3600;
constexpr std::int64_t kNoEndS = 253'402'300'799;  // RFC 5280, 4.1.2.5

bool add_extension(X509* certificate, X509* issuer, int kind, const char* value) {
  X509V3_CTX context{};
  X509V3_set_ctx(&context, issuer, certificate, nullptr, nullptr, 0);
  const std::unique_ptr<X509_EXTENSION, decltype(&X509_EXTENSION_free)> extension(
      X509V3_EXT_conf_nid(nullptr, &context, kind, value), X509_EXTENSION_free);
  return extension && X509_add_ext(certificate, extension.get(), -1) == 1;
}

std::string written_to(const Owned<BIO>& memory) {
  char* text = nullptr;
  const auto size = static_cast<std::size_t>(BIO_get_mem_data(memory.get(), &text));
  return {text, size};
}

/// Without a signer it is an authority, and signs itself.
Result<IdentityFiles, std::string> make_identity(const std::string& name, std::int64_t from_s, std::int64_t until_s,
                                                 X509* signer, EVP_PKEY* signing_key) {
  const auto key = own(EVP_EC_gen("P-256"));
  const auto certificate = own(X509_new());
  const auto public_text = own(BIO_new(BIO_s_mem())), private_text = own(BIO_new(BIO_s_mem()));
  X509* const made = certificate.get();
  X509* const issuer = signer ? signer : made;
  std::uint64_t serial = 0;
  const bool is_made =
      RAND_bytes(reinterpret_cast<unsigned char*>(&serial), sizeof serial) == 1 &&
      X509_set_version(made, X509_VERSION_3) && ASN1_INTEGER_set_uint64(X509_get_serialNumber(made), serial) &&
      ASN1_TIME_set(X509_getm_notBefore(made), from_s) && ASN1_TIME_set(X509_getm_notAfter(made), until_s) &&
      X509_NAME_add_entry_by_NID(X509_get_subject_name(made), NID_commonName, MBSTRING_UTF8,
                                 reinterpret_cast<const unsigned char*>(name.c_str()), -1, -1, 0) &&
      X509_set_issuer_name(made, X509_get_subject_name(issuer)) && X509_set_pubkey(made, key.get()) &&
      add_extension(made, issuer, NID_basic_constraints, signer ? "critical,CA:FALSE" : "critical,CA:TRUE") &&
      add_extension(made, issuer, NID_subject_key_identifier, "hash") &&
      add_extension(made, issuer, NID_authority_key_identifier, "keyid:always") &&
      X509_sign(made, signer ? signing_key : key.get(), EVP_sha256()) > 0 &&
      PEM_write_bio_X509(public_text.get(), made) &&
      PEM_write_bio_PrivateKey(private_text.get(), key.get(), nullptr, nullptr, 0, nullptr, nullptr);
  if (!is_made) return Unexpected{"no certificate can be created for " + name + " (" + take_error() + ")"};
  return IdentityFiles{{"the certificate of " + name, written_to(public_text)},
                       {"the key of " + name, written_to(private_text)}};
}

}  // namespace

Result<IdentityFiles, std::string> make_authority(const std::string& name) {
  return make_identity(name, 0, kNoEndS, nullptr, nullptr);
}

Result<IdentityFiles, std::string> issue_identity(const IdentityFiles& authority, const std::string& name,
                                                  std::int64_t now_s, std::int64_t lifetime_s) {
  const auto signer = parse_certificates(authority.certificate);
  if (!signer) return Unexpected{signer.error()};
  const auto key = parse_key(authority.key);
  if (!key) return Unexpected{key.error()};
  return make_identity(name, now_s - kClocksDifferS, now_s + lifetime_s, signer->front().get(), key->get());
}

Outcome<std::string> check_fit_for_nodes(const PemFile& certificate, const PemFile& authorities) {
  const auto chain = parse_certificates(certificate), roots = parse_certificates(authorities);
  if (!chain || !roots) return Unexpected{chain ? roots.error() : chain.error()};
  const auto trusted = own(X509_STORE_new());
  for (const auto& each : *roots)
    if (X509_STORE_add_cert(trusted.get(), each.get()) != 1) throw std::bad_alloc();
  const auto shown = own(sk_X509_new_null());
  for (const auto& each : *chain)
    if (sk_X509_push(shown.get(), each.get()) == 0) throw std::bad_alloc();
  for (const char* end : {"server", "client"}) {
    const auto check = own(X509_STORE_CTX_new());
    if (X509_STORE_CTX_init(check.get(), trusted.get(), chain->front().get(), shown.get()) != 1 ||
        X509_STORE_CTX_set_default(check.get(), (std::string("ssl_") + end).c_str()) != 1)
      throw std::bad_alloc();
    X509_STORE_CTX_set_flags(check.get(), X509_V_FLAG_NO_CHECK_TIME);
    const bool is_taken = X509_verify_cert(check.get()) == 1;
    ERR_clear_error();
    if (!is_taken)
      return Unexpected{"by " + authorities.name + " other nodes would refuse " + certificate.name + " as a " + end +
                        " (" + X509_verify_cert_error_string(X509_STORE_CTX_get_error(check.get())) + ")"};
  }
  return ok;
}

std::optional<std::string> common_authority(const PemFile& one, const PemFile& other) {
  const auto these = parse_certificates(one), those = parse_certificates(other);
  if (!these || !those) return std::nullopt;
  for (const auto& ours : *these)
    for (const auto& theirs : *those)
      if (ASN1_STRING_cmp(X509_get0_pubkey_bitstr(ours.get()), X509_get0_pubkey_bitstr(theirs.get())) == 0)
        return subject_of(*ours);
  return std::nullopt;
}

}  // namespace braid::tls
