// Braid, Apache-2.0.
#include "objects/files.hpp"

#include <fcntl.h>
#include <openssl/rand.h>
#include <unistd.h>

#include <algorithm>
#include <stdexcept>
#include <system_error>

#include "objects/names.hpp"
#include "objects/steps.hpp"

namespace braid::objects {
namespace {

struct Descriptor {
  int number;
  ~Descriptor() {
    if (number >= 0) ::close(number);
  }
};

std::size_t step_of(std::size_t left) {
  return between_steps ? std::min(left, kStepBytes) : left;
}

}  // namespace

StoreError file_error(const std::string& path) {
  const int error = errno;
  return {path + ": " + std::generic_category().message(error), error == ENOENT};
}

std::string new_hidden_name() {
  std::string bytes(12, '\0');
  if (RAND_bytes(reinterpret_cast<unsigned char*>(bytes.data()), static_cast<int>(bytes.size())) != 1)
    throw std::runtime_error("there are no random numbers");
  return '.' + hex_of(bytes) + std::string(kUnfinished);
}

Outcome<StoreError> write_file(const std::string& path, std::span<const Bytes> parts, bool is_synced) {
  const Descriptor file{::open(path.c_str(), O_WRONLY | O_CREAT | O_CLOEXEC, 0600)};
  if (file.number < 0) return Unexpected{file_error(path)};
  for (const Bytes& part : parts)
    for (std::string_view rest = part.view(); !rest.empty(); end_step()) {
      const ssize_t written = ::write(file.number, rest.data(), step_of(rest.size()));
      if (written < 0 && errno != EINTR) return Unexpected{file_error(path)};
      if (written > 0) rest.remove_prefix(static_cast<std::size_t>(written));
    }
  // Not before: the pages of a file that was there are written over.
  if (::ftruncate(file.number, ::lseek(file.number, 0, SEEK_CUR)) != 0) return Unexpected{file_error(path)};
  if (is_synced && ::fsync(file.number) != 0) return Unexpected{file_error(path)};
  return ok;
}

StoreResult<Bytes> read_file(const std::string& path, std::uint64_t position, std::size_t length) {
  const Descriptor file{::open(path.c_str(), O_RDONLY | O_CLOEXEC)};
  if (file.number < 0) return Unexpected{file_error(path)};
  BlockRef block = BlockRef::make(length);
  std::uint8_t* const data = block->data();
  for (std::size_t have = 0; have < length; end_step()) {
    const ssize_t got = ::pread(file.number, data + have, step_of(length - have), static_cast<off_t>(position + have));
    if (got < 0 && errno != EINTR) return Unexpected{file_error(path)};
    if (got == 0) return Unexpected{StoreError{"its size has changed", true}};
    if (got > 0) have += static_cast<std::size_t>(got);
  }
  return Bytes(std::move(block), data, length);
}

Outcome<StoreError> sync_folder(const std::string& path) {
  const Descriptor folder{::open(path.c_str(), O_RDONLY | O_DIRECTORY | O_CLOEXEC)};
  if (folder.number < 0 || ::fsync(folder.number) != 0) return Unexpected{file_error(path)};
  return ok;
}

}  // namespace braid::objects
