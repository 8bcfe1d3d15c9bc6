// Braid, Apache-2.0.
#include "connect/iceberg/position.hpp"

#include <algorithm>
#include <sstream>

namespace braid::connect::iceberg {
namespace {

using Ranges = std::map<std::int64_t, std::int64_t>;

bool read_ranges(std::istream& words, std::int64_t limit, Ranges& ranges) {
  for (std::int64_t end = 0, distance = 0, length = 0; words >> distance >> length; end += distance + length) {
    if (distance < 0 || length < 1 || distance > limit - end || length > limit - end - distance) return false;
    ranges[end + distance] = end + distance + length;
  }
  return words.eof();
}

std::string text_of_ranges(const Ranges& ranges) {
  std::string text;
  std::int64_t previous = 0;
  for (const auto& [start, end] : ranges) {
    text += ' ' + std::to_string(start - previous) + ' ' + std::to_string(end - start);
    previous = end;
  }
  return text;
}

bool is_in_ranges(const Ranges& ranges, std::int64_t offset) {
  const auto after = ranges.upper_bound(offset);
  return after != ranges.begin() && offset < std::prev(after)->second;
}

/// Removes the offset and what follows `start` before it from its range. Returns where that began.
std::int64_t take_from_ranges(Ranges& ranges, std::int64_t start, std::int64_t offset) {
  const auto range = std::prev(ranges.upper_bound(offset));
  if (offset + 1 < range->second) ranges[offset + 1] = range->second;
  start = range->second = std::clamp(start, range->first, offset);
  if (range->first == start) ranges.erase(range);
  return start;
}

void cut_ranges(Ranges& ranges, std::int64_t end) {
  ranges.erase(ranges.lower_bound(end), ranges.end());
  if (!ranges.empty()) ranges.rbegin()->second = std::min(ranges.rbegin()->second, end);
}

}  // namespace

std::optional<Position> Position::parse(const std::string& text, const std::string& topic_id) {
  Position position;
  position.topic_id_ = topic_id;
  const std::size_t slash = std::min(text.find(" / "), text.size());
  std::istringstream words(text.substr(0, slash)), removed(text.substr(std::min(slash + 2, text.size())));
  if (std::string id; !(words >> id) || id != topic_id) return position;
  if (!(words >> position.next_ >> position.newest_ms_) || position.next_ < 0 ||
      !read_ranges(words, position.next_, position.gaps_) || !read_ranges(removed, position.next_, position.removed_))
    return std::nullopt;
  return position;
}

std::string Position::text() const {
  return topic_id_ + ' ' + std::to_string(next_) + ' ' + std::to_string(newest_ms_) + text_of_ranges(gaps_) +
         (removed_.empty() ? "" : " /" + text_of_ranges(removed_));
}

bool Position::note_rollback(const Position& later) {
  if (later.next_ <= next_) return false;
  removed_[next_] = later.next_;
  next_ = later.next_;
  newest_ms_ = later.newest_ms_;
  return true;
}

void Position::start_batch(std::int64_t offset) {
  batch_start_ = offset;
  std::erase_if(gaps_, [offset](const auto& gap) { return gap.second <= offset; });
}

bool Position::has_row(std::int64_t offset) const {
  return offset < next_ && !is_in_ranges(gaps_, offset) && !is_in_ranges(removed_, offset);
}

bool Position::note_record(std::int64_t offset, std::int64_t time_ms) {
  if (time_ms <= newest_ms_) return false;
  newest_ms_ = time_ms;
  if (!has_row(offset)) return false;
  next_ = offset;
  cut_ranges(gaps_, offset);
  cut_ranges(removed_, offset);
  return true;
}

void Position::add_row(std::int64_t offset) {
  if (offset >= next_) {
    if (const std::int64_t start = std::max(next_, batch_start_); start < offset) gaps_[start] = offset;
    next_ = offset + 1;
    return;
  }
  if (is_in_ranges(gaps_, offset)) {
    take_from_ranges(gaps_, offset, offset);
  } else if (is_in_ranges(removed_, offset)) {
    if (const std::int64_t start = take_from_ranges(removed_, batch_start_, offset); start < offset)
      gaps_[start] = offset;
  }
}

}  // namespace braid::connect::iceberg
