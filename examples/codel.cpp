// Braid, Apache-2.0.
//
// CoDel as the drop policy of AMQP queues (Nichols and Jacobson, "Controlling Queue Delay", 2012, and RFC 8289).
//
// A burst may wait as long as it needs. But if every message has waited longer than the target for a whole interval,
// the queue is overloaded. CoDel then drops one, and drops the next ones at distances that shrink with the square root
// of their count, until the delay is below the target again.
//
//   braid simulate --seeds 1..5 --extension codel.so --csv codel.csv --plot codel.svg codel.yaml
#include <braid/policies.hpp>
#include <cmath>

using namespace braid::ext;

namespace {

class CoDel {
 public:
  CoDel(double target_ms, double interval_ms) : target_ms_(target_ms), interval_ms_(interval_ms) {}

  bool drops(double now_ms, double waited_ms, bool is_last) {
    if (waited_ms < target_ms_ || is_last) {
      overloaded_from_ms_.reset();
      is_dropping_ = false;
      return false;
    }
    if (!overloaded_from_ms_) overloaded_from_ms_ = now_ms + interval_ms_;
    if (now_ms < (is_dropping_ ? next_drop_ms_ : *overloaded_from_ms_)) return false;
    is_dropping_ ? void(++count_) : begin_dropping(now_ms);
    next_drop_ms_ += interval_ms_ / std::sqrt(count_);
    return true;
  }

 private:
  /// An overload that returns soon begins with the rate that has ended the one before.
  void begin_dropping(double now_ms) {
    const double of_last_overload = count_ - first_count_;
    count_ = of_last_overload > 1 && now_ms - next_drop_ms_ < 16 * interval_ms_ ? of_last_overload : 1;
    first_count_ = count_;
    next_drop_ms_ = now_ms;
    is_dropping_ = true;
  }

  double target_ms_, interval_ms_;
  std::optional<double> overloaded_from_ms_;
  bool is_dropping_ = false;
  double next_drop_ms_ = 0, count_ = 0, first_count_ = 0;
};

using QueueKey = std::pair<std::string, std::string>;

}  // namespace

BRAID_EXTENSION(codel, Definition& it) {
  it.describe("Keeps the delay of overloaded queues short by dropping messages");
  const std::string prefix = it.text("queues", "jobs", "It applies to the queues whose names begin with this.");
  const CoDel fresh(static_cast<double>(it.duration_ms("target", 5, 1, 60'000, "The delay that it aims at.")),
                    static_cast<double>(it.duration_ms("interval", 100, 1, 600'000, "How long a burst may last.")));
  if (!it.flag("enabled", true, "If false, the queues keep the built-in policy.")) return;

  it.on_each_loop([prefix, fresh](Host& host) {
    auto& queues = host.keep<std::map<QueueKey, CoDel>>();
    const auto drop = [&host, &queues, fresh](const QueueView& queue, const QueueHead& head) {
      CoDel& codel = queues.try_emplace(QueueKey(queue.vhost, queue.name), fresh).first->second;
      return codel.drops(static_cast<double>(host.now_us()) / 1000, static_cast<double>(head.waited_ms),
                         queue.ready <= 1);
    };
    set_queue_policy(host, {.prefix = prefix, .drop = drop});
    observe(host, [&queues](const ActorEvent& event) {
      if (event.kind == ActorEvent::Kind::queue_deleted) queues.erase(QueueKey(event.scope, event.name));
    });
  });
}
