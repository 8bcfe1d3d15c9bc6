// Braid, Apache-2.0.
//
// Who keeps most. Holders stand in a set by size, under the size that they had when they last doubled, so that most
// changes of a size cost two atomic operations and no lock; one that has shrunk since is put in its place when its turn
// comes.
#include "runtime/memory_budget.hpp"

#include <iterator>

#include "runtime/freed_memory.hpp"
#include "runtime/loop.hpp"
#include "runtime/post_ahead.hpp"

namespace braid {

bool MemoryBudget::keeps_too_much() const {
  const std::uint64_t promised = promised_bytes_.load(std::memory_order_relaxed);
  return kept_bytes() + charged_inherited_bytes() > room_to_keep() + promised ||
         (MemoryReserve::used() && promised == 0);
}

void MemoryBudget::promise(Holder& holder, std::uint64_t bytes) {
  const std::uint64_t more = bytes - holder.promised.exchange(bytes);
  promised_bytes_ += more;
  holder.group->promised += more;
}

MemoryBudget::Group* MemoryBudget::largest_group() {
  Group* largest = nullptr;
  std::int64_t most = 0;
  const auto consider = [&](Group& group, std::uint64_t bytes) {
    const auto left = static_cast<std::int64_t>(bytes - group.promised);
    if (group.by_size.empty() || (largest && left <= most)) return;
    largest = &group;
    most = left;
  };
  std::uint64_t of_others = kept_bytes();
  for (auto& [name, group] : groups_) {
    const std::uint64_t bytes = group.bytes.load(std::memory_order_relaxed);
    of_others -= bytes;
    consider(group, bytes);
  }
  consider(others_, of_others);
  return largest;
}

void MemoryBudget::take_out(const HolderRef& holder) {
  if (const auto filed = holder->filed.exchange(0); filed != 0) holder->group->by_size.erase({filed, holder});
  const std::uint64_t promised = holder->promised;
  promise(*holder, 0);
  if (promised != 0) return_freed_memory(promised);  // it has given up what it had, or is gone
}

void MemoryBudget::file(const HolderRef& holder) {
  const std::lock_guard lock(mutex_);
  take_out(holder);
  const std::uint64_t bytes = holder->bytes;
  if (bytes < KeptMemory::kLeastAskedBytes) return;  // it comes back when it grows
  holder->filed = bytes;
  holder->group->by_size.emplace(bytes, holder);
}

void MemoryBudget::forget(const HolderRef& holder) {
  const std::lock_guard lock(mutex_);
  take_out(holder);
}

void MemoryBudget::ask_the_largest() {
  MemoryReserve::restore();
  const std::lock_guard lock(mutex_);
  for (Group* group = nullptr; keeps_too_much() && (group = largest_group());) {
    const auto largest = std::prev(group->by_size.end());
    const auto [filed, holder] = *largest;
    group->by_size.erase(largest);
    holder->filed = 0;
    const std::uint64_t bytes = holder->bytes;
    if (bytes < KeptMemory::kLeastAskedBytes) continue;
    if (bytes < filed / 2) {
      holder->filed = bytes;
      group->by_size.emplace(bytes, holder);
      continue;
    }
    promise(*holder, bytes);
    post_ahead(holder->loop, [this, weak = std::weak_ptr(holder)] {
      const HolderRef asked = weak.lock();
      if (!asked) return;
      // Those before it may have given up more than they were counted for, or have turned out to share what they have.
      if (kept_bytes() + charged_inherited_bytes() <= room_to_keep() && !MemoryReserve::used()) return file(asked);
      {
        // It may have grown since it was chosen, and is judged by what it gives up of what it has now. Else one that
        // gives up half of more would not have answered, and never be asked again.
        const std::lock_guard again(mutex_);
        if (asked->promised == 0) return;
        promise(*asked, asked->bytes);
      }
      asked->give_up();
    });
  }
}

KeptMemory::~KeptMemory() {
  if (!budget_) return;
  budget_->kept_bytes_.fetch_sub(bytes_, std::memory_order_relaxed);
  if (group_) group_->bytes.fetch_sub(bytes_, std::memory_order_relaxed);
  beyond_inherited(0);
  if (holder_) budget_->forget(holder_);
}

void KeptMemory::hold(Loop& loop, std::function<void()> give_up) {
  holder_ = std::make_shared<MemoryBudget::Holder>(loop, std::move(give_up), group_ ? *group_ : budget_->others_);
}

void KeptMemory::enter(std::string_view group) {
  const std::lock_guard lock(budget_->mutex_);
  group_ = &budget_->groups_.try_emplace(std::string(group)).first->second;
  group_->bytes.fetch_add(bytes_, std::memory_order_relaxed);
  if (!holder_) return;
  MemoryBudget::Group& before = *std::exchange(holder_->group, group_);
  before.promised -= holder_->promised;
  group_->promised += holder_->promised;
  if (holder_->filed != 0) group_->by_size.insert(before.by_size.extract({holder_->filed, holder_}));
}

void KeptMemory::tell(std::uint64_t bytes) {
  const std::uint64_t before = std::exchange(bytes_, bytes);
  budget_->kept_bytes_.fetch_add(bytes - before, std::memory_order_relaxed);
  if (group_) group_->bytes.fetch_add(bytes - before, std::memory_order_relaxed);
  bool answered = false;
  if (holder_) {
    holder_->bytes.store(bytes, std::memory_order_relaxed);
    const std::uint64_t promised = holder_->promised.load(std::memory_order_relaxed);
    const std::uint64_t filed = holder_->filed.load(std::memory_order_relaxed);
    // Asked, it is asked again only when it has given something up.
    answered = promised != 0 && bytes <= promised / 2;
    if (answered || (promised == 0 && bytes >= kLeastAskedBytes && bytes / 2 >= filed)) budget_->file(holder_);
  }
  // It may have had less to give than was thought.
  if ((bytes > before || answered) && budget_->keeps_too_much()) budget_->ask_the_largest();
}

}  // namespace braid
