// Braid, Apache-2.0.
#include "security/password.hpp"

#include "config/units.hpp"
#include "security/text.hpp"

namespace braid::security {

namespace {

constexpr Hash kScramHashes[] = {Hash::sha256, Hash::sha512};
constexpr std::int64_t kMostForeignIterations = 1'000'000;
constexpr std::size_t kRabbitSaltBytes = 4;

struct ForeignHash {
  Hash hash = Hash::sha512;
  std::uint32_t iterations = 0;  ///< 0: a plain digest
  bool salt_first = false;
  std::string salt, value;

  bool matches(std::string_view text) const {
    if (iterations != 0) return same_secret(value, stretch(hash, text, salt, iterations));
    return same_secret(value, digest(hash, salt_first ? salt + std::string(text) : std::string(text) + salt));
  }
};

std::optional<ForeignHash> parse_foreign(std::string_view text) {
  if (!take_until(text, '$').empty()) return std::nullopt;
  const std::string_view kind = take_until(text, '$');
  ForeignHash found;
  if (kind == "6" || kind == "7") {
    if (kind == "7") {
      const std::int64_t iterations = parse_integer(take_until(text, '$')).value_or(0);
      if (iterations < 1 || iterations > kMostForeignIterations) return std::nullopt;
      found.iterations = static_cast<std::uint32_t>(iterations);
    }
    found.salt = from_base64(take_until(text, '$')).value_or("");
    found.value = from_base64(text).value_or("");
  } else {
    if (kind == "rabbit_password_hashing_sha256")
      found.hash = Hash::sha256;
    else if (kind == "rabbit_password_hashing_md5")
      found.hash = Hash::md5;
    else if (kind != "rabbit_password_hashing_sha512")
      return std::nullopt;
    const std::string both = from_base64(text).value_or("");
    found.salt_first = true;
    found.salt = both.substr(0, kRabbitSaltBytes);
    found.value = both.substr(found.salt.size());
  }
  if (found.salt.empty() || found.value.size() != digest_bytes(found.hash)) return std::nullopt;
  return found;
}

ScramKeys derive_keys(Hash hash, std::string_view text, const std::string& salt, std::uint32_t iterations) {
  return ScramKeys::of_salted(hash, stretch(hash, text, salt, iterations), salt, iterations);
}

}  // namespace

ScramKeys ScramKeys::of_salted(Hash hash, std::string_view salted, std::string salt, std::uint32_t iterations) {
  return {iterations, std::move(salt), digest(hash, hmac_of(hash, salted, "Client Key")),
          hmac_of(hash, salted, "Server Key")};
}

std::string ScramKeys::text() const {
  return std::to_string(iterations) + ':' + to_base64(salt) + '$' + to_base64(stored_key) + ':' + to_base64(server_key);
}

std::optional<ScramKeys> ScramKeys::parse(Hash hash, std::string_view text) {
  const std::int64_t iterations = parse_integer(take_until(text, ':')).value_or(0);
  const auto part = [&text](char end) { return from_base64(take_until(text, end)).value_or(""); };
  ScramKeys keys{static_cast<std::uint32_t>(iterations), part('$'), part(':'), part('\0')};
  if (iterations < kLeastIterations || iterations > kMostIterations || keys.salt.empty() ||
      keys.stored_key.size() != digest_bytes(hash) || keys.server_key.size() != digest_bytes(hash))
    return std::nullopt;
  return keys;
}

Password Password::of(std::string_view text, std::uint32_t iterations) {
  return {{derive_keys(Hash::sha256, text, random_bytes(kSaltBytes), iterations),
           derive_keys(Hash::sha512, text, random_bytes(kSaltBytes), iterations)}};
}

std::optional<Password> Password::of_foreign(std::string_view hash) {
  if (!parse_foreign(hash)) return std::nullopt;
  return Password{.foreign_hash = std::string(hash)};
}

bool Password::matches(std::string_view text) const {
  if (const auto foreign = parse_foreign(foreign_hash)) return foreign->matches(text);
  for (const Hash hash : kScramHashes) {
    const auto& known = keys_for(hash);
    if (!known) continue;
    if (same_secret(derive_keys(hash, text, known->salt, known->iterations).stored_key, known->stored_key)) return true;
    if (!keys_apart) break;
  }
  return false;
}

void Password::set_keys(Hash hash, ScramKeys made) {
  if (!keys_apart) *this = {.keys_apart = true};
  keys.at(static_cast<std::size_t>(hash)) = std::move(made);
}

std::string Password::stamp() const {
  std::string all = foreign_hash;
  for (const auto& each : keys)
    if (each) all += each->stored_key;
  return digest(Hash::sha256, all);
}

}  // namespace braid::security
