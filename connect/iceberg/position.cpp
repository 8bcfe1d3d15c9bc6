// Braid, Apache-2.0.
#include "connect/iceberg/position.hpp"

#include <algorithm>
#include <sstream>

namespace braid::connect::iceberg {

std::optional<Position> Position::parse(const std::string& text, const std::string& topic_id) {
  Position position;
  position.topic_id_ = topic_id;
  std::istringstream words(text);
  if (std::string id; !(words >> id) || id != topic_id) return position;
  if (!(words >> position.next_ >> position.newest_ms_) || position.next_ < 0) return std::nullopt;
  for (std::int64_t end = 0, distance = 0, length = 0; words >> distance >> length; end += distance + length) {
    if (distance < 0 || length < 1 || distance > position.next_ - end || length > position.next_ - end - distance)
      return std::nullopt;
    position.gaps_[end + distance] = end + distance + length;
  }
  if (!words.eof()) return std::nullopt;
  return position;
}

std::string Position::text() const {
  std::string text = topic_id_ + ' ' + std::to_string(next_) + ' ' + std::to_string(newest_ms_);
  std::int64_t previous = 0;
  for (const auto& [start, end] : gaps_) {
    text += ' ' + std::to_string(start - previous) + ' ' + std::to_string(end - start);
    previous = end;
  }
  return text;
}

void Position::start_batch(std::int64_t offset) {
  batch_start_ = offset;
  std::erase_if(gaps_, [offset](const auto& gap) { return gap.second <= offset; });
}

bool Position::has_row(std::int64_t offset) const {
  if (offset >= next_) return false;
  const auto after = gaps_.upper_bound(offset);
  return after == gaps_.begin() || std::prev(after)->second <= offset;
}

bool Position::note_record(std::int64_t offset, std::int64_t time_ms) {
  if (time_ms <= newest_ms_) return false;
  newest_ms_ = time_ms;
  if (!has_row(offset)) return false;
  next_ = offset;
  gaps_.erase(gaps_.lower_bound(offset), gaps_.end());
  return true;
}

void Position::add_row(std::int64_t offset) {
  if (offset >= next_) {
    if (const std::int64_t start = std::max(next_, batch_start_); start < offset) gaps_[start] = offset;
    next_ = offset + 1;
    return;
  }
  if (has_row(offset)) return;
  const auto gap = std::prev(gaps_.upper_bound(offset));
  if (offset + 1 < gap->second) gaps_[offset + 1] = gap->second;
  gap->second = offset;
  if (gap->first == offset) gaps_.erase(gap);
}

}  // namespace braid::connect::iceberg
