// Braid, Apache-2.0.
#include "apps/braid/protocols/endpoint.hpp"

namespace braid::cli {
namespace {

void fail_by_trouble(clients::Trouble trouble, std::string sentence) {
  using enum clients::Trouble;
  if (trouble == mistake) fail_usage(std::move(sentence));
  if (trouble == refused) fail(std::move(sentence));
  fail(std::move(sentence), trouble == away ? exit_code::unhealthy : exit_code::not_found);
}

Endpoint endpoint_of_admin_port(const Place& place) {
  return {place.address(),   fail_by_trouble, place.is_encrypted(), place.ca,
          place.certificate, place.key,       place.user,           place.password};
}

}  // namespace

Endpoint find_endpoint(Call& call, const std::string& protocol) {
  if (!call.has("address")) return find_endpoint(call.place(), call.admin(), protocol);
  Endpoint endpoint = endpoint_of_admin_port(call.place());
  const std::string given = call.text("address");
  endpoint.is_encrypted = given.starts_with("tls://");
  const auto address = parse_host_port(endpoint.is_encrypted ? given.substr(6) : given);
  if (!address) fail_usage("--address: expected HOST:PORT or tls://HOST:PORT, not '" + given + "'");
  endpoint.address = *address;
  return endpoint;
}

Endpoint find_endpoint(const Place& place, AdminClient& admin, const std::string& protocol) {
  Endpoint endpoint = endpoint_of_admin_port(place);
  const std::string listener = protocol + (endpoint.is_encrypted ? "_tls" : "");
  const std::int64_t port = number_of(admin.ask("GET", "/api/v1/ports"), listener);
  if (port == 0)
    fail("that node has no port open for " + listener + "; in a cluster, point --broker at a node with the role broker",
         exit_code::unhealthy);
  endpoint.address.port = static_cast<std::uint16_t>(port);
  return endpoint;
}

}  // namespace braid::cli
