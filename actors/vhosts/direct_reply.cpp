// Braid, Apache-2.0.
#include "actors/vhosts/direct_reply.hpp"

#include <fmt/format.h>

#include <caf/actor_system.hpp>
#include <charconv>

namespace braid::amqp {

std::string print(const ReplyAddress& address) {
  return fmt::format("{}.{:016x}{:016x}{:016x}{:016x}", reply_queue, address.node.value, address.session,
                     address.channel, address.secret);
}

std::optional<ReplyAddress> parse_reply_address(std::string_view text) {
  constexpr std::size_t digits = 16;
  if (!text.starts_with(reply_queue)) return {};
  text.remove_prefix(reply_queue.size());
  if (text.size() != 1 + 4 * digits || text.front() != '.') return {};
  text.remove_prefix(1);
  ReplyAddress address;
  std::uint64_t node = 0;
  for (std::uint64_t* part : {&node, &address.session, &address.channel, &address.secret}) {
    const char* end = text.data() + digits;
    if (std::from_chars(text.data(), end, *part, 16).ptr != end) return {};
    text.remove_prefix(digits);
  }
  if (node > INT32_MAX) return {};
  address.node = NodeId(static_cast<std::int32_t>(node));
  return address;
}

/// It depends on the virtual host, so that an address means nothing in another one. Whoever alters the secret to make
/// up for that is turned away by the asker's session.
std::uint64_t reply_registry_key(std::string_view vhost, std::uint64_t secret) {
  return (secret ^ std::hash<std::string_view>{}(vhost)) | kReplySecretBit;
}

ReplyTaker find_asker(caf::actor_system& system, std::string_view vhost, const ReplyAddress& address) {
  if (!(address.secret & kReplySecretBit)) return {};
  const auto found = system.registry().get(reply_registry_key(vhost, address.secret));
  return found && found->id() == address.session ? caf::actor_cast<ReplyTaker>(found) : ReplyTaker();
}

}  // namespace braid::amqp
