// Braid, Apache-2.0.
//
// The durable form of a cursor: a page as bytes, and what a start makes of them.
//
//   form u8: 0 nothing acknowledged, 1 all of it, 2 runs, 3 a bit for each
//   2: count, and per run its distance from the end of the one before and its length (varints)
//   3: 128 bytes
//   count of delivery counts, and per message its distance from the one before and the count (varints)
//   only when lasting holders have something: per run of one holder its distance from the end of the one before, its
//   length, the holder, and the bytes of each message (varints)
#include "persistence/queue/cursor.hpp"

namespace braid {

namespace {
enum class Form : std::uint8_t { none = 0, whole = 1, runs = 2, bits = 3 };
}

Bytes QueueCursor::encode_page(std::uint64_t number) const {
  const Offset begin(static_cast<std::int64_t>(number) * kPage);
  const Slot* slot = slot_of(begin);
  if (!slot || begin.value + kPage <= first_.value || (!slot->whole && !slot->page)) return {};
  ByteWriter out(160);
  if (slot->whole) {
    out.u8(static_cast<std::uint8_t>(Form::whole));
    out.varint(0);
    return out.finish();
  }
  const Page& page = *slot->page;
  if (!page.has_something_to_keep()) return {};
  std::vector<std::pair<std::size_t, std::size_t>> runs;
  for (std::size_t at = next_place(page.acknowledged, 0, true); at < kPageOffsets;) {
    const std::size_t end = next_place(page.acknowledged, at, false);
    runs.emplace_back(at, end - at);
    at = next_place(page.acknowledged, end, true);
  }
  if (runs.empty()) {
    out.u8(static_cast<std::uint8_t>(Form::none));
  } else if (runs.size() < 40) {
    out.u8(static_cast<std::uint8_t>(Form::runs));
    out.varint(runs.size());
    std::size_t expected = 0;
    for (const auto& [at, length] : runs) {
      out.varint(at - expected);
      out.varint(length);
      expected = at + length;
    }
  } else {
    out.u8(static_cast<std::uint8_t>(Form::bits));
    for (const std::uint64_t word : page.acknowledged) out.u64(word);
  }
  std::vector<std::uint32_t> counted;
  if (page.deliveries)
    for (std::uint32_t at = 0; at < kPageOffsets; ++at)
      if ((*page.deliveries)[at] > 0 && !test(page.acknowledged, at)) counted.push_back(at);
  out.varint(counted.size());
  std::uint32_t expected = 0;
  for (const std::uint32_t at : counted) {
    out.varint(at - expected);
    out.varint((*page.deliveries)[at]);
    expected = at + 1;
  }
  if (page.lasting_count > 0) encode_lasting(page, out);
  return out.finish();
}

void QueueCursor::encode_lasting(const Page& page, ByteWriter& out) {
  const auto holder_at = [&](std::size_t at) {
    return test(page.held, at) && is_lasting(page.holders->holder[at]) ? page.holders->holder[at] : Holder{0};
  };
  std::size_t expected = 0;
  for (std::size_t at = 0; at < kPageOffsets;) {
    const Holder holder = holder_at(at);
    std::size_t end = at + 1;
    while (end < kPageOffsets && holder_at(end) == holder) ++end;
    if (holder != 0) {
      out.varint(at - expected);
      out.varint(end - at);
      out.varint(holder);
      for (std::size_t i = at; i < end; ++i) out.varint(page.holders->bytes[i]);
      expected = end;
    }
    at = end;
  }
}

bool QueueCursor::decode_lasting(ByteReader& in, Page& page) {
  page.holders = std::make_unique_for_overwrite<Holders>();
  std::uint64_t at = 0;
  while (!in.failed() && in.remaining() > 0) {
    const std::uint64_t distance = in.varint(), length = in.varint(), holder = in.varint();
    if (in.failed() || distance > kPageOffsets || length == 0 || length > kPageOffsets ||
        at + distance + length > kPageOffsets || holder < kFirstLasting || holder > kLastLasting)
      return false;
    at += distance;
    for (const std::uint64_t end = at + length; at < end; ++at) {
      if (test(page.acknowledged, at)) return false;
      set(page.held, at);
      page.holders->holder[at] = static_cast<Holder>(holder);
      page.holders->bytes[at] = in.varint32();
    }
  }
  return !in.failed();
}

bool QueueCursor::restore_page(std::uint64_t number, const Bytes& value) {
  if (number > static_cast<std::uint64_t>(INT64_MAX / kPage - 1)) return false;
  const Offset begin(static_cast<std::int64_t>(number) * kPage);
  ByteReader in(value);
  const auto form = static_cast<Form>(in.u8());
  Page restored;
  const auto mark = [&](std::uint64_t at, std::uint64_t length) {
    for (std::uint64_t i = at; i < at + length; ++i) set(restored.acknowledged, i);
  };
  switch (form) {
    case Form::none:
      break;
    case Form::whole:
      restored.acknowledged.fill(UINT64_MAX);
      break;
    case Form::runs: {
      const std::uint64_t runs = in.varint();
      std::uint64_t at = 0;
      for (std::uint64_t i = 0; i < runs && !in.failed(); ++i) {
        const std::uint64_t distance = in.varint(), length = in.varint();
        if (in.failed() || distance > kPageOffsets || length > kPageOffsets || at + distance + length > kPageOffsets)
          return false;
        mark(at + distance, length);
        at += distance + length;
      }
      break;
    }
    case Form::bits:
      for (std::uint64_t& word : restored.acknowledged) word = in.u64();
      break;
    default:
      return false;
  }
  const std::uint64_t counted = in.varint();
  if (in.failed() || counted > kPageOffsets) return false;
  if (counted > 0) {
    restored.deliveries = std::make_unique<std::array<std::uint16_t, kPageOffsets>>();
    restored.deliveries->fill(0);
  }
  std::uint64_t expected = 0;
  for (std::uint64_t i = 0; i < counted; ++i) {
    const std::uint64_t distance = in.varint(), count = in.varint();
    if (in.failed() || distance >= kPageOffsets || expected + distance >= kPageOffsets || count > UINT16_MAX)
      return false;
    (*restored.deliveries)[expected + distance] = static_cast<std::uint16_t>(count);
    expected += distance + 1;
  }
  if (in.failed()) return false;
  if (in.remaining() > 0 && !decode_lasting(in, restored)) return false;
  if (begin.value + kPage <= first_.value) return true;
  if (begin.value / kPage - base_ > (1 << 24)) return false;  // no queue has such a window: not ours
  bool complete = true;
  // One old message that nobody acknowledges has millions of these behind it.
  const bool is_plainly_whole = form == Form::whole && begin >= next_ && begin.value + kPage <= end_.value;
  if (is_plainly_whole) taken_ahead_ += restored.acknowledged_count = kPageOffsets;
  // Not what is behind the log's end: a torn tail took messages whose acknowledgements or counts were known.
  for (std::size_t at = 0; at < kPageOffsets && !is_plainly_whole; ++at) {
    const std::int64_t offset = begin.value + static_cast<std::int64_t>(at);
    if (offset >= end_.value && restored.deliveries && (*restored.deliveries)[at] > 0) {
      (*restored.deliveries)[at] = 0;
      complete = false;
    }
    const bool is_held = test(restored.held, at);
    if (!test(restored.acknowledged, at) && !is_held) continue;
    if (offset >= end_.value) {
      clear(restored.acknowledged, at);
      clear(restored.held, at);
      complete = false;
      continue;
    }
    if (is_held && offset < first_.value) {  // the log has let it go
      clear(restored.held, at);
      continue;
    }
    ++(is_held ? restored.held_count : restored.acknowledged_count);
    if (offset >= next_.value) ++taken_ahead_;
  }
  restored.lasting_count = restored.held_count;
  if (!restored.has_something_to_keep()) return complete;
  Page& page = page_of(begin);
  if (page.has_something_to_keep()) return false;
  held_ += restored.held_count;
  page = std::move(restored);
  fold(begin);
  skip_taken_ahead();
  advance();
  return complete;
}

std::vector<std::uint64_t> QueueCursor::kept_pages() const {
  std::vector<std::uint64_t> pages;
  for (std::size_t i = 0; i < slots_.size(); ++i)
    if (slots_[i].whole || (slots_[i].page && slots_[i].page->has_something_to_keep()))
      pages.push_back(static_cast<std::uint64_t>(base_) + i);
  return pages;
}

}  // namespace braid
