// Braid, Apache-2.0.
//
// What a client says to the STOMP example: however it is cut, the same is published and answered.
#include <cstdlib>

#include "examples/stomp.cpp"

namespace {

/// Says yes to all at once, and gives each subscription a message.
struct Peer final : Connection {
  virtual ~Peer() = default;
  std::string done;
  bool is_closed = false;

  void log_in(std::string user, std::string, std::string, Done then) override { done += user, then({}); }
  void publish(Outgoing message, Done then) override { done += message.topic + message.value, then({}); }
  std::uint64_t subscribe(std::string filter, std::function<void(const Record&)> each, Done then) override {
    then({});
    each({filter, filter, filter, {{filter, filter}}});
    return 1;
  }
  void write(std::string_view bytes) override { done += bytes; }
  void close() override { is_closed = true; }
  void cancel(std::uint64_t) override {}

  // It has no use for these.
  void append(Outgoing, Done) override { std::abort(); }
  void read(std::string, std::int32_t, std::int64_t, Read) override { std::abort(); }
  std::int32_t partitions(std::string_view) override { std::abort(); }
  void create_topic(std::string, std::int32_t, Done) override { std::abort(); }
  void create_queue(std::string, std::vector<std::string>, Done) override { std::abort(); }
  std::uint64_t after(std::int64_t, std::function<void()>) override { std::abort(); }
  void offload(std::function<void()>, std::function<void()>) override { std::abort(); }
  std::int64_t now_us() const override { std::abort(); }
  std::int64_t time_ms() const override { std::abort(); }
  std::uint64_t random() override { std::abort(); }
  void log(std::string_view) override { std::abort(); }
  void warn(std::string_view) override { std::abort(); }
  void hold(std::shared_ptr<void>) override { std::abort(); }
  void on_data(std::function<std::size_t(std::string_view)>) override { std::abort(); }
  void on_close(std::function<void()>) override { std::abort(); }
  const Client& client() const override { std::abort(); }
};

std::string talk(std::string_view said, std::size_t piece_bytes) {
  Peer peer;
  Session session{peer};
  for (std::size_t at = 0, end = 0; end < said.size() && !peer.is_closed;) {
    end = std::min(said.size(), end + piece_bytes);
    for (std::size_t taken = 1; taken != 0 && at < end && !peer.is_closed; at += taken)
      if ((taken = session.take(said.substr(at, end - at))) > end - at) std::abort();
  }
  return peer.done;
}

}  // namespace

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  const std::string_view said(reinterpret_cast<const char*>(data), size);
  if (talk(said, size) != talk(said, 1 + size / 7)) std::abort();
  return 0;
}
