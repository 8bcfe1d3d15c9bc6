// Braid, Apache-2.0.
//
// What a session is beside its connection (section 4.1). A session that ends with its connection is all in the hands of
// its actor, and small while nothing is in flight: a node may have hundreds of thousands. Of one that outlives it the
// registry of clients has what lasts (lasting_session.hpp) and the queue host what waits; the actor has what only a
// connection needs.
#pragma once

#include <cstdint>
#include <memory>
#include <unordered_map>
#include <utility>
#include <vector>

#include "actors/routing/interface.hpp"
#include "actors/sessions/delivery_queue.hpp"
#include "actors/sessions/filter_set.hpp"
#include "actors/sessions/outbound.hpp"
#include "codecs/mqtt/topic.hpp"
#include "codecs/mqtt/types.hpp"
#include "model/bytes.hpp"
#include "model/fifo.hpp"
#include "model/usage/owner.hpp"

namespace braid::mqtt {

/// Session Expiry Interval that never comes [MQTT-4.1.0-2].
inline constexpr std::uint32_t never_expires = UINT32_MAX;

struct WillMessage {
  Bytes topic, payload;
  Bytes properties;  ///< the will's property block, checked
  QoS qos = QoS::at_most_once;
  bool retain = false;
  std::uint32_t delay_s = 0;
  std::uint64_t publisher = 0;  ///< client_number
  usage::OwnerRef owner = {};
  std::size_t bytes() const { return topic.size() + payload.size() + properties.size(); }
  /// With the record and the batch that are made of it. All connections may end at once, and nothing can hold their
  /// wills back then: the room has to be there.
  std::size_t memory_bytes() const { return sizeof(WillMessage) + 3 * bytes(); }
};

/// A subscription's retained messages that are still to be sent.
struct RetainedCursor {
  Bytes filter, position;
  std::uint8_t qos = 0;
  std::uint32_t subscription_identifier = 0;
  std::uint64_t as_of = 0;  ///< the keeper's mark when the subscription was in force
};

/// QoS 2 publishes that came and were not yet released by PUBREL. Most clients never send one.
class UnreleasedIds {
 public:
  struct Publish {
    std::uint64_t name = 0;     ///< in a session that outlives its connection (actors/log/publish_names.hpp)
    bool acknowledged = false;  ///< PUBREC went out
    bool uncertain = false;     ///< it may be stored or not; without a name it is, and hooks are not done with it
  };
  Publish* find(PacketId id) {
    if (!ids_) return nullptr;
    const auto at = ids_->find(id);
    return at == ids_->end() ? nullptr : &at->second;
  }
  void insert(PacketId id, const Publish& publish) {
    if (!ids_) ids_ = std::make_unique<Ids>();
    ids_->insert_or_assign(id, publish);
  }
  /// PUBREC goes out.
  void acknowledge(PacketId id) {
    if (Publish* publish = find(id)) publish->acknowledged = true;
  }
  bool erase(PacketId id) {
    if (!ids_ || ids_->erase(id) == 0) return false;
    if (ids_->empty()) ids_.reset();
    return true;
  }
  std::size_t size() const { return ids_ ? ids_->size() : 0; }
  std::size_t memory_bytes() const { return size() * 7 * sizeof(void*); }
  template <class Each>
  void each(Each each) const {
    if (!ids_) return;
    for (const auto& [id, publish] : *ids_) each(id, publish);
  }

 private:
  using Ids = std::unordered_map<PacketId, Publish>;
  std::unique_ptr<Ids> ids_;
};

struct SessionState {
  std::uint64_t number = 0;  ///< unique on the node, the session's name towards routers
  std::uint8_t router = 0;   ///< the loop whose router has its subscriptions
  static_assert(max_loops <= 1 + UINT8_MAX);
  FilterSet filters;
  Outbound outbound;
  std::shared_ptr<DeliveryQueue> queue;  ///< null while nothing ever waited
  UnreleasedIds unreleased;
  Fifo<RetainedCursor> retained;
  std::uint64_t dropped = 0;  ///< deliveries that found no room

  /// What the client makes the broker keep, here and in the indexes of routers.
  std::uint64_t memory_bytes() const;
  /// Memory is short: a closer look. What others keep as well counts for its share from now on; whether that makes less
  /// than half of `counted_bytes`.
  bool shares_memory(std::uint64_t counted_bytes);
  /// Returns `router`, or for a shared subscription another number, which stands for the proxy.
  std::size_t router_of(std::string_view filter) const;
  /// The routers that know the session.
  LoopSet routers() const;
  /// Ends its subscriptions: by router, what to send to it.
  std::vector<std::pair<std::size_t, ForgetSession>> forget_requests(std::size_t loops) const;
};

/// How a connection left a session that outlives it.
struct Departure {
  bool accepted = true;  ///< false: it never had its CONNACK, and all is as it was before
  bool ended = false;    ///< the session is over
  std::uint32_t expiry_s = 0;
  bool will_waits = false;  ///< its will is to come when its delay has passed
  Fifo<RetainedCursor> retained;
  UnreleasedIds unreleased;
  /// None of that: it still waits for the answer to its claim, which is to be a refusal if nothing was done for it yet.
  bool withdraws = false;
  /// Its node is fenced, so `retained` and `unreleased` are unknown, and the registry goes by what it has stored.
  bool is_lost = false;
};

bool has_shared_filters(const FilterSet& filters);
/// Of a filter in the index of a router, beside its text.
inline constexpr std::uint64_t indexed_filter_bytes = 128;

}  // namespace braid::mqtt
