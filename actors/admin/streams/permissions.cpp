// Braid, Apache-2.0.
#include "actors/admin/streams/permissions.hpp"

#include <fmt/format.h>

#include <algorithm>

#include "codecs/mqtt/topic.hpp"
#include "config/json.hpp"
#include "security/crypto.hpp"
#include "security/text.hpp"

namespace braid::streams {
namespace {

constexpr std::string_view kReadTokenPrefix = "bst.";

std::string to_url_base64(std::string_view bytes) {
  std::string text = security::to_base64(bytes);
  std::ranges::replace(text, '+', '-');
  std::ranges::replace(text, '/', '_');
  std::erase(text, '=');
  return text;
}

/// The stream's name is signed but is not in the token. A name has no line break.
std::string sign_token(const Caller& caller, const Name& name, std::string_view claims) {
  return to_url_base64(caller.sign_for_cluster("read token", fmt::format("{}\n{}\n{}", name.topic, name.key, claims)));
}

}  // namespace

bool allow_stream(ConnectionAccess& caller, Verb verb, const Name& name) {
  if (caller.is_unlimited()) return true;
  const security::Decision decision = caller.acls().decide_record(verb, name.topic, name.key);
  if (!decision)
    caller.note_denial(fmt::format("{} stream {}/{}", to_string(verb), name.topic, name.key), decision.why());
  return decision.allowed;
}

std::string issue_read_token(const Caller& issuer, const Name& name, std::int64_t expires_ms) {
  const security::Principal& principal = issuer.principal();
  const std::string claims = to_url_base64(
      to_json(Json::Array{expires_ms, principal.name, principal.tenant, principal.serial, issuer.rights().from().text(),
                          Json::Array(principal.roles.begin(), principal.roles.end()),
                          static_cast<std::int64_t>(principal.credential), principal.generation}));
  // A broker without authentication needs no token, and its tokens must be worthless once it has some.
  const std::string signature = issuer.is_unlimited() ? "unsigned" : sign_token(issuer, name, claims);
  return signature.empty() ? std::string() : fmt::format("{}{}.{}", kReadTokenPrefix, claims, signature);
}

std::string_view find_read_token(const http::RequestHead& head, std::string_view query) {
  std::string_view bearer = head.field("authorization");
  if (media_type_of(security::take_until(bearer, ' ')) == "bearer" && bearer.starts_with(kReadTokenPrefix))
    return bearer;
  while (!query.empty())
    if (std::string_view value = security::take_until(query, '&'); security::take_until(value, '=') == "token")
      return value;
  return {};
}

std::optional<std::int64_t> enter_with_read_token(Caller& reader, std::string_view token, const Name& name,
                                                  std::int64_t now_ms) {
  reader.leave();
  if (!token.starts_with(kReadTokenPrefix)) return std::nullopt;
  token.remove_prefix(kReadTokenPrefix.size());
  const std::string_view encoded = security::take_until(token, '.');
  const std::string signature = sign_token(reader, name, encoded);
  if (signature.empty() || !security::same_secret(signature, token)) return std::nullopt;

  const Json parsed = parse_json(security::from_base64(encoded).value_or("")).value_or({});
  const auto* const claims = parsed.get<Json::Array>();
  constexpr std::size_t kClaims = 8;
  if (!claims || claims->size() != kClaims) return std::nullopt;
  const auto text_of = [](const Json& value) { return value.get<std::string>() ? *value.get<std::string>() : ""; };
  const auto* const expires_ms = (*claims)[0].get<std::int64_t>();
  const auto* const roles = (*claims)[5].get<Json::Array>();
  const auto address = security::AddressRange::parse(text_of((*claims)[4]));
  const auto *const credential = (*claims)[6].get<std::int64_t>(), *const generation = (*claims)[7].get<std::int64_t>();
  if (!expires_ms || *expires_ms <= now_ms || !roles || !address || !credential || !generation) return std::nullopt;
  // It gets no expiry, because that would start a timer, and the caller is yet to be moved.
  security::Principal principal{text_of((*claims)[1]), text_of((*claims)[2]), {}, text_of((*claims)[3])};
  principal.credential = static_cast<security::Credential>(*credential);
  principal.generation = *generation;
  for (const Json& role : *roles) principal.roles.insert(text_of(role));
  return reader.enter_as_vouched(principal, *address) ? std::optional(*expires_ms) : std::nullopt;
}

}  // namespace braid::streams
