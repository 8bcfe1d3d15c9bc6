// Braid, Apache-2.0.
//
// Direct reply-to: an answer goes from the session of whoever answers to the session of whoever asked, and through no
// queue. The address is `amq.rabbitmq.reply-to.` and, in hexadecimal digits, the asker's node, session and channel, and
// a secret, so that nobody can answer who was not asked.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "model/bytes.hpp"
#include "model/ids.hpp"
#include "runtime/spelling.hpp"

namespace braid::amqp {

inline constexpr std::string_view reply_queue = "amq.rabbitmq.reply-to";

struct ReplyAddress {
  NodeId node;
  std::uint64_t session = 0;
  std::uint64_t channel = 0;  ///< its serial
  std::uint64_t secret = 0;
  friend bool operator==(const ReplyAddress&, const ReplyAddress&) = default;
};
std::string print(const ReplyAddress&);
/// Nothing when the text is no address.
std::optional<ReplyAddress> parse_reply_address(std::string_view);

struct DirectReply {
  ReplyAddress to;
  Bytes routing_key, properties, body;
};
/// What one read of a session answers to one other session.
struct DirectReplies {
  std::vector<DirectReply> replies;
};

/// The same for a session of another node. Without replies it only asks whether anybody waits at the address.
struct PassReplies {
  std::string vhost;
  ReplyAddress to;
  std::vector<DirectReply> replies = {};
};
struct RepliesPassed {
  bool has_asker = false;
};

using ReplyTaker = Interface<Takes<DirectReplies>>;
/// An asker's secret has this bit, which puts its key in the actor registry beyond the ids of actors.
inline constexpr std::uint64_t kReplySecretBit = 1ull << 63;
/// The key under which an asker is in the actor registry.
std::uint64_t reply_registry_key(std::string_view vhost, std::uint64_t secret);
/// Returns the session of this node whose channel still waits for replies at this address, or null.
ReplyTaker find_asker(caf::actor_system& system, std::string_view vhost, const ReplyAddress& address);

}  // namespace braid::amqp

BRAID_MESSAGE(braid::amqp::DirectReplies)
BRAID_MESSAGE(braid::amqp::PassReplies)
BRAID_MESSAGE(braid::amqp::RepliesPassed)
