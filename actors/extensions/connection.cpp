// Braid, Apache-2.0.
#include "actors/extensions/connection.hpp"

#include "actors/core/connected_client.hpp"
#include "actors/door/caller_view.hpp"
#include "runtime/catching_up.hpp"

namespace braid {
namespace {

/// Publishes of one connection that are not answered; past so many it is not read.
constexpr std::size_t kMostSending = 4096;
/// The same for shared subscriptions that wait for a leader.
constexpr std::size_t kMostOpenJoins = 64;

class ExtensionSession final : public ExtensionAgent, public ConnectedClient {
 public:
  ExtensionSession(caf::actor_config& config, Loop& loop, Services& its_services, Extension& its_extension,
                   const Accepted& accepted, Caller caller, std::unique_ptr<Stream> stream)
      : ExtensionAgent(config, loop, its_services, its_extension, std::move(caller), std::move(stream)),
        accepted_(accepted),
        kept_(services.budget) {}

  bool describe_client(ClientFacts& facts, bool) override {
    caller_.describe(facts);
    facts.client_id = client_.id();
    return caller_.is_in() && !is_ending_;
  }
  void kick(std::string_view) override {
    soon([this] { drain(); });
  }

  void on_exit() override {
    if (closed_) extension.call(loop(), closed_);
    take_ = nullptr;
    closed_ = nullptr;
    --services.metrics.connections;
    services.sessions.remove(id());
    ExtensionAgent::on_exit();
  }

 private:
  class Face final : public AgentFace<ext::Connection> {
   public:
    explicit Face(ExtensionSession& session) : AgentFace(session), it_(session) {}
    void on_data(std::function<std::size_t(std::string_view)> take) override {
      it_.take_ = std::make_shared<decltype(take)>(std::move(take));
    }
    void on_close(std::function<void()> closed) override { it_.closed_ = std::move(closed); }
    void log_in(std::string user, std::string password, std::string client_id, ext::Done then) override {
      const bool is_again = it_.mqtt_ || std::exchange(it_.is_logging_in_, true);
      it_.soon([=, this] {
        is_again ? it_.finish(then, {ext::Status::Code::invalid, "the client is already authenticated"})
                 : it_.log_in({security::Claim::By::password, user, password}, client_id, then);
      });
    }
    const ext::Client& client() const override { return it_.client_; }
    void write(std::string_view bytes) override {
      if (!it_.is_closed_ && it_.has_stream()) it_.stream().write(Bytes::copy(bytes));
      if (it_.mqtt_) it_.charge(Direction::consume, bytes.size());
    }
    void close() override {
      it_.is_ending_ = true;
      it_.soon([this] { it_.reconsider_flow(); });
    }

   private:
    ExtensionSession& it_;
  };

  const LimitSettings& limits() const { return services.settings.limits; }

  void begin() override {
    services.sessions.add(id(), {DrainTarget(AgentActor(this)), this, loop().wall_clock().value});
    ++services.metrics.connections;
    ++services.metrics.connections_accepted;
    stream().set_marks(limits().max_send_buffer_bytes / 8, limits().max_send_buffer_bytes / 2);
    wait_for_peer(this, deadline_, limits().handshake_timeout_ms,
                  [this] { cut_off("no authentication within limits.handshake_timeout"); });
    incarnation_ = services.cluster_interest.own_incarnation();
    services.cluster_interest.watch(guard([this] { follow_incarnation(); }), lifetime());
    run([this] { accepted_(face_); });
  }

  /// The other nodes forget the subscriptions of a fenced node, so its clients would miss messages without noticing.
  void follow_incarnation() {
    const std::uint64_t before = std::exchange(incarnation_, services.cluster_interest.own_incarnation());
    if (before != 0 && before != incarnation_) drain();
  }
  void lose_shared_subscriptions() override { drain(); }

  void log_in(const security::Claim& claim, const std::string& client_id, const ext::Done& then) {
    const auto answered = [=, this](Login login) {
      is_logging_in_ = false;
      if (login == Login::accepted) come_in(client_id);
      finish(then, login == Login::accepted ? ext::Status{}
                   : login == Login::refused
                       ? ext::Status{ext::Status::Code::denied, "authentication failed"}
                       : ext::Status{ext::Status::Code::unavailable,
                                     "authentication is temporarily unavailable; try again later"});
      reconsider_flow();
    };
    if (!claim.user.empty() || !claim.secret.empty()) return caller_.log_in(this, claim, answered);
    const bool is_in = caller_.enter_unnamed();
    if (!is_in) caller_.note_unnamed();
    answered(is_in ? Login::accepted : Login::refused);
  }

