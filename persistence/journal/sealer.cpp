// Braid, Apache-2.0.
//
//   build, slice by slice -> barrier -> write -> sync -> the places of the batches, slice by slice
#include "persistence/journal/sealer.hpp"

#include <algorithm>
#include <iterator>
#include <utility>

#include "model/portion.hpp"
#include "persistence/journal/log_index.hpp"

namespace braid::journal {
namespace {

constexpr std::size_t kSliceLists = 2000;

/// The allocator puts what was freed in order when it is next asked for a large block, and 200,000 small ones took it
/// 20 ms. So each slice goes by way of such a block.
template <class Items>
void free_in_slices(Store& store, std::shared_ptr<Items> spent) {
  if (spent->size() <= portion(kSliceLists)) return;
  const auto from = spent->end() - portion(kSliceLists);
  const std::vector<typename Items::value_type> slice(std::make_move_iterator(from),
                                                      std::make_move_iterator(spent->end()));
  spent->erase(from, spent->end());
  store.disk.in_next_turn(while_alive(store, [&store, spent] { free_in_slices(store, spent); }));
}

}  // namespace

void Sealer::run() {
  while (!busy_ && !paused_ && !queue_.empty()) {
    const FileInfo* file = store_.files.find(queue_.front());
    if (!file || file->sealed || !file->handle) {
      queue_.pop_front();
      continue;
    }
    if ((is_held_up_ = held_.contains(file->id))) return;
    busy_ = true;
    // Behind whatever failed writes may have left, so that the trailer is the end of the file.
    position_ = align_up(std::max(file->end, file->extent));
    failures_before_ = failures();
    builder_.emplace(*file, store_.partitions, position_);
    build();
  }
}

void Sealer::release(std::uint32_t file) {
  held_.erase(held_.find(file));
  if (std::exchange(is_held_up_, false)) run();
}

void Sealer::pause(std::function<void()> then) {
  paused_ = true;
  if (!busy_) return then();
  when_paused_ = std::move(then);
}

void Sealer::resume() {
  paused_ = false;
  run();
}

void Sealer::let_go() {
  busy_ = false;
  builder_.reset();
  footer_ = {};
  if (auto then = std::exchange(when_paused_, nullptr)) then();
}

void Sealer::put_off() {
  queue_.push_back(queue_.front());
  queue_.pop_front();
  let_go();
}

void Sealer::build() {
  if (builder_->step()) return store_.disk.in_next_turn(while_alive(store_, [this] { build(); }));
  footer_ = builder_->finish();
  // An early slice may speak of an append that has failed since, and that the barrier knows nothing of.
  barrier_([this](Errc error) { error == Errc::none&& failures() == failures_before_ ? write() : put_off(); });
}

void Sealer::write() {
  const std::uint64_t end = std::uint64_t{position_} + footer_.bytes;
  file().extent = static_cast<std::uint32_t>(std::min<std::uint64_t>(end, UINT32_MAX - kAlignment));
  const auto refused = [this](std::uint64_t Journal::Statistics::*counter, const IoError& error) {
    store_.count_refusal(counter, error);
    put_off();
  };
  file().handle->write(position_, std::move(footer_.pieces),
                       while_alive(store_, [this, refused](Outcome<IoError> written) {
                         if (!written) return refused(&Journal::Statistics::failed_writes, written.error());
                         file().handle->sync(while_alive(store_, [this, refused](Outcome<IoError> synced) {
                           if (!synced) return refused(&Journal::Statistics::failed_syncs, synced.error());
                           adopted_ = 0;
                           adopt_places();
                         }));
                       }));
}

void Sealer::adopt_places() {
  FileInfo& sealed = file();
  const std::size_t end = std::min(adopted_ + portion(kSliceLists), footer_.sections.size());
  for (; adopted_ < end; ++adopted_) {
    const SectionPlace& place = footer_.sections[adopted_];
    const IndexList& list = sealed.lists[adopted_];
    const std::uint32_t number = store_.partitions.find(list.partition);
    if (place.length != 0 && number != PartitionTable::kNone) {
      auto& segments = store_.partitions[number].segments;
      const auto segment = std::find_if(segments.rbegin(), segments.rend(), [&](const Segment& candidate) {
        return candidate.file == sealed.id && !candidate.is_sealed() && candidate.place == adopted_;
      });
      if (segment != segments.rend()) {
        // Only the place changes: the segment may have been truncated since the footer was built.
        if (!list.batches.empty()) segment->arrived_s = arrived_s(sealed, list, *segment);
        segment->place = place.position;
        segment->section_length = place.length;
      }
    }
  }
  if (adopted_ < footer_.sections.size())
    return store_.disk.in_next_turn(while_alive(store_, [this] { adopt_places(); }));
  free_in_slices(store_, std::make_shared<IndexLists>(std::exchange(sealed.lists, {})));
  free_in_slices(store_, std::make_shared<std::deque<ControlEntry>>(std::exchange(sealed.controls, {})));
  sealed.shards_at_end = ShardPositions();
  sealed.index_size = 0;
  sealed.arrivals.forget_details();
  sealed.sealed = true;
  sealed.disk_bytes = std::uint64_t{position_} + footer_.bytes;
  queue_.pop_front();
  let_go();
  run();
}

}  // namespace braid::journal
