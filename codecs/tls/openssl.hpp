// Braid, Apache-2.0.
//
// Owners for OpenSSL's objects, and its errors as text. For the sources of this folder only.
#pragma once

#include <openssl/err.h>
#include <openssl/ssl.h>

#include <memory>
#include <new>
#include <string>

namespace braid::tls {

struct Free {
  void operator()(BIO* bio) const { BIO_free(bio); }
  void operator()(EVP_PKEY* key) const { EVP_PKEY_free(key); }
  void operator()(SSL* ssl) const { SSL_free(ssl); }
  void operator()(SSL_CTX* context) const { SSL_CTX_free(context); }
  void operator()(X509* certificate) const { X509_free(certificate); }
  void operator()(X509_CRL* list) const { X509_CRL_free(list); }
  void operator()(X509_STORE* store) const { X509_STORE_free(store); }
  void operator()(X509_STORE_CTX* check) const { X509_STORE_CTX_free(check); }
  /// Not what is in it.
  void operator()(STACK_OF(X509) * list) const { sk_X509_free(list); }
};
template <class T>
using Owned = std::unique_ptr<T, Free>;

/// For what OpenSSL fails to make only without memory.
template <class T>
Owned<T> own(T* made) {
  if (!made) throw std::bad_alloc();
  return Owned<T>(made);
}

/// Empties the thread's errors: one that stayed would be taken for the next connection's.
inline std::string take_error() {
  const char* const reason = ERR_reason_error_string(ERR_peek_error());
  ERR_clear_error();
  return reason ? reason : "OpenSSL gives no reason";
}

}  // namespace braid::tls
