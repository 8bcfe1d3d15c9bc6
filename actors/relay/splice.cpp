// Braid, Apache-2.0.
#include "actors/relay/splice.hpp"

#include "runtime/connection_actor.hpp"
#include "runtime/log.hpp"
#include "runtime/take_over.hpp"

namespace braid::relay {
namespace {

/// As long as a change of the data node usually takes; a client with other addresses should not be kept longer.
constexpr std::int64_t longest_wait_ms = 3000, look_again_ms = 50;
constexpr std::size_t splice_low_mark = 16 << 10, splice_high_mark = 64 << 10;

class Splice final : public ConnectionActor<DrainTarget::base> {
 public:
  Splice(caf::actor_config& config, Loop& loop, Relay& relay, std::string listener, std::unique_ptr<Stream> stream,
         Admission admission)
      : ConnectionActor(config, loop, std::move(stream)),
        relay_(relay),
        listener_(std::move(listener)),
        admission_(std::move(admission)) {}
  const char* name() const override { return "splice"; }

 protected:
  behavior_type make_behavior() override {
    relay_.services().sessions.add(id(), {DrainTarget(this)});
    stream().pause_reading();
    next_look_ = after(0, [this, until_ms = loop().now_ms() + longest_wait_ms] { look(until_ms); });
    return {[this](const DrainSession&) {
      // Its session has the last word (Trunk::wind_up). Told a second time, the node waits no more.
      if (!strand_ || std::exchange(is_draining_, true)) quit();
    }};
  }
  void on_exit() override {
    relay_.services().sessions.remove(id());
    if (const auto strand = std::move(strand_)) {
      strand->close_and_forget(relay_.services().settings.limits.send_timeout_ms);
      --relay_.services().metrics.relayed_connections;
    }
    ConnectionActor::on_exit();
  }

  void received(ReceiveBuffer& buffer) override {
    if (!strand_) return stream().pause_reading();
    strand_->write(buffer.take(buffer.size()));
    if (strand_->unsent_bytes() > splice_high_mark) stream().pause_reading();
  }
  void drained() override {
    if (strand_) strand_->resume_reading();
  }

 private:
  struct FarSide final : braid::StreamHandler {
    explicit FarSide(Splice& splice) : self(splice) {}
    void on_read(ReceiveBuffer& buffer) override {
      self.enter([&] { self.pass_back(buffer); });
    }
    void on_drained() override { self.stream().resume_reading(); }
    void on_closed(CloseReason) override {
      self.enter([&] { self.quit(); });
    }
    Splice& self;
  };

  void pass_back(ReceiveBuffer& buffer) {
    stream().write(buffer.take(buffer.size()));
    if (stream().unsent_bytes() > splice_high_mark) strand_->pause_reading();
  }

  void look(std::int64_t until_ms) {
    stream().pause_reading();
    if (relay_.services().shard_life.is_here()) {
      auto own = take_over(stream());
      own->resume_reading();
      relay_.take(listener_, std::move(own), std::move(admission_));
      return quit();
    }
    const TlsFacts* tls = stream().tls();
    auto strand =
        relay_.open({listener_, stream().peer(), stream().local_address(), tls ? std::optional(*tls) : std::nullopt});
    if (strand && *strand) return join(std::move(*strand));
    if (strand && loop().now_ms() < until_ms) {
      next_look_ = after(look_again_ms, [=, this] { look(until_ms); });
      return;
    }
    BRAID_LOG_LIMITED(warning, "relay", {{"peer", stream().peer().text()}}, "refused: {}",
                      strand ? "the data node is unreachable" : strand.error());
    quit();
  }

  void join(std::unique_ptr<Stream> strand) {
    LogServices& services = relay_.services();
    strand_ = std::move(strand);
    ++services.metrics.relayed_connections;
    strand_->limit_backlog(services.budget, services.settings.limits.send_timeout_ms);
    for (Stream* side : {&stream(), strand_.get()}) side->set_marks(splice_low_mark, splice_high_mark);
    strand_->start(far_side_);
    stream().resume_reading();
  }

  Relay& relay_;
  const std::string listener_;
  Admission admission_;
  bool is_draining_ = false;
  FarSide far_side_{*this};
  std::unique_ptr<Stream> strand_;
  Timer next_look_;
};

}  // namespace

void spawn_splice(Relay& relay, std::string listener, std::unique_ptr<Stream> stream, Admission admission) {
  spawn_on<Splice>(relay.services().loop, relay, std::move(listener), std::move(stream), std::move(admission));
}

}  // namespace braid::relay
