// Braid, Apache-2.0.
//
// What has settings over Kafka's protocol: the kinds of resources, and what may be said about one before its settings
// are looked at. Topics have settings; so has the cluster, as the broker without a name; a broker by its number tells
// what its node was started with. Groups and subscriptions to client metrics have theirs in the catalog; broker loggers
// have none.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "actors/kafka/session.hpp"
#include "codecs/kafka/errors.hpp"
#include "codecs/kafka/types.hpp"

namespace braid::kafka {

/// Kafka's numbers.
enum class ConfigResource : std::int8_t { topic = 2, broker = 4, broker_logger = 8, client_metrics = 16, group = 32 };

struct ConfigRefusal {
  ErrorCode error = ErrorCode::none;
  std::string reason;
  explicit operator bool() const { return error != ErrorCode::none; }
};

struct OpenResource {
  ConfigRefusal refusal;
  OpenTopic topic = {};                   ///< if it is one
  const CatalogActor* catalog = nullptr;  ///< for Verb::alter_configs
  std::optional<ResourceKind> kind = {};  ///< of a group or a subscription
  std::string whole_name = {};            ///< likewise
};
/// May the client, and is there such a resource? The type is a peer's and may be no ConfigResource.
OpenResource open_config_resource(Session&, Verb, std::int8_t type, std::string_view name);

/// The broker without a name: the defaults of the whole cluster.
inline bool is_whole_cluster(std::int8_t type, std::string_view name) {
  return type == static_cast<std::int8_t>(ConfigResource::broker) && name.empty();
}

}  // namespace braid::kafka