  void come_in(const std::string& client_id) {
    deadline_.cancel();
    open_access(client_id);
    caller_.announce(client_id);
    caller_.watch(this, [this] {
      if (caller_.rights().is_revoked()) cut_off("its user was deleted, or its token has expired");
    });
  }

  void received(ReceiveBuffer& buffer) override {
    std::size_t taken = 1;
    while (taken != 0 && buffer.size() != 0 && !has_enough()) {
      taken = 0;
      if (const auto take = take_) run([&] { taken = std::min((*take)(buffer.readable()), buffer.size()); });
      buffer.skip(taken);
      if (mqtt_) charge(Direction::produce, taken);
    }
    const std::size_t most = mqtt_ ? services.settings.mqtt_protocol.max_packet_bytes : security::kLoginFrameBytes;
    if (taken == 0 && buffer.size() > most) return cut_off("a frame is too large");
    // What is left is offered again only behind a pause, and others may have freed the memory by the next look.
    if (taken != 0 && buffer.size() != 0 && !is_closed_ && !std::exchange(is_paused_, true)) stream().pause_reading();
    reconsider_flow();
  }
  void drained() override { reconsider_flow(); }
  void closed(CloseReason) override {
    is_closed_ = true;
    drain();
  }
  void drain() override {
    is_ending_ = true;
    awaits_answers_ =
        !services.is_replicated() || !(services.abandons_sessions || services.cluster_interest.is_cut_off());
    reconsider_flow();
  }

  void charge(Direction direction, std::size_t bytes) {
    mqtt_->charge(this, direction, bytes, [this] { reconsider_flow(); });
  }

  bool has_enough() {
    return is_ending_ || is_logging_in_ || awaits_hook_ || routing_delayed_ != 0 || sending_ >= kMostSending ||
           open_joins_ >= kMostOpenJoins || sending_bytes_ > limits().max_inflight_bytes || memory_.should_wait() ||
           stream().unsent_bytes() > limits().max_send_buffer_bytes / 2 || (mqtt_ && mqtt_->is_over_any_quota());
  }

  void reconsider_flow() override {
    const auto may_end = [this] { return is_ending_ && (sending_ == 0 || !awaits_answers_); };
    if (may_end() && closed_) run(std::exchange(closed_, nullptr));  // it may have last words
    if (extension.is_stopped() || may_end()) return quit();
    if (is_closed_) return;
    // Nothing waits anywhere for a subscriber of this kind.
    if (unsent_bytes() > limits().max_send_buffer_bytes) return cut_off("it does not keep up");
    kept_.set(this, filter_bytes_ + unsent_bytes() - stream().unsent_bytes(),
              [this] { cut_off("memory budget exceeded, and this client uses a large share"); });
    if (const bool pauses = has_enough(); std::exchange(is_paused_, pauses) != pauses)
      pauses ? stream().pause_reading() : stream().resume_reading();
  }

  void cut_off(std::string_view why) {
    extension.say(log::Level::info, fmt::format("{} is closed: {}", stream().peer().text(), why));
    is_closed_ = true;
    stream().abort();
    drain();
  }

  Face face_{*this};
  const CallerView client_{caller_};
  const Accepted& accepted_;                                            ///< of the instance, whose state it has
  std::shared_ptr<std::function<std::size_t(std::string_view)>> take_;  ///< it may put another in its place
  std::function<void()> closed_;
  KeptMemory kept_;
  Timer deadline_;
  std::uint64_t incarnation_ = 0;
  bool awaits_answers_ = true;  ///< It is false if no leader can answer the last publishes of a connection that ends.
  bool is_logging_in_ = false, is_paused_ = false, is_ending_ = false, is_closed_ = false;
};

}  // namespace

AgentActor spawn_extension_session(Services& services, Extension& extension, const Accepted& accepted, Caller caller,
                                   std::unique_ptr<Stream> stream) {
  return spawn_on<ExtensionSession>(services.loop, services, extension, std::cref(accepted), std::move(caller),
                                    std::move(stream));
}

}  // namespace braid
