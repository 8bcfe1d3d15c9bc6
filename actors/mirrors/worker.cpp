// Braid, Apache-2.0.
#include "actors/mirrors/worker.hpp"

#include <fmt/format.h>
#include <algorithm>
#include <chrono>
#include <cstddef>
#include <exception>
#include <set>
#include <utility>
#include <vector>

#include "actors/federation/redial.hpp"
#include "actors/mirrors/acls.hpp"
#include "actors/mirrors/groups.hpp"
#include "actors/mirrors/schemas.hpp"
#include "clients/socket.hpp"
#include "schemas/registry/requests.hpp"
#include "security/crypto.hpp"

namespace braid::mirrors {
namespace {

using clients::steady_ms;

constexpr std::int64_t kReportEveryMs = 200, kLookAgainMs = 500, kMinIdleMs = 10, kMaxIdleMs = 250;
/// A topic is promoted when its source has not grown for this long.
constexpr std::int64_t kQuietMs = 1000;

Offsets ends_of(const Copier::Topic& topic, std::int64_t Copier::Partition::*end) {
  Offsets ends;
  ends.reserve(topic.partitions.size());
  for (const Copier::Partition& partition : topic.partitions) ends.push_back(partition.*end);
  return ends;
}

class Worker {
 public:
  Worker(const Assignment& assignment, LocalCluster& local)
      : definition_(assignment.definition),
        report_(assignment.report),
        local_(local),
        copier_(local, assignment.splits_transactions,
                [this](bool splits) {
                  local_.store(transactions_key(definition_.name), Json::Object{{"splits", splits}});
                }),
        keeper_(definition_, assignment.records, local, copier_),
        acls_(acls_key(definition_.name), assignment.added_acls),
        groups_(definition_, assignment.groups, copier_, local),
        promotion_(assignment.promotion) {}

  void run() {
    while (!local_.is_closed()) try {
        keeper_.open_ordered_topics();
        if (is_finished()) return progress_ = {}, report();
        take_turn();
        redial_.note_contact(steady_ms());
      } catch (const std::exception& failure) {
        progress_.error = failure.what();
        looked_ms_ = 0;
        copier_.distrust();
        report();
        redial_.note_failure(progress_.error, steady_ms(), std::hash<std::string>()(security::random_word()));
        local_.pause(redial_.wait_ms(steady_ms()));
      }
  }

 private:
  bool is_finished() const {
    return definition_.is_promoted && !promotion_.find("unlisted") &&
           std::ranges::all_of(keeper_.records(),
                               [](const auto& each) { return each.second.state == TopicState::promoted; });
  }

  void take_turn() {
    if (!source_) source_ = open_source(definition_, local_.is_closed());
    const std::int64_t since_ms = steady_ms() - looked_ms_;
    if (looked_ms_ == 0 || since_ms >= definition_.interval_ms || (since_ms >= kLookAgainMs && is_unsettled()))
      synchronize();
    const bool has_advanced = copier_.copy_some(*source_);
    keeper_.stop_diverged_topics();
    if (steady_ms() - reported_ms_ >= kReportEveryMs) report();
    idle_ms_ = has_advanced ? 0 : std::clamp(2 * idle_ms_, kMinIdleMs, kMaxIdleMs);
    // The next answers will probably let the commits pass.
    if (copier_.has_new_commits()) idle_ms_ = std::min(idle_ms_, kMinIdleMs);
    local_.pause(idle_ms_);
  }

  /// Returns true if there is a reason to look at the source's metadata before the interval is over.
  bool is_unsettled() const {
    const auto has_error = [](const auto& topic) {
      return std::ranges::any_of(topic.second.partitions,
                                 [](const Copier::Partition& each) { return !each.error.empty(); });
    };
    const auto is_changing = [](const auto& each) {
      return each.second.state == TopicState::promoting || each.second.state == TopicState::reversing;
    };
    return progress_.synced_ms == 0 || std::ranges::any_of(copier_.topics, has_error) ||
           std::ranges::any_of(keeper_.records(), is_changing);
  }

  void synchronize() {
    const std::int64_t began_ms = time_of_day_ms();
    const Topics topics = source_->topics(definition_.topics);
    progress_.contact_ms = began_ms;
    std::set<std::string> problems;
    const auto promoted = NamePattern::compile(promotion_.text("unlisted"));
    keeper_.follow(topics, promotion_.find("unlisted") && promoted ? &*promoted : nullptr, problems);
    progress_.error.clear();
    // The records go on if only these cannot be read.
    try {
      follow_schemas(problems);
      const std::set<std::string> ready = find_topics_to_promote();
      const auto groups = source_->groups(definition_.groups);
      const std::set<std::string> lagging = groups_.follow(groups);
      progress_.groups = static_cast<std::int64_t>(groups_.size());
      if (definition_.copies_acls) follow_acls(groups, problems);
      progress_.problems = std::move(problems);
      note_synchronized(began_ms, groups, lagging.empty());
      if (promotion_.find("unlisted") || !ready.empty()) store_missing();
      for (const std::string& name : ready)
        if (!lagging.contains(name)) keeper_.open_for_writing(name);
    } catch (const Failure& failure) {
      progress_.error = failure.what();
    }
    looked_ms_ = steady_ms();
  }

  /// Under steady traffic the groups are always a little ahead of the copy, so an earlier moment is awaited.
  void note_synchronized(std::int64_t began_ms, const GroupFollower::Groups& groups, bool is_whole) {
    if (is_whole)
      progress_.synced_ms = began_ms;
    else if (awaited_ms_ > progress_.synced_ms && groups_.has_reached(awaited_groups_))
      progress_.synced_ms = awaited_ms_;
    if (awaited_ms_ > progress_.synced_ms) return;
    awaited_ms_ = began_ms;
    awaited_groups_ = groups;
  }

