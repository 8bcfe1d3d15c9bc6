// Braid, Apache-2.0.
#include "actors/core/idle_connection.hpp"

#include "model/byte_io.hpp"
#include "runtime/connection_actor.hpp"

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

class IdleUnderstudy final : public Understudy {
 public:
  explicit IdleUnderstudy(LoopServices& services) : services_(services) {}

  Followed follow(std::string_view received, const Briefing&) override { return {received.size()}; }
  std::size_t memory_bytes() const override { return 0; }
  std::uint64_t step_in(const Briefing& briefing, std::unique_ptr<Stream> stream, Admission admission) override {
    ByteReader said(Bytes::copy(briefing.find(kConnectionKey)->second));
    Idling idling{std::string(said.take_sized()), std::string(said.take_sized()), said.u32()};
    if (said.remaining() != 0) idling.farewell = said.take_sized();  // an older data node says none
    if (said.failed()) return 0;
    const auto actor =
        spawn_on<IdleConnection>(services_.loop, services_, std::move(stream), std::move(admission), std::move(idling));
    // It begins now: who does not find its id among the sessions takes it to have ended.
    static_cast<IdleConnection*>(caf::actor_cast<caf::abstract_actor*>(actor))->enter([] {});
    return actor.id();
  }

 private:
  LoopServices& services_;
};

}  // namespace

void leave_idle(LoopServices& services, Stream& stream, Admission admission, const Idling& idling) {
  stream.pause_reading();
  // An understudy that steps in later is not to give notice again.
  brief_idling(stream, {"", idling.heartbeat, idling.period_ms, idling.farewell});
  if (auto own = take_over(stream))
    spawn_on<IdleConnection>(services.loop, services, std::move(own), std::move(admission), idling);
}

void brief_idling(Stream& stream, const Idling& idling) {
  BriefedStream* const briefed = find_briefed(stream);
  if (!briefed) return;
  ByteWriter said;
  said.sized(idling.notice);
  said.sized(idling.heartbeat);
  said.u32(idling.period_ms);
  said.sized(idling.farewell);
  briefed->brief(kConnectionKey, said.view());
}

std::unique_ptr<Understudy> make_idle_understudy(LoopServices& services) {
  return std::make_unique<IdleUnderstudy>(services);
}

}  // namespace braid
