// Braid, Apache-2.0.
//
// Who may use a stream. ACLs see a stream as an MQTT name in its topic, and a read token lends the rights of the user
// who issued it for reading one stream. No node stores a token: it is signed with the secret that all nodes share.
#pragma once

#include <optional>
#include <string>

#include "actors/access/access.hpp"
#include "actors/admin/streams/request.hpp"
#include "actors/door/caller.hpp"
#include "actors/log/routes.hpp"

namespace braid::streams {

/// `verb` is `replay` or `write`. Audits a refusal.
bool allow_stream(ConnectionAccess& caller, Verb verb, const Name& name);

/// Returns an empty text if the cluster has no secret yet.
std::string issue_read_token(const Caller& issuer, const Name& name, std::int64_t expires_ms);

/// It is in the query parameter `token`, or is a bearer token. The result is empty if the request has none.
std::string_view find_read_token(const http::RequestHead& head, std::string_view query);

/// Makes `reader`, which has no connection, act as the token's issuer. Returns the time at which the token expires, or
/// nothing if it is not for this stream, has expired, or its issuer is gone.
std::optional<std::int64_t> enter_with_read_token(Caller& reader, std::string_view token, const Name& name,
                                                  std::int64_t now_ms);

}  // namespace braid::streams
