// Braid, Apache-2.0.
#include "actors/hooks/extension.hpp"

#include "model/internal_topics.hpp"
#include "runtime/loop.hpp"

namespace braid {
namespace {

/// Page faults and locks make any call slow now and then. A hundred quick ones make up for that.
constexpr std::int32_t kDebtOfSlowCall = 100, kMostDebt = 4 * kDebtOfSlowCall;

/// When a process is held up, all its loops have a slow call at once. So one adds to the debt only if no other has
/// meanwhile: if that is still no more than `before`.
void count_slow(Extension& it, std::atomic<std::int32_t>& debt, std::int32_t before, const std::string& what) {
  ++it.slow_calls;
  it.say(log::Level::warning, "it " + what);
  if (it.code().goes_on_when_slow) return;
  std::int32_t found = debt;
  do {
    if (found > before) return;
  } while (!debt.compare_exchange_weak(found, found + kDebtOfSlowCall));
  if (found + kDebtOfSlowCall > kMostDebt) it.stop("it is repeatedly slow; most recently it " + what);
}

std::string has_taken(std::int64_t took_us) {
  return "has taken " + std::to_string(took_us / 1000) + " ms of a loop";
}

}  // namespace

std::string state_topic_of(const Extension& extension) {
  return std::string(kExtensionTopics) + extension.name;
}

void Extension::say(log::Level level, std::string_view text) {
  if (log::enabled(level)) log::limited(log_limit_, level, "extension", {{"name", name}}, "{}", text);
}

void Extension::note_slow(const std::string& what) {
  count_slow(*this, debt_, kMostDebt, what);
}

void Extension::note_long_call(std::int64_t took_us) {
  count_slow(*this, debt_, 0, has_taken(took_us));
}

bool Extension::call_watched(const Loop& loop, const std::function<void()>& work, std::int64_t& took_us) {
  const std::int32_t debt_before = debt_;
  const ThreadUse before = ThreadUse::now();
  const std::int64_t began_us = loop.now_us();
  if (!attempt(work)) return false;
  if ((took_us = loop.now_us() - began_us) <= kSlowUs) return --debt_, true;
  const ThreadUse after = ThreadUse::now();
  const bool was_kept_from_running =
      after.preemptions != before.preemptions && after.waits == before.waits && after.cpu_us - before.cpu_us <= kSlowUs;
  if (!was_kept_from_running) count_slow(*this, debt_, debt_before, has_taken(took_us));
  return true;
}

void Extension::stop(const std::string& why) {
  if (is_the_brokers) return say(log::Level::error, why);
  const std::lock_guard lock(mutex_);
  if (is_stopped_.exchange(true)) return;
  why_stopped_ = why;
  if (code().is_supervised)
    log::error("extension", {{"name", name}}, "stopped, and will be restarted: {}", why);
  else
    log::error("extension", {{"name", name}}, "stopped, and not called any more: {}", why);
  if (stopped_) stopped_();
}

void Extension::resume() {
  const std::lock_guard lock(mutex_);
  why_stopped_.clear();
  debt_ = 0;
  is_stopped_ = false;
}

void Extension::watch_stops(std::function<void()> stopped) {
  const std::lock_guard lock(mutex_);
  stopped_ = std::move(stopped);
  if (stopped_ && is_stopped()) stopped_();
}

void Extension::install(std::shared_ptr<const ExtensionCode> code) {
  const std::lock_guard lock(mutex_);
  code_.store(installed_.emplace_back(std::move(code)).get(), std::memory_order_release);
}

std::shared_ptr<const ExtensionCode> Extension::share_code() const {
  const std::lock_guard lock(mutex_);
  return installed_.back();
}

std::string describe_current_exception() {
  try {
    throw;
  } catch (const std::exception& thrown) {
    return std::string("it threw an exception: ") + thrown.what();
  } catch (...) {
    return "it threw an exception";
  }
}

void Extension::stop_after_exception() {
  stop(describe_current_exception());
}

std::string Extension::why_stopped() const {
  const std::lock_guard lock(mutex_);
  return why_stopped_;
}

std::shared_ptr<ext::Metric> Extension::find_or_add(LabelledFigure figure) {
  const std::lock_guard lock(mutex_);
  if (labelled_.size() > 2 * labelled_at_sweep_) {
    std::erase_if(labelled_, [](const auto& each) { return each.second.value.expired(); });
    labelled_at_sweep_ = labelled_.size();
  }
  LabelledFigure& known = labelled_.try_emplace({figure.what, figure.labels}, figure).first->second;
  std::shared_ptr<ext::Metric> value = known.value.lock();
  if (!value) known.value = value = std::make_shared<ext::Metric>(0);
  return value;
}

std::vector<Extension::LabelledFigure> Extension::labelled_figures() const {
  const std::lock_guard lock(mutex_);
  std::vector<LabelledFigure> all;
  for (const auto& [key, figure] : labelled_) all.push_back(figure);
  return all;
}

std::shared_ptr<const std::string> Extension::add_problem(std::string sentence) {
  auto problem = std::make_shared<const std::string>(std::move(sentence));
  const std::lock_guard lock(mutex_);
  if (problems_.size() == problems_.capacity())
    std::erase_if(problems_, [](const auto& each) { return each.expired(); });
  problems_.push_back(problem);
  return problem;
}

std::vector<std::string> Extension::problems() const {
  constexpr std::size_t kMostListed = 20;
  const std::lock_guard lock(mutex_);
  std::vector<std::string> listed;
  std::size_t count = 0;
  for (const auto& each : problems_)
    if (const auto problem = each.lock(); problem && ++count <= kMostListed) listed.push_back(*problem);
  if (count > kMostListed)
    listed.push_back("the extension " + name + " has " + std::to_string(count - kMostListed) + " more problems");
  return listed;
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
