// Braid, Apache-2.0.
#include "actors/tier/archive.hpp"

#include <unistd.h>

#include "actors/tier/keeper.hpp"
#include "actors/tier/packer.hpp"
#include "actors/tier/start.hpp"
#include "actors/tier/tier.hpp"
#include "runtime/log.hpp"

namespace braid::tier {
namespace {

constexpr double kMonthMs = 30 * 24 * 3600e3;
/// A shorter time says nothing of a month.
constexpr std::int64_t kLeastSampleMs = 3600'000;
/// Each is a dozen series.
constexpr std::size_t kTopicsShown = 500;

}  // namespace

Archive::Archive(Environment& around, const LogServices& own, std::vector<LogServices*> all,
                 std::vector<GroupCoordinator> of_groups)
    : environment(around),
      loops(std::move(all)),
      coordinators(std::move(of_groups)),
      settings(own.settings.tier),
      backup_mark(backup_mark_of(own.settings)),
      has_backup_mark(environment.has_files() && ::access(backup_mark.c_str(), F_OK) == 0),
      stores(environment, settings, stopping),
      cache(environment, stores, own.settings.storage.path + "/cache",
            {std::min<std::uint64_t>(own.budget.cache_bytes(), 256u << 20),
             environment.has_files() ? settings.cache_bytes : 0},
            own.budget),
      keeper(std::make_unique<Keeper>(*this)),
      packer(std::make_unique<Packer>(*this)),
      began_ms_(own.loop.now_ms()),
      holdings_(loops.size()) {
  const std::size_t each = loops.size() * (settings.stores.size() + 1);
  for (const std::size_t most : {each * Tier::kUploadsAtOnce, each, loops.size(), std::size_t{1}, std::size_t{1}})
    threads_.push_back(environment.make_pool(most));
}

Archive::~Archive() = default;

void Archive::end() {
  stopping = true;
  threads_.clear();
  cache.end();
}

std::vector<std::string> Archive::note_holdings(std::size_t loop, Holdings holdings, std::int64_t now_ms) {
  std::vector<std::string> problems = stores.problems(now_ms);
  for (const HoldText& text : kHoldTexts)
    if ((inventory.holds() & text.hold) && !(text.hold == kInheriting && is_restoring))
      problems.push_back(std::string(text.sentence) +
                         "; no object is deleted until you run `braid storage check --repair`");
  const std::lock_guard lock(mutex_);
  std::swap(holdings_[loop], holdings);
  holdings_[loop].are_counted = true;
  if (problems.empty()) return at_outage_.reset(), problems;
  std::uint64_t waiting_bytes = 0;
  for (const Holdings& of_loop : holdings_)
    for (const auto& [name, topic] : of_loop.topics) waiting_bytes += topic.waiting_bytes;
  if (waiting_bytes > 0) problems.push_back(outlook(waiting_bytes, now_ms));
  return problems;
}

std::string Archive::outlook(std::uint64_t waiting_bytes, std::int64_t now_ms) {
  if (!at_outage_) at_outage_.emplace(now_ms, waiting_bytes);
  const auto [then_ms, then_bytes] = *at_outage_;
  const std::uint64_t free_bytes = loops.front()->disk_space->free_bytes();
  std::string sentence = fmt::format("{} MiB on the disk are waiting for upload", waiting_bytes >> 20);
  if (waiting_bytes <= then_bytes || now_ms <= then_ms || free_bytes == 0) return sentence;
  const double bytes_a_minute =
      static_cast<double>(waiting_bytes - then_bytes) / static_cast<double>(now_ms - then_ms) * 60e3;
  return sentence + fmt::format("; at this rate the disk is full in {:.0f} minutes, and publishers are then blocked",
                                static_cast<double>(free_bytes) / bytes_a_minute);
}

bool Archive::has_counted() const {
  const std::lock_guard lock(mutex_);
  return std::ranges::all_of(holdings_, &Holdings::are_counted);
}

TierFigures Archive::figures(std::int64_t now_ms) const {
  TierFigures figures;
  stores.add_stores(figures);
  cache.add_figures(figures);
  std::map<std::string, TierFigures::Topic> topics = stores.topics();
  const std::lock_guard lock(mutex_);
  for (const Holdings& of_loop : holdings_) {
    figures.loose_objects += of_loop.loose_objects;
    for (const auto& [name, held] : of_loop.topics) {
      topics[name].objects += held.objects;
      topics[name].stored_bytes += held.stored_bytes;
      topics[name].waiting_bytes += held.waiting_bytes;
    }
  }
  const double samples = kMonthMs / static_cast<double>(std::max(now_ms - began_ms_, kLeastSampleMs));
  const auto monthly = [samples](std::uint64_t count) {
    return static_cast<std::uint64_t>(static_cast<double>(count) * samples);
  };
  for (auto& [name, topic] : topics) {
    topic.name = name;
    topic.monthly_writes = monthly(topic.puts + topic.lists);
    topic.monthly_reads = monthly(topic.gets);
    topic.monthly_put_bytes = monthly(topic.put_bytes);
    topic.monthly_got_bytes = monthly(topic.got_bytes);
    figures.topics.push_back(std::move(topic));
  }
  if (figures.topics.size() <= kTopicsShown) return figures;
  // The first is the one without a name.
  std::ranges::nth_element(figures.topics.begin() + 1, figures.topics.begin() + kTopicsShown, figures.topics.end(),
                           std::greater(), &TierFigures::Topic::stored_bytes);
  figures.topics.resize(kTopicsShown);
  return figures;
}

}  // namespace braid::tier
