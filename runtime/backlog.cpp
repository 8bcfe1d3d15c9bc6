// Braid, Apache-2.0.
#include "runtime/backlog.hpp"

#include <algorithm>
#include <utility>

namespace braid {

namespace {
/// How often a connection with something to send is looked at within the time that the peer has.
constexpr int kLooks = 4;
constexpr std::int64_t kShareCountedEveryMs = 100;
}  // namespace

void Backlog::update(std::size_t unsent_bytes, std::size_t received_bytes) {
  if (own_bytes_ == unsent_bytes_ || unsent_bytes == 0) {
    own_bytes_ = unsent_bytes;
  } else {
    // What came since is its own, and what it has taken since was as much its own as the rest.
    const std::uint64_t written = connection_.taken_bytes() + unsent_bytes;
    const std::uint64_t added = written - std::min(written, std::exchange(written_bytes_, written));
    const double left = static_cast<double>(unsent_bytes) / static_cast<double>(unsent_bytes_ + added);
    own_bytes_ = static_cast<std::uint64_t>(static_cast<double>(own_bytes_ + added) * left);
  }
  unsent_bytes_ = unsent_bytes;
  received_bytes_ = received_bytes;
  count();
  if (unsent_bytes == 0 || timer_.value != 0) return;
  last_taken_ = connection_.taken_bytes();
  quiet_looks_ = 0;
  watch();
}

void Backlog::count() {
  kept_.set(loop_, own_bytes_ + received_bytes_, [this] { give_way(); });
}

void Backlog::give_way() {
  const std::uint64_t own = std::min(connection_.own_bytes(), unsent_bytes_);
  if (own + received_bytes_ > kept_.bytes() / 2) return end(CloseReason::Kind::over_budget);
  count_share(own);
}

void Backlog::count_share(std::uint64_t own_bytes) {
  own_bytes_ = own_bytes;
  written_bytes_ = connection_.taken_bytes() + unsent_bytes_;
  count();
  if (own_bytes_ == unsent_bytes_ || counts_again_) return;
  counts_again_ = std::make_shared<bool>();
  const auto again = [this, alive = std::weak_ptr(counts_again_)] {
    if (alive.expired()) return;
    counts_again_.reset();
    if (own_bytes_ != unsent_bytes_) count_share(std::min(connection_.own_bytes(), unsent_bytes_));
  };
  // All timers that are due are one handler, and a thousand connections may share one message.
  loop_.after(kShareCountedEveryMs, [&loop = loop_, again] { loop.post(again); });
}

void Backlog::watch() {
  timer_ = loop_.after(std::max<std::int64_t>(stalled_after_ms_ / kLooks, 1), [this] {
    timer_ = TimerId{};
    if (unsent_bytes_ == 0) return;
    const std::uint64_t taken = connection_.taken_bytes();
    quiet_looks_ = std::exchange(last_taken_, taken) == taken ? quiet_looks_ + 1 : 0;
    if (quiet_looks_ == kLooks) return end(CloseReason::Kind::stalled);
    watch();
  });
}

void Backlog::end(CloseReason::Kind kind) {
  const auto end = connection_.end;
  end({kind, 0});
}

}  // namespace braid
