// Braid, Apache-2.0.
//
// Quotas in a session: what requests and answers draw from the client's buckets, and the pause of who drew too much
// (KIP-219): the answer goes out at once and says how long, and until then nothing else of the connection is started.
#include <algorithm>
#include <limits>

#include "actors/kafka/session.hpp"

namespace braid::kafka {

namespace {
/// Who was refused for want of room on the disk sends the same records again at once, and some clients all day long.
constexpr std::int64_t kNoRoomPauseUs = 1'000'000;
/// As in Kafka: heartbeats get through, and what is owed stays.
constexpr std::int64_t kLongestTimePauseUs = 1'000'000;
}  // namespace

/// One that is refused is kept waiting first, so that its client does not come back at once.
void Session::charge_connection() {
  const std::optional<std::int64_t> wait_us = access_.count_connection_us(peer_ip_);
  if (wait_us == 0) return;
  if (wait_us) {
    mute(*wait_us);
  } else {
    hold_requests();
    mute_timer_ = after(QuotaBuckets::kLongestConnectionWaitUs / 1000,
                        [this] { disconnect("its address has exceeded its connection_creation_rate"); });
  }
  loop().post(guard([this] {  // its stream has not begun yet
    if (!ended_ && has_stream()) put_back_pressure();
  }));
}

void Session::charge_request(const Call& call) {
  if (!login_.is_fixed) return;  // quotas are looked up once, and it may yet become another user
  const SessionQuotas* quotas = access_.quotas_for(client_id_);
  time_.is_limited = quotas && quotas->time();
  if (time_.is_limited) mute(std::min(pay_time_us(quotas), kLongestTimePauseUs));
  if (quotas && quotas->produce() && call.key == ApiKey::produce)
    mute(quotas->produce()->draw_us(static_cast<double>(call.request_bytes), loop().now_us()));
}

std::int64_t Session::pay_time_us(const SessionQuotas* quotas) {
  constexpr double us_of_percent = 10'000;  // in a second
  const auto percent = static_cast<double>(std::exchange(time_.unpaid_us, 0)) / us_of_percent;
  return quotas && quotas->time() ? quotas->time()->draw_us(percent, loop().now_us()) : 0;
}

void Session::hold_back_producer() {
  mute(kNoRoomPauseUs);
}

/// No more than a window of its quota: the pause for it would outlast the client's patience.
std::int64_t Session::most_fetched_bytes() {
  const auto most =
      static_cast<std::int64_t>(std::min(settings().max_fetch_bytes, services_.budget.largest_request_bytes()));
  const SessionQuotas* quotas = access_.quotas_for(client_id_);
  if (!quotas || !quotas->consume()) return most;
  const double seconds = std::max(static_cast<double>(settings().quota_window_ms) / 1000, 1.0);
  return static_cast<std::int64_t>(std::min(quotas->consume()->rate() * seconds, static_cast<double>(most)));
}

void Session::charge_fetch(const FetchResponse& response) {
  const SessionQuotas* quotas = access_.quotas_for(client_id_);
  if (!quotas || !quotas->consume()) return;
  std::size_t bytes = 0;
  for (const auto& topic : response.responses)
    for (const auto& partition : topic.partitions) bytes += partition.records ? partition.records->size() : 0;
  charge_fetched(bytes);
}

void Session::charge_fetched(std::size_t bytes) {
  const SessionQuotas* quotas = access_.quotas_for(client_id_);
  if (bytes > 0 && quotas && quotas->consume())
    mute(quotas->consume()->draw_us(static_cast<double>(bytes), loop().now_us()));
}

bool Session::take_mutations(std::size_t partitions, bool strict) {
  const SessionQuotas* quotas = access_.quotas_for(client_id_);
  if (!quotas || !quotas->mutate()) return true;
  const std::int64_t now_us = loop().now_us();
  const std::int64_t wait_us = quotas->mutate()->wait_us(now_us);
  if (strict && wait_us > 0) {
    mute(wait_us);
    return false;
  }
  const std::int64_t pause_us = quotas->mutate()->draw_us(static_cast<double>(partitions), now_us);
  // A strict client learns of it by its next request's code.
  if (!strict) mute(pause_us);
  return true;
}

std::int32_t Session::muted_for_ms() const {
  if (muted_until_us_ == 0) return 0;
  const std::int64_t left_us = muted_until_us_ - loop().now_us();
  return static_cast<std::int32_t>(
      std::clamp<std::int64_t>((left_us + 999) / 1000, 0, std::numeric_limits<std::int32_t>::max()));
}

void Session::mute(std::int64_t pause_us) {
  const std::int64_t until_us = loop().now_us() + pause_us;
  if (pause_us <= 0 || until_us <= muted_until_us_) return;
  ++services_.metrics.quota_pauses;
  muted_until_us_ = until_us;
  mute_timer_ = after(muted_for_ms(), [this] {
    muted_until_us_ = 0;
    if (ended_ || !has_stream()) return;
    start_fetch();
    put_back_pressure();
  });
}

}  // namespace braid::kafka
