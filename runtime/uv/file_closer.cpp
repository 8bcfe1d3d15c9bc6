// Braid, Apache-2.0.
#include "runtime/uv/file_closer.hpp"

#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <csignal>
#include <utility>

namespace braid {
namespace {

constexpr off_t kStepBytes = 4 << 20;
/// A pause is so many times as long as the step before it. It has a least length, since a file system with a journal
/// answers at once, and discards at its next commit.
constexpr std::int64_t kPauseTimes = 3, kLeastPauseMs = 4;

/// A backup may have linked it, or still be reading it. Only who has a file open alone gets a lease to write. Were that
/// broken, the usual signal would end the process; SIGURG is ignored.
bool is_last_user(int descriptor, const struct stat& status) {
  return status.st_nlink == 0 && ::fcntl(descriptor, F_SETSIG, SIGURG) == 0 &&
         ::fcntl(descriptor, F_SETLEASE, F_WRLCK) == 0 && ::fcntl(descriptor, F_SETLEASE, F_UNLCK) == 0;
}

}  // namespace

struct FileCloser::Closing {
  explicit Closing(int number) : descriptor(number) {}
  Closing(const Closing&) = delete;
  Closing& operator=(const Closing&) = delete;
  ~Closing() { close(); }

  bool is_open() const { return descriptor >= 0; }
  void close() {
    if (is_open()) ::close(std::exchange(descriptor, -1));
  }

  int descriptor;
  off_t bytes = 0;
};

void FileCloser::close(int descriptor) {
  const auto file = std::make_shared<Closing>(descriptor);
  const auto look = [file] {
    struct stat status {};
    if (::fstat(file->descriptor, &status) != 0 || status.st_size <= kStepBytes ||
        !is_last_user(file->descriptor, status))
      file->close();
    file->bytes = status.st_size;
  };
  loop_.offload(look, [this, file] {
    if (!file->is_open()) return;
    shrinking_.push_back(file);
    if (shrinking_.size() == 1) shrink_first();
  });
}

void FileCloser::shrink_first() {
  const auto step = [file = shrinking_.front()] {
    file->bytes = (file->bytes - 1) / kStepBytes * kStepBytes;
    if (::ftruncate(file->descriptor, file->bytes) != 0 || file->bytes == 0) file->close();
  };
  loop_.offload(step, [this, began_ms = loop_.now_ms()] {
    loop_.after(std::max(kLeastPauseMs, kPauseTimes * (loop_.now_ms() - began_ms)), [this] {
      if (!shrinking_.front()->is_open()) shrinking_.pop_front();
      if (!shrinking_.empty()) shrink_first();
    });
  });
}

}  // namespace braid
