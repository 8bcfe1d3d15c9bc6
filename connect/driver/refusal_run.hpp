// Braid, Apache-2.0.
//
// A sink holds its position before a long run of refused messages. That works only if the messages after the run have
// not been written, so a driver checks its refusals before it writes on.
#pragma once

#include "connect/driver/driver.hpp"

namespace braid::connect {

/// Counts the refusals of one write as they occur, in the order of their indexes.
class RefusalRun {
 public:
  RefusalRun(const Task& task, std::size_t items)
      : limit_(task.refusal_limit), items_(items), length_(task.refusals_before) {}

  /// True if the run has reached the limit, and more items follow it.
  bool add(std::size_t index);
  /// An item that neither ends a run nor lengthens it.
  void skip(std::size_t index);

 private:
  std::size_t limit_, items_, length_, next_ = 0;
};

enum class Tombstones : std::uint8_t { refused, skipped };
/// For a driver that has written nothing yet. Throws CutShort if the rejections contain such a run.
void stop_at_long_run(const Task& task, std::span<const Item> items, std::span<const Rejection> rejections,
                      Tombstones tombstones = Tombstones::refused);

}  // namespace braid::connect
