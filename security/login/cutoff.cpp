// Braid, Apache-2.0.
#include "security/login/cutoff.hpp"

#include <fcntl.h>
#include <sys/socket.h>
#include <unistd.h>

#include <condition_variable>
#include <mutex>

namespace braid::security {

void Cutoff::watch(int socket) noexcept {
  thread_ = {};
  has_cut_ = false;
  const auto cut = [this](int which) {
    has_cut_ = true;
    ::shutdown(which, SHUT_RDWR);
  };
  // A number of its own: the library may close its one, which is then some client's.
  const int own = ::fcntl(socket, F_DUPFD_CLOEXEC, 0);
  if (own < 0) return cut(socket);
  try {
    thread_ = std::jthread([this, own, cut](const std::stop_token& stop) {
      std::mutex mutex;
      std::unique_lock lock(mutex);
      std::condition_variable_any().wait_for(lock, stop, std::chrono::milliseconds(after_ms_), [] { return false; });
      if (!stop.stop_requested()) cut(own);
      ::close(own);
    });
  } catch (const std::exception&) {
    cut(own);
    ::close(own);
  }
}

}  // namespace braid::security
