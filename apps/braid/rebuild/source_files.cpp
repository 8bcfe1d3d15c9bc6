// Braid, Apache-2.0.
#include "apps/braid/rebuild/source_files.hpp"

#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include <cerrno>
#include <system_error>

#include "apps/braid/exit_codes.hpp"
#include "apps/braid/files.hpp"

namespace braid::cli {
namespace {

IoError read_error(const std::string& path, int error) {
  return {IoErrc::failed, error, "cannot read '" + path + "': " + std::generic_category().message(error)};
}

}  // namespace

IoResult<Bytes> read_range(const std::string& path, std::uint64_t position, std::size_t length) {
  BlockRef block = BlockRef::make(length);
  std::uint8_t* const data = block->data();
  const int file = ::open(path.c_str(), O_RDONLY | O_CLOEXEC);
  // This is no bad sector, so it must not pass for damage of the records.
  if (file < 0) fail(read_error(path, errno).what);
  std::size_t have = 0;
  ssize_t got = 1;
  while (have < length && (got = ::pread(file, data + have, length - have, static_cast<::off_t>(position + have))) > 0)
    have += static_cast<std::size_t>(got);
  const int error = got < 0 ? errno : EIO;
  ::close(file);
  if (have < length) return Unexpected{read_error(path, error)};
  return Bytes(std::move(block), data, length);
}

offline::SourceFiles find_journal_files(const std::string& data_directory) {
  offline::SourceFiles files;
  const std::string root = data_directory + "/";
  for (const std::string& number : list_directory(root + "journal")) {
    if (number.find_first_not_of("0123456789") != std::string::npos) continue;
    const std::string folder = "journal/" + number + "/";
    for (const std::string& file : list_directory(root + folder)) {
      const std::string name = folder + file, path = root + name;
      struct ::stat status {};
      if (::stat(path.c_str(), &status) != 0) fail(read_error(path, errno).what);
      files[name] = {static_cast<std::uint64_t>(status.st_size), Timestamp(status.st_mtim.tv_sec * 1000),
                     std::bind_front(read_range, path)};
    }
  }
  return files;
}

}  // namespace braid::cli
