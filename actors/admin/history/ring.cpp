// Braid, Apache-2.0.
#include "actors/admin/history/ring.hpp"

#include <algorithm>
#include <cmath>

namespace braid::history {

Ring::Ring(std::span<const Metric> metrics, std::int64_t slot_ms, std::int64_t slots)
    : metrics_(metrics),
      slot_ms_(slot_ms),
      slots_(slots),
      values_(static_cast<std::size_t>(slots) * metrics.size(), kUnknown),
      counts_(metrics.size()) {}

std::size_t Ring::index_of(std::int64_t slot, std::size_t metric) const {
  return static_cast<std::size_t>((slot % slots_ + slots_) % slots_) * metrics_.size() + metric;
}

void Ring::move_to(std::int64_t slot) {
  if (slot == newest_) return;
  const std::int64_t first = std::min(slot + 1, newest_ + 1) - (slot < newest_ ? 1 : 0);
  const std::int64_t last = std::min(std::max(slot, newest_), first + slots_ - 1);
  for (std::int64_t each = first; each <= last; ++each)
    for (std::size_t metric = 0; metric < metrics_.size(); ++metric) values_[index_of(each, metric)] = kUnknown;
  std::ranges::fill(counts_, 0);
  newest_ = slot;
}

void Ring::add(std::int64_t from_ms, std::int64_t to_ms, std::span<const float> values) {
  move_to(to_ms / slot_ms_);
  const std::int64_t first = std::max(from_ms / slot_ms_ + 1, newest_ - slots_ + 1);
  for (std::size_t metric = 0; metric < metrics_.size(); ++metric) {
    const float value = values[metric];
    if (std::isnan(value)) continue;
    for (std::int64_t slot = first; slot < newest_; ++slot)
      if (float& skipped = values_[index_of(slot, metric)]; std::isnan(skipped)) skipped = value;
    float& kept = values_[index_of(newest_, metric)];
    const auto count = static_cast<float>(++counts_[metric]);
    if (std::isnan(kept))
      kept = value;
    else
      kept = metrics_[metric].kind == Metric::Kind::peak ? std::max(kept, value) : kept + (value - kept) / count;
  }
}

float Ring::read(std::size_t metric, std::int64_t from_ms, std::int64_t to_ms) const {
  double sum = 0;
  float peak = 0;
  int count = 0;
  const std::int64_t end = std::min(to_ms / slot_ms_, newest_ + 1);
  for (std::int64_t slot = std::max(from_ms / slot_ms_, newest_ - slots_ + 1); slot < end; ++slot) {
    const float value = values_[index_of(slot, metric)];
    if (std::isnan(value)) continue;
    sum += static_cast<double>(value);
    peak = std::max(peak, value);
    ++count;
  }
  if (count == 0) return kUnknown;
  return metrics_[metric].kind == Metric::Kind::peak ? peak : static_cast<float>(sum / count);
}

}  // namespace braid::history
