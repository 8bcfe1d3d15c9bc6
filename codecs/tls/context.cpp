// Braid, Apache-2.0.
#include "codecs/tls/context.hpp"

#include <openssl/x509v3.h>

#include <algorithm>

#include "codecs/tls/chain.hpp"
#include "codecs/tls/pem.hpp"

namespace braid::tls {
namespace {

// Only what has forward secrecy and authenticates what it encrypts. Named here, so that no openssl.cnf adds to it.
constexpr const char* kCiphers12 = "ECDHE+AESGCM:ECDHE+CHACHA20";
constexpr const char* kCiphers13 = "TLS_AES_128_GCM_SHA256:TLS_AES_256_GCM_SHA384:TLS_CHACHA20_POLY1305_SHA256";
/// With pre-shared keys. They come first, since a client offers them only if it has one. The last two have no forward
/// secrecy, and are all that the smallest devices can do.
constexpr const char* kSharedKeyCiphers12 = "ECDHE-PSK-CHACHA20-POLY1305:PSK-AES128-GCM-SHA256:PSK-AES128-CCM:";
/// No finite fields: with the largest a client would choose to cost a hundred handshakes.
constexpr const char* kGroups = "X25519:P-256:P-384:P-521";
/// 112 bits: RSA from 2048 bits, no SHA-1.
constexpr int kSecurityLevel = 2;

/// In TLS 1.3 OpenSSL takes the curve that the client begins with, and P-384 costs ten times the rest of a handshake. A
/// client that knows a quick one as well is asked for that, for one more round trip.
int prefer_quick_groups(SSL* ssl, int*, void*) {
  constexpr int p256 = 23, x25519 = 29;  // RFC 8446, 4.2.7
  const unsigned char* list = nullptr;
  std::size_t size = 0;
  if (SSL_client_hello_get0_ext(ssl, TLSEXT_TYPE_key_share, &list, &size) != 1 ||
      SSL_client_hello_get0_ext(ssl, TLSEXT_TYPE_supported_groups, &list, &size) != 1)
    return SSL_CLIENT_HELLO_SUCCESS;
  for (std::size_t at = 2; at + 1 < size; at += 2)
    if (const int group = list[at] << 8 | list[at + 1]; group == p256 || group == x25519)
      return SSL_set1_groups_list(ssl, "X25519:P-256") == 1 ? SSL_CLIENT_HELLO_SUCCESS : SSL_CLIENT_HELLO_ERROR;
  return SSL_CLIENT_HELLO_SUCCESS;
}

bool set_policy(SSL_CTX* common) {
  SSL_CTX_set_client_hello_cb(common, prefer_quick_groups, nullptr);
  // The same for TLS 1.2. A device that puts ChaCha first has no AES in hardware, and gets it.
  SSL_CTX_set_options(common, SSL_OP_CIPHER_SERVER_PREFERENCE | SSL_OP_PRIORITIZE_CHACHA);
  SSL_CTX_set_security_level(common, kSecurityLevel);
  // No session is resumed: each connection is held against the authorities and lists of its own moment, and there is no
  // key of tickets that would open recorded traffic.
  SSL_CTX_set_options(common, SSL_OP_NO_TICKET | SSL_OP_NO_RENEGOTIATION | SSL_OP_NO_COMPRESSION);
  SSL_CTX_set_session_cache_mode(common, SSL_SESS_CACHE_OFF);
  SSL_CTX_set_num_tickets(common, 0);
  // The buffers of an idle connection would be twice all the rest of it.
  SSL_CTX_set_mode(common, SSL_MODE_RELEASE_BUFFERS | SSL_MODE_NO_AUTO_CHAIN);
  return SSL_CTX_set_min_proto_version(common, TLS1_2_VERSION) == 1 &&
         SSL_CTX_set_cipher_list(common, kCiphers12) == 1 && SSL_CTX_set_ciphersuites(common, kCiphers13) == 1 &&
         SSL_CTX_set1_groups_list(common, kGroups) == 1;
}

struct Identity {
  std::vector<Owned<X509>> chain;  ///< the broker's own first
  Owned<EVP_PKEY> key;

