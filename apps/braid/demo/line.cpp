// Braid, Apache-2.0.
#include "apps/braid/demo/line.hpp"

#include <netdb.h>
#include <netinet/in.h>
#include <poll.h>
#include <sys/socket.h>
#include <unistd.h>

#include <array>
#include <string>

#include "apps/braid/exit_codes.hpp"

namespace braid::cli {
namespace {

constexpr int kLinePollMs = 50;

/// Returns -1 on failure.
int connect_to(const HostPort& target) {
  addrinfo hints{};
  hints.ai_socktype = SOCK_STREAM;
  addrinfo* found = nullptr;
  if (::getaddrinfo(target.host.c_str(), std::to_string(target.port).c_str(), &hints, &found) != 0) return -1;
  const int socket = ::socket(found->ai_family, SOCK_STREAM | SOCK_CLOEXEC, 0);
  const bool is_connected = socket >= 0 && ::connect(socket, found->ai_addr, found->ai_addrlen) == 0;
  ::freeaddrinfo(found);
  if (!is_connected && socket >= 0) ::close(socket);
  return is_connected ? socket : -1;
}

/// Returns false when either end has closed.
bool copy_some(int from, int to) {
  std::array<char, 16384> buffer{};
  const ssize_t size = ::recv(from, buffer.data(), buffer.size(), 0);
  return size > 0 && ::send(to, buffer.data(), static_cast<std::size_t>(size), MSG_NOSIGNAL) == size;
}

}  // namespace

DemoLine::DemoLine(HostPort target)
    : target_(std::move(target)), listener_(::socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0)) {
  sockaddr_in address{};
  address.sin_family = AF_INET;
  address.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
  socklen_t size = sizeof address;
  auto* const generic = reinterpret_cast<sockaddr*>(&address);
  if (listener_ < 0 || ::bind(listener_, generic, size) != 0 || ::listen(listener_, 4) != 0 ||
      ::getsockname(listener_, generic, &size) != 0)
    fail("cannot listen on loopback for the demo's line");
  port_ = ntohs(address.sin_port);
  thread_ = std::jthread([this](const std::stop_token& stop) { serve(stop); });
}

DemoLine::~DemoLine() {
  thread_ = {};
  ::close(listener_);
}

void DemoLine::serve(const std::stop_token& stop) const {
  while (!stop.stop_requested()) {
    pollfd waiting{listener_, POLLIN, 0};
    const int client =
        ::poll(&waiting, 1, kLinePollMs) == 1 ? ::accept4(listener_, nullptr, nullptr, SOCK_CLOEXEC) : -1;
    if (client < 0) continue;
    if (!is_cut_) relay(client, stop);
    ::close(client);
  }
}

void DemoLine::relay(int client, const std::stop_token& stop) const {
  const int server = connect_to(target_);
  if (server < 0) return;
  std::array<pollfd, 2> ends{{{client, POLLIN, 0}, {server, POLLIN, 0}}};
  for (bool is_open = true; is_open && !is_cut_ && !stop.stop_requested();) {
    if (::poll(ends.data(), ends.size(), kLinePollMs) <= 0) continue;
    is_open =
        (ends[0].revents == 0 || copy_some(client, server)) && (ends[1].revents == 0 || copy_some(server, client));
  }
  ::close(server);
}

}  // namespace braid::cli