  /// A promotion names what it lacks, also after the mirror has ended.
  void store_missing() {
    const auto pattern = NamePattern::compile(promotion_.text("topics"));
    Json::Array uncopied(promotion_.items("uncopied").begin(), promotion_.items("uncopied").end());
    for (const auto& [name, obstacle] : keeper_.obstacles())
      if (promotion_.find("unlisted") && pattern && pattern->matches(name) && !keeper_.records().contains(name))
        uncopied.emplace_back(fmt::format("the topic '{}' is not copied: {}", name, obstacle));
    Json stored = Json::Object{{"topics", promotion_.text("topics")},
                               {"uncopied", std::move(uncopied)},
                               {"problems", Json::Array(progress_.problems.begin(), progress_.problems.end())}};
    if (stored != promotion_) local_.store(promotion_key(definition_.name), stored);
    promotion_ = std::move(stored);
  }

  /// A topic waits while its own schema is missing here, because its records would be read with another one.
  void follow_schemas(std::set<std::string>& problems) {
    if (!definition_.has_registry()) return;
    const auto conflicts = schemas_.follow(registry_.of(*source_), local_);
    held_.clear();
    for (const auto& [subject, conflict] : conflicts) {
      const std::string topic(schemas::topic_of(subject));
      copier_.topics.contains(topic) ? void(held_.emplace(topic, conflict)) : void(problems.insert(conflict));
    }
    for (auto& [name, topic] : copier_.topics) topic.is_held = held_.contains(name);
    progress_.has_schema_conflict = !held_.empty();
  }

  void follow_acls(const GroupFollower::Groups& groups, std::set<std::string>& problems) {
    MirroredNames names;
    for (const auto& [name, topic] : copier_.topics) names.topics.insert(name);
    names.add_groups(groups);
    acls_.follow(*source_, names, local_, problems);
  }

  std::set<std::string> find_topics_to_promote() {
    std::set<std::string> ready;
    waiting_.clear();
    for (const auto& [name, topic] : copier_.topics) {
      if (keeper_.records().at(name).state != TopicState::promoting || topic.is_held) continue;
      auto& [quiet_ends, quiet_since_ms] = quiet_[name];
      const Offsets ends = ends_of(topic, &Copier::Partition::end);
      if (std::exchange(quiet_ends, ends) != ends) quiet_since_ms = steady_ms();
      const auto is_quiet = [since_ms = quiet_since_ms](const Copier::Partition& each) {
        return each.has_all() && each.fetched_ms >= since_ms + kQuietMs;
      };
      if (!std::ranges::all_of(topic.partitions, is_quiet)) continue;
      for (std::int32_t partition = 0; partition < std::ssize(ends); ++partition)
        if (!local_.open_transactions(name, partition).empty())
          waiting_[name] = "a transaction is still open at the source";
      if (!waiting_.contains(name)) ready.insert(name);
    }
    return ready;
  }

  void report() {
    reported_ms_ = steady_ms();
    for (auto& [name, shown] : progress_.topics) shown.error.clear();
    for (const auto& [name, topic] : copier_.topics) {
      Progress::Topic& shown = progress_.topics[name];
      shown = {ends_of(topic, &Copier::Partition::end), ends_of(topic, &Copier::Partition::source_end),
               topic.newest_ms};
      shown.fetched_ms = time_of_day_ms();
      for (const Copier::Partition& partition : topic.partitions) {
        const std::int64_t age_ms = reported_ms_ - partition.fetched_ms;
        shown.fetched_ms = partition.fetched_ms == 0 ? 0 : std::min(shown.fetched_ms, time_of_day_ms() - age_ms);
        if (!partition.error.empty()) shown.error = partition.error;
        if (partition.fetched_ms != 0)
          progress_.contact_ms =
              std::max(progress_.contact_ms, time_of_day_ms() - (reported_ms_ - partition.fetched_ms));
      }
    }
    std::erase_if(progress_.topics, [this](const auto& each) { return !keeper_.records().contains(each.first); });
    for (const auto* errors : {&std::as_const(waiting_), &std::as_const(held_), &keeper_.obstacles()})
      for (const auto& [name, error] : *errors) progress_.topics[name].error = error;
    local_.post([report = report_, progress = progress_] { report(progress); });
  }

  const Definition& definition_;
  const std::function<void(const Progress&)>& report_;
  LocalCluster& local_;
  Copier copier_;
  TopicKeeper keeper_;
  AclFollower acls_;
  GroupFollower groups_;
  Json promotion_;
  SchemaFollower schemas_;
  GroupFollower::Groups awaited_groups_;
  std::int64_t awaited_ms_ = 0;
  SourceRegistry registry_{definition_, local_.is_closed()};
  std::unique_ptr<Source> source_;
  federation::Redial redial_;
  Progress progress_;
  std::map<std::string, std::string> held_;                        ///< It says why a topic is not copied.
  std::map<std::string, std::pair<Offsets, std::int64_t>> quiet_;  ///< A topic has had these ends since that time.
  std::map<std::string, std::string> waiting_;                     ///< It says why a topic is not promoted yet.
  std::int64_t looked_ms_ = 0, reported_ms_ = 0, idle_ms_ = 0;
};

}  // namespace

void run_mirror(const Assignment& assignment, LocalCluster& local) {
  Worker(assignment, local).run();
}

}  // namespace braid::mirrors
