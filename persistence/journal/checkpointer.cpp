// Braid, Apache-2.0.
//
//   no batch gets another place -> position, barrier -> a file, slice after slice -> these go on, barrier -> sync,
//   rename
#include "persistence/journal/checkpointer.hpp"

#include <algorithm>
#include <utility>

namespace braid::journal {

void Checkpointer::start(std::function<void(Errc)> done) {
  if (busy_) return next_.push_back(std::move(done));
  busy_ = true;
  done_.push_back(std::move(done));
  current_.sequence = next_sequence_++;
  path_ = store_.options.directory + "/" + checkpoint_name(current_.sequence) + ".tmp";
  written_ = 0;
  hold_places([this] {
    current_.position = writer_.position();
    current_.shards = store_.shards.positions();
    writer_.barrier([this](Errc error) { error == Errc::none ? create() : fail(error); });
  });
}

void Checkpointer::hold_places(std::function<void()> then) {
  sealer_.pause([this, then = std::move(then)]() mutable { mover_.pause(std::move(then)); });
}
void Checkpointer::release_places() {
  sealer_.resume();
  mover_.resume();
}

void Checkpointer::create() {
  store_.disk.create(path_, while_alive(store_, [this](IoResult<std::shared_ptr<File>> file) {
                       if (!file) return then(nullptr)(Unexpected{file.error()});
                       file_ = std::move(*file);
                       // Files that were closed since may be among those that it does not name.
                       for (ShardPosition& at : current_.shards)
                         at.first = std::min(store_.shards.position(at.shard).first, RaftIndex(at.last.value + 1));
                       encoder_.emplace(store_, current_, kept_.empty() ? 0 : kept_.back().position.file);
                       write_slice();
                     }));
}

void Checkpointer::write_slice() {
  if (encoder_->ended()) return complete();
  const Bytes slice = encoder_->next();
  if (slice.empty()) return store_.disk.in_next_turn(while_alive(store_, [this] { write_slice(); }));
  const std::uint64_t position = std::exchange(written_, written_ + slice.size());
  file_->write(position, {slice}, then(&Checkpointer::write_slice));
}

void Checkpointer::complete() {
  release_places();
  writer_.barrier([this](Errc error) {
    if (error != Errc::none) return fail(error);
    file_->sync(while_alive(store_, [this](Outcome<IoError> synced) {
      if (!synced) return then(nullptr)(std::move(synced));
      store_.disk.rename_later(path_, store_.options.directory + "/" + checkpoint_name(current_.sequence),
                               then(&Checkpointer::completed));
    }));
  });
}

void Checkpointer::completed() {
  kept_.push_back(current_);
  for (const std::uint32_t id : encoder_->dead_files())
    if (FileInfo* file = store_.files.find(id)) file->forgotten = true;
  while (kept_.size() > 2) {
    store_.disk.remove_later(store_.options.directory + "/" + checkpoint_name(kept_.front().sequence),
                             [](Outcome<IoError>) {});
    kept_.erase(kept_.begin());
  }
  store_.statistics.checkpoint_bytes = written_;
  finish(Errc::none);
}

IoDone Checkpointer::then(void (Checkpointer::*next)()) {
  return while_alive(store_, [this, next](Outcome<IoError> outcome) {
    if (outcome) return (this->*next)();
    store_.count_refusal(&Journal::Statistics::failed_writes, outcome.error());
    fail(Errc::storage_failed);
  });
}

void Checkpointer::fail(Errc error) {
  if (file_) store_.disk.remove_later(path_, [](Outcome<IoError>) {});
  release_places();
  finish(error);
}

void Checkpointer::finish(Errc error) {
  busy_ = false;
  file_.reset();
  encoder_.reset();
  const std::weak_ptr<const bool> alive(store_.alive);
  for (auto& done : std::exchange(done_, {})) {
    done(error);
    if (alive.expired()) return;
  }
  if (next_.empty() || busy_) return;
  auto waiting = std::exchange(next_, {});
  for (std::size_t i = 1; i < waiting.size(); ++i) done_.push_back(std::move(waiting[i]));
  start(std::move(waiting.front()));
}

}  // namespace braid::journal
