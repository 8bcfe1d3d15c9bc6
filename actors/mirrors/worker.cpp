// Braid, Apache-2.0.
#include "actors/mirrors/worker.hpp"

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <exception>
#include <set>
#include <utility>
#include <vector>

#include "actors/mirrors/acls.hpp"
#include "actors/mirrors/schemas.hpp"
#include "clients/socket.hpp"

namespace braid::mirrors {
namespace {

using clients::steady_ms;

constexpr std::int64_t kReportEveryMs = 200, kRetryMs = 500, kMinIdleMs = 10, kMaxIdleMs = 250;
/// A topic is promoted when its source has not grown for this long.
constexpr std::int64_t kQuietMs = 1000;

std::int64_t time_of_day_ms() {
  return std::chrono::system_clock::now().time_since_epoch() / std::chrono::milliseconds(1);
}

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
        copier_(local),
        keeper_(definition_, assignment.records, local, copier_),
        acls_(acls_key(definition_.name), assignment.added_acls) {}

  void run() {
    while (!local_.is_closed()) try {
        keeper_.open_ordered_topics();
        if (is_finished()) return progress_ = {}, report();
        take_turn();
      } catch (const std::exception& failure) {
        progress_.error = failure.what();
        source_.reset();
        copier_.distrust();
        report();
        local_.pause(kRetryMs);
      }
  }

 private:
  bool is_finished() const {
    return definition_.is_promoted && std::ranges::all_of(keeper_.records(), [](const auto& each) {
             return each.second.state == TopicState::promoted;
           });
  }

  void take_turn() {
    const bool is_new = !source_;
    if (is_new)
      source_ = (definition_.is_of_kafka() ? open_kafka_source : open_braid_source)(definition_, local_.is_closed());
    const std::int64_t since_ms = steady_ms() - looked_ms_;
    if (is_new || since_ms >= definition_.interval_ms || (since_ms >= kRetryMs && is_unsettled())) synchronize();
    const bool has_advanced = !progress_.has_schema_conflict && copier_.copy_some(*source_);
    keeper_.stop_diverged_topics();
    if (steady_ms() - reported_ms_ >= kReportEveryMs) report();
    idle_ms_ = has_advanced ? 0 : std::clamp(2 * idle_ms_, kMinIdleMs, kMaxIdleMs);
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
    keeper_.follow(topics);
    progress_.error.clear();
    // The records go on if only these cannot be read.
    try {
      follow_schemas();
      const std::set<std::string> ready = find_topics_to_promote();
      const auto groups = source_->groups(definition_.groups);
      const std::set<std::string> lagging = follow_groups(groups);
      if (definition_.copies_acls) acls_.follow(source_->acls(), resources_of(groups), local_);
      if (lagging.empty()) progress_.synced_ms = began_ms;
      for (const std::string& name : ready)
        if (!lagging.contains(name)) keeper_.open_for_writing(name);
    } catch (const Failure& failure) {
      progress_.error = failure.what();
      source_ = (definition_.is_of_kafka() ? open_kafka_source : open_braid_source)(definition_, local_.is_closed());
      source_->topics(definition_.topics);
    }
    looked_ms_ = steady_ms();
  }

  void follow_schemas() {
    if (!definition_.copies_schemas || (definition_.is_of_kafka() && definition_.registry.empty())) return;
    RemoteApi registry = definition_.registry.empty()
                             ? RemoteApi(definition_, local_.is_closed())
                             : RemoteApi(definition_, definition_.registry, definition_.registry_user,
                                         definition_.registry_password, local_.is_closed());
    const auto conflict = schemas_.follow(registry, local_);
    progress_.has_schema_conflict = conflict.has_value();
    if (conflict) throw Failure(*conflict);
  }

