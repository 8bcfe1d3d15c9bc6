// Braid, Apache-2.0.
#include "apps/braid/kubernetes/certificates.hpp"

#include <openssl/err.h>
#include <openssl/pem.h>
#include <openssl/x509v3.h>

#include <algorithm>
#include <memory>

#include "apps/braid/exit_codes.hpp"

namespace braid::cli::kubernetes {
namespace {

/// A client whose clock is slow accepts a new certificate too.
constexpr long kBackdatingSeconds = 300;
constexpr int kSerialBits = 127;

using OwnedCertificate = std::unique_ptr<X509, decltype(&X509_free)>;
using OwnedKey = std::unique_ptr<EVP_PKEY, decltype(&EVP_PKEY_free)>;
using OwnedBuffer = std::unique_ptr<BIO, decltype(&BIO_free)>;

void check_openssl(bool has_succeeded) {
  if (has_succeeded) return;
  const char* reason = ERR_reason_error_string(ERR_get_error());
  ERR_clear_error();
  fail(std::string("cannot issue a certificate: ") + (reason ? reason : "OpenSSL gives no reason"));
}

OwnedBuffer buffer_of(const std::string& text) {
  return {BIO_new_mem_buf(text.data(), static_cast<int>(text.size())), BIO_free};
}

OwnedCertificate read_certificate(const std::string& pem) {
  return {PEM_read_bio_X509(buffer_of(pem).get(), nullptr, nullptr, nullptr), X509_free};
}

/// Makes a new key if `pem` is empty.
OwnedKey key_from(const std::string& pem) {
  const auto no_password = [](char*, int, int, void*) { return 0; };
  OwnedKey key(pem.empty() ? EVP_PKEY_Q_keygen(nullptr, nullptr, "EC", "P-256")
                           : PEM_read_bio_PrivateKey(buffer_of(pem).get(), nullptr, no_password, nullptr),
               EVP_PKEY_free);
  check_openssl(key != nullptr);
  return key;
}

template <class Write>
std::string written_by(Write write) {
  const OwnedBuffer buffer(BIO_new(BIO_s_mem()), BIO_free);
  check_openssl(buffer && write(buffer.get()) == 1);
  char* data = nullptr;
  const auto size = static_cast<std::size_t>(BIO_get_mem_data(buffer.get(), &data));
  return {data, size};
}

/// The certificate signs itself if there is no issuer.
KeyPair issue(const std::string& common_name, EVP_PKEY* key, X509* issuer, EVP_PKEY* issuer_key,
              std::int64_t lifetime_s, std::vector<std::pair<int, std::string>> extensions) {
  const OwnedCertificate owned(X509_new(), X509_free);
  const std::unique_ptr<BIGNUM, decltype(&BN_free)> serial(BN_new(), BN_free);
  X509* made = owned.get();
  check_openssl(made && serial);
  if (!issuer) issuer = made;
  check_openssl(X509_set_version(made, X509_VERSION_3) &&
                BN_rand(serial.get(), kSerialBits, BN_RAND_TOP_ONE, BN_RAND_BOTTOM_ANY) &&
                BN_to_ASN1_INTEGER(serial.get(), X509_get_serialNumber(made)) &&
                X509_gmtime_adj(X509_getm_notBefore(made), -kBackdatingSeconds) &&
                X509_gmtime_adj(X509_getm_notAfter(made), lifetime_s) && X509_set_pubkey(made, key) &&
                X509_NAME_add_entry_by_txt(X509_get_subject_name(made), "CN", MBSTRING_UTF8,
                                           reinterpret_cast<const unsigned char*>(common_name.c_str()), -1, -1, 0) &&
                X509_set_issuer_name(made, X509_get_subject_name(issuer)));
  X509V3_CTX context{};
  X509V3_set_ctx(&context, issuer, made, nullptr, nullptr, 0);
  extensions.emplace_back(NID_subject_key_identifier, "hash");
  for (const auto& [id, value] : extensions) {
    const std::unique_ptr<X509_EXTENSION, decltype(&X509_EXTENSION_free)> extension(
        X509V3_EXT_conf_nid(nullptr, &context, id, value.c_str()), X509_EXTENSION_free);
    check_openssl(extension && X509_add_ext(made, extension.get(), -1));
  }
  check_openssl(X509_sign(made, issuer_key, EVP_sha256()) > 0);
  return {written_by([&](BIO* out) { return PEM_write_bio_X509(out, made); }), written_by([&](BIO* out) {
            return PEM_write_bio_PrivateKey(out, key, nullptr, nullptr, 0, nullptr, nullptr);
          })};
}

}  // namespace

KeyPair issue_authority(const std::string& common_name, const std::string& key, std::int64_t lifetime_s) {
  const OwnedKey own = key_from(key);
  return issue(common_name, own.get(), nullptr, own.get(), lifetime_s,
               {{NID_basic_constraints, "critical,CA:TRUE"}, {NID_key_usage, "critical,keyCertSign,cRLSign"}});
}

KeyPair issue_server_certificate(const KeyPair& authority, const std::vector<std::string>& dns_names,
                                 std::int64_t lifetime_s) {
  const OwnedCertificate issuer = read_certificate(authority.certificate);
  check_openssl(issuer != nullptr);
  std::string names;
  for (const std::string& name : dns_names) names += (names.empty() ? "DNS:" : ",DNS:") + name;
  return issue("Braid", key_from({}).get(), issuer.get(), key_from(authority.key).get(), lifetime_s,
               {{NID_basic_constraints, "critical,CA:FALSE"},
                {NID_key_usage, "critical,digitalSignature"},
                {NID_ext_key_usage, "serverAuth"},
                {NID_authority_key_identifier, "keyid"},
                {NID_subject_alt_name, names}});
}

std::int64_t seconds_left(const std::string& certificate) {
  const OwnedCertificate read = read_certificate(certificate);
  ERR_clear_error();
  int days = 0, seconds = 0;
  if (!read || !ASN1_TIME_diff(&days, &seconds, nullptr, X509_get0_notAfter(read.get()))) return 0;
  return std::max<std::int64_t>(std::int64_t{days} * 24 * 3600 + seconds, 0);
}

}  // namespace braid::cli::kubernetes
