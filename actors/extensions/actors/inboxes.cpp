// Braid, Apache-2.0.
#include "actors/extensions/actors/inboxes.hpp"

#include <algorithm>
#include <utility>

#include "actors/extensions/actors/shard_protocol.hpp"

namespace braid {
namespace {

/// What a call that waits costs beside its letter.
constexpr std::size_t kWaitingCallBytes = 256;

void check_letter(const Letter& letter) {
  if (letter.kind != Letter::Kind::message && letter.kind != Letter::Kind::answer) decode_letter_record(letter.payload);
}

}  // namespace

void MailInput::accept(std::uint64_t first, std::string_view letters, RespondToShard respond) {
  const auto parcel = std::make_shared<Parcel>(Parcel{first, std::string(letters), {}, std::move(respond)});
  parcel->letters = read_letters(parcel->bytes);
  std::ranges::for_each(parcel->letters, check_letter);
  if (const auto before = std::exchange(waiting_, parcel)) before->respond({actor_response::kSuperseded});
  wake();
}

std::size_t MailInput::take_letters(ext::Transaction& transaction) {
  taken_from_ = waiting_;
  const Parcel& parcel = *taken_from_;
  const std::uint64_t expected = actor_keys::read_counter(transaction.get(position_key_));
  skipped_ = std::min<std::size_t>(expected - std::min(expected, parcel.first), parcel.letters.size());
  const std::size_t count = fill(parcel.letters.size() - skipped_, transaction);
  if (count > 0) transaction.put(position_key_, actor_keys::write_counter(position_of(count)));
  return count;
}

void MailInput::note_committed(std::size_t count) {
  const auto parcel = std::exchange(taken_from_, nullptr);
  if (parcel != waiting_ || skipped_ + count < parcel->letters.size()) return;
  waiting_.reset();
  parcel->respond({actor_response::kCommitted});
}

void CallInput::accept(std::string letter, RespondToShard respond) {
  std::string_view bytes = letter;
  check_letter(read_letter(bytes));
  bytes_ += kWaitingCallBytes + letter.size();
  calls_.push_back({std::move(letter), std::move(respond)});
  wake();
}

std::size_t CallInput::take_letters(ext::Transaction& transaction) {
  return fill(calls_.size(), transaction);
}

Letter CallInput::letter_at(std::size_t index) const {
  std::string_view bytes = calls_[index].letter;
  return read_letter(bytes);
}

bool CallInput::deliver(std::size_t index) {
  if (!ActorInput::deliver(index)) return false;
  calls_[index].response = {actor_response::kCommitted, context_.dispatcher.reply()};
  context_.dispatcher.require_write();
  return true;
}

void CallInput::note_given_up(std::size_t index, const std::string& reason) {
  calls_[index].response = {actor_response::kGivenUp, reason};
}

void CallInput::note_committed(std::size_t count) {
  for (committed_ += count; count > 0; --count) {
    Call call = std::move(calls_.front());
    calls_.pop_front();
    bytes_ -= kWaitingCallBytes + call.letter.size();
    call.respond(std::move(call.response));
  }
}

}  // namespace braid
