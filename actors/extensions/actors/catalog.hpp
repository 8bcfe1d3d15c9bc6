// Braid, Apache-2.0.
//
// The types of actors that an extension has defined, their feeds, and their settings.
#pragma once

#include <braid/actor_interface.hpp>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <string>
#include <vector>

namespace braid {

struct ActorCatalog {
  struct Feed {
    std::string type;
    std::string topic, filter;  ///< Exactly one of them is set.
  };

  std::map<std::string, std::function<ext::Definition::Actors::Activate(ext::Host&)>, std::less<>> types;
  std::vector<Feed> feeds;
  std::map<std::string, std::int32_t> topics;  ///< These are created with so many partitions.
  std::int64_t idle_ms = 0;
  std::size_t mailbox_bytes = 0;
};

/// It reports mistakes to the definition, which outlives it.
class ActorCatalogBuilder final : public ext::Definition::Actors {
 public:
  explicit ActorCatalogBuilder(ext::Definition& definition);
  virtual ~ActorCatalogBuilder() = default;

  std::shared_ptr<const ActorCatalog> catalog() const { return catalog_; }

  void add_type(std::string name, std::function<Activate(ext::Host&)> prepare) override;
  void feed_from_topic(std::string type, std::string topic) override;
  void feed_from_filter(std::string type, std::string filter) override;
  void create_topic(std::string name, std::int32_t partitions) override;

 private:
  void check_topic(const std::string& name);

  ext::Definition& definition_;
  const std::shared_ptr<ActorCatalog> catalog_ = std::make_shared<ActorCatalog>();
};

}  // namespace braid
