// Braid, Apache-2.0.
#include "runtime/uv/side_writer.hpp"

#include <fcntl.h>
#include <sys/socket.h>

#include <system_error>

#include "runtime/giving_way.hpp"
#include "runtime/uv/uv_loop.hpp"

namespace braid {
namespace {

/// TCP makes no larger segments.
constexpr std::size_t kSideStepBytes = 64 << 10;

struct SideWrite {
  SideWrite(int original, std::span<const Bytes> all)
      : socket(::fcntl(original, F_DUPFD_CLOEXEC, 0)), chunks(all.begin(), all.end()) {}
  SideWrite(const SideWrite&) = delete;
  ~SideWrite() {
    if (socket >= 0) ::close(socket);
  }

  void send() {
    GivingWay::begin_job();
    for (const Bytes& chunk : chunks)
      for (std::string_view rest = chunk.view(); !rest.empty();) {
        GivingWay::offer_core();
        const std::size_t step = std::min(rest.size(), kSideStepBytes);
        const ssize_t taken = ::send(socket, rest.data(), step, MSG_NOSIGNAL | MSG_DONTWAIT);
        if (taken <= 0) return;
        sent += static_cast<std::size_t>(taken);
        rest.remove_prefix(static_cast<std::size_t>(taken));
      }
  }

  /// Its own: the number of one that the loop closes meanwhile would go to the next client.
  const int socket;
  const std::vector<Bytes> chunks;
  std::size_t sent = 0;
  /// Made beforehand: the answer must not fail for want of memory.
  std::unique_ptr<RemoteQueue::Item> completion = std::make_unique<RemoteQueue::Item>();
};

}  // namespace

bool SideWriter::has_thread() try {
  if (thread_ && !is_started_) thread_->run([] {});
  is_started_ = true;
  return thread_.has_value();
} catch (const std::system_error&) {
  return false;  // the system gives no more
}

bool SideWriter::write(int socket, std::span<const Bytes> chunks, std::function<void(std::size_t)> done) {
  if (!has_thread()) return false;
  const auto job = std::make_shared<SideWrite>(socket, chunks);
  if (job->socket < 0) return false;
  const auto sent = std::make_shared<std::size_t>();
  job->completion->work = [sent, done = std::move(done)] { done(*sent); };
  thread_->run([job, sent, &loop = loop_] {
    job->send();
    *sent = job->sent;
    loop.push_remote(std::move(job->completion));
  });
  return true;
}

}  // namespace braid
