// Braid, Apache-2.0.
#include "actors/admin/mcp/authorization_routes.hpp"

#include "actors/admin/mcp/protocol.hpp"
#include "actors/admin/public_url.hpp"
#include "actors/log/services.hpp"

namespace braid::mcp {
namespace {

constexpr std::string_view kMetadataPath = "/.well-known/oauth-protected-resource";

/// An issuer that is no URL has no authorization server that a client could find.
Json::Array authorization_servers(const SecuritySettings& settings) {
  Json::Array servers;
  const auto add = [&servers](const JwtSettings& jwt) {
    if (jwt.issuer.starts_with("https://") || jwt.issuer.starts_with("http://")) servers.emplace_back(jwt.issuer);
  };
  add(settings.jwt);
  for (const JwtSettings& each : settings.more_issuers) add(each);
  return servers;
}

// NOLINTNEXTLINE(performance-unnecessary-value-param): the type of a route fixes the parameters
void describe_resource(AdminApi&, const AdminRequest& request, AdminAnswer reply) {
  Json::Array servers = authorization_servers(request.caller->loop_services().settings.security);
  if (servers.empty())
    return reply(error_response(404, "not_found", "this broker has no issuer of tokens", "set security.jwt.issuer"));
  reply({200,
         Json::Object{{"resource", public_url(*request.head, request.caller->is_encrypted(), kPath)},
                      {"resource_name", "Braid"},
                      {"authorization_servers", std::move(servers)},
                      {"bearer_methods_supported", Json::Array(1, "header")}},
         {}});
}

constexpr AdminRoute kAuthorizationRoutes[] = {
    {"GET", "/.well-known/oauth-protected-resource", kNothing, describe_resource},
    {"GET", "/.well-known/oauth-protected-resource/mcp", kNothing, describe_resource},
};

}  // namespace

std::span<const AdminRoute> authorization_routes() {
  return kAuthorizationRoutes;
}

std::string bearer_challenge(const SecuritySettings& settings, const http::RequestHead& head, bool is_encrypted) {
  if (authorization_servers(settings).empty()) return {};
  return "WWW-Authenticate: Bearer resource_metadata=\"" + public_url(head, is_encrypted, kMetadataPath) +
         std::string(kPath) + "\"\r\n";
}

}  // namespace braid::mcp
