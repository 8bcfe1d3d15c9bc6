// Braid, Apache-2.0.
//
// What the client says of its deliveries: acknowledged, rejected, or given back. Ranges for the hosts of the queues are
// gathered over a read (settlements.hpp); in a transaction they wait for its commit.
#include <fmt/format.h>

#include "actors/amqp/session.hpp"
#include "actors/core/spans.hpp"

namespace braid::amqp {

void Session::handle(Channel& channel, const BasicAck& method) {
  settle(channel, method.delivery_tag, method.multiple, Settlement::acknowledge, BasicAck::info.id);
}

void Session::handle(Channel& channel, const BasicNack& method) {
  settle(channel, method.delivery_tag, method.multiple, method.requeue ? Settlement::nack : Settlement::reject,
         BasicNack::info.id);
}

void Session::handle(Channel& channel, const BasicReject& method) {
  settle(channel, method.delivery_tag, false, method.requeue ? Settlement::requeue : Settlement::reject,
         BasicReject::info.id);
}

void Session::settle(Channel& channel, DeliveryTag tag, bool multiple, Settlement settlement, MethodId method) {
  if (multiple && tag.value == 0) return settle_up_to(channel, channel.next_tag - 1, settlement);  // should it be none
  if (multiple && channel.unacknowledged.has(tag.value)) return settle_up_to(channel, tag.value, settlement);
  if (!channel.unacknowledged.take(tag.value, [&](const Held& held) { note_settled(channel, held, settlement); }))
    return fail(channel, ReplyCode::precondition_failed, fmt::format("unknown delivery tag {}", tag.value), method);
  deliver_parked(channel);
}

void Session::settle_up_to(Channel& channel, std::uint64_t tag, Settlement settlement) {
  const auto each = [&](const Held& held) { note_settled(channel, held, settlement); };
  if (channel.unacknowledged.take_up_to(tag, runs_left_, each)) return deliver_parked(channel);
  settle_in_next_turn(channel, [this, tag, settlement](Channel& there) { settle_up_to(there, tag, settlement); });
}

void Session::note_settled(Channel& channel, const Held& held, Settlement settlement) {
  if (settlement == Settlement::acknowledge) services_.metrics.amqp_acknowledged += held.count;
  if (services_.spans) [[unlikely]]
    services_.spans->note_acknowledged({id(), channel.number, held.first_tag}, held.count,
                                       settlement == Settlement::acknowledge ? "accepted"
                                       : settlement == Settlement::reject    ? "rejected"
                                                                             : "requeued");
  if (!channel.transaction) return settlements_.add(held, settlement);
  channel.transaction->settlements.emplace_back(held, settlement);
  if (held.by_consumer) channel.transaction->settled += held.count;
}

void Session::settle_in_next_turn(Channel& channel, std::function<void(Channel&)> rest) {
  channel.busy = true;
  ++settling_;
  loop().post(guard([this, number = channel.number, serial = channel.serial, rest = std::move(rest)] {
    turn([&] {
      --settling_;
      answered(number, serial, rest);
    });
  }));
}

void Session::handle(Channel& channel, const BasicRecover& method) {
  if (recover(channel, method.requeue, BasicRecover::info.id)) write(channel.number, BasicRecoverOk{});
}

void Session::handle(Channel& channel, const BasicRecoverAsync& method) {
  recover(channel, method.requeue, BasicRecoverAsync::info.id);
}

bool Session::recover(Channel& channel, bool requeue, MethodId method) {
  if (requeue)
    recover_up_to(channel, channel.next_tag - 1);
  else
    fail(channel, ReplyCode::not_implemented, "requeue=false", method);
  return requeue;
}

void Session::recover_up_to(Channel& channel, std::uint64_t tag) {
  const auto each = [this](const Held& held) { settlements_.add(held, Settlement::requeue); };
  if (channel.unacknowledged.take_up_to(tag, runs_left_, each)) return deliver_parked(channel);
  settle_in_next_turn(channel, [this, tag](Channel& there) { recover_up_to(there, tag); });
}

void Session::send_settlements() {
  settlements_.take_streams([this](std::uint64_t number, std::uint32_t messages) {
    const auto found = consumers_.find(number);
    if (found != consumers_.end() && found->second->stream)
      send(found->second->stream, GrantCredit{QueueId(0), id(), number, messages, 0});
  });
  settlements_.take([this](std::uint32_t loop, std::vector<Settle::Range> ranges) {
    send(access_.queue_host(loop), Settle{id(), std::move(ranges)});
  });
}

}  // namespace braid::amqp
