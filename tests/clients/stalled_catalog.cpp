// Braid, Apache-2.0.
//
// A library for LD_PRELOAD. While the file that STALL_CATALOG_WHILE names exists, no sync of the catalog's files ends.
#include <sys/syscall.h>
#include <unistd.h>

#include <array>
#include <cstdio>
#include <cstdlib>
#include <cstring>

namespace {

int sync_unless_stalled(long call, int file) {
  std::array<char, 64> link{};
  std::array<char, 4096> path{};
  std::snprintf(link.data(), link.size(), "/proc/self/fd/%d", file);
  const char* flag = std::getenv("STALL_CATALOG_WHILE");  // NOLINT(concurrency-mt-unsafe): nothing sets a variable
  if (flag && ::readlink(link.data(), path.data(), path.size() - 1) > 0 && std::strstr(path.data(), "/catalog"))
    while (::access(flag, F_OK) == 0) ::usleep(10'000);
  return static_cast<int>(::syscall(call, file));
}

}  // namespace

extern "C" [[gnu::visibility("default")]] int fsync(int file) {
  return sync_unless_stalled(SYS_fsync, file);
}

extern "C" [[gnu::visibility("default")]] int fdatasync(int file) {
  return sync_unless_stalled(SYS_fdatasync, file);
}
