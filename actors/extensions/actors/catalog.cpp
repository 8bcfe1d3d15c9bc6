// Braid, Apache-2.0.
#include "actors/extensions/actors/catalog.hpp"

#include <utility>

#include "codecs/mqtt/topic.hpp"
#include "model/names.hpp"

namespace braid {

ActorCatalogBuilder::ActorCatalogBuilder(ext::Definition& definition) : definition_(definition) {
  catalog_->idle_ms = definition.duration_ms("actor_idle_timeout", 60'000, 10, 86'400'000,
                                             "An actor is unloaded after this long without a message.");
  catalog_->mailbox_bytes = static_cast<std::size_t>(
      definition.size_bytes("actor_mailbox_size", 4 << 20, 8 << 10, 64 << 20,
                            "How much one shard's actors may have sent to another shard that is not handled yet."));
}

void ActorCatalogBuilder::add_type(std::string name, std::function<Activate(ext::Host&)> prepare) {
  if (name.empty() || name.find('\0') != std::string::npos)
    return definition_.mistake({}, "an actor type needs a name without zero bytes");
  if (!catalog_->types.emplace(name, std::move(prepare)).second)
    definition_.mistake({}, "it has two actor types named " + name);
}

void ActorCatalogBuilder::feed_from_topic(std::string type, std::string topic) {
  check_topic(topic);
  catalog_->feeds.push_back({std::move(type), std::move(topic), {}});
}

void ActorCatalogBuilder::feed_from_filter(std::string type, std::string filter) {
  if (!mqtt::valid_topic_filter(filter) || !is_valid_topic_name(mqtt::first_level(filter)))
    definition_.mistake({}, "'" + filter + "' is not an MQTT filter whose first level can name a topic");
  catalog_->feeds.push_back({std::move(type), {}, std::move(filter)});
}

void ActorCatalogBuilder::create_topic(std::string name, std::int32_t partitions) {
  check_topic(name);
  if (partitions < 1) definition_.mistake({}, "the topic '" + name + "' needs at least one partition");
  catalog_->topics[std::move(name)] = partitions;
}

void ActorCatalogBuilder::check_topic(const std::string& name) {
  if (!is_valid_topic_name(name)) definition_.mistake({}, "'" + name + "' is not the name of a topic");
}

}  // namespace braid
