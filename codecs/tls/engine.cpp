// Braid, Apache-2.0.
#include "codecs/tls/engine.hpp"

#include <openssl/rand.h>
#include <cassert>

#include "codecs/tls/openssl.hpp"
#include "codecs/tls/records.hpp"

namespace braid::tls {
namespace {
/// In one call. A KeyUpdate has 27 bytes and costs as much as 20 KiB of data: a read full of them would hold the loop.
constexpr int kMaxRecordsWithoutData = 32;
}  // namespace

/// What OpenSSL has for a socket. Its own BIOs in memory keep the largest buffer that they ever needed.
struct Engine::Wire {
  static Engine& engine_of(BIO* bio) { return *static_cast<Engine*>(BIO_get_data(bio)); }

  static int read(BIO* bio, char* to, std::size_t room, std::size_t* count) {
    std::string_view& record = engine_of(bio).record_;
    *count = record.copy(to, room);
    record.remove_prefix(*count);
    BIO_clear_retry_flags(bio);
    if (*count == 0) BIO_set_retry_read(bio);
    return *count == 0 ? 0 : 1;
  }

  static int write(BIO* bio, const char* from, std::size_t size, std::size_t* count) {
    BIO_clear_retry_flags(bio);
    try {
      engine_of(bio).output_.push_back(Bytes::copy(std::string_view(from, size)));
    } catch (const std::bad_alloc&) {
      return 0;  // nothing may throw through C
    }
    *count = size;
    return 1;
  }

