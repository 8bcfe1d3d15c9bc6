// Braid, Apache-2.0.
#include "actors/simulation/dialler.hpp"

namespace braid::simulation {
namespace {
constexpr std::int64_t kDialMs = 1000, kKeepAliveMs = 1000;
}

void Dialler::dial(std::int32_t node, std::uint16_t port, std::int64_t patience_ms) {
  const std::vector<std::int32_t>& nodes = is_at_edge_ ? stage_.edge_nodes : stage_.nodes;
  const std::int32_t previous = std::exchange(dialled_, node != 0 ? node : stage_.any_of(nodes));
  // A real client does not keep choosing a node that never answers, and such bad luck would look like an outage.
  if (node == 0 && dialled_ == previous && failed_dials_ >= 3)
    dialled_ = previous == nodes.front() ? nodes.back() : nodes.front();
  if (dialled_ != previous) failed_dials_ = 0;
  patience_ms_ = patience_ms;
  stage_.loop.network().connect(host_of(dialled_), port, kDialMs, [this](auto connected) {
    failed_dials_ = connected ? 0 : failed_dials_ + 1;
    if (!connected) return on_hung_up(connected.error(), false);
    stream_ = std::move(*connected);
    stream_->start(*this);
    heard_ms_ = stage_.loop.now_ms();
    watch_silence();
    on_connected();
  });
}

void Dialler::watch_silence() {
  watch_ = stage_.loop.after(kKeepAliveMs, [this] {
    if (stage_.loop.now_ms() - heard_ms_ >= patience_ms_) return lose_connection("no answer");
    watch_silence();
    keep_alive();
  });
}

void Dialler::write(Bytes bytes) {
  if (stream_) stream_->write(std::move(bytes));
}

void Dialler::write(std::vector<Bytes> chunks) {
  if (stream_ && !chunks.empty()) stream_->write(std::move(chunks));
}

void Dialler::hang_up(const std::string& why) {
  if (!stream_) return;
  stage_.loop.cancel(watch_);
  std::exchange(stream_, nullptr)->close_and_forget();
  on_hung_up(why, true);
}

void Dialler::lose_connection(const std::string& why) {
  was_lost_ = true;
  hang_up(why);
  was_lost_ = false;
}

void Dialler::on_read(ReceiveBuffer& received) {
  heard_ms_ = stage_.loop.now_ms();
  while (stream_ && take_frame(received)) {
  }
}

}  // namespace braid::simulation
