// Braid, Apache-2.0.
#include "runtime/freed_memory.hpp"

#include <fcntl.h>
#include <malloc.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <atomic>
#include <charconv>
#include <chrono>
#include <condition_variable>
#include <cstdlib>
#include <ctime>
#include <list>
#include <mutex>
#include <utility>

#include "runtime/rounds.hpp"

namespace braid {

namespace {

/// A block of so many bytes is the system's as soon as it is freed. Requests of a usual size are smaller.
constexpr int kLargeBlockBytes = 2 << 20;
/// The free end of a thread's heap is cut when it is so long, and to so much; or when all that is free is given back.
constexpr int kKeptBytes = 4 << 20, kLeftBytes = 128 << 10;

constexpr std::uint64_t kWorthReturningBytes = 16 << 20;
/// Less is, once nothing more has been given up for a while.
constexpr std::uint64_t kWorthReturningAtLastBytes = 1 << 20;
constexpr std::chrono::seconds kWhile{3};
/// The process rests while it takes less than so many hundredths of a core.
constexpr int kRestingPercent = 2;
/// Between two looks: while more than half of the budget is resident, and else.
constexpr std::chrono::milliseconds kOften{20}, kSeldom{kRoundEveryMs};

std::atomic<std::uint64_t> given_up_bytes{0};  ///< since the last time

void keep_at_ends(int most_bytes, int left_bytes) {
  ::mallopt(M_TRIM_THRESHOLD, most_bytes);
  ::mallopt(M_TOP_PAD, left_bytes);
}

/// A small block in a thread's heap, by which another thread can get at its end. malloc_trim leaves the ends of all
/// heaps but the first alone: one is cut only when 64 KiB or more are freed in that heap. A block that is resized stays
/// in its heap, whoever does it.
class Foothold {
 public:
  Foothold() {
    const std::lock_guard lock(all().mutex);
    own_ = all().blocks.insert(all().blocks.end(), std::malloc(kSmallBytes));
  }
  Foothold(const Foothold&) = delete;
  Foothold& operator=(const Foothold&) = delete;
  ~Foothold() {
    const std::lock_guard lock(all().mutex);
    std::free(*own_);
    all().blocks.erase(own_);
  }

  static void cut_ends_of_heaps() {
    const std::lock_guard lock(all().mutex);
    keep_at_ends(0, 0);
    for (void*& block : all().blocks)
      for (const std::size_t bytes : {kGrownBytes, kSmallBytes})
        if (void* const resized = std::realloc(block, bytes)) block = resized;
    keep_at_ends(kKeptBytes, kLeftBytes);
  }

 private:
  /// Up to 1 KiB a thread is given what it has freed itself, which may be of any heap.
  static constexpr std::size_t kSmallBytes = 2 << 10, kGrownBytes = 128 << 10;

  struct All {
    std::mutex mutex;
    std::list<void*> blocks;
  };
  /// Never destroyed: the threads of libuv's pool end last.
  static All& all() {
    static All& footholds = *new All;
    return footholds;
  }

  std::list<void*>::iterator own_;
};

/// Without files that are mapped, such as the program. 0 when that is not known.
std::uint64_t resident_heap_bytes(int statm) {
  std::array<char, 128> text{};
  const char *at = text.data(), *end = at + std::max<ssize_t>(::pread(statm, text.data(), text.size(), 0), 0);
  std::uint64_t all = 0, resident = 0, shared = 0;
  for (std::uint64_t* pages : {&all, &resident, &shared})
    if (at < end) at = std::from_chars(at, end, *pages).ptr + 1;
  return (resident - shared) * static_cast<std::uint64_t>(::sysconf(_SC_PAGESIZE));
}

std::chrono::microseconds cpu_time_of_process() {
  static_assert(CLOCKS_PER_SEC == 1'000'000);
  return std::chrono::microseconds(std::clock());
}

void watch(const std::stop_token& stop, std::uint64_t budget_bytes) {
  using Clock = std::chrono::steady_clock;
  const int statm = ::open("/proc/self/statm", O_RDONLY | O_CLOEXEC);
  std::mutex mutex;
  std::condition_variable_any never;
  std::unique_lock lock(mutex);
  const auto until_round = [] { return kSeldom - Clock::now().time_since_epoch() % kSeldom; };
  std::uint64_t given_up = 0;
  std::uint64_t least_resident = resident_heap_bytes(statm);  // since the last time
  Clock::time_point given_up_at, looked_at = Clock::now(), busy_at = looked_at;
  std::chrono::microseconds cpu = cpu_time_of_process();
  for (Clock::duration rest = until_round();
       !never.wait_for(lock, stop, rest, [&] { return stop.stop_requested(); });) {
    const Clock::time_point began = Clock::now();
    const std::uint64_t resident = resident_heap_bytes(statm);
    if (const std::uint64_t before = std::exchange(given_up, given_up_bytes); before != given_up) given_up_at = began;
    const std::uint64_t worth = began - given_up_at < kWhile ? kWorthReturningBytes : kWorthReturningAtLastBytes;
    const auto cpu_before = std::exchange(cpu, cpu_time_of_process());
    if (100 * (cpu - cpu_before) >= kRestingPercent * (began - std::exchange(looked_at, began))) busy_at = began;
    least_resident = std::min(least_resident, resident);
    // Nobody tells of what a request has needed only for a moment.
    const bool rests_grown = began - busy_at >= kWhile && resident - least_resident >= kWorthReturningAtLastBytes;
    if (given_up >= worth || rests_grown || resident > budget_bytes - budget_bytes / 8) {
      given_up_bytes = 0;
      Foothold::cut_ends_of_heaps();
      ::malloc_trim(0);
      least_resident = resident_heap_bytes(statm);
    }
    // Others wait for it half of the time at most.
    rest = std::max<Clock::duration>(resident > budget_bytes / 2 ? kOften : until_round(), Clock::now() - began);
  }
  if (statm >= 0) ::close(statm);
}

}  // namespace

std::jthread keep_little_freed_memory(std::uint64_t budget_bytes) {
  ::mallopt(M_MMAP_THRESHOLD, kLargeBlockBytes);
  keep_at_ends(kKeptBytes, kLeftBytes);
  // Else the small blocks that other threads freed are put together again with every message.
  ::mallopt(M_MXFAST, 0);
  return std::jthread(watch, budget_bytes);
}

void watch_heap_of_this_thread() {
  thread_local const Foothold foothold;
}

void return_freed_memory(std::uint64_t bytes) {
  given_up_bytes += bytes;
}

void let_go_of(Loop& loop, Bytes bytes) {
  if (bytes.pinned() < kSlowToFreeBytes || bytes.sharers() > 1) return;
  loop.offload([bytes = std::move(bytes)]() mutable { bytes = Bytes(); }, [] {});
}

}  // namespace braid
