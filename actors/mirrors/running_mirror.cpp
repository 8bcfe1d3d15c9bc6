// Braid, Apache-2.0.
#include "actors/mirrors/running_mirror.hpp"
#include "actors/mirrors/verification.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <cassert>
#include <cstddef>
#include <utility>

namespace braid::mirrors {
namespace {

/// A thread holds an answer, its copy, and the socket's buffer.
constexpr std::int64_t kHeldBytes = std::int64_t{3} * kFetchBytes;
constexpr std::int64_t kShowEveryMs = 1000;
/// An end of the source that is older than this says nothing about the lag.
constexpr std::int64_t kLagKnownForMs = 3000;

/// Returns null if the end of a source partition is unknown.
Json difference(const Offsets& source_ends, const Offsets& ends) {
  if (source_ends.empty() || std::ranges::count(source_ends, -1) != 0) return {};
  std::int64_t sum = 0;
  for (std::size_t i = 0; i < source_ends.size(); ++i)
    sum += std::max<std::int64_t>(source_ends[i] - (i < ends.size() ? ends[i] : 0), 0);
  return sum;
}

using federation::text_or_null;

Json topic_json(const std::string& name, const TopicRecord* record, const Progress::Topic& progress,
                std::int64_t now_ms) {
  const bool is_open = record && record->state >= TopicState::opening;
  const Offsets& ends = is_open ? record->ends : progress.ends;
  const Json lag = difference(is_open ? record->source_ends : progress.source_ends, ends);
  return Json::Object{
      {"name", name},
      {"state", record ? to_string(record->state) : "waiting"},
      {"error", text_or_null(is_open                            ? ""
                             : record && !record->error.empty() ? record->error
                                                                : progress.error)},
      {"lag_records", is_open || now_ms - progress.fetched_ms > kLagKnownForMs ? Json() : lag},
      {"newest_record_age_seconds", is_open || progress.newest_ms < 0
                                        ? Json()
                                        : Json(std::max<std::int64_t>(now_ms - progress.newest_ms, 0) / 1000)},
      {"missing_records", is_open ? lag : Json()},
      {"aborted_transactions", record ? record->aborted_transactions : 0},
      {"ends", Json::Array(ends.begin(), ends.end())},
      {"source_id", record ? record->source_id : ""}};
}

}  // namespace

TopicRecords stored_records(const ext::Shard& shard, const std::string& mirror) {
  const std::string prefix = topic_key_prefix(mirror);
  TopicRecords records;
  for (auto at = shard.state().lower_bound(prefix); at != shard.state().end() && at->first.starts_with(prefix); ++at)
    records[at->first.substr(prefix.size())] = TopicRecord::from_json(parse_json(at->second).value_or({}));
  return records;
}

RunningMirror::RunningMirror(const federation::JobHost& host, std::string name) : host_(host), name_(std::move(name)) {
  age_ = gauge("newest_record_age_seconds", "The age of the newest mirrored record, by its timestamp.");
  failing_ = gauge("failing", "1 if the mirror has stopped a topic, or has had errors or lag for its max_lag.");
  healthy_ms_ = host_.shard.time_ms();
}

std::shared_ptr<ext::Metric> RunningMirror::gauge(const char* what, const char* about) const {
  return host_.shard.broker().gauge(std::string("mirrors_") + what, about, {{"mirror", name_}});
}

RunningMirror::~RunningMirror() {
  if (local_) local_->close();
  if (verifier_) verifier_->close();
}

void RunningMirror::stop_verifying() {
  std::exchange(verifier_, nullptr)->close();
  host_.shard.broker().count_memory(-kHeldBytes);
}

void RunningMirror::verify() {
  const auto failed = [](const std::string& error) { return Json::Object{{"state", "failed"}, {"error", error}}; };
  auto definition = read_definition(host_.stored(definition_key(name_)));
  if (!definition) verification_ = failed(definition.error());
  if (!definition || verifier_) return;
  verification_ = Json::Object{{"state", "running"}};
  verifier_ = std::make_shared<LocalCluster>(host_);
  host_.shard.broker().count_memory(kHeldBytes);
  verifying_thread_ = host_.shard.broker().start_thread();
  verifying_thread_->run(
      [this, failed, local = verifier_, wanted = std::move(*definition), records = stored_records(host_.shard, name_)] {
        Json result;
        try {
          result = verify_mirror(wanted, records, *local);
        } catch (const std::exception& failure) {
          result = failed(failure.what());
        }
        local->post([this, result] {
          verification_ = result;
          stop_verifying();
        });
      },
      [] {});
}

void RunningMirror::stop() {
  if (verifier_) {
    stop_verifying();
    verification_ = {};
  }
  if (!local_) return;
  std::exchange(local_, nullptr)->close();
  thread_.reset();
  host_.shard.broker().count_memory(-kHeldBytes);
}

void RunningMirror::start(const Json& stored) {
  assert(!local_ && "a command stops the thread before it starts another");
  auto definition = read_definition(stored);
  progress_.error = definition ? "" : "the stored definition is invalid: " + definition.error();
  max_lag_ms_ = definition ? definition->max_lag_ms : 0;
  show();
  if (!definition) return;
  Assignment assignment{std::move(*definition),
                        stored_records(host_.shard, name_),
                        host_.stored(acls_key(name_)),
                        host_.stored(groups_key(name_)),
                        host_.stored(promotion_key(name_)),
                        federation::is_set(host_.stored(transactions_key(name_)), "splits"),
                        [this](const Progress& progress) {
                          const std::int64_t contact_ms = std::max(progress.contact_ms, progress_.contact_ms);
                          progress_ = progress;
                          progress_.contact_ms = contact_ms;
                        }};
  local_ = std::make_shared<LocalCluster>(host_);
  host_.shard.broker().count_memory(kHeldBytes);
  thread_ = host_.shard.broker().start_thread();
  thread_->run([assignment = std::move(assignment), local = local_] { run_mirror(assignment, *local); }, [] {});
}

federation::JobStatus RunningMirror::status() const {
  const std::int64_t now_ms = host_.shard.time_ms();
  const Json definition = host_.stored(definition_key(name_));
  const TopicRecords records = stored_records(host_.shard, name_);
  std::map<std::string, Progress::Topic> all = progress_.topics;
  for (const auto& [name, record] : records) all.try_emplace(name);

  Json::Array topics;
  std::string error = progress_.error;
  std::int64_t lag = 0;
  Json age;
  const Json promotion = host_.stored(promotion_key(name_));
  const bool is_listing = promotion.find("unlisted") != nullptr;
  bool is_stopped = progress_.has_schema_conflict, is_promoted = definition.find("promoted") && !is_listing;
  bool is_lag_known = !all.empty() || (progress_.contact_ms != 0 && progress_.error.empty());
  for (const auto& [name, progress] : all) {
    const auto record = records.find(name);
    const Json& topic =
        topics.emplace_back(topic_json(name, record == records.end() ? nullptr : &record->second, progress, now_ms));
    lag += integer_of(topic, "lag_records");
    const bool is_open = record != records.end() && record->second.state >= TopicState::opening;
    is_lag_known = is_lag_known && (is_open || *topic.find("lag_records") != Json());
    const Json& own_age = *topic.find("newest_record_age_seconds");
    if (own_age != Json() && (age == Json() || *own_age.get<std::int64_t>() < *age.get<std::int64_t>())) age = own_age;
    const bool stops = topic.text("state") == "stopped";
    if (!topic.text("error").empty() && (error.empty() || (stops && !is_stopped)))
      error = name + ": " + topic.text("error");
    is_stopped = is_stopped || stops;
    is_promoted = is_promoted && (record == records.end() || record->second.state == TopicState::promoted);
  }
  const char* const state = is_promoted                 ? "promoted"
                            : is_stopped                ? "stopped"
                            : !error.empty()            ? "retrying"
                            : progress_.contact_ms == 0 ? "connecting"
                                                        : "following";
  std::set<std::string> problems = progress_.problems;
  for (const char* list : {"uncopied", "problems"})
    for (const Json& each :
         is_promoted || list == std::string_view("uncopied") ? promotion.items(list) : std::span<const Json>())
      problems.insert(each.get<std::string>() ? *each.get<std::string>() : "");
  return {state,
          is_promoted ? "" : error,
          progress_.contact_ms,
          {{"problems", Json::Array(problems.begin(), problems.end())},
           {"has_whole_transactions", !federation::is_set(host_.stored(transactions_key(name_)), "splits")},
           {"is_listing", is_listing},
           {"verification", verification_},
           {"lag_records", is_lag_known || is_promoted ? Json(lag) : Json()},
           {"newest_record_age_seconds", age},
           {"groups", progress_.groups},
           {"last_sync", federation::time_or_null(progress_.synced_ms)},
           {"time", now_ms},
           {"topics", std::move(topics)}}};
}

std::vector<std::string> RunningMirror::tick() {
  if (host_.instance.loop().now_ms() >= show_at_ms_) show();
  return problems_;
}

void RunningMirror::show() {
  show_at_ms_ = host_.instance.loop().now_ms() + kShowEveryMs;
  const federation::JobStatus whole = RunningMirror::status();
  const Json status = whole.details;
  const std::string& state = whole.state;
  const std::int64_t now_ms = host_.shard.time_ms(), lag = integer_of(status, "lag_records");
  const std::int64_t age_s = integer_of(status, "newest_record_age_seconds");
  // A busy mirror always has some lag, but then its newest record is young.
  const bool is_lag_known = *status.find("lag_records") != Json(), is_whole = status.items("problems").empty();
  const bool keeps_up = is_lag_known && (lag == 0 || age_s * 1000 < max_lag_ms_);
  if (state == "promoted" || (state == "following" && keeps_up && is_whole)) healthy_ms_ = now_ms;
  const bool is_failing = state == "stopped" || now_ms - healthy_ms_ > max_lag_ms_;
  if (is_lag_known != (lag_ != nullptr))
    lag_ =
        is_lag_known ? gauge("lag_records", "The offsets of the source that the mirror has not copied yet.") : nullptr;
  if (lag_) *lag_ = lag;
  *age_ = age_s;
  *failing_ = is_failing ? 1 : 0;
  std::string reason = whole.error;
  if (reason.empty() && !is_whole) reason = *status.items("problems").front().get<std::string>();
  problems_.clear();
  if (is_failing)
    problems_.push_back(fmt::format("is {} and {} records behind, and its newest record is {} s old{}", state,
                                    is_lag_known ? std::to_string(lag) : "an unknown number of", age_s,
                                    reason.empty() ? "" : ": " + reason));
}

}  // namespace braid::mirrors
