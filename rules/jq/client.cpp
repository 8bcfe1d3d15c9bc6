// Braid, Apache-2.0.
//
// Starts a worker, sends it requests, and kills it when it does not answer in time.
#include <poll.h>
#include <spawn.h>
#include <sys/socket.h>
#include <sys/wait.h>
#include <unistd.h>

#include <cerrno>
#include <chrono>
#include <csignal>
#include <cstdlib>
#include <optional>
#include <string>
#include <vector>

#include "model/own_command.hpp"
#include "rules/jq/jq.hpp"

namespace braid::rules {
namespace {

using Clock = std::chrono::steady_clock;

constexpr std::chrono::seconds kStartAndCompile(2);

/// Every program that can evaluate rules links this, and so can be its own worker before it does anything else.
[[gnu::constructor]] void become_worker_if_asked() {
  // NOLINTNEXTLINE(concurrency-mt-unsafe): no thread changes the environment.
  if (std::getenv(kJqWorkerVariable)) serve_jq_requests();
}

class Worker {
 public:
  Worker() {
    int ends[2];
    if (::socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0, ends) != 0) return;
    socket_ = ends[0];
    std::vector<std::string> words = own_command();
    words.emplace_back("jq-worker");
    // A program can read the environment, so the worker gets none of the broker's secrets.
    std::vector<std::string> variables{std::string(kJqWorkerVariable) + "=1"};
    // NOLINTNEXTLINE(concurrency-mt-unsafe): no thread changes the environment.
    if (const char* const path = std::getenv("LD_LIBRARY_PATH"))
      variables.push_back(std::string("LD_LIBRARY_PATH=") + path);
    const auto pointers_to = [](std::vector<std::string>& texts) {
      std::vector<char*> pointers(texts.size() + 1);
      for (std::size_t i = 0; i < texts.size(); ++i) pointers[i] = texts[i].data();
      return pointers;
    };
    posix_spawn_file_actions_t actions;
    ::posix_spawn_file_actions_init(&actions);
    ::posix_spawn_file_actions_adddup2(&actions, ends[1], STDIN_FILENO);
    ::posix_spawn_file_actions_addclosefrom_np(&actions, STDOUT_FILENO);
    if (::posix_spawn(&process_, "/proc/self/exe", &actions, nullptr, pointers_to(words).data(),
                      pointers_to(variables).data()) != 0)
      process_ = 0;
    ::posix_spawn_file_actions_destroy(&actions);
    ::close(ends[1]);
  }
  Worker(const Worker&) = delete;
  ~Worker() {
    if (socket_ >= 0) ::close(socket_);
    if (process_ <= 0) return;
    ::kill(process_, SIGKILL);
    while (::waitpid(process_, nullptr, 0) < 0 && errno == EINTR) continue;
  }

  /// A worker that is not running has closed its socket, and an idle one has nothing to say.
  bool is_idle() const {
    pollfd it{socket_, POLLIN, 0};
    return process_ > 0 && ::poll(&it, 1, 0) == 0;
  }
  bool has_started() const { return process_ > 0; }

  bool send(std::string_view bytes, Clock::time_point deadline) const {
    while (!bytes.empty()) {
      const ssize_t sent = ::send(socket_, bytes.data(), bytes.size(), MSG_DONTWAIT | MSG_NOSIGNAL);
      if (sent < 0 && !await(POLLOUT, deadline)) return false;
      if (sent > 0) bytes.remove_prefix(static_cast<std::size_t>(sent));
    }
    return true;
  }

  std::optional<JqOutcome> receive(Clock::time_point deadline, std::size_t max_bytes) const {
    JqReplyHeader header{};
    if (!receive_exactly(reinterpret_cast<char*>(&header), sizeof header, deadline) || header.bytes > max_bytes)
      return std::nullopt;
    JqOutcome outcome{header.is_done != 0, std::string(header.bytes, '\0')};
    return receive_exactly(outcome.text.data(), outcome.text.size(), deadline) ? std::optional(std::move(outcome))
                                                                               : std::nullopt;
  }

 private:
  /// Call this after a failed call on the socket. It returns true if that call should be repeated.
  bool await(short event, Clock::time_point deadline) const {
    if (errno != EAGAIN && errno != EINTR) return false;
    const auto left = std::chrono::ceil<std::chrono::milliseconds>(deadline - Clock::now());
    pollfd it{socket_, event, 0};
    return left.count() > 0 && ::poll(&it, 1, static_cast<int>(left.count())) != 0;
  }

  bool receive_exactly(char* to, std::size_t size, Clock::time_point deadline) const {
    for (std::size_t have = 0; have < size;) {
      const ssize_t got = ::recv(socket_, to + have, size - have, MSG_DONTWAIT);
      if (got == 0 || (got < 0 && !await(POLLIN, deadline))) return false;
      if (got > 0) have += static_cast<std::size_t>(got);
    }
    return true;
  }

  int socket_ = -1;
  pid_t process_ = 0;
};

}  // namespace

JqOutcome run_jq(std::string_view program, std::string_view input, std::int64_t timeout_ms, std::size_t max_bytes) {
  thread_local std::optional<Worker> worker;
  if (!worker || !worker->is_idle()) worker.emplace();
  if (!worker->has_started()) return {false, "the process for jq cannot be started; is /proc mounted?"};

  const JqRequestHeader header{program.size(), input.size()};
  Clock::time_point began = Clock::now(), deadline = began + kStartAndCompile;
  std::optional<JqOutcome> outcome;
  if (worker->send({reinterpret_cast<const char*>(&header), sizeof header}, deadline) &&
      worker->send(program, deadline) && worker->send(input, deadline))
    outcome = worker->receive(deadline, max_bytes);
  if (outcome && !outcome->is_done) return std::move(*outcome);
  if (outcome) {
    began = Clock::now();
    deadline = began + std::chrono::milliseconds(timeout_ms);
    outcome = worker->receive(deadline, max_bytes);
  }
  if (!outcome) {
    outcome = {false, Clock::now() >= deadline
                          ? "the program did not finish within " + std::to_string(timeout_ms) + " ms"
                          : "the program needs too much memory"};
    worker.reset();
  }
  outcome->took_us = static_cast<std::uint64_t>((Clock::now() - began) / std::chrono::microseconds(1));
  return std::move(*outcome);
}

}  // namespace braid::rules
