// Braid, Apache-2.0.
//
// What the node gives to the service that runs its links, mirrors and bridges.
#include <algorithm>

#include "actors/federation/service.hpp"
#include "actors/links/link_manager.hpp"
#include "actors/links/position_store.hpp"
#include "actors/links/subscribed_filters.hpp"
#include "actors/log/health/node_health.hpp"
#include "actors/mirrors/mirror_manager.hpp"
#include "actors/mqtt/session.hpp"
#include "actors/mqtt_bridge/bridge_manager.hpp"
#include "actors/node/node.hpp"
#include "actors/tls/files.hpp"
#include "model/reserved_topics.hpp"

namespace braid {
namespace {

/// A bridge keeps its offsets where links keep their positions.
mqtt::BridgeStore store_of_bridge(Services& services, const std::string& bridge) {
  const std::string scope = federation::scope_of(federation::JobKind::bridge, bridge);
  const auto load = [&services, scope](const std::function<void(const std::optional<std::string>&)>& done) {
    links::store(services, scope, {{"offsets"}}, [done](const std::vector<links::StoreResult>& results) {
      done(results.front().error.empty() ? std::optional(results.front().value) : std::nullopt);
    });
  };
  const auto save = [&services, scope](const std::string& text, const std::function<void(bool)>& done) {
    links::store(services, scope, {{"offsets", text, links::StoreEntry::kAnySerial}},
                 [done](const std::vector<links::StoreResult>& results) { done(results.front().error.empty()); });
  };
  return {load, save};
}

}  // namespace

std::shared_ptr<Extension> Node::make_federation_service() {
  using federation::JobKind;
  using federation::JobTable;
  const ExtensionSettings& extensions = settings_.extensions;
  if (!extensions.loads_built_ins && std::ranges::count(extensions.load, kFederationService) == 0) return nullptr;
  const auto ways_of_bridge = [this](Services& services, const std::string& name) {
    return mqtt::BridgeWays{[this, &services] { return connect_to_itself(services); },
                            bridge_files_.contains(name) ? bridge_files_.at(name)->context : nullptr,
                            store_of_bridge(services, name)};
  };
  federation::ServiceParts parts{{}, links::answer_about_filters};
  parts.managers[JobKind::link] = links::make_link_manager;
  parts.managers[JobKind::mirror] = mirrors::make_mirror_manager;
  parts.managers[JobKind::bridge] = [this, ways_of_bridge](JobTable& table) {
    return mqtt::make_bridge_manager(table, settings_.mqtt_protocol.bridges, ways_of_bridge);
  };
  return federation::make_service(settings_, std::move(parts));
}

Outcome<std::string> Node::open_bridge_certificates() {
  for (const BridgeSetting& bridge : settings_.mqtt_protocol.bridges) {
    if (bridge.ca.empty() || bridge_files_.contains(bridge.name)) continue;
    TlsSettings names;
    names.client_ca = bridge.ca;
    names.certificate = bridge.certificate;
    names.key = bridge.key;
    const auto files = tls::load_files(names);
    if (!files) return Unexpected{"the bridge '" + bridge.name + "', in the place of " + files.error()};
    bridge_files_[bridge.name] = *files;
  }
  return ok;
}

Result<std::unique_ptr<Stream>, std::string> Node::connect_to_itself(Services& services) {
  if (services.health->is_stopping()) return Unexpected{std::string("this node is stopping")};
  auto ends = services.loop.network().open_pair();
  if (!ends) return Unexpected{ends.error()};
  auto& [brokers, bridges] = *ends;
  for (const auto& end : *ends) end->limit_backlog(budget_, services.settings.limits.send_timeout_ms);
  mqtt::Access access(caller_of(services, "mqtt", *brokers, Admission()), services);
  mqtt::spawn_session(std::move(access), std::move(brokers), *mqtt_extensions_.at(services.loop.index().value),
                      nullptr);
  return std::move(bridges);
}

}  // namespace braid
