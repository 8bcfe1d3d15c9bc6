// Braid, Apache-2.0.
//
// What the client says of its deliveries (3.4), and transactions (part 4).
//
// A receiver that settles second is answered when its outcome is on the disk: what the broker has settled does not come
// again. A commit sends the publishes, waits until they are as durable as their queues promise, and then does the same
// with the outcomes. It is not atomic over a crash in between: messages are then delivered again, never lost. It is
// finished when its client goes meanwhile, and before an ordered stop.
#include <fmt/format.h>

#include "actors/amqp10/connection.hpp"
#include "actors/core/spans.hpp"
#include "codecs/amqp10/amendment.hpp"
#include "persistence/queue/amendments.hpp"

namespace braid::amqp10 {

namespace {
constexpr std::size_t kMostTransactions = 2048;
/// A request for the sync of outcomes, here and at the hosts.
constexpr std::uint64_t kSyncBytes = 1024;

void note_host(std::vector<std::uint32_t>& hosts, const amqp::Held& held) {
  if (held.loop != amqp::stream_loop && std::find(hosts.begin(), hosts.end(), held.loop) == hosts.end())
    hosts.push_back(held.loop);
}

/// Takes them from the front for `each`, while there are `runs_left`; true when that was all.
template <class Each>
bool take_retirements(std::deque<Transaction::Retirement>& from, std::size_t& runs_left, Each each) {
  for (; !from.empty() && runs_left > 0; from.pop_front()) {
    --runs_left;
    each(from.front());
  }
  return from.empty();
}
}  // namespace

Settlement settlement_of(const State& state) {
  if (state.outcome == Descriptor::accepted) return Settlement::acknowledge;
  if (state.outcome == Descriptor::rejected || state.undeliverable_here) return Settlement::reject;
  return state.delivery_failed ? Settlement::requeue : Settlement::requeue_uncounted;
}

void Connection::take_disposition(Session& session, const Disposition& disposition, const Value& said) {
  if (!disposition.is_receiver)  // of what the broker has decided
    return disposition.settled ? forget_remembered(session, disposition.first, disposition.last) : void();
  if (disposition.state.outcome == Descriptor::none && !disposition.settled) return;
  // The last delivery that had this id; and none of those that are sent while this takes its turns.
  const std::uint32_t ago = static_cast<std::uint32_t>(session.next_delivery) - disposition.first;
  const std::uint64_t first = session.next_delivery - ago;
  const std::uint64_t last = std::min(first + (disposition.last - disposition.first), session.next_delivery - 1);
  if (settle_between(session, disposition, first, last)) return;
  // A state lies in its frame, and the read does not last.
  in_portions([this, &session, first, last, frame = Bytes::copy(said.encoded())] {
    Disposition again;
    return !decode(Value::of(frame.view()), again) || settle_between(session, again, first, last);
  });
}

bool Connection::settle_between(Session& session, const Disposition& disposition, std::uint64_t first,
                                std::uint64_t last) {
  const State& state = disposition.state;
  const bool has_outcome = state.outcome != Descriptor::none;
  Transaction* transaction = state.transaction ? find_transaction(*state.transaction) : nullptr;
  if (state.transaction && !transaction) {
    fail(session, {condition::unknown_transaction, "no such transaction"});
    return true;
  }
  const bool is_amended = state.annotations.encoded().size() <= Amendments::most_bytes_of_one;
  const Bytes amendment = is_amended ? amendment_of(state.annotations) : Bytes();
  if (transaction) transaction->amended_bytes += amendment.pinned();
  // What the transaction has made of these would be there twice.
  const auto doom = [transaction](const amqp::Held&) { transaction->is_doomed = true; };
  if (transaction && !session.taken_back.take_between(first, last, runs_left_, doom)) return false;
  const auto settle_late = [&](const amqp::Held& held) {
    transaction ? doom(held)
                : take_late_outcome({session.channel, session.serial, held, settlement_of(state), disposition});
  };
  if (!session.detached.take_between(first, last, runs_left_, settle_late)) return false;
  return session.unsettled.take_between(first, last, runs_left_, [&](const amqp::Held& held) {
    Link& link = *find(held.consumer);
    link.out.unsettled -= held.count;
    touch(link);
    const Settlement settlement = has_outcome ? settlement_of(state) : link.out.default_outcome;
    if (services_.spans) [[unlikely]]
      services_.spans->note_acknowledged({id(), session.channel, held.first_tag}, held.count,
                                         settlement == Settlement::acknowledge ? "accepted"
                                         : settlement == Settlement::reject    ? "rejected"
                                                                               : "requeued");
    if (!transaction) settle(held, settlement, amendment);
    // The host will say so too, but perhaps behind a drain.
    if (link.out.reads == Outbound::Reads::selection)
      link.out.scan.has_returns |= settlement == Settlement::requeue || settlement == Settlement::requeue_uncounted;
    if (!transaction && disposition.settled) return;
    Transaction::Retirement retirement{session.channel, session.serial, held, settlement, disposition};
    retirement.disposition.state.transaction.reset();
    retirement.disposition.state.annotations = {};  // they lie in the frame
    if (transaction) transaction->retired += held.count;
    if (transaction) retirement.amendment = amendment;
    // Who settles second waits for the broker's word, and Azure's client does not discharge before it has one.
    if (transaction && !disposition.settled && link.in.settles_second)
      write(session.channel, Disposition{false, static_cast<std::uint32_t>(held.first_tag),
                                         static_cast<std::uint32_t>(held.last_tag()), false, state});
    transaction ? transaction->retirements.push_back(retirement) : unconfirmed_.push_back(retirement);
  });
}

void Connection::settle_by_default(const amqp::Held& held) {
  Link& link = *find(held.consumer);
  link.out.unsettled -= held.count;
  touch(link);
  take_back(held, link.out.default_outcome);
}

void Connection::take_back(const amqp::Held& held, Settlement usual) {
  settle(held, is_sent_away_ ? Settlement::requeue_uncounted : usual);
}

void Connection::settle(const amqp::Held& held, Settlement settlement, const Bytes& amendment) {
  if (held.loop == amqp::stream_loop) return;
  if (settlement == Settlement::acknowledge) services_.metrics.amqp_acknowledged += held.count;
  if (amendment.empty()) return settlements_.add(held, settlement);
  send_what_waits();
  const Settle::Range range{held.queue, held.consumer, held.first, held.count, held.priority, settlement};
  send(access_.queue_host(held.loop), Settle{id(), {range}, amendment});
}

/// `then(bool)`: whether the outcomes that these hosts have been sent are on the disk.
void Connection::sync_settlements(const std::vector<std::uint32_t>& hosts, std::function<void(bool)> then) {
  send_what_waits();
  if (hosts.empty()) return then(true);
  const auto all = std::make_shared<Inbound::Parts>(Inbound::Parts{hosts.size()});
  for (const std::uint32_t host : hosts)
    inquire<SettlementsSynced>(access_.queue_host(host), SyncSettlements{},
                               [all, then](const SettlementsSynced& reply) {
                                 all->good &= reply.error == QueueErrc::none;
                                 if (--all->left == 0) then(all->good);
                               });
}

void Connection::confirm_settlements() {
  const auto retirements = std::make_shared<std::vector<Transaction::Retirement>>(std::exchange(unconfirmed_, {}));
  const std::uint64_t bytes = kSyncBytes + retirements->capacity() * sizeof(Transaction::Retirement);
  in_flight_bytes_ += bytes;
  ++confirmations_;
  std::vector<std::uint32_t> hosts;
  for (const Transaction::Retirement& each : *retirements) note_host(hosts, each.held);
  sync_settlements(hosts, [this, retirements, bytes](bool are_stored) {
    in_flight_bytes_ -= bytes;
    --confirmations_;
    if (!are_stored) return give_no_answer("outcomes could not be stored");
    for (const Transaction::Retirement& each : *retirements) confirm(each);
  });
}

void Connection::confirm(const Transaction::Retirement& retirement) {
  const auto found = sessions_.find(retirement.channel);
  if (retirement.disposition.settled || found == sessions_.end() || found->second->serial != retirement.session ||
      found->second->is_ending)
    return;
  write(retirement.channel,
        Disposition{false, static_cast<std::uint32_t>(retirement.held.first_tag),
                    static_cast<std::uint32_t>(retirement.held.last_tag()), true, retirement.disposition.state});
}

/// The oldest deliveries are looked at; one with a shorter time-out behind very many others is found when these have
/// gone.
void Connection::check_timeouts(Session& session) {
  std::optional<amqp::Held> late;
  int left = 256;
  session.unsettled.each_from_oldest([&](const amqp::Held& held) {
    const std::int64_t age_ms = loop().now_ms() - held.delivered_ms - amqp::Unacknowledged::join_within_ms;
    if (held.timeout_ms > 0 && age_ms > held.timeout_ms) late = held;
    return !late && --left > 0;
  });
  if (late)
    fail(*find(late->consumer),
         {condition::precondition_failed, fmt::format("a delivery was not settled within {} ms", late->timeout_ms)});
}

// -- transactions -----------------------------------------------------------------------------------------------------

Transaction* Connection::find_transaction(std::string_view id) {
  const auto found = transactions_.find(id);
  return found == transactions_.end() ? nullptr : &found->second;
}

void Connection::coordinate(Link& link, const Arrival& arrival, const Message& request) {
  const Value body = request.body_value();
  Fields fields(body);
  if (arrival.settled) return fail(link, {condition::illegal_state, "a coordinator answers by outcomes: not settled"});
  if (body.descriptor() == Descriptor::declare) {
    if (!fields.any().is_null())
      return reject(link, arrival, {condition::not_implemented, "only local transactions are supported"});
    if (transactions_.size() >= kMostTransactions)
      return reject(link, arrival, {condition::resource_limit_exceeded, "too many open transactions"});
    const std::string name = std::to_string(next_number_++);
    transactions_[name].coordinator = link.number;
    return answer(link, arrival, {.outcome = Descriptor::declared, .transaction = name});
  }
  const auto found = transactions_.find(fields.typed(Type::binary).bytes());
  const bool fails = fields.flag();
  if (body.descriptor() != Descriptor::discharge || fields.failed())
    return reject(link, arrival, {condition::decode_error, "neither declare nor discharge"});
  if (found == transactions_.end())
    return reject(link, arrival, {condition::unknown_transaction, "no such transaction"});
  Transaction transaction = std::move(transactions_.extract(found).mapped());
  if (!fails && !transaction.is_doomed && transaction.partial == 0) {
    send_what_waits();  // what was published outside of it goes first
    commit_failed_ = false;
    commit_.reset(new Commit{link, arrival, std::move(transaction)});
    return commit_publishes();
  }
  roll_back(std::move(transaction));
  after_portions([this, &link, arrival, fails] {
    if (fails) return answer(link, arrival, {Descriptor::accepted});
    reject(
        link, arrival,
        {condition::transaction_rollback, "a message of the transaction was rejected, is incomplete, or was requeued"});
  });
}

void Connection::commit_publishes() {
  for (amqp::SealedBatch& sealed : commit_->transaction.batches.take_portion(*vhost_, loop().wall_clock()))
    send_batch(std::move(sealed));
  after_publishes([this] {
    if (!commit_->transaction.batches.empty()) return commit_publishes();
    if (!commit_failed_) return commit_outcomes();
    static const Error refused{condition::resource_limit_exceeded,
                               "a queue did not accept a message; others may be stored, and no outcome is applied"};
    roll_back(std::exchange(commit_->transaction, {}));
    after_portions([this] { finish_commit(&refused); });
  });
}

void Connection::commit_outcomes() {
  in_portions([this] {
    return take_retirements(commit_->transaction.retirements, runs_left_, [this](const Transaction::Retirement& each) {
      settle(each.held, each.settlement, each.amendment);
      note_host(commit_->hosts, each.held);
      if (!each.disposition.settled) commit_->unconfirmed.push_back(each);
    });
  });
  after_portions([this] {
    ++waits_;
    sync_settlements(commit_->hosts, [this](bool are_stored) {
      --waits_;
      if (!are_stored) return give_no_answer("outcomes could not be stored");
      in_portions([this] {
        return take_retirements(commit_->unconfirmed, runs_left_,
                                [this](const Transaction::Retirement& each) { confirm(each); });
      });
      after_portions([this] { finish_commit(nullptr); });
    });
  });
}

void Connection::finish_commit(const Error* error) {
  const std::unique_ptr<Commit> over = std::move(commit_);
  error ? reject(over->coordinator, over->discharge, *error)
        : answer(over->coordinator, over->discharge, {Descriptor::accepted});
  if (is_draining_) drain();
}

/// What the client has not settled is still its own (4.4.2); the rest has failed once more.
void Connection::roll_back(Transaction transaction) {
  const auto undo = [this](const Transaction::Retirement& each) {
    Link* link = find(each.held.consumer);
    if (each.disposition.settled || !link || link->kind == Link::Kind::nothing)
      return take_back(each.held, Settlement::requeue);
    link->session.unsettled.put_back(each.held);
    link->out.unsettled += each.held.count;
    touch(*link);
  };
  in_portions([this, undo, rest = undone_.insert(undone_.end(), std::move(transaction))] {
    if (!take_retirements(rest->retirements, runs_left_, undo)) return false;
    for (; !rest->acquired.empty(); rest->acquired.pop_front()) {
      if (runs_left_ == 0 || !give_back_acquired(rest->acquired.front())) return false;
      if (runs_left_ > 0) --runs_left_;  // also for one that was settled since
    }
    undone_.erase(rest);
    return true;
  });
}

/// The acquisition is undone (4.4.3), and the receiver is told that the deliveries are no more.
bool Connection::give_back_acquired(const amqp::Held& acquired) {
  Link* link = find(acquired.consumer);
  if (!link || link->kind == Link::Kind::nothing) return true;
  link->out.scan.has_returns |= link->out.reads == Outbound::Reads::selection;
  touch(*link);
  const auto give_back = [&](const amqp::Held& held) {
    link->out.unsettled -= held.count;
    take_back(held, Settlement::requeue);
    confirm(
        {link->session.channel, link->session.serial, held, Settlement::requeue, {.state = {Descriptor::released}}});
  };
  return link->session.unsettled.take_between(acquired.first_tag, acquired.last_tag(), runs_left_, give_back);
}

void Connection::doom_transaction_of(const Frame& frame) {
  const Descriptor kind = frame.performative.descriptor();
  Transfer transfer;
  Disposition said;
  const bool has_state = kind == Descriptor::transfer
                             ? decode(frame.performative, transfer) && decode(transfer.state, said.state)
                             : kind == Descriptor::disposition && decode(frame.performative, said);
  if (!has_state || !said.state.transaction) return;
  if (Transaction* transaction = find_transaction(*said.state.transaction)) transaction->is_doomed = true;
}

}  // namespace braid::amqp10
