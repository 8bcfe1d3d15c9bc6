// Braid, Apache-2.0.
#include "persistence/queue/cursor.hpp"

#include <algorithm>
#include <bit>
#include <cassert>

namespace braid {

const QueueCursor::Slot* QueueCursor::slot_of(Offset offset) const {
  const std::int64_t number = offset.value / kPage - base_;
  if (number < 0 || number >= static_cast<std::int64_t>(slots_.size())) return nullptr;
  return &slots_[static_cast<std::size_t>(number)];
}

const QueueCursor::Page* QueueCursor::find(Offset offset) const {
  const Slot* slot = slot_of(offset);
  return slot ? slot->page.get() : nullptr;
}

QueueCursor::Page& QueueCursor::page_of(Offset offset) {
  const std::int64_t number = offset.value / kPage - base_;
  assert(number >= 0);
  while (static_cast<std::int64_t>(slots_.size()) <= number) slots_.emplace_back();
  Slot& slot = slots_[static_cast<std::size_t>(number)];
  assert(!slot.whole);
  if (!slot.page) slot.page = std::make_unique<Page>();
  return *slot.page;
}

std::size_t QueueCursor::next_place(const Bits& bits, std::size_t at, bool value) {
  while (at < kPageOffsets) {
    const std::uint64_t left = (value ? bits[at / 64] : ~bits[at / 64]) >> (at % 64);
    if (left != 0) return at + static_cast<std::size_t>(std::countr_zero(left));
    at = (at / 64 + 1) * 64;
  }
  return kPageOffsets;
}

bool QueueCursor::is_taken(Offset offset) const {
  if (offset < first_) return true;
  const Slot* slot = slot_of(offset);
  if (!slot || !slot->page) return slot && slot->whole;
  return test(slot->page->acknowledged, inside(offset)) || test(slot->page->held, inside(offset));
}

void QueueCursor::extend(Offset end) {
  end_ = std::max(end_, end);
  skip_taken_ahead();
}

std::optional<QueueCursor::Ready> QueueCursor::peek() const {
  if (returned_ > 0) {
    for (std::int64_t number = std::max(returned_from_, base_);; ++number) {
      const Page* page = find(Offset(number * kPage));
      if (!page || page->returned_count == 0) continue;
      returned_from_ = number;
      std::size_t word = 0;
      while (page->returned[word] == 0) ++word;
      const std::size_t at = word * 64 + static_cast<std::size_t>(std::countr_zero(page->returned[word]));
      Ready ready{Offset(number * kPage + static_cast<std::int64_t>(at)), 1, true, 0};
      if (page->deliveries) ready.deliveries = (*page->deliveries)[at];
      for (std::size_t next = at + 1; next < kPageOffsets && test(page->returned, next); ++next, ++ready.count)
        if (page->deliveries && (*page->deliveries)[next] != ready.deliveries) break;
      return ready;
    }
  }
  if (next_ >= end_) return std::nullopt;
  // The place before the next page, end, or whatever was taken before a restart.
  const std::size_t at = inside(next_);
  const auto limit = static_cast<std::uint32_t>(
      std::min<std::int64_t>(end_.value - next_.value, kPage - static_cast<std::int64_t>(at)));
  Ready ready{next_, limit, false, 0};
  const Page* page = find(next_);
  if (!page || (taken_ahead_ == 0 && !page->deliveries)) return ready;
  if (page->deliveries) ready.deliveries = (*page->deliveries)[at];
  for (ready.count = 1; ready.count < limit; ++ready.count) {
    const std::size_t next = at + ready.count;
    if (test(page->acknowledged, next) || test(page->held, next) ||
        (page->deliveries && (*page->deliveries)[next] != ready.deliveries))
      break;
  }
  return ready;
}

Offset QueueCursor::first_ready(Offset from) const {
  for (Offset at = std::max(from, first_); at < end_; at = Offset((at.value / kPage + 1) * kPage)) {
    if (!is_taken(at)) return at;
    const Page* page = find(at);
    if (!page) continue;
    Bits taken;
    for (std::size_t word = 0; word < kWords; ++word) taken[word] = page->acknowledged[word] | page->held[word];
    if (const std::size_t place = next_place(taken, inside(at), false); place < kPageOffsets)
      return std::min(Offset(at.value / kPage * kPage + static_cast<std::int64_t>(place)), end_);
  }
  return end_;
}

bool QueueCursor::take_out(Offset offset) {
  if (offset >= end_ || is_taken(offset)) return false;
  if (const Page* page = find(offset); offset <= next_ || (page && test(page->returned, inside(offset)))) {
    discard(offset, 1);
    return true;
  }
  mark_acknowledged(page_of(offset), offset);
  ++taken_ahead_;
  fold(offset);
  return true;
}

void QueueCursor::hold(Offset offset, Holder holder, std::uint32_t bytes) {
  Page& page = page_of(offset);
  const std::size_t at = inside(offset);
  assert(!test(page.acknowledged, at) && !test(page.held, at));
  if (offset == next_) {
    next_ = Offset(offset.value + 1);
  } else if (test(page.returned, at)) {
    clear(page.returned, at);
    --page.returned_count;
    --returned_;
  } else {
    assert(offset > next_ && offset < end_);
    ++taken_ahead_;
  }
  set(page.held, at);
  ++page.held_count;
  ++held_;
  if (!page.holders) page.holders = std::make_unique_for_overwrite<Holders>();
  page.holders->holder[at] = holder;
  page.holders->bytes[at] = bytes;
  if (is_lasting(holder)) {
    ++page.lasting_count;
    change(page, offset);
  }
  if (next_ == Offset(offset.value + 1)) skip_taken_ahead();
}

void QueueCursor::discard(Offset first, std::uint32_t count) {
  if (first == next_ && first_ == next_ && taken_ahead_ == 0) {  // in order, with nothing held: no page
    next_ = Offset(first.value + count);
    first_ = next_;
    advance();
    return;
  }
  if (count == kPageOffsets && taken_ahead_ == 0 && (first != next_ || !find(first))) return discard_page(first);
  for (std::uint32_t i = 0; i < count; ++i) {
    const Offset offset(first.value + i);
    Page& page = page_of(offset);
    const std::size_t at = inside(offset);
    if (offset == next_) {
      next_ = Offset(offset.value + 1);
    } else {
      assert(test(page.returned, at));
      clear(page.returned, at);
      --page.returned_count;
      --returned_;
    }
    mark_acknowledged(page, offset);
    fold(offset);
    skip_taken_ahead();
  }
  advance();
}

void QueueCursor::discard_page(Offset first) {
  const auto number = static_cast<std::size_t>(first.value / kPage - base_);
  if (slots_.size() <= number) slots_.resize(number + 1);
  Slot& slot = slots_[number];
  if (first == next_)
    next_ = Offset(first.value + kPage);
  else
    returned_ -= kPageOffsets;
  if (!slot.page || !slot.page->changed) changed_.push_back(static_cast<std::uint64_t>(first.value / kPage));
  slot.page.reset();
  slot.whole = true;
  advance();
}

std::uint64_t QueueCursor::discard_ready() {
  const std::uint64_t discarded = ready();
  while (const auto ready = peek()) discard(ready->first, ready->count);
  return discarded;
}

std::optional<QueueCursor::Holder> QueueCursor::holder(Offset offset) const {
  const Page* page = offset < first_ ? nullptr : find(offset);
  if (!page || !page->holders || !test(page->held, inside(offset))) return std::nullopt;
  return page->holders->holder[inside(offset)];
}

std::uint32_t QueueCursor::bytes(Offset offset) const {
  return holder(offset) ? find(offset)->holders->bytes[inside(offset)] : 0;
}

std::uint16_t QueueCursor::deliveries(Offset offset) const {
  const Page* page = find(offset);
  return page && page->deliveries ? (*page->deliveries)[inside(offset)] : std::uint16_t{0};
}

void QueueCursor::pass_on(Offset offset, Holder to) {
  assert(holder(offset));
  Page& page = page_of(offset);
  Holder& from = page.holders->holder[inside(offset)];
  if (is_lasting(from)) --page.lasting_count;
  if (is_lasting(to)) ++page.lasting_count;
  if (is_lasting(from) || is_lasting(to)) change(page, offset);
  from = to;
}

QueueCursor::Settled QueueCursor::acknowledge(Offset first, std::uint32_t count, Holder holder) {
  Settled settled;
  std::int64_t at = std::max(first.value, first_.value);
  const Offset last = taken_ahead_ > 0 ? end_ : next_;
  const std::int64_t behind = std::min(first.value + static_cast<std::int64_t>(count), last.value);
  while (at < behind) {
    const std::int64_t page_end = std::min((at / kPage + 1) * kPage, behind);
    const Slot* slot = slot_of(Offset(at));
    if (!slot || !slot->page || !slot->page->holders) {
      at = page_end;
      continue;
    }
    Page& page = *slot->page;
    for (; at < page_end; ++at) {
      const std::size_t place = inside(Offset(at));
      if (!test(page.held, place) || page.holders->holder[place] != holder) continue;
      ++settled.messages;
      settled.bytes += page.holders->bytes[place];
      clear(page.held, place);
      --page.held_count;
      if (is_lasting(holder)) --page.lasting_count;
      mark_acknowledged(page, Offset(at));
    }
    release_holders(page, Offset(page_end - 1));
    fold(Offset(page_end - 1));
  }
  held_ -= settled.messages;
  if (settled.messages > 0) advance();
  return settled;
}

void QueueCursor::give_back(Offset offset, bool counted) {
  assert(holder(offset));
  Page& page = page_of(offset);
  const std::size_t at = inside(offset);
  if (is_lasting(page.holders->holder[at])) {
    --page.lasting_count;
    change(page, offset);
  }
  clear(page.held, at);
  --page.held_count;
  --held_;
  release_holders(page, offset);
  set(page.returned, at);
  ++page.returned_count;
  ++returned_;
  returned_from_ = std::min(returned_from_, offset.value / kPage);
  if (returned_ == 1) returned_from_ = offset.value / kPage;
  if (!counted) return;
  if (!page.deliveries) {
    page.deliveries = std::make_unique<std::array<std::uint16_t, kPageOffsets>>();
    page.deliveries->fill(0);
  }
  auto& count = (*page.deliveries)[at];
  if (count < UINT16_MAX) ++count;
  change(page, offset);
}

void QueueCursor::mark_acknowledged(Page& page, Offset offset) {
  set(page.acknowledged, inside(offset));
  ++page.acknowledged_count;
  change(page, offset);
}

void QueueCursor::change(Page& page, Offset offset) {
  if (page.changed) return;
  page.changed = true;
  changed_.push_back(static_cast<std::uint64_t>(offset.value / kPage));
}

void QueueCursor::release_holders(Page& page, Offset offset) {
  // The page in which deliveries go on is about to need them again.
  if (page.held_count == 0 && offset.value / kPage != next_.value / kPage) page.holders.reset();
}

void QueueCursor::fold(Offset offset) {
  // The page with `first` in it lacks what came before; it goes when `first` leaves it.
  const std::int64_t number = offset.value / kPage - base_;
  if (number < 0 || number >= static_cast<std::int64_t>(slots_.size())) return;
  Slot& slot = slots_[static_cast<std::size_t>(number)];
  if (!slot.page || slot.page->acknowledged_count != kPageOffsets) return;
  slot.page.reset();
  slot.whole = true;
}

void QueueCursor::advance() {
  while (first_ < next_) {
    const Slot* slot = slot_of(first_);
    if (!slot) break;
    if (slot->whole) {
      first_ = Offset((first_.value / kPage + 1) * kPage);
      continue;
    }
    if (!slot->page) break;
    const std::size_t at = inside(first_);
    const std::uint64_t left = ~(slot->page->acknowledged[at / 64] >> (at % 64));
    const int run = std::min<int>(std::countr_zero(left), 64 - static_cast<int>(at % 64));
    if (run == 0) break;
    first_ = Offset(first_.value + run);
  }
  const auto gone = std::min(static_cast<std::int64_t>(slots_.size()), first_.value / kPage - base_);
  if (gone > 0) {
    slots_.erase(slots_.begin(), slots_.begin() + static_cast<std::ptrdiff_t>(gone));
    base_ += gone;
  }
  if (slots_.empty()) base_ = first_.value / kPage;
}

void QueueCursor::skip_taken_ahead() {
  // What was held ahead may have come back since.
  while (taken_ahead_ > 0 && next_ < end_ && (is_taken(next_) || is_returned(next_))) {
    const Slot* slot = slot_of(next_);
    const auto rest_of_page = static_cast<std::int64_t>(kPageOffsets - inside(next_));
    const std::int64_t step = slot && slot->whole ? std::min(rest_of_page, static_cast<std::int64_t>(taken_ahead_)) : 1;
    next_ = Offset(next_.value + step);
    taken_ahead_ -= static_cast<std::uint64_t>(step);
  }
}

void QueueCursor::compact() {
  for (Slot& slot : slots_)
    if (slot.page && slot.page->held_count == 0) slot.page->holders.reset();
}

std::uint64_t QueueCursor::memory_bytes() const {
  std::uint64_t bytes = sizeof *this + slots_.size() * sizeof(Slot) + changed_.capacity() * sizeof(std::uint64_t);
  for (const Slot& slot : slots_) {
    if (!slot.page) continue;
    bytes += sizeof(Page);
    if (slot.page->holders) bytes += sizeof(Holders);
    if (slot.page->deliveries) bytes += sizeof *slot.page->deliveries;
  }
  return bytes;
}

}  // namespace braid
