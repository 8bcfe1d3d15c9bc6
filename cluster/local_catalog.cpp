// Braid, Apache-2.0.
//
// The catalog of a node that is alone: each batch is one transaction of its store, on a worker thread.
#include "cluster/catalog_door.hpp"
#include "runtime/log.hpp"

namespace braid {
namespace {

/// What goes to a worker thread and comes back. Only one side uses it at a time.
struct Batch {
  std::shared_ptr<CatalogStore> store;
  std::vector<Bytes> commands;
  std::vector<ApplyResult> results{};
  CatalogUpdate update{};

  void run() {
    auto change = std::make_shared<CatalogChange>();
    if (auto applied = store->apply(commands)) {
      results = std::move(applied->results);
      *change = std::move(applied->change);
    } else {
      log::error("catalog", "{} commands were not applied: {}", commands.size(), applied.error().what);
      results.assign(commands.size(), refused_command(applied.error().code, applied.error().what));
    }
    update = {std::move(change), store->state(), store->settings()};
    store.reset();
  }
};

class LocalCatalog final : public CatalogBackend {
 public:
  LocalCatalog(Loop& loop, std::unique_ptr<CatalogStore> store) : loop_(loop), store_(std::move(store)) {}

  void open(Publish publish) override {
    publish_ = std::move(publish);
    publish_({std::make_shared<CatalogChange>(), store_->state(), store_->settings()}, [] {});
  }

  void apply(std::vector<Bytes> commands, Answer answer) override {
    auto batch = std::make_shared<Batch>(Batch{store_, std::move(commands)});
    auto seen = [batch, answer = std::move(answer)] { answer(std::move(batch->results)); };
    loop_.offload([batch] { batch->run(); },
                  [batch, seen, publish = publish_] { publish(std::move(batch->update), seen); });
  }

  /// Closing writes the log back into the file, so it is work for a worker too.
  void close(std::function<void()> closed) override {
    auto last = std::make_shared<std::shared_ptr<CatalogStore>>(std::move(store_));
    loop_.offload([last] { last->reset(); }, std::move(closed));
  }

 private:
  Loop& loop_;
  std::shared_ptr<CatalogStore> store_;
  Publish publish_;
};

}  // namespace

std::shared_ptr<CatalogBackend> open_local_catalog(Loop& loop, std::unique_ptr<CatalogStore> store) {
  return std::make_shared<LocalCatalog>(loop, std::move(store));
}

CatalogActor spawn_catalog_service(Loop& loop, std::unique_ptr<CatalogStore> store,
                                   std::vector<DirectoryActor> directories, CatalogServiceOptions options) {
  return spawn_catalog_door(loop, open_local_catalog(loop, std::move(store)), std::move(directories), options);
}

}  // namespace braid
