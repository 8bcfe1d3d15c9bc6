// Braid, Apache-2.0.
//
// One RocketMQ connection, which serves as both the client's name server and its broker. Requests begin in their order,
// and are answered in any order. The session decodes and authenticates them, and its parts have all other state.
#pragma once

#include <functional>
#include <map>
#include <memory>

#include "actors/access/intake.hpp"
#include "actors/access/rocketmq_access.hpp"
#include "actors/core/connected_client.hpp"
#include "codecs/rocketmq/frame.hpp"
#include "codecs/rocketmq/message.hpp"
#include "config/json.hpp"
#include "runtime/connection_actor.hpp"

namespace braid::rocketmq {

class Memberships;
class Offsets;
class Pulls;
class Sends;

using SessionActor = Interface<Takes<Wake>, Takes<RoutingDelayed>, Takes<DrainSession>>;

/// A request that has begun. It must be answered or dropped exactly once, even if the client expects no answer.
struct Call {
  std::int32_t opaque = 0;
  bool is_binary = false, is_oneway = true;
  std::size_t bytes = 0;  ///< They count as in flight until then.
};

class Session final : public ConnectionActor<SessionActor::base>, public ConnectedClient {
 public:
  Session(caf::actor_config& config, Loop& loop, Access its_access, std::unique_ptr<Stream> stream);
  ~Session() override;
  const char* name() const override { return "rocketmq-session"; }
  void on_exit() override;

  bool describe_client(ClientFacts& facts, bool with_details) override;
  void kick(std::string_view reason) override;

  Access access;
  LoopServices& services;

  Sends& sends() { return *sends_; }
  Pulls& pulls() { return *pulls_; }
  Offsets& offsets() { return *offsets_; }
  Memberships& memberships() { return *memberships_; }

  void respond(const Call& call, ResponseCode code = ResponseCode::success, Fields fields = {}, Bytes body = {});
  void respond_with_json(const Call& call, const Json& body) { respond_with_text(call, to_json(body)); }
  void respond_with_text(const Call& call, std::string_view body) {
    respond(call, ResponseCode::success, {}, Bytes::copy(body));
  }
  void refuse(const Call& call, const Refusal& refusal);
  /// Ends the call without an answer.
  void drop(const Call& call);
  /// Changes how many bytes the call counts for.
  void recount(Call& call, std::size_t bytes);
  /// Sends a request that the client does not answer.
  void notify(RequestCode code, Fields fields, Bytes body = {});

  /// No further request begins until each `hold` has had its `release`.
  void hold() { ++holds_; }
  void release();
  /// Runs `work` here if it is small and else on another thread, and then `then` here.
  void compute(bool is_small, std::function<void()> work, std::function<void()> then);
  void admit(const kafka::OpenTopic& topic, Feedback feedback, const Bytes& plain, HookPass::Done then);
  void show_to_delivery_hooks(const Topic& topic, const Bytes& plain, HookPass::Done then);
  /// Returns the request's body, or refuses the request if that is no JSON object.
  std::optional<Json> read_json(const Call& call, const Command& request);

  /// The client's broker, as "host:port" and as message ids have it.
  const std::string& broker_address() const { return broker_address_; }
  const Host& store_host() const { return store_host_; }
  const Host& client_host() const { return client_host_; }
  const std::string& peer() const { return peer_; }
  void set_client_id(const std::string& id);
  /// Whether more messages may be sent to the client now.
  bool may_deliver();

 protected:
  behavior_type make_behavior() override;

 private:
  void received(ReceiveBuffer& buffer) override;
  void drained() override;
  void closed(CloseReason reason) override;
  void take(const Call& call, const Command& request);
  void log_in(const Call& call, const Command& request);
  void note_entered();
  bool is_signed(const Command& request);
  void write(const Command& command);
  HookPass::Done ending_pass(std::uint64_t number, HookPass::Done then);
  bool must_pause();
  void reconsider_flow();
  void tick();
  void end(std::string_view reason);

  std::unique_ptr<Sends> sends_;
  std::unique_ptr<Pulls> pulls_;
  std::unique_ptr<Offsets> offsets_;
  std::unique_ptr<Memberships> memberships_;
  std::map<std::uint64_t, std::shared_ptr<HookPass>> hook_passes_;
  std::uint64_t last_hook_pass_ = 0;

  std::string broker_address_, peer_, client_id_, language_;
  Host store_host_, client_host_;
  std::string access_key_;  ///< It is set if the client has logged in with a signature, which each request then needs.
  BudgetShare in_flight_;
  Timer timer_;
  std::int64_t heard_ms_ = 0;
  std::size_t holds_ = 0, routing_delays_ = 0;
  std::int32_t last_opaque_ = 0;
  bool uses_binary_ = false, is_paused_ = false, is_draining_ = false, is_ending_ = false;
};

}  // namespace braid::rocketmq
