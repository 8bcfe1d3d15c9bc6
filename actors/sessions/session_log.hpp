// Braid, Apache-2.0.
//
// What of sessions with an expiry is in the log of their shard, as keys and values of a state log (`__sessions`):
//
//   'S' session              client identifier, owner, expiry, since when its client is away, will
//   'F' session filter       the options of a subscription, and whether its retained messages are still to be sent
//   'I' session identifier   the name of a QoS 2 publish that was not released, and the era that it is of
//
// The deletion of a shared 'F' says too that its messages may still wait for the session.
// In a cluster the will of a connection without such a session has an 'S' too, whose expiry is 0.
// A session ends with its 'S'; what else the log has of it means nothing then. Numbers in keys are big-endian.
#pragma once

#include <optional>
#include <string>

#include "actors/log/state_log.hpp"
#include "actors/sessions/session_state.hpp"

namespace braid::mqtt {

struct StoredSession {
  std::string client_id;
  std::uint32_t expiry_s = 0;
  /// Wall clock. 0: the client is connected, or it does not matter since nothing is due.
  std::int64_t away_since_ms = 0;
  std::shared_ptr<const WillMessage> will = {};  ///< of the connection, or waiting for its delay
  std::string owner = {};    ///< The user who created it (usage::Owner::key). Only records from version 2 on have one.
  std::uint64_t holder = 0;  ///< The RemoteHolder that is connected. Only records of version 3 have one.
  bool is_made_by_holder = false;  ///< Its claim has created the session, and may not have been answered.
};

struct SessionKey {
  char kind = 0;  ///< one of the letters above
  std::uint64_t session = 0;
  Bytes filter = {};
  PacketId packet_id = {};
};
Bytes encode_session_key(const SessionKey& key);
/// Nothing for what is no key of ours.
std::optional<SessionKey> decode_session_key(const Bytes& key);

/// For a snapshot, in the place of the deletions of shared subscriptions.
StateChange left_share_record(std::uint64_t session);

Bytes encode_session(const StoredSession& session);
std::optional<StoredSession> decode_session(const Bytes& value);

/// `era`: a number that grows when the broker goes on from an earlier state.
Bytes encode_unreleased(std::uint64_t name, std::int64_t era);
/// Nothing for one of an earlier era. Its PUBREL may be lost, and then the client's next message under that identifier
/// would be taken for it, acknowledged and dropped.
std::optional<std::uint64_t> decode_unreleased(const Bytes& value, std::int64_t era);

/// The options of a subscription in the few bytes that FilterSet keeps with its filter, and that are its value.
inline constexpr std::uint8_t subscription_note_bytes = 5;
struct SubscriptionNote {
  SubscribeOptions options;
  bool retained_to_come = false;
};
void write_note(const SubscriptionNote& note, char* to);
SubscriptionNote read_note(const char* from);

}  // namespace braid::mqtt
