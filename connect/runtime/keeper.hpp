// Braid, Apache-2.0.
//
// The instance of one shard: it has the connectors whose names hash to it, and answers what is asked about them.
#pragma once

#include "connect/runtime/connector.hpp"

namespace braid::connect {

/// How long `apply` waits to report whether the connectors of a file have started.
inline constexpr std::int64_t kLongestStartMs = 2000;

class Keeper {
 public:
  Keeper(ext::Shard& shard, std::shared_ptr<NodeShare> node);

 private:
  void answer(const ext::Request& request, const Respond& respond);
  void answer_about(Connector& connector, const ext::Request& request, const std::string& what, const Respond& respond);
  void put(const std::string& name, const ext::Request& request, const Respond& respond);
  void list(const Respond& respond);
  Connector& add(const std::string& name);
  /// Null unless it exists.
  Connector* find(const std::string& name) const;

  ext::Shard& shard_;
  const std::shared_ptr<NodeShare> node_;
  std::map<std::string, std::unique_ptr<Connector>> connectors_;
};

std::size_t shard_of(std::string_view connector, std::size_t shards);

}  // namespace braid::connect
