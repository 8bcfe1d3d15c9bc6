// Braid, Apache-2.0.
#include "actors/extensions/actors/dispatcher.hpp"

#include <algorithm>
#include <stdexcept>

#include "actors/extensions/actors/shard_protocol.hpp"

namespace braid {
namespace {

constexpr std::size_t kLargeTransactionBytes = 2 << 20;
/// The share of a mailbox that work from outside may fill.
constexpr std::size_t kMailboxShareOfOutside = 8;
constexpr std::int64_t kLongestTimerDelayMs = std::int64_t{1} << 50;

}  // namespace

Dispatcher::Dispatcher(ext::Shard& shard, Activations& activations, LetterOutbox& outbox, std::size_t mailbox_bytes,
                       std::function<void(std::size_t)> concluded)
    : shard_(shard),
      activations_(activations),
      outbox_(outbox),
      mailbox_bytes_(mailbox_bytes),
      shards_(shard.count()),
      concluded_(std::move(concluded)) {
  if (const auto stored = shard.state().find(actor_keys::kLastTicket); stored != shard.state().end())
    last_ticket_ = actor_keys::read_counter(stored->second);
  stored_last_ticket_ = last_ticket_;
}

// -- the transaction --------------------------------------------------------------------------------------------------

void Dispatcher::begin(ext::Transaction& transaction) {
  transaction_ = &transaction;
  time_ms_ = shard_.time_ms();
  monotonic_ms_ = shard_.now_us() / 1000;
  turns_ = written_bytes_ = 0;
}

bool Dispatcher::is_transaction_large() const {
  return written_bytes_ >= kLargeTransactionBytes;
}

void Dispatcher::finish() {
  activations_.write(*transaction_);
  outbox_.write(*transaction_);
  if (std::exchange(stored_last_ticket_, last_ticket_) != last_ticket_)
    transaction_->put(std::string(actor_keys::kLastTicket), actor_keys::write_counter(last_ticket_));
  transaction_ = nullptr;
}

void Dispatcher::conclude(bool is_committed) {
  activations_.conclude(is_committed);
  outbox_.conclude(is_committed);
  concluded_(is_committed ? turns_ : 0);
}

// -- a turn -----------------------------------------------------------------------------------------------------------

bool Dispatcher::deliver(const Letter& letter, Origin origin) {
  drop_effects();
  letter_ = &letter;
  std::string_view name = letter.name;
  std::optional<std::string> timer;
  if (letter.needs_ticket()) {
    std::string timer_key = actor_keys::timer(letter.ticket);
    timer = transaction_->get(timer_key);
    if (!timer) return true;
    std::string_view stored = *timer;
    name = read_letter(stored).name;
    timer_changes_.emplace_back(std::move(timer_key), std::nullopt);
  }
  Activations::Entry& entry = activations_.activate(letter.type, letter.key, monotonic_ms_);
  try {
    run_handler(*entry.actor, name);
    if (!has_room(origin)) {
      entry.actor.reset();
      return false;
    }
    forgets_ ? activations_.forget(entry) : activations_.save(entry);
  } catch (...) {
    entry.actor.reset();
    throw;
  }
  written_bytes_ += entry.state.size();
  ++turns_;
  keep_effects();
  return true;
}

void Dispatcher::run_handler(ext::Activation& actor, std::string_view name) {
  const Letter& letter = *letter_;
  ext::Envelope envelope{name, letter.payload, letter.record, nullptr, letter.ticket};
  ext::Record record;
  ext::Status status{letter.code};
  if (letter.kind == Letter::Kind::record && !letter.record) {
    record = decode_letter_record(letter.payload);
    envelope.record = &record;
  } else if (letter.kind == Letter::Kind::answer) {
    if (!status) status.text = std::exchange(envelope.payload, {});
    envelope.answer_status = &status;
  }
  actor.receive(*this, envelope, reply_);
  if (letter.is_question()) stage_for_actor(answer_to(letter, ext::Status::Code::ok, reply_));
  if (outbox_.staged_bytes() > mailbox_bytes_)
    throw std::runtime_error("one message has made it send more than actor_mailbox_size");
}

bool Dispatcher::forward(std::span<const Letter> letters) {
  drop_effects();
  for (const Letter& each : letters) stage_for_actor(each);
  if (!has_room(Origin::outside)) return false;
  keep_effects();
  return true;
}

void Dispatcher::give_up(const Letter& letter, std::string_view reason) {
  drop_effects();
  if (letter.needs_ticket()) cancel(letter.ticket);
  if (letter.is_question()) stage_for_actor(answer_to(letter, ext::Status::Code::invalid, reason));
  written_bytes_ += letter.record ? letter.record->value.size() : letter.payload.size();
  keep_effects();
}

bool Dispatcher::has_room(Origin origin) const {
  return outbox_.has_room_for_staged(origin == Origin::actor ? mailbox_bytes_
                                                             : mailbox_bytes_ / kMailboxShareOfOutside);
}

void Dispatcher::keep_effects() {
  written_bytes_ += outbox_.staged_bytes();
  outbox_.keep_staged();
  for (auto& [timer_key, value] : timer_changes_) {
    written_bytes_ += value ? value->size() : 0;
    if (value || transaction_->get(timer_key)) transaction_->put(std::move(timer_key), std::move(value));
  }
  for (ext::Outgoing& each : appends_) {
    written_bytes_ += each.value.size();
    transaction_->append(std::move(each));
  }
}

void Dispatcher::drop_effects() {
  outbox_.drop_staged();
  reply_.clear();
  timer_changes_.clear();
  appends_.clear();
  forgets_ = false;
}

// -- what a handler does ----------------------------------------------------------------------------------------------

void Dispatcher::stage_for_actor(const Letter& letter) {
  outbox_.stage(LetterOutbox::kFirstShard + shard_of_key(letter.key, shards_), letter);
}

void Dispatcher::send(const ext::Addressed& message) {
  if (!activations_.has_type(message.type))
    throw std::logic_error("the actor type " + std::string(message.type) + " was not added");
  stage_for_actor({Letter::Kind::message, message.type, message.key, message.name, message.payload});
}

ext::Ticket Dispatcher::ask(const ext::Addressed& question, std::string_view answer_name, std::int64_t deadline_ms) {
  if (!question.type.empty() && !activations_.has_type(question.type))
    throw std::logic_error("the actor type " + std::string(question.type) + " was not added");
  const ext::Status late = deadline_passed();
  const ext::Ticket ticket = start_timer(
      deadline_ms, {.kind = Letter::Kind::answer, .name = answer_name, .payload = late.text, .code = late.code});
  const Letter letter{Letter::Kind::message, question.type, question.key,  question.name,
                      question.payload,      ticket,        letter_->type, letter_->key};
  question.type.empty() ? outbox_.stage(LetterOutbox::kBrokerRequests, letter) : stage_for_actor(letter);
  return ticket;
}

ext::Ticket Dispatcher::after(std::int64_t delay_ms, std::string_view name, std::string_view payload) {
  return start_timer(delay_ms, {.name = name, .payload = payload});
}

ext::Ticket Dispatcher::start_timer(std::int64_t delay_ms, Letter letter) {
  letter.type = letter_->type;
  letter.key = letter_->key;
  letter.ticket = {time_ms_ + std::clamp<std::int64_t>(delay_ms, 0, kLongestTimerDelayMs), ++last_ticket_};
  std::string stored;
  write_letter(stored, letter);
  timer_changes_.emplace_back(actor_keys::timer(letter.ticket), std::move(stored));
  return letter.ticket;
}

void Dispatcher::cancel(ext::Ticket ticket) {
  if (ticket) timer_changes_.emplace_back(actor_keys::timer(ticket), std::nullopt);
}

void Dispatcher::publish(ext::Outgoing message) {
  ext::Record record{{}, message.topic, message.value};
  for (const auto& [name, value] : message.headers) record.headers.push_back({name, value});
  outbox_.stage(LetterOutbox::kPublications,
                {.kind = message.retain ? Letter::Kind::retained_publication : Letter::Kind::publication,
                 .type = letter_->type,
                 .key = letter_->key,
                 .record = &record});
}

}  // namespace braid
