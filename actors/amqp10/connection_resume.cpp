// Braid, Apache-2.0.
//
// Links that are resumed (2.6.13, 3.4.6). The attach is answered when the two ends agree.
//
// A receiver names its outcomes by tags that say which messages they are (delivery_tag.hpp). Those that are ready in
// the queue are claimed and settled; then the broker has nothing unsettled, which settles all at the receiver too.
// A sender is told from its ledger (ledger.hpp) what is stored, and sends the rest again.
#include <fmt/format.h>

#include "actors/amqp10/connection.hpp"

namespace braid::amqp10 {

namespace {
constexpr std::uint32_t kPeekedAtOnce = 256;
/// For deliveries of the link before to reach the disk.
constexpr std::int64_t kDoubtMs = 5000;
/// Of a session: deliveries that are remembered until their sender settles them.
constexpr std::size_t kMostRemembered = 4 * Ledgers::most_tags;
/// Of an entry of an unsettled map beside its tag, and of the map and the frame around them, at most.
constexpr std::size_t kOutcomeBytes = 16, kMapBytes = 32;
}  // namespace

// -- receivers --------------------------------------------------------------------------------------------------------

void Connection::resume_receiver() {
  const auto outcomes = std::make_shared<Outcomes>();
  Items entries(attaching_->attach.unsettled);
  for (std::size_t i = 0; i < Ledgers::most_tags && !entries.empty(); ++i) {
    const Value tag = entries.next();
    State state;
    // A transaction has ended with its link; and what is released is back already.
    if (!decode(entries.next(), state) || state.transaction || tag.bytes().size() != DeliveryTag::full_bytes) continue;
    if (const Settlement said = settlement_of(state); said == Settlement::acknowledge || said == Settlement::reject)
      outcomes->emplace(DeliveryTag::place_in(tag.bytes()), said);
  }
  if (outcomes->empty()) return accept_attach(Link::Kind::messages);
  attaching_->link.out.is_resuming = true;
  apply_outcomes(outcomes);
}

void Connection::apply_outcomes(const std::shared_ptr<Outcomes>& outcomes) {
  Link& link = attaching_->link;
  if (outcomes->empty())
    return await<SettlementsSynced>(access_.queue_host(link.out.loop), SyncSettlements{},
                                    [this, &link](const SettlementsSynced& synced) {
                                      if (synced.error != QueueErrc::none)
                                        return give_no_answer("outcomes could not be stored");
                                      link.out.is_resuming = false;
                                      accept_attach(Link::Kind::messages);
                                    });
  const DeliveryTag::Place first = outcomes->begin()->first;
  const PeekQueue request{link.out.queue, first.priority, Offset(first.offset), kPeekedAtOnce};
  await<QueuePeeked>((*hosts_)[link.out.loop], request, [this, &link, outcomes, first](const QueuePeeked& peeked) {
    if (peeked.error == QueueErrc::unknown_queue)
      return refuse_attach({condition::resource_deleted, "the queue is deleted"});
    if (peeked.error != QueueErrc::none) return give_no_answer("outcomes could not be stored");
    claim_and_settle(link, peeked.runs, *outcomes);
    // What was not found has gone, or is somebody else's by now.
    const std::int64_t next = peeked.next >= peeked.end ? INT64_MAX : std::max(peeked.next.value, first.offset + 1);
    outcomes->erase(outcomes->begin(), outcomes->lower_bound({first.priority, next, 0}));
    apply_outcomes(outcomes);
  });
}

void Connection::claim_and_settle(Link& link, const std::vector<MessageRun>& ready, const Outcomes& outcomes) {
  const Outbound& out = link.out;
  ClaimMessages claim{out.queue, id(), link.number, {}};
  for (const MessageRun& one : ready) {
    RecordView record;
    if (!RunWalker(one).next(record)) continue;
    const auto found = outcomes.find(DeliveryTag::place_of(out.queue, one.priority, record));
    if (found == outcomes.end()) continue;
    claim.runs.push_back(one);
    // It leaves behind the claim, and is passed over if that has failed.
    settle({0, 1, one.priority, out.loop, true, one.first, out.queue, link.number}, found->second);
  }
  if (!claim.runs.empty()) send((*hosts_)[out.loop], std::move(claim));
}

// -- outcomes after a detach (2.7.6) ----------------------------------------------------------------------------------

void Connection::remember_detached(Session& session, const amqp::Held& held) {
  session.detached.put_back(held);
  std::size_t excess = session.detached.runs() > amqp::runs_in_turn ? 1 : 0;
  session.detached.take_all(excess, [](const amqp::Held&) {});
}

void Connection::take_late_outcome(Transaction::Retirement outcome) {
  outcome.disposition.state.annotations = {};  // They lie in the frame.
  if (outcome.settlement != Settlement::acknowledge && outcome.settlement != Settlement::reject)
    return confirm(outcome);
  late_outcomes_.push_back(std::move(outcome));
  if (late_outcomes_.size() == 1) apply_late_outcomes();
}

void Connection::apply_late_outcomes() {
  if (late_outcomes_.empty()) return;
  const amqp::Held held = late_outcomes_.front().held;
  const PeekQueue request{held.queue, held.priority, held.first, std::min(held.count, kPeekedAtOnce)};
  await<QueuePeeked>((*hosts_)[held.loop], request, [this, held](const QueuePeeked& peeked) {
    if (peeked.error != QueueErrc::none && peeked.error != QueueErrc::unknown_queue)
      return give_no_answer("outcomes could not be stored");
    // What is not found has gone, or is another consumer's by now.
    const std::int64_t end = held.first.value + held.count;
    const std::int64_t next =
        peeked.next >= peeked.end ? end : std::clamp(peeked.next.value, held.first.value + 1, end);
    RemoveMessages removal{held.queue, peeked.runs, late_outcomes_.front().settlement == Settlement::reject};
    std::erase_if(removal.runs, [end](const MessageRun& one) { return one.first.value >= end; });
    const auto count = static_cast<std::uint32_t>(next - held.first.value);
    await<QueueEmptied>((*hosts_)[held.loop], std::move(removal), [this, count](const QueueEmptied& removed) {
      if (removed.error != QueueErrc::none && removed.error != QueueErrc::unknown_queue)
        return give_no_answer("outcomes could not be stored");
      Transaction::Retirement applied = late_outcomes_.front();
      applied.held.count = count;
      confirm(applied);
      amqp::Held& rest = late_outcomes_.front().held;
      rest.first.value += count;
      rest.first_tag += count;
      if ((rest.count -= count) == 0) late_outcomes_.pop_front();
      apply_late_outcomes();
    });
  });
}

// -- senders ----------------------------------------------------------------------------------------------------------

void Connection::resume_sender() {
  const Attach& attach = attaching_->attach;
  if (!attach.receiver_settles_second || attach.sender_settles == SenderSettles::settled)
    return accept_attach(Link::Kind::messages);
  std::string key;
  for (const std::string_view part : std::initializer_list<std::string_view>{
           vhost_->name(), user_, container_, attach.name, attaching_->terminus.address.value_or("")})
    key += fmt::format("{}:{}", part.size(), part);
  attaching_->link.in.ledger = std::make_unique<Ledger>(ledgers_, loop(), std::move(key), !attach.unsettled.is_null());
  has_ledgers_ = true;
  await_ledger(loop().now_ms() + kDoubtMs);
}

void Connection::await_ledger(std::int64_t until_ms) {
  if (!attaching_->link.in.ledger->is_in_doubt() || loop().now_ms() >= until_ms)
    return accept_attach(Link::Kind::messages);
  ++waits_;
  ledger_timer_ = when([this] { return !attaching_ || !attaching_->link.in.ledger->is_in_doubt(); },
                       [this, until_ms] {
                         go_on([&] {
                           --waits_;
                           await_ledger(until_ms);
                         });
                       },
                       until_ms - loop().now_ms());
}

/// Puts the broker's unsettled map in place of the client's; `room` has its bytes.
void Connection::tell_unsettled(Link& link, Attach& attach, ByteWriter& room) {
  Items entries(std::exchange(attach.unsettled, {}));
  const bool are_all = !std::exchange(attach.incomplete_unsettled, false);
  link.is_incomplete = link.is_outbound && !are_all;
  if (!link.in.ledger) return;
  Tags named;
  for (; !entries.empty() && named.size() < Ledgers::most_tags; entries.next())
    named.emplace(entries.next().bytes().substr(0, Ledgers::most_tag_bytes + 1));
  const std::vector<std::string> stored = link.in.ledger->reconcile(named, are_all && entries.empty());
  if (stored.empty()) return;
  Writer to(room);
  encode(to, attach);  // for its size
  const std::size_t begun = room.size();
  const auto map = to.open_map();
  for (const std::string& tag : stored) {
    link.is_incomplete = room.size() + tag.size() + kOutcomeBytes + kMapBytes > max_frame_bytes_;
    if (link.is_incomplete) break;
    encode(to.binary(tag), State{Descriptor::accepted});
  }
  to.close(map);
  attach.unsettled = Value::of(room.view().substr(begun));
  attach.incomplete_unsettled = link.is_incomplete;
}

/// One that the broker does not know is passed over (2.7.5).
void Connection::take_resumed(Link& link, const Arrival& arrival, bool is_aborted) {
  if (!link.in.ledger || !link.in.ledger->has_stored(arrival.tag)) return;
  if (arrival.settled || is_aborted) return link.in.ledger->forget_tag(arrival.tag);
  remember(link, arrival, false);
  answer(link, arrival, {Descriptor::accepted});
}

bool Connection::begin_storing(Link& link, const Arrival& arrival) {
  if (arrival.settled || arrival.transaction || arrival.tag.size() > Ledgers::most_tag_bytes) return true;
  if (!link.in.ledger->begin_storing(arrival.tag)) return false;
  remember(link, arrival, true);
  return true;
}

void Connection::end_storing(Link& link, std::uint32_t first, std::uint32_t count, bool are_stored) {
  if (!link.in.ledger) return;
  touch(link);
  for (std::uint32_t i = 0; i < count; ++i) {
    const auto found = link.session.remembered.find(first + i);
    if (found != link.session.remembered.end() && found->second.link == link.number &&
        std::exchange(found->second.is_storing, false))
      link.in.ledger->end_storing(found->second.tag, are_stored);
  }
}

void Connection::remember(Link& link, const Arrival& arrival, bool is_storing) {
  Session& session = link.session;
  forget_remembered(session, arrival.id, arrival.id);
  if (session.remembered.size() >= kMostRemembered) {
    const std::uint32_t any = session.remembered.begin()->first;
    forget_remembered(session, any, any);
  }
  session.remembered[arrival.id] = {link.number, arrival.tag, is_storing};
}

/// The sender has settled these.
void Connection::forget_remembered(Session& session, std::uint32_t first, std::uint32_t last) {
  if (last < first) forget_remembered(session, std::exchange(first, 0), UINT32_MAX);
  auto& remembered = session.remembered;
  for (auto at = remembered.lower_bound(first); at != remembered.end() && at->first <= last;
       at = remembered.erase(at)) {
    Link* link = find(at->second.link);
    if (!link) continue;
    touch(*link);
    Ledger& ledger = *link->in.ledger;
    at->second.is_storing ? ledger.end_storing(at->second.tag, false) : ledger.forget_tag(at->second.tag);
  }
}

}  // namespace braid::amqp10
