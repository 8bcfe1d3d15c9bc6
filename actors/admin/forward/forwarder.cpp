// Braid, Apache-2.0.
#include "actors/admin/forward/forwarder.hpp"

#include <algorithm>
#include <array>

#include "actors/access/services.hpp"
#include "actors/admin/forward/forwarded_request.hpp"
#include "cluster/member_link.hpp"
#include "codecs/http/request_parser.hpp"

namespace braid {
namespace {

/// A body up to this size waits for no other, and is forwarded even if the memory budget is exceeded.
constexpr std::size_t kSmallForwardedBytes = 16 << 10;

/// A response only points to its content type, so the type has to be one that outlives it.
std::string_view find_content_type(std::string_view wanted) {
  constexpr std::array<std::string_view, 5> known{"", "application/json", "application/problem+json", kRegistryType,
                                                  "text/plain; charset=utf-8"};
  const auto* const found = std::ranges::find(known, wanted);
  return found != known.end() ? *found : "application/octet-stream";
}

AdminResponse unpack_response(calls::ForwardedResponse forwarded) {
  AdminResponse response;
  response.status = forwarded.status;
  response.text_type = find_content_type(forwarded.content_type);
  response.location = std::move(forwarded.location);
  response.tag = std::move(forwarded.tag);
  response.unanswered = {forwarded.unanswered.begin(), forwarded.unanswered.end()};
  if (forwarded.body.size() <= kSmallForwardedBytes)
    response.text = forwarded.body.str();
  else
    response.make_body = [body = std::move(forwarded.body)](AdminResponse& made) { made.text = body.str(); };
  return response;
}

}  // namespace

/// One request. It lasts until its calls have ended, even after its answer, because they keep its body in memory.
class RequestForwarder::Request final : public Pinned<WakeTarget::base> {
 public:
  Request(caf::actor_config& config, Loop& loop, std::shared_ptr<RequestForwarder> forwarder,
          calls::ForwardedRequest request, AdminAnswer reply)
      : Pinned(config, loop),
        forwarder_(std::move(forwarder)),
        services_(forwarder_->services_),
        request_(std::move(request)),
        reply_(std::move(reply)),
        memory_(services_.budget) {
    memory_.set(request_.body.size());
  }
  const char* name() const override { return "admin-forwarder"; }

 protected:
  behavior_type make_behavior() override {
    ++services_.metrics.relayed_connections;
    send_to_leader();
    return {[](const Wake&) {}};
  }
  void on_exit() override {
    timer_ = {};
    memory_.set(0);
    Pinned::on_exit();
  }

