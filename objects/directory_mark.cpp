// Braid, Apache-2.0.
#include "objects/directory_mark.hpp"

#include <unistd.h>

#include <future>
#include <thread>

#include "model/crc32c.hpp"
#include "objects/files.hpp"

namespace braid::objects {
namespace {

constexpr std::size_t kMarkBytes = 16;

std::optional<std::uint32_t> read_or_make_mark(const std::string& directory) {
  const std::string mark = directory + "/.braid-mark";
  if (::access(mark.c_str(), F_OK) != 0) {
    const std::string name = new_hidden_name(), draft = directory + "/" + name;
    const Bytes content = Bytes::copy(name.substr(1, kMarkBytes));
    // Nodes start together, and a rename would replace what another has read.
    if (write_file(draft, {&content, 1}, true) && ::link(draft.c_str(), mark.c_str()) == 0)
      static_cast<void>(sync_folder(directory));
    ::unlink(draft.c_str());
  }
  const auto found = read_file(mark, 0, kMarkBytes);
  return found ? std::optional(crc32c(found->span())) : std::nullopt;
}

}  // namespace

std::optional<std::uint32_t> mark_of_directory(const std::string& path) try {
  std::packaged_task task(read_or_make_mark);
  auto mark = task.get_future();
  std::thread(std::move(task), path).detach();
  return mark.wait_for(std::chrono::seconds(1)) == std::future_status::ready ? mark.get() : std::nullopt;
} catch (const std::runtime_error&) {
  return std::nullopt;  // no thread, or no random numbers
}

}  // namespace braid::objects
