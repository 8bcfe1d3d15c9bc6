// Braid, Apache-2.0.
#include "actors/member/place.hpp"

#include <fmt/core.h>

#include <algorithm>

#include "actors/member/join_token.hpp"
#include "config/address.hpp"
#include "config/config_list.hpp"
#include "config/units.hpp"

namespace braid::member {
namespace {

bool is_own_ip(const ThisMachine& machine, const std::string& ip) {
  return is_loopback(ip) || machine.address_towards(ip) == ip;
}

bool is_one_address(const std::string& bind) {
  return !bind.empty() && !is_wildcard(bind);
}

std::string first_label(const std::string& name) {
  return name.substr(0, name.find('.'));
}

/// Names, not what the service resolves to: addresses of pods change, and a list that DNS has only in part would found
/// a second cluster.
Outcome<std::string> name_pods(const MemberSettings& given, const ThisMachine& machine,
                               cluster::ReplicaOptions& place) {
  const std::string pod = first_label(machine.host_name());
  const std::size_t dash = pod.rfind('-');
  if (dash == std::string::npos || !parse_integer(pod.substr(dash + 1)))
    return Unexpected{"cluster.service is for the pods of a StatefulSet, and '" + pod +
                      "' does not end in a pod's number"};
  for (std::uint32_t number = 0; number < given.service_seeds; ++number)
    place.seeds.push_back(fmt::format("{}-{}.{}:{}", pod.substr(0, dash), number, given.service, given.port));
  if (place.address.empty()) place.address = fmt::format("{}.{}:{}", pod, given.service, given.port);
  return ok;
}

/// Empty if it is none of them, or is to stay as it is known.
Result<std::string, std::string> find_own_seed(const MemberSettings& given, const std::string& known,
                                               const ThisMachine& machine) {
  const auto listens_on = [&](const std::string& ip) {
    return is_one_address(given.bind) ? ip == given.bind : is_own_ip(machine, ip);
  };
  // It may have joined by its IP address while a seed's name still led to the machine that it has replaced.
  if (const auto at = parse_host_port(known);
      at && at->port == given.port && is_ip_address(at->host) && !is_loopback(at->host) && listens_on(at->host))
    return std::string();
  std::string own, unknown;
  for (const std::string& seed : split_config_list(given.seeds)) {
    const HostPort at = *parse_host_port(seed);
    if (at.port != given.port || seed == own) continue;
    const auto ips = machine.resolve(at.host);
    if (ips.empty()) unknown = at.host;
    // DNS may learn of a machine later than the machine starts.
    if (ips.empty() ? first_label(at.host) != first_label(machine.host_name())
                    : std::none_of(ips.begin(), ips.end(), listens_on))
      continue;
    if (!own.empty())
      return Unexpected{"this node could be " + own + " or " + seed + ": set cluster.advertised to one of them"};
    own = seed;
  }
  if (own.empty() && known.empty() && !unknown.empty())
    return Unexpected{"the seed " + unknown +
                      " has no address, so it might be this node: set cluster.advertised to this node's address"};
  return own;
}

std::string guess_host(const Settings& settings, const std::vector<std::string>& seeds, const ThisMachine& machine) {
  if (is_one_address(settings.cluster.bind)) return settings.cluster.bind;
  for (const std::string& seed : seeds)
    for (const std::string& ip : machine.resolve(parse_host_port(seed)->host))
      if (std::string own = machine.address_towards(ip); !own.empty()) return own;
  // The first of a cluster is as far in reach as its clients' ports are.
  for (const ListenerSettings* listener : {&settings.kafka, &settings.mqtt, &settings.amqp, &settings.http})
    if (listener->enabled && !is_loopback(listener->bind))
      return is_wildcard(listener->bind) ? machine.host_name() : listener->bind;
  return seeds.empty() && settings.cluster.bind.empty() ? "127.0.0.1" : machine.host_name();
}

/// Not what a name resolves to here: Debian gives a machine's own name an address on loopback, and one of IPv4 also
/// where the network has none. Then, and while DNS lacks the name, the seeds tell which kind the others dial.
std::string bind_for(const std::string& host, const std::vector<std::string>& seeds, const ThisMachine& machine) {
  if (host == "localhost") return "127.0.0.1";
  if (is_ip_address(host) && is_own_ip(machine, host)) return host;
  std::vector<std::string> names{host};
  for (const std::string& seed : seeds)
    if (const auto at = parse_host_port(seed)) names.push_back(at->host);
  for (const std::string& name : names) {
    const auto ips = machine.resolve(name);
    if (ips.empty()) continue;
    if (ips.front().find(':') != std::string::npos) return "::";
    if (!is_loopback(ips.front())) break;
  }
  return "0.0.0.0";
}

}  // namespace

Result<cluster::ReplicaOptions, std::string> find_place(const Settings& settings, const std::string& known,
                                                        const ThisMachine& machine) {
  const MemberSettings& given = settings.cluster;
  cluster::ReplicaOptions place{.node = NodeId{settings.node_id},
                                .address = given.advertised,
                                .port = given.port,
                                .seeds = split_config_list(given.seeds),
                                .directory = settings.storage.path,
                                .cluster_id = settings.cluster_id,
                                .defaults = settings.topic_defaults,
                                .traits = cluster::traits_of(settings)};
  if (const auto named = given.service.empty() ? ok : name_pods(given, machine, place); !named)
    return Unexpected{named.error()};
  if (!given.join_token.empty()) {
    const auto token = JoinToken::parse(given.join_token);
    if (!token) return Unexpected{"cluster.join_token is not what `braid cluster join-token` prints"};
    // Behind a restore or a recovery the only node that there is may be none of the seeds.
    for (const std::string& node : token->nodes)
      if (place.seeds.size() < cluster::max_seeds && std::ranges::count(place.seeds, node) == 0)
        place.seeds.push_back(node);
    if (place.cluster_id.empty()) place.cluster_id = token->cluster_id;
  }
  if (place.address.empty()) {
    const auto seed = find_own_seed(given, known, machine);
    if (!seed) return Unexpected{seed.error()};
    const auto before = parse_host_port(known);
    place.address =
        !seed->empty() ? *seed
                       : Address{before ? before->host : guess_host(settings, place.seeds, machine), given.port}.text();
  }
  const auto own = parse_host_port(place.address);
  if (!own || is_wildcard(own->host)) return Unexpected{"no node can be reached at '" + place.address + "'"};
  place.bind = given.bind.empty() ? bind_for(own->host, place.seeds, machine) : given.bind;
  // Who is no seed forms nothing.
  if (!given.join_token.empty() && std::erase(place.seeds, place.address) != 0 && place.seeds.empty())
    return Unexpected{"the node to join is at " + place.address +
                      " itself: give this one another listeners.cluster.port"};
  return place;
}

}  // namespace braid::member
