// Braid, Apache-2.0.
#include "codecs/tls/pem.hpp"

#include <openssl/pem.h>

#include <ctime>
#include <limits>

namespace braid::tls {
namespace {

Owned<BIO> reader_of(const PemFile& file) {
  ERR_clear_error();
  return own(BIO_new_mem_buf(file.text.data(), static_cast<int>(file.text.size())));
}

/// Without it OpenSSL would ask at the terminal.
int refuse_password(char*, int, int, void* asked) {
  if (asked) *static_cast<bool*>(asked) = true;
  return -1;
}

template <class T>
Result<std::vector<Owned<T>>, std::string> parse_all(const PemFile& file, const std::string& kind,
                                                     T* (*next)(BIO*, T**, pem_password_cb*, void*)) {
  const auto reader = reader_of(file);
  std::vector<Owned<T>> all;
  while (Owned<T> one{next(reader.get(), nullptr, refuse_password, nullptr)}) all.push_back(std::move(one));
  // A file that is half written must not pass for a shorter one.
  if (ERR_GET_REASON(ERR_peek_last_error()) != PEM_R_NO_START_LINE)
    return Unexpected{file.name + " has a damaged " + kind + " (" + take_error() + ")"};
  ERR_clear_error();
  if (all.empty()) return Unexpected{file.name + " has no " + kind + " in PEM form"};
  return all;
}

std::string name_as_text(const X509_NAME* name) {
  const auto writer = own(BIO_new(BIO_s_mem()));
  X509_NAME_print_ex(writer.get(), name, 0, XN_FLAG_RFC2253);
  char* text = nullptr;
  const long size = BIO_get_mem_data(writer.get(), &text);
  return size > 0 ? std::string(text, static_cast<std::size_t>(size)) : "no name";
}

/// A revocation list need not name its end.
std::int64_t seconds_of(const ASN1_TIME* moment) {
  if (!moment) return std::numeric_limits<std::int64_t>::max();
  std::tm parts{};
  return ASN1_TIME_to_tm(moment, &parts) == 1 ? ::timegm(&parts) : 0;
}

}  // namespace

Result<std::vector<Owned<X509>>, std::string> parse_certificates(const PemFile& file) {
  return parse_all(file, "certificate", PEM_read_bio_X509);
}

Result<std::vector<Owned<X509_CRL>>, std::string> parse_revocation_lists(const PemFile& file) {
  return parse_all(file, "revocation list", PEM_read_bio_X509_CRL);
}

Result<Owned<EVP_PKEY>, std::string> parse_key(const PemFile& file) {
  bool asked = false;
  Owned<EVP_PKEY> key(PEM_read_bio_PrivateKey(reader_of(file).get(), nullptr, refuse_password, &asked));
  ERR_clear_error();
  if (key) return key;
  return Unexpected{file.name + (asked ? " is protected by a password; `openssl pkey` writes it without one"
                                       : " has no private key in PEM form")};
}

std::string subject_of(const X509& certificate) {
  return name_as_text(X509_get_subject_name(&certificate));
}

Validity validity_of(const X509& certificate, const PemFile& file) {
  return {"the certificate of " + subject_of(certificate) + " in " + file.name,
          seconds_of(X509_get0_notBefore(&certificate)), seconds_of(X509_get0_notAfter(&certificate)), false};
}

Validity validity_of(const X509_CRL& list, const PemFile& file) {
  return {"the revocation list of " + name_as_text(X509_CRL_get_issuer(&list)) + " in " + file.name,
          seconds_of(X509_CRL_get0_lastUpdate(&list)), seconds_of(X509_CRL_get0_nextUpdate(&list)), true};
}

}  // namespace braid::tls
