// Braid, Apache-2.0.
#include "security/crypto.hpp"

#include <nettle/base64.h>
#include <nettle/hmac.h>
#include <nettle/memops.h>
#include <nettle/pbkdf2.h>
#include <sys/random.h>

#include <algorithm>
#include <cassert>

namespace braid::security {

namespace {

union HashState {
  sha256_ctx sha256;
  sha512_ctx sha512;
  md5_ctx md5;
};

const nettle_hash& method_of(Hash hash) {
  return hash == Hash::sha256 ? nettle_sha256 : hash == Hash::sha512 ? nettle_sha512 : nettle_md5;
}
const std::uint8_t* read_from(std::string_view text) {
  return reinterpret_cast<const std::uint8_t*>(text.empty() ? "" : text.data());
}
std::uint8_t* write_to(std::string& text) {
  return reinterpret_cast<std::uint8_t*>(text.data());
}

}  // namespace

std::size_t digest_bytes(Hash hash) {
  return method_of(hash).digest_size;
}

std::string digest(Hash hash, std::string_view data) {
  const nettle_hash& method = method_of(hash);
  std::string result(method.digest_size, '\0');
  HashState state;
  method.init(&state);
  method.update(&state, data.size(), read_from(data));
  method.digest(&state, result.size(), write_to(result));
  return result;
}

std::string hmac_of(Hash hash, std::string_view key, std::string_view data) {
  const nettle_hash* method = &method_of(hash);
  std::string result(method->digest_size, '\0');
  HashState outer, inner, state;
  hmac_set_key(&outer, &inner, &state, method, key.size(), read_from(key));
  hmac_update(&state, method, data.size(), read_from(data));
  hmac_digest(&outer, &inner, &state, method, result.size(), write_to(result));
  return result;
}

std::string hmac_sha1_of(std::string_view key, std::string_view first, std::string_view second) {
  std::string result(SHA1_DIGEST_SIZE, '\0');
  hmac_sha1_ctx state;
  hmac_sha1_set_key(&state, key.size(), read_from(key));
  for (const std::string_view part : {first, second}) hmac_sha1_update(&state, part.size(), read_from(part));
  hmac_sha1_digest(&state, result.size(), write_to(result));
  return result;
}

std::string stretch(Hash hash, std::string_view password, std::string_view salt, std::uint32_t iterations) {
  assert(hash != Hash::md5 && iterations > 0);
  std::string result(digest_bytes(hash), '\0');
  (hash == Hash::sha256 ? pbkdf2_hmac_sha256 : pbkdf2_hmac_sha512)(
      password.size(), read_from(password), iterations, salt.size(), read_from(salt), result.size(), write_to(result));
  return result;
}

bool same_secret(std::string_view a, std::string_view b) {
  return a.size() == b.size() && memeql_sec(a.data(), b.data(), a.size()) != 0;
}

std::string random_bytes(std::size_t count) {
  std::string bytes(count, '\0');
  if (::getentropy(bytes.data(), count) != 0) std::abort();  // rather no broker than secrets that can be guessed
  return bytes;
}

std::string random_word() {
  while (true)
    if (std::string word = to_base64(random_bytes(18)); word.find_first_of("+/") == std::string::npos) return word;
}

std::string to_base64(std::string_view bytes) {
  std::string text(BASE64_ENCODE_RAW_LENGTH(bytes.size()), '\0');
  base64_encode_raw(text.data(), bytes.size(), read_from(bytes));
  return text;
}

std::optional<std::string> from_base64(std::string_view text) {
  std::string usual(text);
  std::replace(usual.begin(), usual.end(), '-', '+');
  std::replace(usual.begin(), usual.end(), '_', '/');
  usual.append((4 - usual.size() % 4) % 4, '=');
  std::string bytes(BASE64_DECODE_LENGTH(usual.size()), '\0');
  std::size_t length = bytes.size();
  base64_decode_ctx state;
  base64_decode_init(&state);
  if (!base64_decode_update(&state, &length, write_to(bytes), usual.size(), usual.data()) ||
      !base64_decode_final(&state))
    return std::nullopt;
  bytes.resize(length);
  return bytes;
}

}  // namespace braid::security
