// Braid, Apache-2.0.
//
// An extension on one loop, once on its node, or at one of its shards: what is behind an ext::Host.
#pragma once

#include "actors/access/services.hpp"
#include "actors/extensions/admin_requests.hpp"
#include "actors/extensions/agent.hpp"
#include "actors/extensions/open_http_requests.hpp"
#include "actors/extensions/supervision/dead_letters.hpp"
#include "actors/extensions/supervision/failures.hpp"

namespace braid {

class ActorShard;
class BrokerVerbs;
class Door;
class ShardState;

class ExtensionInstance final : public ExtensionAgent {
 public:
  using Of = Extension::Responder::Of;
  struct Place {
    Of kind;
    std::size_t index, count;
    const ExtensionCode& code;
    const AskAdmin& ask_admin;
    // The rest is for a shard.
    std::function<void(std::int64_t delay_ms)> failed = {};  ///< It has ended, and should start again after the delay.
    ShardEpochRef epoch = {};                                ///< Of the shard that has its state.
    std::shared_ptr<ShardFailures> failures = {};
  };
  ExtensionInstance(caf::actor_config& config, Loop& loop, Services& its_services, Door& door, Extension& its_extension,
                    Place place);
  ~ExtensionInstance() override;
  void on_exit() override;

  /// Null unless it serves a protocol.
  std::function<void(ext::Connection&)> accepted;
  /// Of a loop: its shards end, and are not started again.
  void stop_shards();
  void accept(Caller client, std::unique_ptr<Stream> stream);
  /// Ends it before this returns, with its shards and connections. Call it outside of any actor.
  void end_now();

  const ExtensionCode& code;
  Of kind() const { return place_.kind; }
  std::size_t index() const { return place_.index; }
  std::size_t count() const { return place_.count; }
  /// Throws unless this is an instance of a loop that is starting.
  Hooks& parts() const;
  /// It works with this instance's permissions. `then` runs in its context.
  void ask_admin(LocalAdminRequest request, std::function<void(int status, const Json& body)> then);

  /// If the code of a shard throws, only that shard restarts.
  bool run(const std::function<void()>& work) override;
  /// Whether nothing more may be committed.
  bool has_failed() const { return has_failed_ || extension.is_stopped(); }
  /// Restarts this shard after the delay, or stops the extension if it is not supervised.
  void fail_shard(const std::string& why, std::int64_t delay_ms);
  ShardFailures& shard_failures() const { return *place_.failures; }
  DeadLetterTopic dead_letters{*this};

 private:
  friend class BrokerVerbs;
  friend class ShardState;
  class Face;
  void begin() override;
  void drain() override { quit(); }
  void start(const std::function<void()>& work);
  void start_own_shard();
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
  bool is_starting_ = false, has_failed_ = false;
  std::unique_ptr<ShardState> state_;  ///< of a shard
  std::unique_ptr<ActorShard> actors_;
  std::map<std::size_t, std::shared_ptr<ShardFailures>> failures_;  ///< Of a loop, by shard.
  std::vector<caf::weak_actor_ptr> connections_;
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
