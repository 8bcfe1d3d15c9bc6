// Braid, Apache-2.0.
#include "connect/iceberg/row_buffer.hpp"

#include <algorithm>
#include <utility>

namespace braid::connect::iceberg {

void RowBuffer::conform_to(const Schema& schema) {
  group_.conform_to(schema);
  bytes_ = group_.bytes();
}

void RowBuffer::add(const RowShredder& row, Partition partition) {
  bytes_ += row.append_to(group_) + sizeof partition;
  partitions_.push_back(partition);
}

void RowBuffer::drain(const Schema& schema, const std::function<void(const RowGroup&, Partition)>& take) {
  const RowGroup all = std::exchange(group_, {});
  const std::vector<Partition> of_rows = std::exchange(partitions_, {});
  conform_to(schema);
  std::vector<Partition> distinct;
  std::ranges::unique_copy(of_rows, std::back_inserter(distinct));
  std::ranges::sort(distinct);
  distinct.erase(std::unique(distinct.begin(), distinct.end()), distinct.end());
  if (distinct.size() == 1) return take(all, distinct.front());

  // Each pass over the rows makes the groups of some partitions, because even an empty group takes memory.
  constexpr std::size_t kColumnsInPass = 64 << 10;
  const std::size_t most = kColumnsInPass / schema.leaves().size();
  std::vector<std::size_t> places(of_rows.size());
  for (std::size_t first = 0; first < distinct.size(); first += most) {
    const auto some = std::span(distinct).subspan(first, std::min(most, distinct.size() - first));
    for (std::size_t row = 0; row < places.size(); ++row)
      places[row] = of_rows[row] < some.front()
                        ? some.size()
                        : static_cast<std::size_t>(std::ranges::lower_bound(some, of_rows[row]) - some.begin());
    const std::vector<RowGroup> groups = all.split(schema, places, some.size());
    for (std::size_t i = 0; i < some.size(); ++i) take(groups[i], some[i]);
  }
}

}  // namespace braid::connect::iceberg
