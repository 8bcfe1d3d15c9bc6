// Braid, Apache-2.0.
#include "actors/log/health/node_health.hpp"

#include <cassert>

namespace braid {

namespace {
/// Turns are bounded to milliseconds; a machine that swaps or a debugger may take its time.
constexpr std::int64_t kStuckMs = 10'000;
/// So long a write that failed is spoken of.
constexpr std::int64_t kFailureShownMs = 60'000;
constexpr std::size_t kDamagesShown = 20;
}  // namespace

HealthReport NodeHealth::report(Probe probe, std::int64_t now_ms) const {
  const std::lock_guard lock(mutex_);
  HealthReport report;
  if (probe != Probe::ready) report.checks.push_back(loops_turn(now_ms));
  if (probe == Probe::live) return report;
  HealthCheck listening{"listening", {}}, caught_up{"caught up", {}}, staying{"not stopping", {}};
  if (!listening_) listening.problems.emplace_back("the broker is not listening yet");
  for (const auto& [what, parts] : reading_) caught_up.problems.push_back(what + " are still being read from the log");
  if (stopping_) staying.problems.emplace_back("the broker is stopping");
  report.checks.push_back(std::move(listening));
  report.checks.push_back(std::move(caught_up));
  report.checks.push_back(std::move(staying));
  if (probe == Probe::ready) return report;
  report.checks.push_back(disk_writes(now_ms));
  HealthCheck space{"disk space", {}};
  if (disk_low_)
    space.problems.emplace_back(
        "free disk space is below limits.disk_free_bytes: publishers are blocked until you free space");
  report.checks.push_back(std::move(space));
  report.checks.push_back(data_is_whole(now_ms));
  if (stores_) report.checks.push_back(*stores_);
  for (const auto& [name, problems] : recent_) {
    HealthCheck check{name, {}};
    for (const auto& [subject, problem] : problems)
      if (now_ms < problem.until_ms) check.problems.push_back(problem.text);
    if (!check.problems.empty()) report.checks.push_back(std::move(check));
  }
  return report;
}

void NodeHealth::report_for_a_while(const std::string& check, const std::string& subject, std::string problem,
                                    std::int64_t now_ms) {
  constexpr std::int64_t kReportedMs = 60'000;
  constexpr std::size_t kMaxSubjects = 20;
  const std::lock_guard lock(mutex_);
  auto& problems = recent_[check];
  std::erase_if(problems, [now_ms](const auto& each) { return each.second.until_ms <= now_ms; });
  if (problems.size() < kMaxSubjects || problems.contains(subject))
    problems[subject] = {std::move(problem), now_ms + kReportedMs};
}

HealthCheck NodeHealth::loops_turn(std::int64_t now_ms) const {
  HealthCheck check{"loops turn", {}};
  for (std::size_t i = 0; i < loops_.size(); ++i)
    if (loops_[i].turned_ms >= 0 && now_ms - loops_[i].turned_ms > kStuckMs)
      check.problems.push_back("loop " + std::to_string(i) + " has been stuck for " +
                               std::to_string((now_ms - loops_[i].turned_ms) / 1000) + " s");
  return check;
}

HealthCheck NodeHealth::disk_writes(std::int64_t now_ms) const {
  HealthCheck check{"disk writes", {}};
  for (const LoopState& loop : loops_)
    if (loop.failed_ms >= 0 && now_ms - loop.failed_ms <= kFailureShownMs) {
      check.problems.emplace_back("writes to the disk have failed within the last minute: see the log");
      break;
    }
  return check;
}

HealthCheck NodeHealth::data_is_whole(std::int64_t now_ms) const {
  HealthCheck check{"stored data", {}};
  if (journals_gone_)
    check.problems.emplace_back(
        "the journal folder of the data directory is missing: the next start will find no messages");
  if (!catalog_trouble_.empty()) check.problems.push_back(catalog_trouble_);
  const DamageRegister::Open open = damage.open(kDamagesShown);
  for (const DamageRegister::Damage& each : open.shown)
    check.problems.push_back(each.text + " (found " + std::to_string((now_ms - each.since_ms) / 1000) + " s ago)");
  if (open.damages > open.shown.size())
    check.problems.push_back(std::to_string(open.damages - open.shown.size()) +
                             " more damaged ranges are listed in the log");
  return check;
}

void NodeHealth::turned(std::size_t loop, std::int64_t now_ms, std::uint64_t failed_writes,
                        std::optional<NodeId> contradicted_by) {
  const std::lock_guard lock(mutex_);
  LoopState& state = loops_.at(loop);
  state.turned_ms = now_ms;
  if (std::exchange(state.failed_writes, failed_writes) != failed_writes) state.failed_ms = now_ms;
  state.contradicted_by = contradicted_by;
}

std::set<NodeId> NodeHealth::contradicted_by() const {
  const std::lock_guard lock(mutex_);
  std::set<NodeId> nodes;
  for (const LoopState& loop : loops_)
    if (loop.contradicted_by) nodes.insert(*loop.contradicted_by);
  return nodes;
}

void NodeHealth::reads(const std::string& what) {
  const std::lock_guard lock(mutex_);
  ++reading_[what];
}

void NodeHealth::has_read(const std::string& what) {
  const std::lock_guard lock(mutex_);
  const auto found = reading_.find(what);
  assert(found != reading_.end());
  if (--found->second == 0) reading_.erase(found);
}

void NodeHealth::forget_shard_services() {
  const std::lock_guard lock(mutex_);
  reading_.clear();
}

void NodeHealth::listens() {
  const std::lock_guard lock(mutex_);
  listening_ = true;
}

void NodeHealth::stops() {
  stopping_ = true;
}

void NodeHealth::stores_have(std::vector<std::string> problems) {
  const std::lock_guard lock(mutex_);
  stores_ = HealthCheck{"object stores", std::move(problems)};
}

void NodeHealth::catalog_has(std::string trouble) {
  const std::lock_guard lock(mutex_);
  catalog_trouble_ = std::move(trouble);
}

void NodeHealth::disk_is_low(bool low) {
  const std::lock_guard lock(mutex_);
  disk_low_ = low;
}

void NodeHealth::journals_are_gone(bool gone) {
  const std::lock_guard lock(mutex_);
  journals_gone_ = gone;
}

}  // namespace braid
