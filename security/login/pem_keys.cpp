// Braid, Apache-2.0.
#include "security/login/pem_keys.hpp"

#include <openssl/core_names.h>
#include <openssl/err.h>
#include <openssl/pem.h>

#include <algorithm>
#include <memory>
#include <string>

#include "security/crypto.hpp"

namespace braid::security {
namespace {

std::string to_base64url(std::string_view bytes) {
  std::string text = to_base64(bytes);
  std::erase(text, '=');
  std::ranges::replace(text, '+', '-');
  std::ranges::replace(text, '/', '_');
  return text;
}

/// Pads the number to `least_bytes`, as a JWK's coordinates have to be.
std::string encode_number(EVP_PKEY* key, const char* name, int least_bytes = 0) {
  BIGNUM* number = nullptr;
  if (EVP_PKEY_get_bn_param(key, name, &number) != 1) return {};
  const std::unique_ptr<BIGNUM, void (*)(BIGNUM*)> owner(number, BN_free);
  std::string bytes(static_cast<std::size_t>(std::max(BN_num_bytes(number), least_bytes)), '\0');
  BN_bn2binpad(number, reinterpret_cast<unsigned char*>(bytes.data()), static_cast<int>(bytes.size()));
  return to_base64url(bytes);
}

Json jwk_of(EVP_PKEY* key) {
  if (EVP_PKEY_is_a(key, "RSA"))
    return Json::Object{{"kty", "RSA"},
                        {"n", encode_number(key, OSSL_PKEY_PARAM_RSA_N)},
                        {"e", encode_number(key, OSSL_PKEY_PARAM_RSA_E)}};
  if (EVP_PKEY_is_a(key, "EC")) {
    const int bits = EVP_PKEY_get_bits(key), bytes = (bits + 7) / 8;
    return Json::Object{{"kty", "EC"},
                        {"crv", "P-" + std::to_string(bits)},
                        {"x", encode_number(key, OSSL_PKEY_PARAM_EC_PUB_X, bytes)},
                        {"y", encode_number(key, OSSL_PKEY_PARAM_EC_PUB_Y, bytes)}};
  }
  const bool is_ed448 = EVP_PKEY_is_a(key, "ED448");
  char point[64];
  std::size_t size = sizeof point;
  if ((!is_ed448 && !EVP_PKEY_is_a(key, "ED25519")) ||
      EVP_PKEY_get_raw_public_key(key, reinterpret_cast<unsigned char*>(point), &size) != 1)
    return {};
  return Json::Object{{"kty", "OKP"}, {"crv", is_ed448 ? "Ed448" : "Ed25519"}, {"x", to_base64url({point, size})}};
}

EVP_PKEY* read_public_key(std::string_view label, const unsigned char* der, long size) {
  if (label == PEM_STRING_PUBLIC) return d2i_PUBKEY(nullptr, &der, size);
  if (label == PEM_STRING_RSA_PUBLIC) return d2i_PublicKey(EVP_PKEY_RSA, nullptr, &der, size);
  if (label != PEM_STRING_X509) return nullptr;
  const std::unique_ptr<X509, void (*)(X509*)> certificate(d2i_X509(nullptr, &der, size), X509_free);
  return certificate ? X509_get_pubkey(certificate.get()) : nullptr;
}

}  // namespace

Json::Array jwks_of_pem(std::string_view text) {
  Json::Array keys;
  const std::unique_ptr<BIO, int (*)(BIO*)> input(BIO_new_mem_buf(text.data(), static_cast<int>(text.size())),
                                                  BIO_free);
  char *label = nullptr, *header = nullptr;
  unsigned char* der = nullptr;
  for (long size = 0; input && PEM_read_bio(input.get(), &label, &header, &der, &size) == 1;) {
    const std::unique_ptr<EVP_PKEY, void (*)(EVP_PKEY*)> key(read_public_key(label, der, size), EVP_PKEY_free);
    OPENSSL_free(label);
    OPENSSL_free(header);
    OPENSSL_free(der);
    if (key) keys.push_back(jwk_of(key.get()));
  }
  ERR_clear_error();
  return keys;
}

}  // namespace braid::security
