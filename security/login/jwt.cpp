// Braid, Apache-2.0.
#include "security/login/jwt.hpp"

#include <cjose/cjose.h>
#include <openssl/crypto.h>
#include <openssl/evp.h>
#include <openssl/hmac.h>

#include "config/secrets.hpp"
#include "model/tenant.hpp"
#include "security/login/pem_keys.hpp"
#include "security/text.hpp"

namespace braid::security {

namespace {

constexpr std::size_t kLeastRsaBits = 2048;
/// By how much the issuer's clock may be ahead.
constexpr double kSkewMs = 30'000;

/// cjose believes what it is given, and aborts over a '=' in the wrong place: it gets nothing that is not well formed.
bool is_base64url(std::string_view text) {
  const auto is_digit = [](unsigned char c) { return std::isalnum(c) || c == '-' || c == '_'; };
  return !text.empty() && text.size() % 4 != 1 && std::all_of(text.begin(), text.end(), is_digit);
}

/// Of a JWK only what makes the public key; no key unless both of its numbers are well formed.
std::string public_part(const Json& jwk) {
  Json::Object part{{"kty", jwk.text("kty")}, {"crv", jwk.text("crv")}};
  for (const char* name : {"n", "e", "x", "y"}) {
    std::string number = jwk.text(name);
    number.erase(number.find_last_not_of('=') + 1);
    if (is_base64url(number)) part.emplace_back(name, std::move(number));
  }
  return part.size() == 4 ? to_json(part) : "{}";
}

/// The next part of a token, off its front.
Json take_part(std::string_view& token) {
  return parse_json(from_base64(take_until(token, '.')).value_or("")).value_or({});
}

const Json* find_claim(const Json& claims, std::string_view path) {
  if (const Json* whole = claims.find(path)) return whole;  // names such as https://example.org/roles
  const Json* at = &claims;
  while (at && !path.empty()) at = at->find(take_until(path, '.'));
  return at;
}

std::string text_claim(const Json& claims, std::string_view path) {
  const Json* value = find_claim(claims, path);
  return value && value->get<std::string>() ? *value->get<std::string>() : std::string();
}

std::optional<double> time_claim_ms(const Json& claims, std::string_view name) {
  const Json* value = claims.find(name);
  if (value && value->get<std::int64_t>()) return static_cast<double>(*value->get<std::int64_t>()) * 1000;
  if (value && value->get<double>()) return *value->get<double>() * 1000;
  return std::nullopt;
}

/// An issuer may name a claim that the client has to fetch elsewhere (OpenID Connect Core 5.6.2). Entra ID does so, or
/// sets `hasgroups`, for a user with too many groups, also if it is configured to send them as roles.
bool lacks_roles(const Json& claims, const std::string& roles_claim) {
  const Json* const elsewhere = claims.find("_claim_names");
  const auto is_elsewhere = [&](std::string_view name) { return elsewhere && elsewhere->find(name); };
  if (is_elsewhere(roles_claim) || is_elsewhere(roles_claim.substr(0, roles_claim.find('.')))) return true;
  const Json* const has_groups = claims.find("hasgroups");
  return !find_claim(claims, roles_claim) && (is_elsewhere("groups") || (has_groups && *has_groups != Json(false)));
}

Result<Principal, std::string> read_claims(const Json& claims, const JwtSettings& settings, double now_ms) {
  const double expires_ms = time_claim_ms(claims, "exp").value_or(0);
  if (expires_ms <= now_ms) return Unexpected{"the token has expired, or has no exp"};
  if (time_claim_ms(claims, "nbf").value_or(0) > now_ms + kSkewMs) return Unexpected{"the token is not valid yet"};
  if (!settings.issuer.empty() && claims.text("iss") != settings.issuer)
    return Unexpected{"the token has another issuer"};
  const auto audiences = claims.items("aud");
  const bool for_us = settings.audience.empty()
                          ? !claims.find("aud")
                          : claims.text("aud") == settings.audience ||
                                std::count(audiences.begin(), audiences.end(), Json(settings.audience)) != 0;
  if (!for_us) return Unexpected{"the token's aud is not security.jwt.audience"};
  // ACLs may deny something to a role, so a user is not admitted without all of them.
  if (!settings.roles_claim.empty() && lacks_roles(claims, settings.roles_claim))
    return Unexpected{"the token omits the user's groups, as an issuer does when there are too many"};

  Principal principal{.name = text_claim(claims, settings.user_claim),
                      .expires_ms = static_cast<std::int64_t>(std::min(expires_ms, 1e15))};
  if (!principal.name.empty()) principal.name.insert(0, settings.user_prefix);
  if (!settings.roles_claim.empty()) principal.roles = read_roles(find_claim(claims, settings.roles_claim));
  if (settings.tenant_claim.empty()) return principal;
  principal.tenant = text_claim(claims, settings.tenant_claim);
  if (!is_valid_tenant(principal.tenant)) return Unexpected{"the token names no tenant"};
  return principal;
}

const unsigned char* bytes_of(std::string_view text) {
  return reinterpret_cast<const unsigned char*>(text.data());
}

bool has_hmac(std::string_view secret, std::string_view algorithm, std::string_view text, std::string_view signature) {
  const EVP_MD* const hash = algorithm == "HS256" ? EVP_sha256() : algorithm == "HS384" ? EVP_sha384() : EVP_sha512();
  unsigned char expected[EVP_MAX_MD_SIZE];
  unsigned size = 0;
  return HMAC(hash, secret.data(), static_cast<int>(secret.size()), bytes_of(text), text.size(), expected, &size) &&
         size == signature.size() && CRYPTO_memcmp(expected, signature.data(), size) == 0;
}

bool has_edwards_signature(EVP_PKEY* key, std::string_view text, std::string_view signature) {
  const std::unique_ptr<EVP_MD_CTX, void (*)(EVP_MD_CTX*)> context(EVP_MD_CTX_new(), EVP_MD_CTX_free);
  return context && EVP_DigestVerifyInit(context.get(), nullptr, nullptr, nullptr, key) == 1 &&
         EVP_DigestVerify(context.get(), bytes_of(signature), signature.size(), bytes_of(text), text.size()) == 1;
}

/// RFC 8037. It is null for a key of another curve.
std::shared_ptr<EVP_PKEY> read_edwards_key(const Json& jwk) {
  const std::string curve = jwk.text("crv"), point = from_base64(jwk.text("x")).value_or("");
  if (curve != "Ed25519" && curve != "Ed448") return nullptr;
  return {EVP_PKEY_new_raw_public_key(curve == "Ed448" ? EVP_PKEY_ED448 : EVP_PKEY_ED25519, nullptr, bytes_of(point),
                                      point.size()),
          EVP_PKEY_free};
}

}  // namespace

/// It has one of `jwk`, `edwards` and `secret`.
struct KeySet::Key {
  std::string id = {}, algorithm = {};
  bool has_any_id = false;  ///< PEM keys and secrets have no id, so they are tried for each.
  bool is_rsa = false;
  std::shared_ptr<cjose_jwk_t> jwk = {};
  std::shared_ptr<EVP_PKEY> edwards = {};
  std::string secret = {};

