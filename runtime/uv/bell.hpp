// Braid, Apache-2.0.
//
// Wakes a loop that sleeps in its poller. Not uv_async_t: before libuv 1.45 the woken thread spins until the one that
// rang has left the call, which it cannot where the two share a core.
#pragma once

#include <sys/eventfd.h>
#include <unistd.h>
#include <uv.h>

#include <stdexcept>

namespace braid {

class Bell {
 public:
  Bell() = default;
  Bell(const Bell&) = delete;
  Bell& operator=(const Bell&) = delete;
  ~Bell() { ::close(descriptor_); }

  void start(uv_loop_t& loop) {
    if (descriptor_ < 0 || uv_poll_init(&loop, &poll_, descriptor_) != 0)
      throw std::runtime_error("no event loop: cannot create its wake-up descriptor; check the limit on open files");
    poll_.data = this;
    uv_poll_start(&poll_, UV_READABLE, [](uv_poll_t* poll, int, int) {
      eventfd_t rings = 0;
      ::eventfd_read(static_cast<Bell*>(poll->data)->descriptor_, &rings);
    });
  }
  /// The loop has to turn once more before the bell goes.
  void stop() { uv_close(reinterpret_cast<uv_handle_t*>(&poll_), nullptr); }
  /// From any thread.
  void ring() const { ::eventfd_write(descriptor_, 1); }

 private:
  const int descriptor_ = ::eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK);
  uv_poll_t poll_{};
};

}  // namespace braid
