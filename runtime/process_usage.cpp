// Braid, Apache-2.0.
#include "runtime/process_usage.hpp"

#include <sys/resource.h>
#include <sys/stat.h>
#include <unistd.h>

#include <ctime>
#include <filesystem>
#include <fstream>
#include <system_error>

namespace braid {

ProcessUsage read_process_usage() {
  ProcessUsage usage;
  if (timespec used{}; ::clock_gettime(CLOCK_PROCESS_CPUTIME_ID, &used) == 0)
    usage.cpu_us = static_cast<std::uint64_t>(used.tv_sec * 1'000'000 + used.tv_nsec / 1000);
  if (std::uint64_t size = 0, resident = 0; std::ifstream("/proc/self/statm") >> size >> resident) {
    const auto page_bytes = static_cast<std::uint64_t>(::sysconf(_SC_PAGESIZE));
    usage.virtual_bytes = size * page_bytes;
    usage.resident_bytes = resident * page_bytes;
  }
  if (rlimit limit{}; ::getrlimit(RLIMIT_NOFILE, &limit) == 0) usage.max_open_files = limit.rlim_cur;
  if (rlimit limit{}; ::getrlimit(RLIMIT_AS, &limit) == 0) usage.max_virtual_bytes = limit.rlim_cur;
  return usage;
}

std::optional<std::uint64_t> count_open_files_quickly() {
  struct stat directory {};
  if (::stat("/proc/self/fd", &directory) != 0 || directory.st_size <= 0) return std::nullopt;
  return static_cast<std::uint64_t>(directory.st_size);
}

std::uint64_t list_open_files() {
  std::error_code error;
  std::uint64_t count = 0;
  for (std::filesystem::directory_iterator at("/proc/self/fd", error), end; !error && at != end; at.increment(error))
    ++count;
  // The listing has a descriptor of its own.
  return count > 0 ? count - 1 : 0;
}

}  // namespace braid
