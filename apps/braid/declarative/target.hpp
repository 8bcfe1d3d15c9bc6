// Braid, Apache-2.0.
//
// The broker that resources are applied to. It lists each kind once, when that kind is first needed, so a target is
// meant for one run.
#pragma once

#include "apps/braid/declarative/resource.hpp"
#include "apps/braid/protocols/kafka_client.hpp"

namespace braid::cli::declarative {

class Target {
 public:
  explicit Target(const Place& place) : place_(place), admin_(place) {}

  bool keeps_connections = false;  ///< Whether those stay open that a changed password has opened.

  const Place& place() const { return place_; }
  AdminClient& admin() { return admin_; }
  /// Quotas have no HTTP requests, so they use the Kafka port.
  KafkaClient& kafka();
  /// Returns the user as RabbitMQ's definitions have it, with the salted keys of its password.
  const Json& stored_user(const std::string& name);

  /// The broker's resources of one kind, by id.
  std::map<std::string, Resource>& live(const Kind& kind);
  /// Returns null if the broker has no such resource.
  const Resource* find(const std::string& id);

 private:
  Place place_;
  AdminClient admin_;
  std::optional<KafkaClient> kafka_;
  std::optional<std::map<std::string, Json>> stored_users_;
  std::map<const Kind*, std::map<std::string, Resource>> live_;
};

}  // namespace braid::cli::declarative
