// Braid, Apache-2.0.
//
// Writes tokens to many streams, and reads each of them live: stream_load http|redis PORT STREAMS RATE SECONDS.
//
// Each stream has a connection that writes and one that reads. RATE is the tokens a second of one stream. A writer has
// one request open, and sends all tokens that are due with its next one. With a RATE of 0 it sends one token as soon as
// the last is acknowledged. A token carries the time at which it was due, so a slow server cannot hide its delay.
#include <arpa/inet.h>
#include <netinet/tcp.h>
#include <sys/epoll.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <charconv>
#include <chrono>
#include <cstdio>
#include <span>
#include <stdexcept>
#include <string>
#include <utility>
#include <vector>

namespace {

constexpr std::int64_t kSecondUs = 1'000'000, kWarmUpUs = 3 * kSecondUs;

std::int64_t now_us() {
  using namespace std::chrono;
  return duration_cast<microseconds>(steady_clock::now().time_since_epoch()).count();
}

void send_all(int socket, const std::string& bytes) {
  if (::write(socket, bytes.data(), bytes.size()) != static_cast<ssize_t>(bytes.size()))
    throw std::runtime_error("a request could not be written");
}

std::string_view receive(int socket) {
  static std::array<char, 1 << 18> buffer;
  const ssize_t size = ::read(socket, buffer.data(), buffer.size());
  if (size <= 0) throw std::runtime_error("the server has closed a connection");
  return {buffer.data(), static_cast<std::size_t>(size)};
}

std::string redis_command(std::initializer_list<std::string_view> words) {
  std::string command = "*" + std::to_string(words.size()) + "\r\n";
  for (const std::string_view word : words)
    command.append("$").append(std::to_string(word.size())).append("\r\n").append(word).append("\r\n");
  return command;
}

struct Stream {
  std::string name;
  int writer = -1, reader = -1;
  std::string due_tokens = {}, answer = {}, unread = {};
  std::int64_t requests = 0, last_request_read = 0;
  bool is_writing = false;
};

class Load {
 public:
  Load(bool is_redis, int port, std::size_t streams, std::int64_t rate)
      : is_redis_(is_redis), port_(port), rate_(rate) {
    for (std::size_t number = 0; number < streams; ++number) {
      Stream& stream = streams_.emplace_back(Stream{std::to_string(::getpid()) + "-" + std::to_string(number)});
      stream.writer = connect_and_watch(2 * number);
      stream.reader = connect_and_watch(2 * number + 1);
      if (!is_redis_) {
        send_all(stream.writer, http_request("PUT", stream, ""));
        while (!take_answer(stream)) continue;
      }
      ask_for_tokens(stream);
    }
  }

  void run(std::int64_t seconds) {
    const std::int64_t began_us = now_us(), end_us = began_us + kWarmUpUs + seconds * kSecondUs;
    const std::int64_t total_rate = rate_ * std::ssize(streams_);
    counted_from_us_ = began_us + kWarmUpUs;
    if (rate_ == 0)
      for (Stream& stream : streams_) add_token(stream, began_us);
    std::array<epoll_event, 256> events{};
    bool has_said_warm = false;
    for (std::int64_t made = 0, at_us = began_us; at_us < end_us; at_us = now_us()) {
      if (at_us >= counted_from_us_ && !std::exchange(has_said_warm, true)) say("warm");
      for (; made < (at_us - began_us) * total_rate / kSecondUs; ++made)
        add_token(streams_[static_cast<std::size_t>(made) % streams_.size()], began_us + made * kSecondUs / total_rate);
      for (const epoll_event& event :
           std::span(events).first(std::max(::epoll_wait(epoll_, events.data(), events.size(), 1), 0))) {
        Stream& stream = streams_[event.data.u64 / 2];
        event.data.u64 % 2 == 0 ? go_on_writing(stream) : take_tokens(stream);
      }
    }
    std::ranges::sort(delays_us_);
    const auto percentile = [this](std::size_t rank) {
      return std::to_string(delays_us_.at(delays_us_.size() * rank / 100));
    };
    say(std::to_string(delays_us_.size()) + " " + std::to_string(appends_) + " " + percentile(50) + " " +
        percentile(99));
  }

 private:
  static void say(const std::string& line) {
    std::puts(line.c_str());
    std::fflush(stdout);
  }

