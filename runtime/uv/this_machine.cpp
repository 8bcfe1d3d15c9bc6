// Braid, Apache-2.0.
#include "runtime/this_machine.hpp"

#include <dirent.h>
#include <netdb.h>
#include <sys/file.h>
#include <unistd.h>

#include <system_error>

#include "runtime/uv/uv_network.hpp"

namespace braid {
namespace {

std::shared_ptr<const addrinfo> look_up_host(const std::string& host) {
  addrinfo hints{}, *found = nullptr;
  hints.ai_socktype = SOCK_DGRAM;
  if (::getaddrinfo(host.c_str(), "9", &hints, &found) != 0) return nullptr;
  return {found, ::freeaddrinfo};
}

}  // namespace

std::string ThisMachine::host_name() const {
  char name[256] = "";
  ::gethostname(name, sizeof name - 1);
  return name;
}

std::vector<std::string> ThisMachine::resolve(const std::string& host) const {
  std::vector<std::string> all;
  const auto found = look_up_host(host);
  for (const addrinfo* each = found.get(); each; each = each->ai_next) all.push_back(socket_address(each->ai_addr).ip);
  return all;
}

/// To connect a socket for datagrams chooses the route and sends nothing.
std::string ThisMachine::address_towards(const std::string& ip) const {
  const auto target = look_up_host(ip);
  const int socket = target ? ::socket(target->ai_family, SOCK_DGRAM | SOCK_CLOEXEC, 0) : -1;
  if (socket < 0) return {};
  sockaddr_storage storage{};
  auto* const own = reinterpret_cast<sockaddr*>(&storage);
  socklen_t size = sizeof storage;
  const bool has_route =
      ::connect(socket, target->ai_addr, target->ai_addrlen) == 0 && ::getsockname(socket, own, &size) == 0;
  ::close(socket);
  return has_route ? socket_address(own).ip : "";
}

Result<std::shared_ptr<void>, std::string> lock_directory(const std::string& path) {
  DIR* const directory = ::opendir(path.c_str());
  if (!directory) return Unexpected{path + " cannot be opened: " + std::generic_category().message(errno)};
  std::shared_ptr<void> lock(directory, [](DIR* open) { ::closedir(open); });
  // A file system that has no locks for directories is no reason not to start.
  if (::flock(::dirfd(directory), LOCK_EX | LOCK_NB) != 0 && errno == EWOULDBLOCK)
    return Unexpected{path + " is in use by another process"};
  return lock;
}

}  // namespace braid