  bool show_on(SSL* ssl) const {
    return SSL_use_cert_and_key(ssl, chain.front().get(), key.get(), nullptr, 1) == 1 &&
           std::all_of(chain.begin() + 1, chain.end(),
                       [ssl](const auto& above) { return SSL_add1_chain_cert(ssl, above.get()) == 1; });
  }
};

}  // namespace

struct Context::Parts {
  /// Lives as long as the last connection that was made with it. So keys and lists, which are replaced and may be long,
  /// are not in it: a connection has them for its handshake only.
  Owned<SSL_CTX> common = own(SSL_CTX_new(TLS_method()));
  std::vector<Identity> identities;
  std::string ciphers = kCiphers12;
  std::vector<Owned<X509>> authorities;
  Owned<X509_STORE> trusted = own(X509_STORE_new());
  std::vector<Validity> validities;
  std::optional<SharedKeys> shared_keys;
  UserField user_field = UserField::none;

  const Identity* identity_named(std::string_view name) const {
    // To OpenSSL a dot in front means any name below.
    if (name.empty() || name.front() == '.') return nullptr;
    for (const Identity& identity : identities)
      if (X509_check_host(identity.chain.front().get(), name.data(), name.size(), 0, nullptr) == 1) return &identity;
    return nullptr;
  }

  static int choose_identity(SSL* ssl, void* self) {
    const auto& parts = *static_cast<const Parts*>(self);
    if (parts.identities.empty()) return 1;
    const char* const dialled = SSL_get_servername(ssl, TLSEXT_NAMETYPE_host_name);
    const Identity* const named = dialled ? parts.identity_named(dialled) : nullptr;
    return (named ? *named : parts.identities.front()).show_on(ssl) ? 1 : 0;
  }

  Outcome<std::string> set_ciphers(const std::string& wanted) {
    ciphers = wanted + ":!aNULL:!eNULL";
    if (SSL_CTX_set_cipher_list(common.get(), ciphers.c_str()) != 1)
      return Unexpected{"tls.ciphers names no cipher suite that can be used (" + take_error() + ")"};
    SSL_CTX_set_dh_auto(common.get(), 1);
    return ok;
  }

  Outcome<std::string> add_identity(const IdentityFiles& files) {
    auto chain = parse_certificates(files.certificate);
    if (!chain) return Unexpected{chain.error()};
    auto key = parse_key(files.key);
    if (!key) return Unexpected{key.error()};
    Identity identity{std::move(*chain), std::move(*key)};
    if (X509_check_private_key(identity.chain.front().get(), identity.key.get()) != 1)
      return Unexpected{files.key.name + " is not the key of the first certificate in " + files.certificate.name};
    // What is too weak is found out now, not by the first client.
    if (!identity.show_on(own(SSL_new(common.get())).get()))
      return Unexpected{files.certificate.name + " cannot be used (" + take_error() + ")"};
    for (const auto& each : identity.chain) validities.push_back(validity_of(*each, files.certificate));
    identities.push_back(std::move(identity));
    return ok;
  }

  Outcome<std::string> add_authorities(const PemFile& file, bool required) {
    auto parsed = parse_certificates(file);
    if (!parsed) return Unexpected{parsed.error()};
    authorities = std::move(*parsed);
    bool has_root = false;
    for (const auto& each : authorities) {
      if (X509_STORE_add_cert(trusted.get(), each.get()) != 1 || SSL_CTX_add_client_CA(common.get(), each.get()) != 1)
        return Unexpected{file.name + " cannot be used (" + take_error() + ")"};
      has_root = has_root || X509_self_signed(each.get(), 0) == 1;
      validities.push_back(validity_of(*each, file));
    }
    if (!has_root) return Unexpected{file.name + " has no root CA, so every client's certificate would be refused"};
    SSL_CTX_set_verify(common.get(), SSL_VERIFY_PEER | (required ? SSL_VERIFY_FAIL_IF_NO_PEER_CERT : 0), nullptr);
    return ok;
  }

