// Braid, Apache-2.0.
//
// A client's side of read_committed: the records of a fetched partition, without markers and aborted transactions.
#pragma once

#include <algorithm>
#include <functional>

#include "codecs/kafka/messages/fetch.hpp"
#include "model/batch_walker.hpp"

namespace braid::kafka {

enum class Walked : std::uint8_t { to_end, to_enough, to_damage };

/// From the offset `next` on, which moves. `take` returns false when it has had enough.
inline Walked walk_committed(const FetchResponse::Partition& fetched, std::int64_t& next,
                             const std::function<bool(RecordView&)>& take) {
  constexpr std::size_t most_inflated_bytes = 1 << 30;
  auto aborted = fetched.aborted_transactions.value_or(std::vector<FetchResponse::AbortedTransaction>());
  for (BatchSequence batches(fetched.records.value_or(Records()).joined()); batches.next();) {
    const BatchHeader& header = batches.header();
    const auto covers = [&](const auto& transaction) {
      return header.is_transactional() && transaction.producer_id == header.producer_id.value &&
             transaction.first_offset <= header.base_offset.value;
    };
    if (header.is_control()) {
      std::erase_if(aborted, covers);
    } else if (std::none_of(aborted.begin(), aborted.end(), covers)) {
      auto walker = BatchWalker::open(batches.batch(), most_inflated_bytes);
      for (RecordView view; walker && walker->next(view);) {
        if (view.offset.value < next) continue;
        next = view.offset.value + 1;
        if (!take(view)) return Walked::to_enough;
      }
      if (!walker || walker->failed()) return Walked::to_damage;
    }
    next = std::max(next, header.next_offset().value);
  }
  return Walked::to_end;
}

}  // namespace braid::kafka
