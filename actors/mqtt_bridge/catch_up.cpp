// Braid, Apache-2.0.
#include "actors/mqtt_bridge/catch_up.hpp"

#include <algorithm>

#include "actors/routing/broker_names.hpp"
#include "actors/sessions/session_calls.hpp"
#include "runtime/log.hpp"

namespace braid::mqtt {
namespace {

constexpr std::int64_t kSampleEveryMs = 1000, kSaveOffsetsEveryMs = 10'000;
/// A committed record has reached the queue after this time.
constexpr std::int64_t kRoutingDelayMs = 2000;
/// The logs of a quiet bridge are measured seldom.
constexpr std::int64_t kQuietAfterMs = 5000, kMeasureQuietEveryMs = 30'000;
constexpr std::size_t kMaxKeptEnds = 32;

}  // namespace

BridgeCatchUp::BridgeCatchUp(PinnedBase& bridge, SessionServices& services, const std::string& name,
                             const BridgedNames& out, BridgeStore store, std::function<void()> has_messages)
    : bridge_(bridge),
      services_(services),
      name_(name),
      store_(std::move(store)),
      has_messages_(std::move(has_messages)),
      logs_(services, name, out),
      reader_(bridge, services, logs_, has_messages_),
      watch_(services.settings.mqtt_protocol.max_queued_messages, services.settings.mqtt_protocol.max_queued_bytes) {}

void BridgeCatchUp::start(std::function<void()> ready) {
  ready_ = std::move(ready);
  sample();
}

void BridgeCatchUp::note_connected(bool is_connected) {
  is_connected_ = is_connected;
  if (!is_connected) reads_logs_ = has_planned_queue_first_ = false;
  if (!is_connected) reader_.rewind();
  choose_source();
}

bool BridgeCatchUp::replaces(std::string_view name, std::size_t bytes, bool is_queued) {
  active_ms_ = bridge_.loop().now_ms();
  if (is_queued) watch_.note_delivered(bytes);
  if (!has_overflowed_ && watch_.may_have_overflowed()) choose_source();
  BridgedLogs::Log* const log = reads_logs_ ? logs_.log_of(name) : nullptr;
  if (!log) return false;
  ++replaced_;
  log->may_have_more = true;
  return true;
}

void BridgeCatchUp::note_acknowledged() {
  watch_.note_acknowledged();
  if (has_overflowed_ && !reads_logs_) choose_source();
  if (is_loaded_ && !has_overflowed_ && watch_.is_sample_due() && !logs_.all().empty()) sample();
}

// -- sampling ---------------------------------------------------------------------------------------------------------

void BridgeCatchUp::sample() {
  if (std::exchange(is_sampling_, true)) return;
  logs_.find_logs();
  if (logs_.all().empty()) {
    watch_.begin_sample();
    watch_.end_sample(0, 0);
    watch_.forget_overflow();
    return finish_sample();
  }
  if (!is_loaded_) return load();
  watch_.set_limits(services_.settings.mqtt_protocol.max_queued_messages,
                    services_.settings.mqtt_protocol.max_queued_bytes);
  watch_.begin_sample();
  const std::string client_id = std::string(kBridgeClientPrefix) + name_;
  calls::call(&bridge_, services_, {client_shard(services_, client_id)}, DescribeSessions{{client_id}, 0}, {},
              [this](const Result<SessionsDescribed, Errc>& described) {
                if (!described) return finish_sample();
                take_waiting(described->sessions.empty() ? 0 : described->sessions.front().logged);
              });
}

void BridgeCatchUp::load() {
  store_.load(bridge_.guard([this](const std::optional<std::string>& stored) {
    if (!stored) return finish_sample();
    const Json state = parse_json(*stored).value_or({});
    if (const Json* offsets = state.find("forwarded")) logs_.restore(*offsets);
    has_overflowed_ = is_overflow_saved_ = state.find("overflowed") != nullptr;
    saved_ = *stored;
    is_loaded_ = true;
    is_sampling_ = false;
    sample();
  }));
}

void BridgeCatchUp::take_waiting(std::uint64_t waiting) {
  const std::int64_t now_ms = bridge_.loop().now_ms();
  const bool is_any_unknown = std::ranges::any_of(logs_.all(), [](const auto& it) { return it.second.forwarded < 0; });
  if (waiting != watch_.waiting() || has_overflowed_ || is_any_unknown) active_ms_ = now_ms;
  watch_.end_sample(waiting, now_ms);
  if (is_any_unknown && !reads_logs_) queue_first_until_ = watch_.acknowledged() + waiting;
  if (waiting == 0) queue_first_until_ = 0;
  if (now_ms - measured_ms_ < (now_ms - active_ms_ < kQuietAfterMs ? kSampleEveryMs / 2 : kMeasureQuietEveryMs))
    return finish_sample();
  logs_.measure(bridge_, [this, replaced_before = replaced_](bool is_complete) {
    if (is_complete) take_bounds(replaced_before);
    finish_sample();
  });
}

void BridgeCatchUp::take_bounds(std::uint64_t replaced_before) {
  measured_ms_ = bridge_.loop().now_ms();
  // A measurement that waits for a long queue keeps its place, and the newest ones are needed next.
  if (ends_.size() >= kMaxKeptEnds) ends_.erase(std::next(ends_.begin(), kMaxKeptEnds / 2));
  Ends& ends = ends_[measured_ms_];
  bool is_all_forwarded = true;
  for (auto& [id, log] : logs_.all()) {
    // What a log had before the bridge started is not the bridge's to send. But a full queue shows that the bridge has
    // run before, and has ended before it could store its first positions.
    if (log.forwarded < 0) {
      const bool is_resumed = saved_.empty() && watch_.may_have_overflowed();
      log.next = log.forwarded = ready_ && !is_resumed ? log.end : log.start;
      save_at_ms_ = 0;
    }
    if (!reads_logs_) log.next = log.forwarded = std::min(log.forwarded, log.end);
    ends[id] = log.end;
    log.may_have_more |= log.next < log.end;
    is_all_forwarded &= log.forwarded >= log.end;
  }
  if (!reads_logs_) return;
  // Every copy that has been discarded was in the logs before they were measured.
  if (!is_all_forwarded || watch_.waiting() != 0 || replaced_ != replaced_before || !reader_.is_idle())
    return has_messages_();
  log::info("mqtt", {{"bridge", name_}}, "it has caught up");
  reads_logs_ = has_overflowed_ = is_overflow_saved_ = has_planned_queue_first_ = false;
  watch_.forget_overflow();
  save_at_ms_ = 0;
}

void BridgeCatchUp::finish_sample() {
  if (const auto sampled_ms = watch_.forwarded_sample(); sampled_ms && !has_overflowed_)
    for (; !ends_.empty() && ends_.begin()->first <= *sampled_ms - kRoutingDelayMs; ends_.erase(ends_.begin()))
      for (const auto& [id, end] : ends_.begin()->second)
        if (const auto log = logs_.all().find(id); log != logs_.all().end())
          log->second.next = log->second.forwarded = std::max(log->second.forwarded, end);
  choose_source();
  if (is_loaded_ && bridge_.loop().now_ms() >= save_at_ms_) save();
  is_sampling_ = false;
  timer_ = bridge_.after(kSampleEveryMs, [this] { sample(); });
  if (ready_) std::exchange(ready_, nullptr)();
}

// -- the source -------------------------------------------------------------------------------------------------------

void BridgeCatchUp::choose_source() {
  if (is_loaded_ && !has_overflowed_ && watch_.may_have_overflowed() && !logs_.all().empty()) {
    has_overflowed_ = true;
    save();
  }
  // Delivery hooks see the queue's messages only.
  if (services_.delivery_hooks) reads_logs_ = false;
  if (reads_logs_ || !is_overflow_saved_ || !is_connected_ || services_.delivery_hooks) return;
  const auto has_gap = [](const auto& it) { return it.second.forwarded < it.second.start; };
  if (!std::exchange(has_planned_queue_first_, true) && std::ranges::any_of(logs_.all(), has_gap))
    queue_first_until_ = watch_.acknowledged() + watch_.waiting();
  if (watch_.acknowledged() < queue_first_until_) return;
  reads_logs_ = true;
  for (auto& [id, log] : logs_.all()) log.may_have_more = true;
  has_messages_();
}

/// The queue's copies are discarded only once a restart would know that.
void BridgeCatchUp::save() {
  Json::Object state{{"forwarded", logs_.to_stored()}};
  if (has_overflowed_) state.emplace_back("overflowed", true);
  const std::string text = to_json(state);
  if (text == saved_ || std::exchange(is_saving_, true)) return;
  save_at_ms_ = bridge_.loop().now_ms() + (reads_logs_ ? kSampleEveryMs : kSaveOffsetsEveryMs);
  store_.save(text, bridge_.guard([this, text, had_overflowed = has_overflowed_](bool is_saved) {
    is_saving_ = false;
    saved_ = is_saved ? text : "";
    if (!is_saved) return void(save_at_ms_ = 0);
    if (!std::exchange(is_overflow_saved_, had_overflowed && has_overflowed_) && is_overflow_saved_)
      log::info("mqtt", {{"bridge", name_}}, "its queue may be full, so it will catch up from the topics");
    had_overflowed == has_overflowed_ ? choose_source() : save();
  }));
}

}  // namespace braid::mqtt
