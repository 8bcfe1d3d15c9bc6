// Braid, Apache-2.0.
//
// Transactions of a channel (1.9): publishes and acknowledgements wait for tx.commit. A commit sends the publishes,
// waits until they are as durable as their queues promise, then sends the acknowledgements and waits until these are
// durable as well. As in RabbitMQ it is not atomic over several queues when the broker crashes in between; messages
// are then delivered again, never lost. It is finished when its client goes meanwhile, and before an ordered stop.
#include <algorithm>
#include <memory>

#include "actors/amqp/session.hpp"

namespace braid::amqp {

void Session::handle(Channel& channel, const TxSelect&) {
  if (channel.confirming)
    return fail(channel, ReplyCode::precondition_failed, "cannot switch from confirm to tx mode", TxSelect::info.id);
  if (!channel.transaction) channel.transaction = std::make_unique<Transaction>();
  write(channel.number, TxSelectOk{});
}

void Session::handle(Channel& channel, const TxCommit&) {
  if (!channel.transaction)
    return fail(channel, ReplyCode::precondition_failed, "channel is not transactional", TxCommit::info.id);
  Transaction& transaction = *channel.transaction;
  for (Bytes& chunk : transaction.returns) out().slice(chunk);
  transaction.returns.clear();
  transaction.returned_bytes = 0;
  send_publishes();  // what others of the connection have published goes first
  channel.commit_failed = transaction.is_doomed;
  transaction.is_committing = true;
  commit_publishes(channel);
}

bool Session::is_committing() const {
  return std::any_of(channels_.begin(), channels_.end(), [](const auto& each) {
    return each.second->transaction && each.second->transaction->is_committing;
  });
}

/// Times to live and delays begin now.
void Session::commit_publishes(Channel& channel) {
  for (SealedBatch& sealed : channel.transaction->batches.take_portion(*vhost_, loop().wall_clock()))
    send_batch(std::move(sealed));
  after_publishes(channel, [this](Channel& there) {
    if (!there.transaction->batches.empty()) return commit_publishes(there);
    if (std::exchange(there.commit_failed, false))
      return fail(there, ReplyCode::precondition_failed, "partial tx completion", TxCommit::info.id);
    commit_settlements(there, {});
  });
}

void Session::commit_settlements(Channel& channel, std::vector<std::uint32_t> loops) {
  const auto each = [&](const Held& held, Settlement settlement) {
    settlements_.add(held, settlement);
    if (held.loop == stream_loop) return;
    if (std::find(loops.begin(), loops.end(), held.loop) == loops.end()) loops.push_back(held.loop);
  };
  std::deque<DirectReply>& replies = channel.transaction->replies;
  for (; !replies.empty() && runs_left_ > 0; --runs_left_, replies.pop_front()) add_reply(std::move(replies.front()));
  if (!replies.empty() || !take_outcomes(channel.transaction->settlements, each))
    return settle_in_next_turn(channel, [this, loops](Channel& there) { commit_settlements(there, loops); });
  channel.transaction->settled = channel.transaction->reply_bytes = 0;
  deliver_parked(channel);
  sync_settlements(channel, std::move(loops), true);
}

void Session::sync_settlements(Channel& channel, std::vector<std::uint32_t> loops, bool complete) {
  if (loops.empty()) {
    channel.transaction->is_committing = false;
    if (!complete) return fail(channel, ReplyCode::precondition_failed, "partial tx completion", TxCommit::info.id);
    return write(channel.number, TxCommitOk{});
  }
  const std::uint32_t loop = loops.back();
  loops.pop_back();
  await<SettlementsSynced>(channel, access_.queue_host(loop), SyncSettlements{},
                           [this, loops = std::move(loops), complete](Channel& there, const SettlementsSynced& reply) {
                             sync_settlements(there, loops, complete && reply.error == QueueErrc::none);
                           });
}

void Session::handle(Channel& channel, const TxRollback&) {
  if (!channel.transaction)
    return fail(channel, ReplyCode::precondition_failed, "channel is not transactional", TxRollback::info.id);
  Transaction& transaction = *channel.transaction;
  transaction.batches.clear();
  transaction.is_doomed = false;
  transaction.returns.clear();
  transaction.replies.clear();
  transaction.returned_bytes = transaction.reply_bytes = 0;
  roll_back_settlements(channel);
}

/// What was settled is the client's again.
void Session::roll_back_settlements(Channel& channel) {
  const auto each = [&](const Held& held, Settlement) {
    channel.unacknowledged.put_back(held);
    if (held.by_consumer) channel.transaction->settled -= held.count;
  };
  if (!take_outcomes(channel.transaction->settlements, each))
    return settle_in_next_turn(channel, [this](Channel& there) { roll_back_settlements(there); });
  write(channel.number, TxRollbackOk{});
}

}  // namespace braid::amqp
