// Braid, Apache-2.0.
#include "persistence/journal/shared_blocks.hpp"

#include <algorithm>

#include "model/portion.hpp"
#include "persistence/journal/read_line.hpp"

namespace braid::journal {
namespace {
constexpr std::size_t kMostBlocks = 128, kBlocksAtOnce = 4;
/// One in so many is the block that was asked for first, wherever it lies: nobody waits for ever.
constexpr std::uint64_t kOldestEvery = 8;
/// Of a reader, beside its batches.
constexpr std::size_t kReaderWeight = ReadLine::kPlanWeight / ReadLine::kCalledAtOnce;
}  // namespace

struct SharedBlocks::Elevator : std::enable_shared_from_this<Elevator> {
  struct Call {
    std::shared_ptr<File> file;
    std::uint64_t number = 0;
    std::vector<Done> waiting;
  };
  using Stop = std::pair<Place, std::uint32_t>;  ///< and the block's end, which moves while its file grows

  void go_on(Store& store) {
    while (reading.size() < kBlocksAtOnce && !called.empty()) {
      const Stop stop = ++stops % kOldestEvery == 0 ? by_number.begin()->second : called.begin()->first;
      const Call& call = reading.insert(called.extract(stop)).position->second;
      by_number.erase(call.number);
      ++store.statistics.disk_reads;
      const std::uint32_t begin = stop.first.second;
      call.file->read(begin, stop.second - begin,
                      while_alive(store, [&store, stop, self = shared_from_this()](IoResult<Bytes> result) {
                        self->arrive(store, stop, result);
                      }));
    }
  }

  void arrive(Store& store, Stop stop, const IoResult<Bytes>& result) {
    auto call = reading.extract(stop);
    if (!result)
      store.count_refusal(&Journal::Statistics::failed_reads, result.error());
    else if (const auto blocks = store.blocks.lock())
      blocks->keep(stop.first, *result);
    serve(store, result, std::move(call.mapped().waiting), 0);
  }

  void serve(Store& store, const IoResult<Bytes>& result, std::vector<Done> waiting, std::size_t next) {
    const std::weak_ptr<const bool> alive(store.alive);
    for (std::size_t weight = 0; next < waiting.size() && weight < portion(ReadLine::kPlanWeight, kReaderWeight);) {
      weight += kReaderWeight + waiting[next++](result);
      if (alive.expired()) return;
    }
    if (next == waiting.size()) return go_on(store);
    store.disk.in_next_turn(
        while_alive(store, [&store, result, waiting = std::move(waiting), next, self = shared_from_this()]() mutable {
          self->serve(store, result, std::move(waiting), next);
        }));
  }

  std::map<Stop, Call> called, reading;
  std::map<std::uint64_t, Stop> by_number;  ///< of `called`
  std::uint64_t calls = 0, stops = 0;
};

void SharedBlocks::read(Store& store, const FileInfo& file, std::uint32_t begin, std::uint32_t end, Done done) {
  const Place place{file.id, begin};
  if (const auto kept = blocks_.find(place); kept != blocks_.end() && begin + kept->second.size() >= end)
    return void(done(kept->second));
  auto elevator = elevator_.lock();
  if (!elevator) elevator_ = elevator = std::make_shared<Elevator>();
  const Elevator::Stop stop{place, static_cast<std::uint32_t>(std::max<std::uint64_t>(
                                       end, std::min<std::uint64_t>(begin + kBlockBytes, file.disk_bytes)))};
  const auto on_its_way = elevator->reading.find(stop);
  Elevator::Call& call = on_its_way != elevator->reading.end() ? on_its_way->second : elevator->called[stop];
  call.waiting.push_back(std::move(done));
  if (call.file) return;
  call.file = file.handle;
  call.number = elevator->calls++;
  elevator->by_number.emplace(call.number, stop);
  elevator->go_on(store);
}

void SharedBlocks::keep(Place place, Bytes block) {
  if (blocks_.insert_or_assign(place, std::move(block)).second) by_age_.push_back(place);
  if (by_age_.size() <= kMostBlocks) return;
  blocks_.erase(by_age_.front());
  by_age_.pop_front();
}

}  // namespace braid::journal
