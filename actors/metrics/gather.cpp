// Braid, Apache-2.0.
#include "actors/metrics/gather.hpp"

#include <memory>
#include <string>
#include <string_view>
#include <utility>

#include "actors/log/cold_logs.hpp"
#include "actors/log/services.hpp"
#include "cluster/shards/lane.hpp"
#include "model/internal_topics.hpp"

namespace braid {
namespace {

void add(Journal::Statistics& to, const Journal::Statistics& from) {
  to.appends += from.appends;
  to.writes += from.writes;
  to.syncs += from.syncs;
  to.failed_writes += from.failed_writes;
  to.failed_syncs += from.failed_syncs;
  to.failed_reads += from.failed_reads;
  to.moved_bytes += from.moved_bytes;
  to.tail_hits += from.tail_hits;
  to.disk_reads += from.disk_reads;
  to.files += from.files;
  to.disk_bytes += from.disk_bytes;
  to.memory_bytes += from.memory_bytes;
}

/// Those that clients see. The broker's own are few, and their names follow from each other (spill/partition_pool.cpp).
std::uint64_t count_topics(const Directory& directory) {
  std::uint64_t topics = directory.size();
  for (const std::string_view own : kHiddenTopics)
    if (directory.find(own)) --topics;
  for (int i = 1; directory.find(std::string(kSpillTopic) + "-" + std::to_string(i)); ++i) --topics;
  return topics;
}

LoopFigures figures_of(const LogServices& services) {
  LoopFigures figures{services.metrics, {}, {}};
  if (const LoopTimes* const times = times_of(services.loop)) figures.times = *times;
  for (const auto* journal : services.journals) add(figures.journal, journal->statistics());
  if (services.lane) figures.shards = services.lane->figures();
  figures.filters = services.filter_counts;
  return figures;
}

}  // namespace

void gather_metrics(const std::vector<LogServices*>& all, Loop& home, std::function<void(const NodeFigures&)> done) {
  struct Gathering {
    NodeFigures figures;
    std::size_t missing;
    std::function<void(const NodeFigures&)> done;
  };
  auto gathering = std::make_shared<Gathering>();
  gathering->figures.loops.resize(all.size());
  gathering->missing = all.size();
  gathering->done = std::move(done);
  for (std::size_t i = 0; i < all.size(); ++i)
    all[i]->loop.post([services = all[i], i, &home, gathering] {
      home.post([services, i, gathering, topics = count_topics(services->directory),
                 user_topics = services->directory.size() - services->directory.internal_count(),
                 figures = figures_of(*services)]() mutable {
        NodeFigures& node = gathering->figures;
        node.loops[i] = std::move(figures);
        if (--gathering->missing != 0) return;
        node.memory_used_bytes = services->budget.used_bytes();
        node.memory_budget_bytes = services->budget.limit_bytes();
        node.topics = topics;
        node.user_topics = user_topics;
        if (services->cold) node.tier = services->cold->figures();
        node.disk_free_bytes = services->disk_space->free_bytes();
        node.disk_size_bytes = services->disk_space->total_bytes();
        gathering->done(node);
      });
    });
}

}  // namespace braid