  static BIO* make(Engine& engine) {
    static const BIO_METHOD* const method = [] {
      BIO_METHOD* const made = BIO_meth_new(BIO_get_new_index() | BIO_TYPE_SOURCE_SINK, "braid");
      if (!made) throw std::bad_alloc();
      BIO_meth_set_read_ex(made, read);
      BIO_meth_set_write_ex(made, write);
      BIO_meth_set_ctrl(made, [](BIO*, int command, long, void*) { return command == BIO_CTRL_FLUSH ? 1L : 0L; });
      return made;
    }();
    auto bio = own(BIO_new(method));
    BIO_set_data(bio.get(), &engine);
    BIO_set_init(bio.get(), 1);
    return bio.release();
  }
};

Engine::~Engine() {
  SSL_free(ssl_);
}

bool Engine::next_record(std::string_view& input) {
  record_ = input.substr(0, first_record_bytes(input));
  input.remove_prefix(record_.size());
  return !record_.empty();
}

/// Another broker, unlike another node, may know no more than TLS 1.2. An address is never sent as a name (RFC 6066).
static bool expect_host(SSL* ssl, std::string& host) {
  return SSL_set_min_proto_version(ssl, TLS1_2_VERSION) == 1 &&
         (X509_VERIFY_PARAM_set1_ip_asc(SSL_get0_param(ssl), host.c_str()) == 1 ||
          (SSL_set1_host(ssl, host.c_str()) == 1 &&
           SSL_ctrl(ssl, SSL_CTRL_SET_TLSEXT_HOSTNAME, TLSEXT_NAMETYPE_host_name, host.data()) == 1));
}

void Engine::shake_hands(std::string_view& input) try {
  assert(state_ == State::handshake);
  ERR_clear_error();
  if (!ssl_) {
    ssl_ = context_->new_connection(dials_);
    BIO* const wire = Wire::make(*this);
    SSL_set_bio(ssl_, wire, wire);
    if (context_->shared_keys()) SSL_set_psk_server_callback(ssl_, find_shared_key);
    if (dials_ && !user_.empty()) SSL_set_psk_client_callback(ssl_, offer_shared_key);
    if (dials_ && !server_name_.empty() && !expect_host(ssl_, server_name_)) return fail("the host name is invalid");
    if (dials_) note_stop(SSL_do_handshake(ssl_));
  }
  while (state_ == State::handshake && next_record(input)) {
    if (const int returned = SSL_do_handshake(ssl_); returned == 1)
      leave_handshake();
    else
      note_stop(returned);
  }
  record_ = {};
} catch (const std::bad_alloc&) {
  fail("no memory");
}

unsigned Engine::find_shared_key(SSL* ssl, const char* user, unsigned char* key, unsigned room) try {
  Engine& engine = Wire::engine_of(SSL_get_rbio(ssl));
  engine.user_ = user ? user : "";
  const SharedKeys& keys = *engine.context_->shared_keys();
  if (const auto known = keys.find(engine.user_); known != keys.end())
    return static_cast<unsigned>(known->second.copy(reinterpret_cast<char*>(key), room));
  // An unknown name fails as a wrong key does (RFC 4279, section 2).
  constexpr unsigned unguessable = 32;
  return room >= unguessable && RAND_bytes(key, unguessable) == 1 ? unguessable : 0;
} catch (const std::bad_alloc&) {
  return 0;
}

unsigned Engine::offer_shared_key(SSL* ssl, const char*, char* user, unsigned user_room, unsigned char* key,
                                  unsigned room) {
  const Engine& engine = Wire::engine_of(SSL_get_rbio(ssl));
  const SharedKeys* keys = engine.context_->shared_keys();
  if (!keys || !keys->contains(engine.user_)) return 0;
  user[engine.user_.copy(user, user_room - 1)] = '\0';
  return static_cast<unsigned>(keys->at(engine.user_).copy(reinterpret_cast<char*>(key), room));
}

void Engine::leave_handshake() {
  // A key that was only offered proves nothing. No session is resumed, so TLS 1.3 can have reused nothing but one.
  const bool by_key =
      SSL_session_reused(ssl_) == 1 || SSL_CIPHER_get_auth_nid(SSL_get_current_cipher(ssl_)) == NID_auth_psk;
  if (!by_key) user_ = user_of(SSL_get0_peer_certificate(ssl_), context_->user_field());
  const char* const dialled = SSL_get_servername(ssl_, TLSEXT_NAMETYPE_host_name);
  if (dialled && context_->has_name(dialled)) server_name_ = dialled;
  // A connection may last for months, and must not keep what was replaced meanwhile.
  SSL_set_cert_cb(ssl_, nullptr, nullptr);
  SSL_set0_verify_cert_store(ssl_, nullptr);
  SSL_certs_clear(ssl_);
  context_.reset();
  state_ = State::open;
}

bool Engine::can_decrypt(std::string_view input) const {
  return state_ == State::open && (first_record_bytes(input) != 0 || SSL_pending(ssl_) > 0);
}

std::size_t Engine::decrypt(std::string_view& input, std::span<std::uint8_t> room) {
  std::size_t used = 0;
  int without_data = 0;
  while (state_ == State::open && used < room.size() && (SSL_pending(ssl_) > 0 || next_record(input))) {
    std::size_t count = 0;
    if (record_.starts_with(kHandshakeRecord))
      fail("the client wants to renegotiate");
    else if (SSL_read_ex(ssl_, room.data() + used, room.size() - used, &count) == 1)
      used += count;
    else if (++without_data > kMaxRecordsWithoutData)
      fail("too many records without data");
    else
      note_stop(0);
    record_ = {};
  }
  return used;
}

void Engine::encrypt(std::string_view plain) {
  assert(state_ != State::handshake);
  if (state_ == State::failed || plain.empty()) return;
  std::size_t count = 0;
  if (SSL_write_ex(ssl_, plain.data(), plain.size(), &count) != 1) fail(take_error());
}

void Engine::say_goodbye() {
  assert(state_ != State::handshake);
  if (state_ != State::failed && SSL_shutdown(ssl_) < 0) fail(take_error());
}

void Engine::note_stop(int returned) {
  switch (SSL_get_error(ssl_, returned)) {
    case SSL_ERROR_WANT_READ:
      return;
    case SSL_ERROR_ZERO_RETURN:
      if (state_ == State::handshake) return fail("the client gave up");
      state_ = State::peer_closed;
      return;
    default:
      const long verdict = SSL_get_verify_result(ssl_);
      fail(verdict == X509_V_OK || verdict == X509_V_ERR_UNSPECIFIED
               ? take_error()
               : std::string(dials_ ? "its" : "the client's") +
                     " certificate is refused: " + X509_verify_cert_error_string(verdict));
  }
}

void Engine::fail(std::string why) {
  ERR_clear_error();
  state_ = State::failed;
  failure_ = std::move(why);
}

void release_thread_state() {
  OPENSSL_thread_stop();
}

}  // namespace braid::tls
