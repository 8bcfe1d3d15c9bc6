// Braid, Apache-2.0.
#include "connect/driver/refusal_run.hpp"

#include <algorithm>

namespace braid::connect {

void RefusalRun::skip(std::size_t index) {
  if (index != next_) length_ = 0;
  next_ = index + 1;
}

bool RefusalRun::add(std::size_t index) {
  skip(index);
  return ++length_ >= limit_ && limit_ != 0 && next_ < items_;
}

void stop_at_long_run(const Task& task, std::span<const Item> items, std::span<const Rejection> rejections,
                      Tombstones tombstones) {
  std::vector<std::pair<std::size_t, bool>> sorted;
  for (const Rejection& each : rejections)
    sorted.emplace_back(each.index, each.is_skipped || (tombstones == Tombstones::skipped && !items[each.index].value));
  std::ranges::sort(sorted);
  RefusalRun run(task, items.size());
  for (const auto& [index, is_skipped] : sorted) {
    if (is_skipped)
      run.skip(index);
    else if (run.add(index))
      throw CutShort(index + 1);
  }
}

}  // namespace braid::connect
