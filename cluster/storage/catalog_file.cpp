// Braid, Apache-2.0.
//
// An image is the file itself, taken while it is closed: then its write-ahead log is written back and gone.
#include "cluster/storage/catalog_file.hpp"

#include <cassert>

#include "persistence/catalog/commands.hpp"

namespace braid::cluster {

Outcome<IoError> CatalogFile::open() {
  close();
  auto store = CatalogStore::open({place_.path(), defaults_, vfs_.name()});
  if (!store) return storage_error(store.error().what);
  if (const auto topics = (*store)->load_topics(); !topics) return storage_error(topics.error().what);
  store_ = std::move(*store);
  return ok;
}

Outcome<IoError> CatalogFile::open_within(const Base& base, RaftIndex last) {
  const bool is_sound = !is_suspect_ && place_.exists().value_or(false) && open();
  if (is_sound && base.snapshot.last.index.value <= state().applied_index && state().applied_index <= last.value)
    return ok;
  return restore(base);
}

Outcome<IoError> CatalogFile::discard() {
  close();
  // The file first: without its write-ahead log it might pass for whole.
  for (const char* suffix : {"", "-wal", "-journal"})
    if (auto removed = beside(suffix).remove(); !removed) return removed;
  is_suspect_ = false;
  return ok;
}

Outcome<IoError> CatalogFile::restore(const Base& base) {
  if (auto discarded = discard(); !discarded) return discarded;
  if (const auto file = place_.replace({base.image}); !file) return Unexpected{file.error()};
  if (auto opened = open(); !opened) return opened;
  if (state().applied_index == base.snapshot.last.index.value) return ok;
  return storage_error("a snapshot of the catalog is not of the entry that it names");
}

Outcome<IoError> CatalogFile::initialize(const Charter& charter) {
  if (auto opened = open(); !opened || state().initialized()) return opened;
  const auto applied = store_->apply(std::vector{encode(InitializeCatalog{charter.cluster_id, charter.shards})});
  if (!applied) return storage_error(applied.error().what);
  if (!state().initialized()) return storage_error(applied->results.front().reason);
  return ok;
}

IoResult<CatalogFile::Applied> CatalogFile::apply(const std::vector<Bytes>& commands, RaftIndex last,
                                                  const std::vector<bool>& beside_version_4) {
  assert(state().applied_index + commands.size() == last.value && "each entry once, and in order");
  const bool was_published = state().applied_index == published_index_;
  auto applied = store_->apply(commands, beside_version_4);
  if (!applied) {
    is_suspect_ = true;
    return storage_error(applied.error().what);
  }
  if (was_published) return Applied{std::move(applied->results), note_published(std::move(applied->change))};
  auto whole = catch_up();
  if (whole) whole->results = std::move(applied->results);
  return whole;
}

IoResult<CatalogFile::Applied> CatalogFile::catch_up() {
  if (state().applied_index <= published_index_) return Applied{};
  auto whole = store_->load_whole();
  if (!whole) return storage_error(whole.error().what);
  CatalogChange& change = *whole;
  auto gone = published_topics_;
  for (const auto& topic : change.upserts) gone.erase(topic->id);
  for (const auto& id : gone) change.removed.push_back({id, {}});
  return Applied{{}, note_published(std::move(change))};
}

IoResult<std::optional<CatalogContents>> CatalogFile::load_published() {
  if (!store_ || state().applied_index != published_index_) return std::optional<CatalogContents>();
  auto whole = store_->load_whole();
  if (!whole) return storage_error(whole.error().what);
  auto amqp = store_->load_definitions();
  if (!amqp) return storage_error(amqp.error().what);
  return std::optional(CatalogContents{std::move(*whole), state(), std::move(*amqp)});
}

CatalogUpdate CatalogFile::note_published(CatalogChange change) {
  for (const auto& topic : change.removed) published_topics_.erase(topic.id);
  for (const auto& topic : change.upserts) published_topics_.insert(topic->id);
  published_index_ = state().applied_index;
  return {std::make_shared<const CatalogChange>(std::move(change)), state(), store_->settings(), store_->used_bytes(),
          true};
}

Outcome<IoError> CatalogFile::skip_ids() {
  if (const auto skipped = store_->skip_ids(); !skipped) return storage_error(skipped.error().what);
  return ok;
}

IoResult<Bytes> CatalogFile::take_image() {
  const CatalogState before = state();
  close();
  if (beside("-wal").exists().value_or(true))
    return storage_error("the catalog " + place_.path() + " was not written back");
  auto image = place_.read();
  if (!image) return image;
  if (image->size() > max_image_bytes)
    return storage_error("the catalog " + place_.path() + " is too large to replicate");
  // This checks it, so that no damage gets into the log or to another node.
  if (auto opened = open(); !opened) return Unexpected{opened.error()};
  if (state() != before) return storage_error("the catalog " + place_.path() + " has lost changes");
  return image;
}

}  // namespace braid::cluster
