// Braid, Apache-2.0.
#include "connect/runtime/health.hpp"

namespace braid::connect {
namespace {

constexpr std::int64_t kReviewEveryMs = 250;
constexpr std::int64_t kFailingAfterUs = 5'000'000;
/// A source may connect, and fail again at once.
constexpr std::int64_t kRecoveredAfterUs = 1'000'000;

}  // namespace

void ConnectorHealth::note_error() {
  last_error_us_ = ground_.shard.now_us();
  if (!std::exchange(is_reviewing_, true)) {
    first_error_us_ = last_error_us_;
    ground_.shard.after(kReviewEveryMs, alive([this] { review(); }));
  }
  judge();
}

void ConnectorHealth::set_broken(bool is_broken) {
  if (std::exchange(is_broken_, is_broken) == is_broken) return;
  *ground_.failing += is_broken ? 1 : -1;
  if (is_broken) note_error();
}

void ConnectorHealth::set_overtaken(bool is_overtaken) {
  if (!is_overtaken) return overtaken_.reset();
  if (overtaken_) return;
  overtaken_ = ground_.broker.report_problem("retention has deleted records that the connector " + ground_.name +
                                             " has not delivered: resume or reset it");
}

void ConnectorHealth::judge() {
  if (!problem_ && (is_broken_ || is_urgent_() || last_error_us_ - first_error_us_ >= kFailingAfterUs))
    problem_ = ground_.broker.report_problem("the connector " + ground_.name +
                                             " is failing: see `braid connect describe " + ground_.name + "`");
}

void ConnectorHealth::review() {
  if (*ground_.failing != 0) last_error_us_ = ground_.shard.now_us();
  if (ground_.shard.now_us() - last_error_us_ >= kRecoveredAfterUs) {
    is_reviewing_ = false;
    return problem_.reset();
  }
  judge();
  ground_.shard.after(kReviewEveryMs, alive([this] { review(); }));
}

}  // namespace braid::connect
