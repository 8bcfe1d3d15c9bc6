// Braid, Apache-2.0.
#include "actors/core/idle_connection.hpp"

#include "runtime/connection_actor.hpp"
#include "runtime/take_over.hpp"

namespace braid {
namespace {

/// Enough to notice the end of a quiet client. One that publishes is held up, and does not lose without end.
constexpr std::size_t kMostIgnoredBytes = 64 << 10;

class IdleConnection final : public ConnectionActor<DrainTarget::base> {
 public:
  IdleConnection(caf::actor_config& config, Loop& loop, LoopServices& services, std::unique_ptr<Stream> stream,
                 Admission admission, Idling idling)
      : ConnectionActor(config, loop, std::move(stream)),
        services_(services),
        admission_(std::move(admission)),
        idling_(std::move(idling)) {}
  const char* name() const override { return "idle-connection"; }

 protected:
  behavior_type make_behavior() override {
    services_.sessions.add(id(), {DrainTarget(this)});
    ++services_.metrics.connections;
    if (!idling_.notice.empty()) stream().write(Bytes::copy(idling_.notice));
    if (idling_.period_ms != 0) beat();
    stream().resume_reading();
    return {[this](const DrainSession&) {
      if (!idling_.farewell.empty()) stream().write(Bytes::copy(idling_.farewell));
      quit();
    }};
  }
  void on_exit() override {
    --services_.metrics.connections;
    services_.sessions.remove(id());
    ConnectionActor::on_exit();
  }
  void received(ReceiveBuffer& buffer) override {
    ignored_bytes_ += buffer.size();
    buffer.clear();
    if (ignored_bytes_ > kMostIgnoredBytes) stream().pause_reading();
  }

 private:
  void beat() {
    stream().write(Bytes::copy(idling_.heartbeat));
    next_beat_ = after(idling_.period_ms, [this] { beat(); });
  }

  LoopServices& services_;
  const Admission admission_;
  const Idling idling_;
  std::size_t ignored_bytes_ = 0;
  Timer next_beat_;
};

}  // namespace

void leave_idle(LoopServices& services, Stream& stream, Admission admission, const Idling& idling) {
  stream.pause_reading();
  if (auto own = take_over(stream))
    spawn_on<IdleConnection>(services.loop, services, std::move(own), std::move(admission), idling);
}

}  // namespace braid
