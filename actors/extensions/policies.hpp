// Braid, Apache-2.0.
//
// What is behind <braid/policies.hpp>.
//
// A placement policy works as an operator would: it asks for preferred leaders. So the balancer still replaces a leader
// that fails, and never moves a shard to a node that is not in sync.
#pragma once

#include <braid/policies.hpp>
#include <cstdint>
#include <functional>
#include <utility>
#include <vector>

namespace braid {

class ExtensionInstance;
class Json;

class ExtensionPolicies final : public ext::Broker::Policies {
 public:
  explicit ExtensionPolicies(ExtensionInstance& instance) : instance_(instance) {}
  virtual ~ExtensionPolicies() = default;

  void observe(std::function<void(const ext::ActorEvent&)> observer) override;
  void set_queue_policy(ext::QueuePolicy policy) override;
  void place_leaders(std::function<void(ext::LeaderPlacement&)> policy) override;

 private:
  struct Move {
    std::int32_t shard, node;
  };

  void place_later();
  void read_placement();
  std::vector<Move> decide(const Json& nodes, const Json& shards);
  void request_moves(std::vector<Move> moves);

  ExtensionInstance& instance_;
  std::function<void(ext::LeaderPlacement&)> place_;
};

}  // namespace braid