  int connect_and_watch(std::uint64_t token) const {
    const int socket = ::socket(AF_INET, SOCK_STREAM, 0), on = 1;
    const sockaddr_in address{AF_INET, htons(static_cast<std::uint16_t>(port_)), {htonl(INADDR_LOOPBACK)}, {}};
    if (::connect(socket, reinterpret_cast<const sockaddr*>(&address), sizeof address) != 0)
      throw std::runtime_error("cannot connect");
    ::setsockopt(socket, IPPROTO_TCP, TCP_NODELAY, &on, sizeof on);
    epoll_event event{EPOLLIN, {.u64 = token}};
    ::epoll_ctl(epoll_, EPOLL_CTL_ADD, socket, &event);
    return socket;
  }

  static std::string http_request(const std::string& method, const Stream& stream, const std::string& body) {
    return method + " /streams/load/" + stream.name + (method == "GET" ? "?offset=-1&live=sse" : "") +
           " HTTP/1.1\r\nHost: 127.0.0.1\r\nContent-Type: text/plain\r\nContent-Length: " +
           std::to_string(body.size()) + "\r\n\r\n" + body;
  }

  void ask_for_tokens(const Stream& stream) const {
    const std::string after = "0-" + std::to_string(stream.last_request_read);
    send_all(stream.reader, is_redis_ ? redis_command({"XREAD", "BLOCK", "0", "STREAMS", stream.name, after})
                                      : http_request("GET", stream, ""));
  }

  /// A token is @REQUEST:TIME; with the number of the request that will carry it.
  void add_token(Stream& stream, std::int64_t due_us) {
    stream.due_tokens.append("@")
        .append(std::to_string(stream.requests + 1))
        .append(":")
        .append(std::to_string(due_us)) += ';';
    if (!stream.is_writing) send_tokens(stream);
  }

  void send_tokens(Stream& stream) {
    const std::string id = "0-" + std::to_string(++stream.requests);
    send_all(stream.writer, is_redis_ ? redis_command({"XADD", stream.name, id, "text", stream.due_tokens})
                                      : http_request("POST", stream, stream.due_tokens));
    stream.due_tokens.clear();
    stream.is_writing = true;
  }

  /// Returns true if the answer is whole.
  bool take_answer(Stream& stream) const {
    stream.answer += receive(stream.writer);
    if (!stream.answer.starts_with(is_redis_ ? "$" : "HTTP/1.1 20")) throw std::runtime_error(stream.answer);
    if (!stream.answer.ends_with(is_redis_ ? "\r\n" : "\r\n\r\n")) return false;
    stream.answer.clear();
    return true;
  }

  void go_on_writing(Stream& stream) {
    if (!take_answer(stream)) return;
    const std::int64_t at_us = now_us();
    stream.is_writing = false;
    if (at_us >= counted_from_us_) ++appends_;
    if (rate_ == 0) return add_token(stream, at_us);
    if (!stream.due_tokens.empty()) send_tokens(stream);
  }

  void take_tokens(Stream& stream) {
    std::string& text = stream.unread += receive(stream.reader);
    if (is_redis_ && !text.ends_with(";\r\n")) return;
    const std::int64_t at_us = now_us();
    std::size_t begin = text.find('@');
    for (std::size_t end = 0; (end = text.find(';', begin)) != std::string::npos; begin = text.find('@', end)) {
      std::int64_t due_us = 0;
      const char* const colon = std::from_chars(&text[begin + 1], &text[end], stream.last_request_read).ptr;
      std::from_chars(colon + 1, &text[end], due_us);
      if (at_us >= counted_from_us_) delays_us_.push_back(at_us - due_us);
    }
    text.erase(0, begin);
    if (is_redis_) ask_for_tokens(stream);
  }

  const bool is_redis_;
  const int port_, epoll_ = ::epoll_create1(0);
  const std::int64_t rate_;
  std::vector<Stream> streams_;
  std::vector<std::int64_t> delays_us_;
  std::int64_t counted_from_us_ = 0, appends_ = 0;
};

}  // namespace

/// Prints "warm", and at the end the tokens that were read, the appends, and the median and p99 delay in microseconds.
int main(int count, char** arguments) try {
  const std::vector<std::string> words(arguments, arguments + count);
  Load(words.at(1) == "redis", std::stoi(words.at(2)), std::stoul(words.at(3)), std::stol(words.at(4)))
      .run(std::stol(words.at(5)));
  return 0;
} catch (const std::exception& error) {
  std::fprintf(stderr, "stream_load: %s\n", error.what());
  return 1;
}
