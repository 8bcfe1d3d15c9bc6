// Braid, Apache-2.0.
//
// Publishes that wait until the disk has room for them. They are kept as they came, as if they had not been read yet,
// while the connection goes on: a device whose pings are not answered would connect again and again, and one that is a
// subscriber as well has to acknowledge what it gets.
#include <cassert>

#include "actors/mqtt/session.hpp"

namespace braid::mqtt {

namespace {
constexpr std::int64_t kLookForRoomMs = 500, kNextPortionMs = 10;
/// What comes beyond stays in the socket.
constexpr std::size_t kMostHeldBytes = 256u << 10;
}  // namespace

bool Session::hold(const Packet& packet, std::string_view bytes) {
  const auto* publish = std::get_if<Publish>(&packet);
  if (!publish || phase_ != Phase::connected) return false;
  if (!held_) {
    // What nobody acknowledges and nobody keeps needs no room; where it does it is dropped (Publisher::add).
    if (!services_.has_no_room_for_publishers() || (publish->qos == QoS::at_most_once && !publish->retain))
      return false;
    held_ = std::make_unique<Held>();
    wait_for_room();
  }
  held_->packets.append(bytes);
  return true;
}

bool Session::holds_enough() const {
  return held_ && held_->packets.size() > kMostHeldBytes;
}

void Session::wait_for_room() {
  held_->timer = after(aliased_bytes_ >= kAliasedBytesPerTurn ? kNextPortionMs : kLookForRoomMs, [this] {
    // Back pressure on the socket does not reach what has been read.
    const bool is_full = publishing_bytes() - held_->packets.size() > services_.settings.limits.max_inflight_bytes;
    if (services_.has_no_room_for_publishers() || subscribing_ != 0 || awaits_hook_ || is_full) {
      wait_for_room();
      // They count as on their way, but nothing finishes that would end a pause for memory.
      return put_back_pressure();
    }
    const std::string packets = std::move(held_->packets);
    held_.reset();
    in_read_ = true;
    for (std::string_view left = packets; !left.empty() && phase_ == Phase::connected;) {
      if (awaits_hook_ || aliased_bytes_ >= kAliasedBytesPerTurn) {
        held_ = std::make_unique<Held>(Held{std::string(left), {}});
        wait_for_room();
        break;
      }
      Packet packet;
      const auto step = decoder_.next(left, packet);
      assert(step.status == Decoder::Status::packet && "it was decoded when it came");
      handle_packet(packet);
      left.remove_prefix(step.bytes);
    }
    finish_read();
  });
}

}  // namespace braid::mqtt
