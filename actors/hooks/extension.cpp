// Braid, Apache-2.0.
#include "actors/hooks/extension.hpp"

namespace braid {
namespace {

/// A machine that is busy makes any call slow now and then. A hundred quick ones make up for that.
constexpr std::int32_t kDebtOfSlowCall = 100, kMostDebt = 4 * kDebtOfSlowCall;
constexpr std::int64_t kExcusedUsOfByte = 2;

}  // namespace

void Extension::say(log::Level level, std::string_view text) {
  if (log::enabled(level)) log::limited(log_limit_, level, "extension", {{"name", name}}, "{}", text);
}

void Extension::note_slow(const std::string& what) {
  ++slow_calls;
  say(log::Level::warning, "it " + what);
  if ((debt_ += kDebtOfSlowCall) > kMostDebt) stop("it is slow again and again; last it " + what);
}

/// Else whoever may publish could switch a filter off for all, with five large messages.
void Extension::note_long_call(std::int64_t took_us, std::size_t given_bytes) {
  const std::string what = "has taken " + std::to_string(took_us / 1000) + " ms of a loop";
  if (took_us > kSlowUs + kExcusedUsOfByte * static_cast<std::int64_t>(given_bytes)) return note_slow(what);
  ++slow_calls;
  say(log::Level::warning, fmt::format("it {}, for {} bytes", what, given_bytes));
}

void Extension::stop(const std::string& why) {
  const std::lock_guard lock(mutex_);
  if (is_stopped_.exchange(true)) return;
  why_stopped_ = why;
  log::error("extension", {{"name", name}}, "stopped, and not called any more: {}", why);
}

void Extension::stop_after_exception() {
  try {
    throw;
  } catch (const std::exception& thrown) {
    stop(std::string("it has thrown: ") + thrown.what());
  } catch (...) {
    stop("it has thrown");
  }
}

std::string Extension::why_stopped() const {
  const std::lock_guard lock(mutex_);
  return why_stopped_;
}

void Extension::set_responder(Responder::Of kind, std::size_t index, Responder responder) {
  const std::lock_guard lock(mutex_);
  responders_.erase({kind, index});
  if (responder.answer) responders_.emplace(std::pair(kind, index), std::move(responder));
}

std::optional<Extension::Responder> Extension::find_responder(std::size_t loop,
                                                              std::optional<std::size_t> shard) const {
  using Of = Responder::Of;
  const std::lock_guard lock(mutex_);
  const std::pair<Of, std::size_t> places[] = {{Of::loop, loop}, {Of::node, 0}, {Of::shard, shard.value_or(0)}};
  for (const auto& place : std::span(places).subspan(shard ? 2 : 0))
    if (const auto found = responders_.find(place); found != responders_.end()) return found->second;
  return std::nullopt;
}

}  // namespace braid
