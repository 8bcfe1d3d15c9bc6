// Braid, Apache-2.0.
#include "objects/backup_mark.hpp"

#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include "model/text_file.hpp"

namespace braid::objects {
namespace {

/// It holds its own time of creation, which no copy of the file has.
constexpr std::string_view kBirthFile = "created";

/// Without a text it only makes sure that the file exists.
bool write_durably(const std::string& path, std::string_view text) {
  const int file = ::open(path.c_str(), O_WRONLY | O_CREAT | O_CLOEXEC | (text.empty() ? 0 : O_TRUNC), 0600);
  if (file < 0) return false;
  const bool is_written = ::write(file, text.data(), text.size()) == std::ssize(text) && ::fsync(file) == 0;
  return ::close(file) == 0 && is_written;
}

}  // namespace

bool mark_if_copied(const std::string& directory) {
  const std::string path = directory + "/" + std::string(kBirthFile);
  struct statx found {};
  if (!write_durably(path, {}) || ::statx(AT_FDCWD, path.c_str(), 0, STATX_BTIME, &found) != 0) return false;
  if ((found.stx_mask & STATX_BTIME) == 0) return false;
  const std::string birth = std::to_string(found.stx_btime.tv_sec * 1'000'000'000 + found.stx_btime.tv_nsec) + "\n";
  const std::string noted = read_file_bytes(path, 1024).value_or("");
  if (noted == birth) return false;
  const bool is_copy = !noted.empty();
  // The mark comes first, so that a crash in between finds the copy again.
  if (!is_copy || write_durably(directory + "/" + std::string(kBackupMark), {})) write_durably(path, birth);
  return is_copy;
}

}  // namespace braid::objects
