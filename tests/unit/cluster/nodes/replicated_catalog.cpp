// Braid, Apache-2.0.
//
// Both actors live on one loop and share the replica, which ends with its own.
#include "unit/cluster/nodes/replicated_catalog.hpp"

#include "cluster/catalog_door.hpp"
#include "cluster/replica/catalog_replica.hpp"
#include "runtime/pinned.hpp"

namespace braid::cluster {
namespace {

class ReplicaOwner : public Pinned<ReplicaActor::base> {
 public:
  ReplicaOwner(caf::actor_config& config, Loop& loop, std::shared_ptr<CatalogReplica> replica)
      : Pinned(config, loop), replica_(std::move(replica)) {}
  const char* name() const override { return "catalog replica"; }

  behavior_type make_behavior() override {
    return {
        [this](const SyncCatalog&) { return answer_later([&](auto answer) { replica_->read(answer); }); },
        [this](const RemoveNode& request) {
          return answer_later([&](auto answer) { replica_->propose(request, answer); });
        },
    };
  }
  void on_exit() override {
    replica_->halt();
    Pinned::on_exit();
  }

 private:
  caf::result<ReplicaAnswer> answer_later(const std::function<void(Requests::Done)>& request) {
    auto promise = std::make_shared<Promise<ReplicaAnswer>>(this);
    const auto later = promise->later();
    request([promise](ApplyResult result) { promise->deliver({result.error, std::move(result.reason)}); });
    return later;
  }

  std::shared_ptr<CatalogReplica> replica_;
};

}  // namespace

ReplicatedCatalog spawn_replicated_catalog(Loop& loop, ReplicaOptions options, std::vector<DirectoryActor> directories,
                                           CatalogServiceOptions service_options) {
  const auto replica = std::make_shared<CatalogReplica>(loop, std::move(options));
  auto owner = spawn_on<ReplicaOwner>(loop, replica);
  return {spawn_catalog_door(loop, replica, std::move(directories), service_options), std::move(owner), replica};
}

}  // namespace braid::cluster
