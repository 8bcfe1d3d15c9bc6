// Braid, Apache-2.0.
//
// The route of the admin API that issues read tokens.
#include "actors/access/kafka_access.hpp"
#include "actors/admin/call/call.hpp"
#include "actors/admin/streams/permissions.hpp"
#include "config/units.hpp"

namespace braid {
namespace {

constexpr std::int64_t kUsualReadTokenMs = 600'000;

void issue_stream_token(AdminCall& call) {
  const streams::Name name{call.names[0], call.given.text("key")};
  if (!streams::is_valid_key(name.topic) || !streams::is_valid_key(name.key))
    return call.invalid("'key' is not the key of a stream");
  if (!streams::allow_stream(call.access<kafka::Access>(), Verb::replay, name))
    return call.deny(Verb::read, {Kind::topic, name.topic});
  const std::int64_t max_ms = call.services.settings.streams.max_token_lifetime_ms;
  const std::int64_t lifetime_ms =
      call.given.has("seconds") ? 1000 * call.given.number("seconds", 0) : std::min(kUsualReadTokenMs, max_ms);
  if (lifetime_ms > max_ms)
    return call.invalid("a token may be valid for at most " + format_duration(max_ms),
                        "see streams.max_token_lifetime");
  std::int64_t expires_ms = call.loop().wall_clock().value + lifetime_ms;
  if (const std::int64_t own_ms = call.caller.principal().expires_ms; own_ms != 0)
    expires_ms = std::min(expires_ms, own_ms);
  const std::string token = streams::issue_read_token(call.caller, name, expires_ms);
  if (token.empty())
    return call.fail(409, "no_secret", "the cluster has no secret to sign tokens with",
                     "it gets one with its first user: run `braid user create`");
  call.answer(Json::Object{{"token", token}, {"expires", expires_ms}}, 201);
}

constexpr AdminRoute kStreamTokenRoutes[] = {
    {"POST", "/api/v1/topics/*/stream-tokens", kLogIn, task_of_any_node<issue_stream_token>, AdminRoute::Body::needed},
};

}  // namespace

std::span<const AdminRoute> stream_token_routes() {
  return kStreamTokenRoutes;
}

}  // namespace braid