 private:
  static constexpr std::int64_t kAwaitLeaderMs = 5000, kPauseAfterRefusalMs = 25;
  /// The answer of a node that stops may be handled after the end of its connection has been noticed.
  static constexpr std::int64_t kAwaitLastAnswerMs = 250;
  /// Large bodies are paced, so that they leave room for replication on the connection to the leader.
  static constexpr std::size_t kMostSendingBytes = 4 << 20;
  static constexpr std::int64_t kSendingMs = 100;
  /// A route may take 55 seconds, and the HTTP session waits for 60.
  static constexpr calls::Patience kSendOnce{57'000, 0};

  struct Attempt {
    std::uint64_t number = 0;
    NodeId node;
    std::uint64_t incarnation = 0;
  };

  bool is_reachable(NodeId node) const {
    return node.value == services_.settings.node_id || services_.member->status()->replica.peers.contains(node);
  }

  std::uint64_t incarnation_of(NodeId node) const {
    const auto& membership = services_.cluster_interest.membership();
    return membership ? membership->all.current(node).number : 0;
  }

  bool is_attempt_lost() const {
    return !is_reachable(attempt_->node) || incarnation_of(attempt_->node) != attempt_->incarnation;
  }

  void watch_attempt() {
    const auto await_last_answer = [this] { timer_ = after(kAwaitLastAnswerMs, [this] { give_up_attempt(); }); };
    timer_ = when([this] { return is_attempt_lost(); }, await_last_answer);
    if (sending_bytes_ != 0) sending_timer_ = after(kSendingMs, [this] { finish_sending(); });
  }

  std::size_t paced_bytes() const { return request_.body.size() > kSmallForwardedBytes ? request_.body.size() : 0; }
  bool has_room() const { return paced_bytes() == 0 || forwarder_->sending_bytes_ < kMostSendingBytes; }
  bool can_send() const { return has_room() && is_reachable(services_.leader_of(ShardId{0})); }

  void send_to_leader() {
    const NodeId leader = services_.leader_of(ShardId{0});
    if (loop().now_ms() >= until_ms_)
      return has_room() ? fail("not_leader", "shard 0 has no reachable leader, so the request was not carried out")
                        : fail("overloaded", "too many large requests are waiting to be sent to the leader of shard 0");
    if (!can_send()) {
      timer_ = when([this] { return can_send(); }, [this] { send_to_leader(); }, until_ms_ - loop().now_ms());
      return;
    }
    forwarder_->sending_bytes_ += sending_bytes_ = paced_bytes();
    attempt_ = {++attempts_, leader, incarnation_of(leader)};
    watch_attempt();
    ++open_calls_;
    calls::call(this, services_, {ShardId{0}, std::nullopt, leader}, request_, kSendOnce,
                [this, number = attempts_](Result<calls::ForwardedResponse, Errc> response) {
                  --open_calls_;
                  if (attempt_ && attempt_->number == number) take_response(std::move(response));
                  quit_if_done();
                });
  }

  void take_response(Result<calls::ForwardedResponse, Errc> response) {
    if (!response) return give_up_attempt();
    finish_sending();
    attempt_.reset();
    response->is_taken ? answer(unpack_response(*std::move(response))) : send_again();
  }

  void send_again() {
    timer_ = after(kPauseAfterRefusalMs, [this] { send_to_leader(); });
  }

  /// The leader may have run the request.
  void give_up_attempt() {
    const NodeId node = attempt_->node;
    finish_sending();
    attempt_.reset();
    if (request_.method == "GET") return send_again();
    fail("unknown_outcome", "node " + std::to_string(node.value) + ", which led shard 0, did not answer the request");
  }

  void finish_sending() { forwarder_->sending_bytes_ -= std::exchange(sending_bytes_, 0); }

  void fail(std::string_view code, std::string message) {
    answer(error_at(request_.path, 503, code, std::move(message)));
  }

  void answer(AdminResponse response) {
    timer_ = {};
    --services_.metrics.relayed_connections;
    std::exchange(reply_, nullptr)(std::move(response));
    quit_if_done();
  }

  void quit_if_done() {
    if (!reply_ && open_calls_ == 0) quit();
  }

  const std::shared_ptr<RequestForwarder> forwarder_;
  Services& services_;
  const calls::ForwardedRequest request_;
  AdminAnswer reply_;  ///< It is null once the request has been answered.
  BudgetShare memory_;
  const std::int64_t until_ms_ = loop().now_ms() + kAwaitLeaderMs;
  std::optional<Attempt> attempt_;  ///< The call whose answer counts.
  std::uint64_t attempts_ = 0;
  std::size_t open_calls_ = 0, sending_bytes_ = 0;
  Timer timer_, sending_timer_;
};

bool RequestForwarder::is_needed() const {
  return services_.is_replicated() && (!services_.shard_life.is_here() || services_.shard_life.is_draining());
}

void RequestForwarder::forward(const Caller& caller, const http::RequestHead& head, const std::string& path,
                               std::map<std::string, std::string> query, const std::string& body, AdminAnswer reply,
                               bool is_local) {
  if (body.size() > kSmallForwardedBytes && services_.budget.exceeded())
    return reply(error_at(path, 503, "overloaded", "the broker's memory budget is exceeded; try again later"));
  if (caller.rights().is_revoked()) return reply(error_at(path, 401, "not_authorized", "authentication failed"));
  calls::ForwardedRequest request{head.method == "HEAD" ? "GET" : head.method,
                                  path,
                                  std::move(query),
                                  head.fields,
                                  Bytes::copy(body),
                                  caller.is_unlimited() ? std::nullopt : std::optional(caller.principal()),
                                  caller.rights().from().text()};
  if (is_local && caller.is_unlimited()) request.address = calls::kAddressOfBroker;
  std::erase_if(request.headers,
                [](const auto& header) { return header.first == "authorization" || header.first == "cookie"; });
  spawn_on<Request>(services_.loop, shared_from_this(), std::move(request), std::move(reply));
}

}  // namespace braid
