// Braid, Apache-2.0.
//
// Closing files beside the loop. The last close of a removed file frees its blocks. Where the file system discards
// them, as those of many cloud images do, that keeps the disk busy for a second for each file of a journal, and every
// sync waits. So such files are cut down first, one at a time and in steps, with pauses that leave the disk to others.
#pragma once

#include <sys/types.h>

#include <deque>
#include <memory>

#include "runtime/loop.hpp"

namespace braid {

class FileCloser {
 public:
  /// What is left at its end is closed at once.
  explicit FileCloser(Loop& loop) : loop_(loop) {}

  /// On the loop. A file that has a name, or that anybody else has open, is only closed.
  void close(int descriptor);

 private:
  struct Closing;
  void shrink_first();

  Loop& loop_;
  std::deque<std::shared_ptr<Closing>> shrinking_;
};

}  // namespace braid
