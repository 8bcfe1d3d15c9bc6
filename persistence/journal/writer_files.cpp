// Braid, Apache-2.0.
//
// Which file takes the next entry: a full one ends, the next begins, created ahead of its use.
#include <algorithm>
#include <utility>

#include "model/crc32c.hpp"
#include "model/portion.hpp"
#include "persistence/journal/writer.hpp"

namespace braid::journal {
namespace {

/// A file with many small batches is full before its bytes are: what a footer or checkpoint says of one partition is
/// encoded in one turn.
constexpr std::uint32_t kFileIndexSize = 200'000;
constexpr std::uint32_t kShardTableEveryBytes = 16u << 20;

}  // namespace

Writer::Position Writer::position() const {
  if (open_) return {open_->id, open_->end};
  return {spare_.id != 0 ? spare_.id : next_id_, 0};
}

FileInfo& Writer::file_with_room(std::uint32_t bytes) {
  // A file takes at least one entry, however large.
  if (open_ && !salvaging_ && open_->end > kFileHeaderBytes &&
      (open_->end + std::uint64_t{bytes} > store_.options.file_bytes ||
       open_->index_size >= portion(kFileIndexSize, 128)))
    roll();
  if (!open_) begin_file();
  if (open_->end >= shard_table_due_) write_shard_table();
  return *open_;
}

void Writer::write_shard_table() {
  has_unwritten_commits_ = false;
  ByteWriter out;
  encode_shards(store_.shards.positions(), out);
  const Bytes body = out.finish();
  EntryHeader header;
  header.kind = EntryKind::shard_table;
  header.body_length = static_cast<std::uint32_t>(body.size());
  header.body_checksum = crc32c(body.span());
  header.synced = open_->synced;
  shard_table_due_ = lay_out(*open_, header, {}, body) + portion(kShardTableEveryBytes, 4096);
}

void Writer::roll() {
  open_->rolled = true;
  open_->shards_at_end = store_.shards.positions();
  last_id_ = open_->id;
  last_end_ = open_->end;
  if (open_->synced == open_->end) sealable_(*open_);
  sync_wanted_ = true;
  open_ = nullptr;
}

void Writer::begin_file() {
  const std::uint32_t id = spare_.id != 0 ? spare_.id : next_id_++;
  FileInfo& file = store_.files.insert(id, store_.options.directory);
  if (spare_.id == id) {
    file.handle = std::move(spare_.handle);
    file.creating = !file.handle;
    spare_ = {};
  }
  FileHeader header;
  header.id = id;
  header.owner = store_.options.owner;
  header.previous = file.previous = last_id_;
  header.previous_end = file.previous_end = last_end_;
  if (const FileInfo* previous = store_.files.find(last_id_))
    header.previous_synced = std::min(previous->synced, last_end_);
  else
    header.previous_synced = last_end_;  // reclaimed, so it was sealed
  open_ = &file;
  Group& group = gathering();
  encode(header, store_.tail.copy_in(id, 0, kFileHeaderBytes));
  file.end = group.end = kFileHeaderBytes;
  pending_bytes_ += kFileHeaderBytes;
  shard_table_due_ = 0;
}

void Writer::prepare_spare() {
  if (spare_.id != 0 || !open_ ||
      (open_->end < store_.options.file_bytes / 2 && open_->index_size < portion(kFileIndexSize, 128) / 2))
    return;
  spare_.id = next_id_++;
  create(spare_.id);
}

void Writer::create(std::uint32_t id) {
  store_.disk.create(
      store_.options.directory + "/" + file_name(id),
      while_alive(store_, [this, id](IoResult<std::shared_ptr<File>> result) { created(id, std::move(result)); }));
}

void Writer::created(std::uint32_t id, IoResult<std::shared_ptr<File>> result) {
  if (spare_.id == id) {
    if (result)
      spare_.handle = std::move(*result);
    else
      spare_ = {};
    return;
  }
  FileInfo* file = store_.files.find(id);
  if (!file) {  // given up meanwhile
    if (result) store_.disk.remove_later(store_.options.directory + "/" + file_name(id), [](Outcome<IoError>) {});
    return;
  }
  if (result) {
    file->handle = std::move(*result);
  } else {
    file->missing = true;
    store_.count_refusal(&Journal::Statistics::failed_writes, result.error());
  }
  flush();
}

}  // namespace braid::journal
