// Braid, Apache-2.0.
//
// The catalog of a node that is alone: each batch is one transaction of its store, on a worker thread.
#include <mutex>

#include "cluster/catalog_door.hpp"
#include "runtime/log.hpp"
#include "runtime/rounds.hpp"

namespace braid {
namespace {

constexpr std::int64_t kLookAtFilesMs = 5000;

/// What goes to a worker thread and comes back. Only one side uses it at a time.
struct Batch {
  std::vector<Bytes> commands;
  std::vector<ApplyResult> results{};
  CatalogUpdate update{};
};

/// The workers' side. A look at the files may meet a batch, or the end.
class WatchedStore {
 public:
  WatchedStore(std::unique_ptr<CatalogStore> store, std::function<void(std::string)> tell_trouble)
      : store_(std::move(store)), tell_trouble_(std::move(tell_trouble)) {}

  /// Before any worker has it.
  CatalogUpdate first_update() const {
    return {std::make_shared<CatalogChange>(), store_->state(), store_->settings(), store_->used_bytes()};
  }
  bool is_watched() const { return tell_trouble_ != nullptr; }

  void apply(Batch& batch) {
    const std::lock_guard lock(mutex_);
    auto change = std::make_shared<CatalogChange>();
    const auto kept = keep_files();
    if (auto applied = kept ? store_->apply(batch.commands) : Unexpected{kept.error()}) {
      batch.results = std::move(applied->results);
      *change = std::move(applied->change);
    } else {
      const CatalogError& error = applied.error();
      log::error("catalog", "{} commands were not applied: {}", batch.commands.size(), error.what);
      batch.results.assign(batch.commands.size(), refused_command(error.code, error.what));
      if (error.code == Errc::damaged && is_watched()) tell_trouble_(damage_ = error.what);
    }
    batch.update = {std::move(change), store_->state(), store_->settings(), store_->used_bytes()};
  }
  void look() {
    const std::lock_guard lock(mutex_);
    (void)keep_files();
  }
  void close() {
    const std::lock_guard lock(mutex_);
    (void)keep_files();
    store_.reset();
  }

 private:
  Outcome<CatalogError> keep_files() {
    if (!store_ || !is_watched()) return ok;
    auto anew = store_->write_anew_if_removed();
    tell_trouble_(anew ? damage_ : anew.error().what);
    if (!anew) {
      BRAID_LOG_LIMITED(error, "catalog", {}, "{}", anew.error().what);
      return Unexpected{anew.error()};
    }
    if (!*anew) return ok;
    store_ = std::move(*anew);
    tell_trouble_(damage_ = "");  // it has been checked
    log::warning("catalog", "a file of the catalog was removed, and has been written again");
    return ok;
  }

  std::mutex mutex_;
  std::unique_ptr<CatalogStore> store_;
  const std::function<void(std::string)> tell_trouble_;
  std::string damage_;
};

/// For as long as the store is open.
void look_now_and_then(Loop& loop, std::weak_ptr<WatchedStore> watched) {
  loop.after(until_next_round(loop, kLookAtFilesMs), [&loop, watched] {
    if (const auto store = watched.lock())
      loop.offload([store] { store->look(); }, [&loop, watched] { look_now_and_then(loop, watched); });
  });
}

class LocalCatalog final : public CatalogBackend {
 public:
  LocalCatalog(Loop& loop, std::shared_ptr<WatchedStore> store) : loop_(loop), store_(std::move(store)) {}

  void open(Publish publish) override {
    publish_ = std::move(publish);
    publish_(store_->first_update(), [] {});
    if (store_->is_watched()) look_now_and_then(loop_, store_);
  }

  void apply(std::vector<Bytes> commands, Answer answer) override {
    auto batch = std::make_shared<Batch>(Batch{std::move(commands)});
    auto seen = [batch, answer = std::move(answer)] { answer(std::move(batch->results)); };
    loop_.offload([batch, store = store_] { store->apply(*batch); },
                  [batch, seen, publish = publish_] { publish(std::move(batch->update), seen); });
  }

  /// Closing writes the log back into the file, so it is work for a worker too.
  void close(std::function<void()> closed) override {
    loop_.offload(
        [store = std::move(store_)] {
          if (store) store->close();
        },
        std::move(closed));
  }

 private:
  Loop& loop_;
  std::shared_ptr<WatchedStore> store_;
  Publish publish_;
};

}  // namespace

std::shared_ptr<CatalogBackend> open_local_catalog(Loop& loop, std::unique_ptr<CatalogStore> store,
                                                   std::function<void(std::string)> tell_trouble) {
  return std::make_shared<LocalCatalog>(loop,
                                        std::make_shared<WatchedStore>(std::move(store), std::move(tell_trouble)));
}

CatalogActor spawn_catalog_service(Loop& loop, std::unique_ptr<CatalogStore> store,
                                   std::vector<DirectoryActor> directories, CatalogServiceOptions options) {
  return spawn_catalog_door(loop, open_local_catalog(loop, std::move(store)), std::move(directories), options);
}

}  // namespace braid
