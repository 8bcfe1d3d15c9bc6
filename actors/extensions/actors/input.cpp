// Braid, Apache-2.0.
#include "actors/extensions/actors/input.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "actors/extensions/shard.hpp"

namespace braid {
namespace {

constexpr std::int64_t kLookForRoomMs = 10, kCommitAgainMs = 1000;
/// Actors that fill each other's mailboxes would wait for ever.
constexpr std::int64_t kLongestWaitForRoomMs = 60'000;

}  // namespace

DeadLetter dead_letter_of(const Letter& letter) {
  DeadLetter dead{{{}, letter.key, letter.payload}, fmt::format("{}/{}", letter.type, letter.key)};
  dead.message_name = letter.kind == Letter::Kind::answer ? "answer" : letter.name;
  if (letter.kind == Letter::Kind::message || letter.kind == Letter::Kind::answer) return dead;
  dead.record = letter.record ? *letter.record : decode_letter_record(letter.payload);
  if (letter.kind != Letter::Kind::record) dead.message_name = "publication";
  return dead;
}

std::size_t ActorInput::fill(std::size_t available, ext::Transaction& transaction) {
  Loop& loop = context_.instance.loop();
  handled_ = 0;
  delay_ms_ = 0;
  dead_letters_.clear();
  context_.dispatcher.begin(transaction);
  context_.instance.run([&] {
    const std::int64_t until_us = loop.now_us() + PartitionHandler::kFillUs;
    const std::size_t most = std::min(available, most_letters_);
    while (handled_ < most && handle_one(handled_, transaction)) {
      ++handled_;
      if (loop.now_us() >= until_us || context_.dispatcher.is_transaction_large()) break;
    }
  });
  context_.dispatcher.finish();
  return handled_;
}

bool ActorInput::handle_one(std::size_t index, ext::Transaction& transaction) {
  if (failures_.is_exhausted(position_of(index), context_.instance.code.dead_letter_attempts))
    return give_up(index, transaction);
  try {
    if (deliver(index)) {
      waits_since_ms_.reset();
      return true;
    }
    wait_for_room(index);
  } catch (...) {
    note_failure(index, describe_current_exception());
  }
  return false;
}

void ActorInput::wait_for_room(std::size_t index) {
  const std::int64_t now_ms = context_.instance.loop().now_ms();
  if (!waits_since_ms_) waits_since_ms_ = now_ms;
  if (origin_ == Dispatcher::Origin::actor && now_ms - *waits_since_ms_ >= kLongestWaitForRoomMs)
    return note_failure(index, "the mailbox of a shard that it sends to has been full for a minute");
  // A shard that is away is not worth running the handler a hundred times a second.
  delay_ms_ = std::clamp((now_ms - *waits_since_ms_) / 4, kLookForRoomMs, kCommitAgainMs);
}

void ActorInput::note_failure(std::size_t index, std::string reason) {
  ExtensionInstance& instance = context_.instance;
  const std::string text = dead_letter_of(letter_at(index)).describe() + ": " + reason;
  if (!instance.code.is_supervised) return instance.extension.stop(text);
  delay_ms_ = failures_.note_failure(position_of(index), std::move(reason), instance.code.dead_letter_attempts,
                                     instance.loop().now_ms());
  instance.extension.say(log::Level::error, fmt::format("{} (attempt {} of {})", text, failures_.attempts(),
                                                        instance.code.dead_letter_attempts));
}

bool ActorInput::give_up(std::size_t index, ext::Transaction& transaction) {
  const Letter letter = letter_at(index);
  DeadLetter dead = dead_letter_of(letter);
  dead.reason = failures_.reason();
  dead.attempts = failures_.attempts();
  if (!context_.instance.dead_letters.append(dead, transaction)) {
    delay_ms_ = DeadLetterTopic::kAwaitMs;
    return false;
  }
  context_.dispatcher.give_up(letter, dead.reason);
  note_given_up(index, dead.reason);
  dead_letters_.push_back(dead.describe());
  failures_.note_dead_letter(context_.instance.loop().now_ms());
  return true;
}

std::int64_t ActorInput::note_commit(const ext::Status& status) {
  context_.dispatcher.conclude(static_cast<bool>(status));
  if (status) {
    most_letters_ = std::min(2 * most_letters_, PartitionHandler::kMostMessages);
    for (const std::string& each : dead_letters_) context_.instance.dead_letters.report(each);
    return delay_ms_;
  }
  most_letters_ = std::max<std::size_t>(handled_ / 2, 1);
  if (handled_ > 1) return 0;
  if (handled_ == 1 && dead_letters_.empty() && status.code != ext::Status::Code::unavailable) {
    note_failure(0, "its results cannot be committed: " + status.text);
    return delay_ms_;
  }
  context_.instance.extension.say(log::Level::warning,
                                  fmt::format("shard {} cannot commit: {}", context_.instance.index(), status.text));
  return kCommitAgainMs;
}

void QueuedInput::wake() {
  if (is_busy_ || !has_letters()) return;
  is_busy_ = true;
  const auto go_on = [this] {
    is_busy_ = false;
    wake();
  };
  context_.state.commit([this](ext::Transaction& transaction) { taken_ = take_letters(transaction); },
                        [this, go_on](const ext::Status& status) {
                          const std::int64_t delay_ms = note_commit(status);
                          note_committed(status ? taken_ : 0);
                          delay_ms == 0 ? go_on() : void(context_.instance.start_timer(delay_ms, go_on));
                        });
}

}  // namespace braid
