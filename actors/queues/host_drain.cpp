// Braid, Apache-2.0.
//
// The ordered end of a loop's queues. Messages go on expiring, and one that has been stored elsewhere but is not
// written down as gone would be routed again by the next start. So no more leave, and the last write waits for those
// that have.
#include "actors/queues/host.hpp"

namespace braid {
namespace {

/// A letter's way may lead through what has stopped already, and settlements must not be lost over that.
constexpr std::int64_t kLastDeadLettersMs = 2000;

class QueueDrainer final : public Pinned<caf::event_based_actor> {
 public:
  QueueDrainer(caf::actor_config& config, Loop& loop, QueueHost host, std::function<void()> drained)
      : Pinned(config, loop), host_(std::move(host)), drained_(std::move(drained)) {}
  caf::behavior make_behavior() override {
    const auto end = [this] {
      quit();
      drained_();
    };
    ask(
        this, host_, SyncSettlements{}, [end](const SettlementsSynced&) { end(); }, [end](caf::error) { end(); });
    return {[](const SyncSettlements&) {}};
  }

 private:
  QueueHost host_;
  std::function<void()> drained_;
};

}  // namespace

void drain_queues(QueueServices& services, std::function<void()> drained) {
  const QueueHost& host = services.queues.at(services.loop.index().value);
  auto* const actor = static_cast<QueueHostActor*>(caf::actor_cast<caf::abstract_actor*>(host));
  services.loop.when(
      [actor] { return !actor->stop_routing(); },
      [&services, host, drained = std::move(drained)] { spawn_on<QueueDrainer>(services.loop, host, drained); },
      kLastDeadLettersMs);
}

}  // namespace braid
