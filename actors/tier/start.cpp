// Braid, Apache-2.0.
#include "actors/tier/start.hpp"

#include <unistd.h>

#include "actors/tier/tier.hpp"
#include "model/internal_topics.hpp"
#include "objects/backup_mark.hpp"
#include "runtime/log.hpp"

namespace braid::tier {
namespace {

bool has_manifests(const LogServices& services) {
  const TopicRef topic = services.directory.find(kTierTopic);
  return topic && topic->internal;
}

struct Starter : std::enable_shared_from_this<Starter> {
  Environment* environment = nullptr;
  std::vector<LogServices*> loops;
  std::vector<GroupCoordinator> coordinators;
  std::function<void(const caf::actor&)> watch;
  std::mutex mutex;
  std::weak_ptr<Archive> archive;

  void start_on(LogServices& services, const std::shared_ptr<Archive>& shared) const {
    if (services.cold) return;
    const auto actor = std::make_shared<caf::actor>(spawn_on<Tier>(services.loop, services, *shared));
    services.archive = shared;
    services.cold = {actor, static_cast<Tier*>(caf::actor_cast<caf::abstract_actor*>(*actor))};
    watch(*actor);
  }

  /// The first loop tells all others, so that each has its tier before a thread of the archive asks for it.
  void start_late(LogServices& services) {
    const std::lock_guard lock(mutex);
    std::shared_ptr<Archive> shared = archive.lock();
    if (!shared) {
      archive = shared = std::make_shared<Archive>(*environment, services, loops, coordinators);
      for (LogServices* each : loops)
        each->loop.post([self = shared_from_this(), each] {
          if (const auto alive = self->find_archive()) self->start_on(*each, alive);
        });
    }
    start_on(services, shared);
  }

  std::shared_ptr<Archive> find_archive() {
    const std::lock_guard lock(mutex);
    return archive.lock();
  }
};

}  // namespace

std::string backup_mark_of(const Settings& settings) {
  return settings.storage.path + "/" + std::string(objects::kBackupMark);
}

void start_tiers(Environment& environment, const std::vector<LogServices*>& loops,
                 const std::vector<GroupCoordinator>& coordinators,
                 const std::function<void(const caf::actor&)>& watch) {
  const auto starter = std::make_shared<Starter>();
  starter->environment = &environment;
  starter->loops = loops;
  starter->coordinators = coordinators;
  starter->watch = watch;
  const LogServices& first = *loops.front();
  const bool uses_stores = has_manifests(first) || !first.settings.tier.stores.empty();
  if (environment.has_files()) {
    if (uses_stores && objects::mark_if_copied(first.settings.storage.path) && has_manifests(first))
      log::warning("tier", "the data directory is a copy, so this broker only reads its object stores");
    if (!has_manifests(first)) ::unlink(backup_mark_of(first.settings).c_str());
  }
  if (uses_stores) {
    const auto archive = std::make_shared<Archive>(environment, first, loops, coordinators);
    for (LogServices* services : loops) starter->start_on(*services, archive);
    return;
  }
  for (LogServices* services : loops)
    services->directory.on_change([starter, services](const DirectoryChange& change) {
      if (!services->cold && !change.upserted.empty() && has_manifests(*services)) starter->start_late(*services);
    });
}

}  // namespace braid::tier
