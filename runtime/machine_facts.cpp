// Braid, Apache-2.0.
#include "runtime/machine_facts.hpp"

#include <dirent.h>
#include <fcntl.h>
#include <linux/magic.h>
#include <sys/resource.h>
#include <sys/socket.h>
#include <sys/statfs.h>
#include <sys/timex.h>
#include <sys/un.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <chrono>
#include <cstring>
#include <fstream>
#include <vector>

namespace braid {
namespace {

/// That of the process's group, or of one around it; in either version of control groups.
std::uint64_t control_group_memory_bytes() {
  std::uint64_t least = UINT64_MAX;
  const auto read = [&](const std::string& file) {
    if (std::uint64_t bytes = 0; std::ifstream("/sys/fs/cgroup" + file) >> bytes) least = std::min(least, bytes);
  };
  // From a group up to the root, which in a container is the container's.
  const auto read_upwards = [&](const std::string& front, std::string group, const char* file) {
    for (group += '/'; !group.empty();) read(front + group.erase(group.rfind('/')) + file);
  };
  std::ifstream groups("/proc/self/cgroup");
  for (std::string line; std::getline(groups, line);) {
    if (line.starts_with("0::/")) read_upwards("", line.substr(3), "/memory.max");
    if (const std::size_t at = line.find(":memory:/"); at != std::string::npos)
      read_upwards("/memory", line.substr(line.find('/', at)), "/memory.limit_in_bytes");
  }
  return least;
}

}  // namespace

std::uint64_t usable_memory_bytes() {
  return std::min(static_cast<std::uint64_t>(::sysconf(_SC_PHYS_PAGES) * ::sysconf(_SC_PAGESIZE)),
                  control_group_memory_bytes());
}

/// The system gives out the lowest number that is free, so that says how many are taken at least.
bool has_spare_descriptors(unsigned parts) {
  constexpr rlim_t kSpare = 128;
  ::rlimit limit{};
  if (::getrlimit(RLIMIT_NOFILE, &limit) != 0) return true;
  const int lowest = ::open("/", O_PATH | O_CLOEXEC);
  if (lowest < 0) return errno != EMFILE && errno != ENFILE;
  ::close(lowest);
  return static_cast<rlim_t>(lowest) + std::min(kSpare, limit.rlim_cur / 2) / parts <= limit.rlim_cur;
}

MachineFacts read_machine_facts() {
  MachineFacts facts;
  if (::rlimit limit{}; ::getrlimit(RLIMIT_NOFILE, &limit) == 0) facts.most_open_files = limit.rlim_max;
  if (DIR* open = ::opendir("/proc/self/fd")) {
    while (const ::dirent* entry = ::readdir(open)) facts.open_files += entry->d_name[0] != '.';
    ::closedir(open);
  }
  facts.memory_bytes = usable_memory_bytes();
  std::ifstream memory("/proc/meminfo");
  for (std::string word; memory >> word;)
    if (std::uint64_t kib = 0; word == "MemAvailable:" && memory >> kib) facts.available_bytes = kib << 10;
  if (::timex clock{}; ::adjtimex(&clock) >= 0) facts.has_synchronized_clock = (clock.status & STA_UNSYNC) == 0;
  return facts;
}

Result<DiskFacts, std::string> try_disk(const std::string& directory) {
  using std::chrono::steady_clock;
  constexpr std::size_t kTries = 21;
  std::string path = directory + "/.trial-XXXXXX";
  const int file = ::mkstemp(path.data());
  if (file < 0) return Unexpected{directory + " cannot be written to: " + std::strerror(errno)};
  ::unlink(path.c_str());
  const std::string page(4096, 'x');
  std::vector<std::int64_t> syncs_us;
  int error = 0;
  for (const auto until = steady_clock::now() + std::chrono::seconds(1); syncs_us.size() < kTries && error == 0;) {
    const auto began = steady_clock::now();
    if (began > until && !syncs_us.empty()) break;
    if (::write(file, page.data(), page.size()) < 0 || ::fdatasync(file) != 0) error = errno;
    syncs_us.push_back((steady_clock::now() - began) / std::chrono::microseconds(1));
  }
  struct ::statfs volume {};
  if (::fstatfs(file, &volume) != 0) error = errno;
  ::close(file);
  if (error != 0) return Unexpected{directory + " cannot be written to: " + std::strerror(error)};
  std::sort(syncs_us.begin(), syncs_us.end());
  const auto block_bytes = static_cast<std::uint64_t>(volume.f_bsize);
  return DiskFacts{syncs_us[syncs_us.size() / 2], syncs_us.back(), volume.f_bavail * block_bytes,
                   volume.f_blocks * block_bytes, volume.f_type == TMPFS_MAGIC || volume.f_type == RAMFS_MAGIC};
}

std::int64_t real_time_us() {
  return std::chrono::system_clock::now().time_since_epoch() / std::chrono::microseconds(1);
}

void notify_supervisor(const std::string& state) {
  const char* named = std::getenv("NOTIFY_SOCKET");
  const std::string_view name = named ? named : "";
  ::sockaddr_un address{AF_UNIX, {}};
  if (name.empty() || name.size() >= sizeof address.sun_path) return;
  name.copy(address.sun_path, name.size());
  if (name.front() == '@') address.sun_path[0] = '\0';  // one without a file
  const int socket = ::socket(AF_UNIX, SOCK_DGRAM | SOCK_CLOEXEC, 0);
  ::sendto(socket, state.data(), state.size(), MSG_NOSIGNAL | MSG_DONTWAIT,
           reinterpret_cast<const ::sockaddr*>(&address),
           static_cast<::socklen_t>(sizeof address.sun_family + name.size()));
  ::close(socket);
}

}  // namespace braid
