// Braid, Apache-2.0.
//
// An extension on one loop, once on its node, or at one of its shards: what is behind an ext::Host.
#pragma once

#include "actors/access/services.hpp"
#include "actors/extensions/agent.hpp"
#include "actors/extensions/open_http_requests.hpp"

namespace braid {

class BrokerVerbs;
class Door;
class ShardState;

class ExtensionInstance final : public ExtensionAgent {
 public:
  using Of = Extension::Responder::Of;
  struct Place {
    Of kind;
    std::size_t index, count;
    std::function<void()> failed = {};  ///< of a shard: it has ended, and should be started again
    ShardEpochRef epoch = {};           ///< Of the shard that has its state.
  };
  ExtensionInstance(caf::actor_config& config, Loop& loop, Services& its_services, Door& door, Extension& its_extension,
                    Place place);
  ~ExtensionInstance() override;
  void on_exit() override;

  /// Null unless it serves a protocol.
  std::function<void(ext::Connection&)> accepted;
  /// Of a loop: its shards end, and are not started again.
  void stop_shards();

 private:
  friend class BrokerVerbs;
  friend class ShardState;
  class Face;
  void begin() override;
  void drain() override { quit(); }
  void start(const std::function<void()>& work);
  void start_built_in_if_used();
  void create_state_topic();
  void follow_node();
  bool may_run(const ShardEpochRef& epoch) const;
  void follow_shards();
  void start_shards();
  void start_shard(std::size_t index, std::size_t count, ShardLife& life);

  Door& door_;
  const Place place_;
  std::unique_ptr<Face> face_;
  std::unique_ptr<BrokerVerbs> verbs_;
  OpenHttpRequests requests_;
  bool is_starting_ = false;
  std::unique_ptr<ShardState> state_;  ///< of a shard
  struct Running {
    AgentActor actor;
    ShardEpochRef epoch;
  };
  std::map<std::size_t, Running> shards_;  ///< of a loop: those that live on it
  bool has_stopped_shards_ = false, starts_shards_soon_ = false;
  bool has_started_built_in_ = false;  ///< For the instance of a loop.
  bool creates_state_topic_ = false;
};

}  // namespace braid