  bool signs_with(std::string_view name) const {
    if (!algorithm.empty() && algorithm != name) return false;
    if (edwards) return name == "EdDSA" || name == "Ed25519" || name == "Ed448";
    if (!jwk) return name == "HS256" || name == "HS384" || name == "HS512";
    return is_rsa ? name.starts_with("RS") || name.starts_with("PS") : name.starts_with("ES");
  }

  bool has_signed(std::string_view token) const {
    std::string_view signature = token;
    const std::string_view header = take_until(signature, '.'), claims = take_until(signature, '.');
    if (!jwk) {
      const std::string_view text = token.substr(0, token.rfind('.'));
      const std::string raw = is_base64url(signature) ? from_base64(signature).value_or("") : "";
      return edwards ? has_edwards_signature(edwards.get(), text, raw)
                     : has_hmac(secret, take_part(token).text("alg"), text, raw);
    }
    const std::size_t key_bytes = (cjose_jwk_get_keysize(jwk.get(), nullptr) + 7) / 8;
    if (!is_base64url(header) || !is_base64url(claims) || !is_base64url(signature) ||
        signature.size() * 3 / 4 != (is_rsa ? 1 : 2) * key_bytes)
      return false;
    const std::unique_ptr<cjose_jws_t, decltype(&cjose_jws_release)> jws(
        cjose_jws_import(token.data(), token.size(), nullptr), cjose_jws_release);
    return jws && cjose_jws_verify(jws.get(), jwk.get(), nullptr);
  }
};

bool looks_like_jwt(std::string_view text) {
  return text.starts_with("eyJ") && std::count(text.begin(), text.end(), '.') == 2;
}

std::string claimed_issuer(std::string_view token) {
  take_until(token, '.');
  return take_part(token).text("iss");
}

Result<KeySet, std::string> KeySet::parse(std::string_view text) {
  Json all = parse_json(text).value_or({});
  const bool is_pem = !all.find("keys") && text.find("-----BEGIN ") != std::string_view::npos;
  if (is_pem) all = Json::Object{{"keys", jwks_of_pem(text)}};
  if (!all.find("keys")) return Unexpected{"expected a JWKS: {\"keys\": [...]}, or public keys in PEM form"};
  KeySet set;
  for (const Json& each : all.items("keys")) {
    const std::string type = each.text("kty");
    if (each.text("use") == "enc") continue;
    Key key{each.text("kid"), each.text("alg"), is_pem, type == "RSA"};
    if (type == "OKP") key.edwards = read_edwards_key(each);
    if (type == "RSA" || type == "EC") {
      const std::string json = public_part(each);
      key.jwk.reset(cjose_jwk_import(json.data(), json.size(), nullptr), cjose_jwk_release);
    }
    const bool is_weak = key.jwk && key.is_rsa && cjose_jwk_get_keysize(key.jwk.get(), nullptr) < kLeastRsaBits;
    if ((key.jwk || key.edwards) && !is_weak) set.keys_.push_back(std::make_shared<const Key>(std::move(key)));
  }
  if (is_pem && set.keys_.empty()) return Unexpected{"it has no public key or certificate that is fit for signatures"};
  return set;
}

void KeySet::add_secret(const std::string& secret) {
  // Version 0.1.0 stored a reference or a placeholder as the secret itself, and anybody can sign with those.
  if (!secret.empty() && secret_problem(secret).empty())
    keys_.push_back(std::make_shared<const Key>(Key{.has_any_id = true, .secret = secret}));
}

std::vector<const KeySet::Key*> KeySet::keys_for(std::string_view token) const {
  std::vector<const Key*> found;
  if (!looks_like_jwt(token)) return found;
  const Json header = take_part(token);
  if (header.find("crit")) return found;
  const std::string id = header.text("kid"), algorithm = header.text("alg");
  for (const auto& key : keys_)
    if (key->signs_with(algorithm) && (id.empty() || id == key->id || key->has_any_id)) found.push_back(key.get());
  return found;
}

bool KeySet::has_key_for(std::string_view token) const {
  return !keys_for(token).empty();
}

Result<Principal, std::string> KeySet::verify(std::string_view token, const JwtSettings& settings,
                                              std::int64_t now_ms) const {
  const auto keys = keys_for(token);
  const bool is_signed = std::any_of(keys.begin(), keys.end(), [&](const Key* key) { return key->has_signed(token); });
  OPENSSL_thread_stop();  // its errors would be taken for those of the next handshake on this thread
  if (!is_signed) return Unexpected{"no key of security.jwt.keys has signed the token"};
  take_until(token, '.');
  return read_claims(take_part(token), settings, static_cast<double>(now_ms));
}

Roles read_roles(const Json* value) {
  Roles roles;
  if (const auto* list = value ? value->get<Json::Array>() : nullptr)
    for (const Json& each : *list)
      if (const auto* role = each.get<std::string>()) roles.insert(*role);
  if (const auto* words = value ? value->get<std::string>() : nullptr)
    for (std::string_view rest = *words; !rest.empty();)
      for (std::string_view word = take_until(rest, ' '); !word.empty();) roles.emplace(take_until(word, ','));
  roles.erase("");
  return roles;
}

}  // namespace braid::security
