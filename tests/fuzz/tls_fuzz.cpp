// Braid, Apache-2.0.
//
// Any bytes to the TLS handshake, or to the records behind a real one. Bytes alone never get past a signature, so there
// is a client here, and the input says what it sends, how that is cut, and which byte is changed on the way. Whatever
// comes out of the engine is then the beginning of what was sent, and all of it if nothing was changed.
//
// The input: a byte of choices, the size of the pieces, two bytes for the place of the damage, and the payload.
#include <openssl/pem.h>

#include <cstdlib>

#include "codecs/tls/engine.hpp"
#include "codecs/tls/openssl.hpp"
#include "codecs/tls/records.hpp"

using namespace braid;
using namespace braid::tls;

namespace {

enum Choice : std::uint8_t {
  with_client = 1,
  version_12 = 2,
  damaged = 4,
  raw_records = 8,
  key_updates = 16,
  with_certificate = 32
};

void require(bool condition) {
  if (!condition) std::abort();
}

std::string drain(BIO* bio) {
  std::string text(BIO_ctrl_pending(bio), '\0');
  BIO_read(bio, text.data(), static_cast<int>(text.size()));
  return text;
}

/// One certificate that signs itself is the server's, the client's and their authority.
struct Parties {
  Owned<EVP_PKEY> key = own(EVP_PKEY_Q_keygen(nullptr, nullptr, "EC", "P-256"));
  Owned<X509> certificate = own(X509_new());
  Owned<SSL_CTX> client = own(SSL_CTX_new(TLS_client_method()));
  std::shared_ptr<const Context> server;

  Parties() {
    X509* const made = certificate.get();
    X509_NAME_add_entry_by_txt(X509_get_subject_name(made), "CN", MBSTRING_ASC,
                               reinterpret_cast<const unsigned char*>("localhost"), -1, -1, 0);
    X509_set_issuer_name(made, X509_get_subject_name(made));
    X509_gmtime_adj(X509_getm_notBefore(made), -3600);
    X509_gmtime_adj(X509_getm_notAfter(made), 365 * 24 * 3600);
    X509_set_pubkey(made, key.get());
    X509_sign(made, key.get(), EVP_sha256());
    const auto pem = own(BIO_new(BIO_s_mem()));
    PEM_write_bio_X509(pem.get(), made);
    PEM_write_bio_PrivateKey(pem.get(), key.get(), nullptr, nullptr, 0, nullptr, nullptr);
    const PemFile both{"both", drain(pem.get())};
    server = Context::make({{{both, both}}, both, std::nullopt, false}).value();
  }
};

struct Server {
  Engine engine;
  std::size_t piece_bytes, damage_at;
  std::size_t received_bytes = 0;
  std::string waiting = {}, plain = {};

  bool reads() const { return engine.state() == Engine::State::handshake || engine.state() == Engine::State::open; }

  void receive(std::string bytes) {
    for (char& byte : bytes)
      if (received_bytes++ == damage_at) byte ^= 0x10;
    std::vector<std::uint8_t> room(piece_bytes);
    for (std::size_t at = 0; at < bytes.size() && reads(); at += piece_bytes) {
      waiting += bytes.substr(at, piece_bytes);
      std::string_view rest = waiting;
      if (engine.state() == Engine::State::handshake) engine.shake_hands(rest);
      while (engine.can_decrypt(rest))
        plain.append(reinterpret_cast<const char*>(room.data()), engine.decrypt(rest, room));
      waiting = std::string(rest);
      require(!reads() || waiting.size() < kRecordHeaderBytes + kMaxSealedBytes);
      require((engine.state() == Engine::State::failed) != engine.failure().empty());
      require(ERR_peek_error() == 0);
    }
  }
};

void converse(const Parties& parties, Server& server, std::uint8_t choices, const std::string& payload) {
  const auto owner = own(SSL_new(parties.client.get()));
  SSL* const client = owner.get();
  SSL_set_bio(client, BIO_new(BIO_s_mem()), BIO_new(BIO_s_mem()));
  SSL_set_tlsext_host_name(client, "localhost");
  if (choices & version_12) SSL_set_max_proto_version(client, TLS1_2_VERSION);
  if (choices & with_certificate)
    SSL_use_cert_and_key(client, parties.certificate.get(), parties.key.get(), nullptr, 1);
  const auto exchange = [&] {
    ERR_clear_error();
    server.receive(drain(SSL_get_wbio(client)));
    for (const Bytes& bytes : server.engine.take_output())
      BIO_write(SSL_get_rbio(client), bytes.data(), static_cast<int>(bytes.size()));
  };
  for (int flight = 0; flight < 3; ++flight) {
    SSL_connect(client);
    exchange();
  }
  if (server.engine.state() != Engine::State::open) return require((choices & damaged) != 0);
  require(server.engine.server_name() == "localhost");
  if (choices & raw_records) {
    server.receive(payload);
    return require(server.plain.empty());
  }

  // More than the engine takes in one piece, when there is no payload.
  const int updates = !(choices & key_updates) || (choices & version_12) ? 0 : payload.empty() ? 100 : 2;
  for (int i = 0; i < updates; ++i) {
    SSL_key_update(client, SSL_KEY_UPDATE_REQUESTED);
    SSL_do_handshake(client);
  }
  if (updates == 100) server.piece_bytes = kMaxPlainBytes;
  SSL_write(client, payload.data(), static_cast<int>(payload.size()));
  SSL_shutdown(client);
  exchange();
  require(payload.starts_with(server.plain));
  if (server.engine.state() == Engine::State::peer_closed) require(server.plain == payload);
  if (choices & damaged) return;
  require(server.engine.state() == (updates == 100 ? Engine::State::failed : Engine::State::peer_closed));
}

}  // namespace

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  static const Parties parties;
  if (size < 4) return 0;
  const std::string payload(data + 4, data + size);
  const std::size_t damage_at = data[0] & damaged ? (data[2] & 7u) << 8 | data[3] : SIZE_MAX;
  Server server{Engine(parties.server), std::size_t{1} + data[1] * data[1], damage_at};
  if (data[0] & with_client) {
    converse(parties, server, data[0], payload);
  } else {
    server.receive(payload);
    require(server.engine.state() == Engine::State::handshake || server.engine.state() == Engine::State::failed);
  }
  return 0;
}
