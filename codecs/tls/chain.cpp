// Braid, Apache-2.0.
#include "codecs/tls/chain.hpp"

#include <openssl/pem.h>
#include <openssl/x509v3.h>

#include <algorithm>

#include "codecs/tls/pem.hpp"

namespace braid::tls {
namespace {

using Certificates = std::vector<Owned<X509>>;

bool has_issued(X509* issuer, X509* certificate) {
  return X509_check_issued(issuer, certificate) == X509_V_OK;
}

bool is_root(X509* certificate) {
  return has_issued(certificate, certificate);
}

X509* find_issuer(const Certificates& among, X509* certificate) {
  const auto found = std::ranges::find_if(among, [&](const auto& each) { return has_issued(each.get(), certificate); });
  return found == among.end() ? nullptr : found->get();
}

std::string pem_of(X509* certificate) {
  const auto memory = own(BIO_new(BIO_s_mem()));
  if (PEM_write_bio_X509(memory.get(), certificate) != 1) throw std::bad_alloc();
  char* text = nullptr;
  const auto size = BIO_get_mem_data(memory.get(), &text);
  return {text, static_cast<std::size_t>(size)};
}

bool system_knows_issuer(X509* certificate) {
  const auto store = own(X509_STORE_new());
  const auto check = own(X509_STORE_CTX_new());
  X509* issuer = nullptr;
  const bool is_known = X509_STORE_set_default_paths(store.get()) == 1 &&
                        X509_STORE_CTX_init(check.get(), store.get(), certificate, nullptr) == 1 &&
                        X509_STORE_CTX_get1_issuer(&issuer, check.get(), certificate) == 1;
  X509_free(issuer);
  ERR_clear_error();
  return is_known;
}

std::optional<ChainFault> find_fault(const PemFile& file, const Certificates& known) {
  const auto chain = parse_certificates(file);
  if (!chain) return ChainFault{true, chain.error()};
  for (std::size_t i = 0; i + 1 < chain->size(); ++i)
    if (!has_issued((*chain)[i + 1].get(), (*chain)[i].get()))
      return ChainFault{true, file.name + ": " + subject_of(*(*chain)[i]) + " is followed by " +
                                  subject_of(*(*chain)[i + 1]) + ", which did not issue it"};
  X509* const last = chain->back().get();
  X509* const issuer = find_issuer(known, last);
  if (is_root(last) || (issuer && is_root(issuer))) return std::nullopt;
  if (issuer)
    return ChainFault{true, file.name + " lacks the intermediate certificate " + subject_of(*issuer) +
                                "; append it, or set tls.chain"};
  if (system_knows_issuer(last)) return std::nullopt;
  return ChainFault{false, file.name + ": the issuer of " + subject_of(*last) +
                               " is not known here; unless clients trust it directly, append it or set tls.chain"};
}

}  // namespace

Result<PemFile, std::string> with_intermediates(const PemFile& certificate, const PemFile& authorities) {
  const auto chain = parse_certificates(certificate);
  if (!chain) return Unexpected{chain.error()};
  const auto known = parse_certificates(authorities);
  if (!known) return Unexpected{known.error()};
  PemFile whole = certificate;
  X509* last = chain->back().get();
  // Authorities that have certified each other would form a cycle.
  for (std::size_t left = known->size(); left > 0 && !is_root(last); --left) {
    last = find_issuer(*known, last);
    if (!last || is_root(last)) break;
    whole.text += '\n' + pem_of(last);
  }
  return whole;
}

std::vector<ChainFault> find_chain_faults(const Credentials& credentials) {
  Certificates known;
  for (const auto& file : {credentials.chain, credentials.client_ca})
    if (auto found = file ? parse_certificates(*file) : Certificates())
      std::ranges::move(*found, std::back_inserter(known));
  std::vector<ChainFault> faults;
  for (const IdentityFiles& identity : credentials.identities) {
    const auto sent =
        credentials.chain ? with_intermediates(identity.certificate, *credentials.chain) : identity.certificate;
    if (auto fault = sent ? find_fault(*sent, known) : ChainFault{true, sent.error()})
      faults.push_back(std::move(*fault));
  }
  return faults;
}

}  // namespace braid::tls