  /// Returns the topics for which an offset is not here yet, because its records are not, or it is not final.
  std::set<std::string> follow_groups(const std::map<std::string, GroupOffsets>& groups) {
    std::set<std::string> lagging;
    std::map<std::string, GroupOffsets> committed;
    for (const auto& [group, offsets] : groups) {
      GroupOffsets wanted;
      for (const auto& [place, offset] : offsets) {
        const auto topic = copier_.topics.find(place.first);
        const auto index = static_cast<std::size_t>(place.second);
        if (topic == copier_.topics.end() || index >= topic->second.partitions.size()) continue;
        const Copier::Partition& partition = topic->second.partitions[index];
        if (!partition.is_verified || offset.offset < 0 ||
            (offset.offset > partition.end && !is_beyond_source(group, offset, place)))
          lagging.insert(place.first);
        if (partition.is_verified && offset.offset >= 0)
          wanted[place] = {std::min(offset.offset, partition.end), offset.metadata};
      }
      if (wanted.empty()) continue;
      // With the id of the local topic in it, a topic that was created again gets its offsets again.
      GroupOffsets known = wanted;
      for (auto& [place, offset] : known) offset.metadata = copier_.topics.at(place.first).local_id;
      if (committed_[group] == known || local_.advance_group(group, wanted)) committed[group] = std::move(known);
    }
    committed_ = std::move(committed);
    progress_.groups = std::ssize(committed_);
    earlier_groups_ = groups;
    return lagging;
  }

  /// A client can commit any offset. One that the source's log has not reached for a whole interval is not waited for.
  bool is_beyond_source(const std::string& group, const GroupOffset& offset, const GroupOffsets::key_type& place) {
    return earlier_groups_[group][place] == offset &&
           copier_.topics.at(place.first).partitions.at(static_cast<std::size_t>(place.second)).has_all();
  }

  std::set<std::string> resources_of(const std::map<std::string, GroupOffsets>& groups) const {
    std::set<std::string> resources;
    for (const auto& [name, topic] : copier_.topics) resources.insert("topic:" + name);
    for (const auto& [group, offsets] : groups)
      if (std::ranges::any_of(offsets, [this](const auto& each) { return copier_.topics.contains(each.first.first); }))
        resources.insert("group:" + group);
    return resources;
  }

  std::set<std::string> find_topics_to_promote() {
    std::set<std::string> ready;
    waiting_.clear();
    for (const auto& [name, topic] : copier_.topics) {
      if (keeper_.records().at(name).state != TopicState::promoting) continue;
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
      for (const Copier::Partition& partition : topic.partitions) {
        if (!partition.error.empty()) shown.error = partition.error;
        if (partition.fetched_ms != 0)
          progress_.contact_ms =
              std::max(progress_.contact_ms, time_of_day_ms() - (reported_ms_ - partition.fetched_ms));
      }
    }
    std::erase_if(progress_.topics, [this](const auto& each) { return !keeper_.records().contains(each.first); });
    for (const auto* errors : {&std::as_const(waiting_), &keeper_.obstacles()})
      for (const auto& [name, error] : *errors) progress_.topics[name].error = error;
    local_.post([report = report_, progress = progress_] { report(progress); });
  }

  const Definition& definition_;
  const std::function<void(const Progress&)>& report_;
  LocalCluster& local_;
  Copier copier_;
  TopicKeeper keeper_;
  AclFollower acls_;
  SchemaFollower schemas_;
  std::unique_ptr<Source> source_;
  Progress progress_;
  std::map<std::string, GroupOffsets> committed_, earlier_groups_;
  std::map<std::string, std::pair<Offsets, std::int64_t>> quiet_;  ///< A topic has had these ends since that time.
  std::map<std::string, std::string> waiting_;                     ///< It says why a topic is not promoted yet.
  std::int64_t looked_ms_ = 0, reported_ms_ = 0, idle_ms_ = 0;
};

}  // namespace

void run_mirror(const Assignment& assignment, LocalCluster& local) {
  Worker(assignment, local).run();
}

}  // namespace braid::mirrors
