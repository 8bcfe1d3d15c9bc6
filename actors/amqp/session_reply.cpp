// Braid, Apache-2.0.
//
// Direct reply-to: a channel that consumes from `amq.rabbitmq.reply-to` gets what others publish, through the default
// exchange, to the address that its own publishes bear. See direct_reply.hpp.
#include <fmt/format.h>

#include <algorithm>

#include "actors/amqp/session.hpp"

namespace braid::amqp {

std::string Session::reply_address(const Channel& channel) const {
  return print(ReplyAddress{access_.node(), id(), channel.serial, channel.reply_secret});
}

void Session::consume_replies(Channel& channel, const BasicConsume& method) {
  constexpr MethodId id_of_method = BasicConsume::info.id;
  if (!method.no_ack)
    return fail(channel, ReplyCode::precondition_failed, "reply consumer cannot acknowledge", id_of_method);
  if (channel.takes_replies)
    return fail(channel, ReplyCode::precondition_failed, "reply consumer already set", id_of_method);
  if (!method.consumer_tag.empty() && channel.consumers.find(method.consumer_tag) != channel.consumers.end())
    return fail(channel, ReplyCode::not_allowed, fmt::format("attempt to reuse consumer tag '{}'", method.consumer_tag),
                id_of_method);
  channel.takes_replies = true;
  channel.reply_secret = loop().random() | kReplySecretBit;
  // It is taken out in stop_replies, or by the end of this actor.
  system().registry().put(reply_registry_key(vhost_->name(), channel.reply_secret), caf::strong_actor_ptr(ctrl()));
  channel.reply_tag = method.consumer_tag.empty() ? make_tag() : std::string(method.consumer_tag);
  if (!method.nowait) write(channel.number, BasicConsumeOk{channel.reply_tag});
}

void Session::stop_replies(Channel& channel) {
  if (!std::exchange(channel.takes_replies, false)) return;
  system().registry().erase(reply_registry_key(vhost_->name(), channel.reply_secret));
  channel.reply_tag.clear();
}

bool Session::publish_reply(Channel& channel, const ContentHeader& header, Reach asked) {
  const auto address = parse_reply_address(channel.publish.routing_key);
  if (!access_.is_other_node(address->node)) {
    asked = find_asker(system(), vhost_->name(), *address) ? Reach::somebody : Reach::nobody;
  } else if (asked == Reach::unknown && channel.publish.mandatory) {
    await<RepliesPassed>(channel, access_.other_nodes(), PassReplies{vhost_->name(), *address},
                         [this](Channel& there, const RepliesPassed& passed) {
                           publish_message(there, {}, passed.has_asker ? Reach::somebody : Reach::nobody);
                         });
    return false;
  }
  DirectReply reply;
  reply.to = *address;
  reply.routing_key = Bytes::copy(channel.publish.routing_key);
  reply.properties = Bytes::copy(header.encoded);
  const auto pieces = channel.content.body();
  ByteWriter body(std::max<std::size_t>(static_cast<std::size_t>(header.body_bytes), 1));
  for (const auto piece : pieces) body.raw(piece);
  reply.body = body.finish();
  if (asked == Reach::nobody) {
    channel.publish.mandatory ? return_and_confirm(channel, header.encoded) : confirm_at_once(channel);
    return true;
  }
  if (Transaction* transaction = channel.transaction.get()) {
    transaction->reply_bytes += memory_of(reply.routing_key) + memory_of(reply.properties) + memory_of(reply.body);
    transaction->replies.push_back(std::move(reply));
    return true;
  }
  add_reply(std::move(reply));
  confirm_at_once(channel);
  return true;
}

void Session::add_reply(DirectReply reply) {
  auto to = std::ranges::find_if(replies_, [&](const DirectReplies& each) {
    return each.replies.front().to.node == reply.to.node && each.replies.front().to.session == reply.to.session;
  });
  if (to == replies_.end()) to = replies_.emplace(replies_.end());
  to->replies.push_back(std::move(reply));
}

void Session::send_replies() {
  for (DirectReplies& replies : std::exchange(replies_, {})) {
    if (access_.is_other_node(replies.replies.front().to.node)) {
      pass_replies(std::move(replies));
      continue;
    }
    // They may be for several channels of that session, of which some have closed.
    for (const DirectReply& reply : replies.replies)
      if (const ReplyTaker there = find_asker(system(), vhost_->name(), reply.to)) {
        send(there, std::move(replies));
        break;
      }
  }
}

/// They count as in flight, so that a client cannot answer faster than the other node takes it.
void Session::pass_replies(DirectReplies replies) {
  std::uint64_t bytes = 0;
  for (const DirectReply& each : replies.replies)
    bytes += memory_of(each.routing_key) + memory_of(each.properties) + memory_of(each.body);
  in_flight_bytes_ += bytes;
  const auto passed = [this, bytes] { turn([&] { in_flight_bytes_ -= bytes; }); };
  const ReplyAddress to = replies.replies.front().to;
  ask(
      this, access_.other_nodes(), PassReplies{vhost_->name(), to, std::move(replies.replies)},
      [passed](const RepliesPassed&) { passed(); }, [passed](const caf::error&) { passed(); });
}

void Session::take_replies(const DirectReplies& message) {
  if (!is_open()) return;
  for (const DirectReply& reply : message.replies) {
    const auto same = [&](const auto& each) { return each.second->serial == reply.to.channel; };
    const auto found = std::find_if(channels_.begin(), channels_.end(), same);
    if (found == channels_.end()) continue;
    Channel& channel = *found->second;
    if (channel.closing || !channel.takes_replies || channel.reply_secret != reply.to.secret) continue;
    services_.delivery_hooks ? hook_reply(channel, reply) : write_reply(channel, reply);
  }
}

void Session::write_reply(Channel& channel, const DirectReply& reply) {
  BasicDeliver method;
  method.consumer_tag = channel.reply_tag;
  method.delivery_tag = {channel.next_tag++};
  method.routing_key = reply.routing_key.view();
  encode_content(out(reply.body.size()), channel.number, frame_max_, method, reply.properties.view(), reply.body);
  ++services_.metrics.amqp_delivered;
}

/// The name of the queue that is none exists for everybody; an address exists as long as its asker.
bool Session::declare_reply_queue(Channel& channel, const QueueDeclare& method) {
  const auto address = parse_reply_address(method.queue);
  if (method.queue != reply_queue && !address) return false;
  const auto answer = [this, name = std::string(method.queue), nowait = method.nowait](Channel& there,
                                                                                       const RepliesPassed& found) {
    if (!found.has_asker) return fail(there, vhost_->no_queue(name), QueueDeclare::info.id);
    if (!nowait) write(there.number, QueueDeclareOk{name, 0, 1});
  };
  if (address && access_.is_other_node(address->node))
    await<RepliesPassed>(channel, access_.other_nodes(), PassReplies{vhost_->name(), *address}, answer);
  else
    answer(channel, {!address || find_asker(system(), vhost_->name(), *address)});
  return true;
}

}  // namespace braid::amqp
