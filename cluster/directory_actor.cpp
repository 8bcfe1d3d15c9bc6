// Braid, Apache-2.0.
#include "cluster/directory_actor.hpp"

#include "runtime/pinned.hpp"
#include "runtime/post_ahead.hpp"

namespace braid {
namespace {

class DirectoryUpdater : public Pinned<DirectoryActor::base> {
 public:
  DirectoryUpdater(caf::actor_config& config, Loop& loop, Directory& directory,
                   std::function<void(const CatalogChange&)> follow)
      : Pinned(config, loop), directory_(directory), follow_(std::move(follow)) {}
  const char* name() const override { return "directory"; }

  behavior_type make_behavior() override {
    resume_ahead(loop(), typeid(*this));
    return {[this](const CatalogChanged& message) {
      if (follow_) follow_(*message.change);
      directory_.apply(*message.change);
      return CatalogChangeSeen{};
    }};
  }

 private:
  Directory& directory_;
  const std::function<void(const CatalogChange&)> follow_;
};

}  // namespace

DirectoryActor spawn_directory_actor(Loop& loop, Directory& directory,
                                     std::function<void(const CatalogChange&)> follow) {
  return spawn_on<DirectoryUpdater>(loop, directory, std::move(follow));
}

}  // namespace braid