  Outcome<std::string> add_shared_keys(const PemFile& file) {
    auto keys = parse_shared_keys(file);
    if (!keys) return Unexpected{keys.error()};
    shared_keys = std::move(*keys);
    // To TLS 1.3 a key is a session, and where certificates are asked for OpenSSL takes none without this.
    constexpr unsigned char sessions[] = "braid";
    if (SSL_CTX_set_session_id_context(common.get(), sessions, sizeof sessions) != 1 ||
        SSL_CTX_set_cipher_list(common.get(), (kSharedKeyCiphers12 + ciphers).c_str()) != 1)
      return Unexpected{file.name + " cannot be used (" + take_error() + ")"};
    return ok;
  }

  Outcome<std::string> add_revocation_lists(const PemFile& file) {
    const auto lists = parse_revocation_lists(file);
    if (!lists) return Unexpected{lists.error()};
    for (const auto& list : *lists) {
      if (X509_STORE_add_crl(trusted.get(), list.get()) != 1)
        return Unexpected{file.name + " cannot be used (" + take_error() + ")"};
      validities.push_back(validity_of(*list, file));
    }
    for (const auto& authority : authorities) {
      const auto is_its = [&](const auto& list) {
        return X509_CRL_verify(list.get(), X509_get0_pubkey(authority.get())) == 1;
      };
      if (std::none_of(lists->begin(), lists->end(), is_its))
        return Unexpected{file.name + " has no list signed by " + subject_of(*authority) +
                          ", so all of its clients would be refused"};
    }
    X509_STORE_set_flags(trusted.get(), X509_V_FLAG_CRL_CHECK | X509_V_FLAG_CRL_CHECK_ALL);
    return ok;
  }
};

Context::Context() : parts_(std::make_unique<Parts>()) {}
Context::~Context() = default;

Result<std::shared_ptr<const Context>, std::string> Context::make(const Credentials& credentials) {
  // Who only dials needs no more than whom to believe.
  if (credentials.identities.empty() && !credentials.shared_keys && !credentials.client_ca)
    return Unexpected{"no certificate is named"};
  std::shared_ptr<const Context> context(new Context);
  Parts& parts = *context->parts_;
  if (!set_policy(parts.common.get())) return Unexpected{"this OpenSSL lacks what Braid needs (" + take_error() + ")"};
  Outcome<std::string> added = ok;
  if (!credentials.ciphers.empty()) added = parts.set_ciphers(credentials.ciphers);
  for (IdentityFiles files : credentials.identities) {
    const auto whole =
        credentials.chain ? with_intermediates(files.certificate, *credentials.chain) : files.certificate;
    if (!whole) return Unexpected{whole.error()};
    files.certificate = *whole;
    if (added) added = parts.add_identity(files);
  }
  if (added && credentials.client_ca)
    added = parts.add_authorities(*credentials.client_ca, credentials.client_certificate_required);
  if (added && credentials.crl) added = parts.add_revocation_lists(*credentials.crl);
  if (added && credentials.shared_keys) added = parts.add_shared_keys(*credentials.shared_keys);
  parts.user_field = credentials.user_field;
  ERR_clear_error();
  if (!added) return Unexpected{added.error()};
  return context;
}

const std::vector<Validity>& Context::validities() const {
  return parts_->validities;
}

ssl_st* Context::new_connection(bool dials) const {
  auto ssl = own(SSL_new(parts_->common.get()));
  SSL_set_cert_cb(ssl.get(), Parts::choose_identity, parts_.get());
  SSL_set1_verify_cert_store(ssl.get(), parts_->trusted.get());
  if (dials) {
    SSL_set_verify(ssl.get(), SSL_VERIFY_PEER, nullptr);
    SSL_set_min_proto_version(ssl.get(), TLS1_3_VERSION);
    const unsigned char none = 0;  // the session that OpenSSL makes of an offered key has no context
    SSL_set_session_id_context(ssl.get(), &none, 0);
  }
  dials ? SSL_set_connect_state(ssl.get()) : SSL_set_accept_state(ssl.get());
  return ssl.release();
}

const SharedKeys* Context::shared_keys() const {
  return parts_->shared_keys ? &*parts_->shared_keys : nullptr;
}

UserField Context::user_field() const {
  return parts_->user_field;
}

bool Context::has_name(std::string_view server_name) const {
  return parts_->identity_named(server_name) != nullptr;
}

}  // namespace braid::tls
