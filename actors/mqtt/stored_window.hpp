// Braid, Apache-2.0.
//
// Messages of a session's queue that were sent to its client and are not done with. The packet identifier of one
// follows from its offset in the queue, so that after any restart the same message comes under the same identifier,
// though nothing was written for it [MQTT-4.4.0-1]. Identifiers come again after 61,440 messages: one that is still in
// use then holds up what would get it. A plain class; the session sends what it says.
#pragma once

#include <cstdint>
#include <memory>
#include <unordered_map>
#include <vector>

#include "actors/routing/interface.hpp"
#include "actors/sessions/outbound.hpp"
#include "model/ids.hpp"

namespace braid::mqtt {

class StoredWindow {
 public:
  static constexpr std::int64_t identifiers = 61'440;
  static PacketId packet_id(Offset offset) {
    return PacketId(static_cast<std::uint16_t>(1 + offset.value % identifiers));
  }

  struct Sent {
    Offset offset;
    Outbound::State state = Outbound::State::none;
    /// Of a shared subscription at QoS 1: it goes to another member if this one leaves it.
    std::unique_ptr<const Delivery> shared = {};
  };
  bool is_free(Offset offset) const { return !sent_.contains(packet_id(offset)); }
  Sent& begin(Offset offset, Outbound::State state) {
    return sent_.insert_or_assign(packet_id(offset), Sent{offset, state}).first->second;
  }
  Sent* find(PacketId id) {
    const auto at = sent_.find(id);
    return at == sent_.end() ? nullptr : &at->second;
  }
  void finish(PacketId id) { sent_.erase(id); }
  std::size_t size() const { return sent_.size(); }
  template <class Each>
  void each(Each each) const {
    for (const auto& [id, sent] : sent_) each(sent);
  }

 private:
  std::unordered_map<PacketId, Sent> sent_;
};

}  // namespace braid::mqtt
