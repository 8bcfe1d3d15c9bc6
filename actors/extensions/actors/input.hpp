// Braid, Apache-2.0.
//
// One ordered source of letters for a shard's actors, and its supervision. A letter whose handler fails holds up only
// its own input, until it succeeds or becomes a dead letter.
//
// If a commit fails, nobody knows which letter is to blame. The input then halves its transactions until one has a
// single letter.
#pragma once

#include <braid/extension.hpp>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "actors/extensions/actors/dispatcher.hpp"
#include "actors/extensions/partition_handler.hpp"
#include "actors/extensions/supervision/dead_letters.hpp"
#include "actors/extensions/supervision/failures.hpp"

namespace braid {

class ShardState;

/// The parts of a shard that each input works with.
struct ActorContext {
  ExtensionInstance& instance;
  ShardState& state;
  Dispatcher& dispatcher;
};

DeadLetter dead_letter_of(const Letter& letter);

class ActorInput {
 public:
  ActorInput(const ActorContext& context, Dispatcher::Origin origin) : context_(context), origin_(origin) {}
  virtual ~ActorInput() = default;

 protected:
  /// Handles some of the first `available` letters, and returns how many.
  std::size_t fill(std::size_t available, ext::Transaction& transaction);
  /// Returns the delay before the next transaction. The letters must still be there.
  std::int64_t note_commit(const ext::Status& status);

  /// The indexes count from the first letter that is not committed.
  virtual Letter letter_at(std::size_t index) const = 0;
  /// It differs from that of every other letter of this input.
  virtual std::uint64_t position_of(std::size_t index) const = 0;
  /// As Dispatcher::deliver.
  virtual bool deliver(std::size_t index) { return context_.dispatcher.deliver(letter_at(index), origin_); }
  virtual void note_given_up(std::size_t /*index*/, const std::string& /*reason*/) {}

  const ActorContext context_;

 private:
  bool handle_one(std::size_t index, ext::Transaction& transaction);
  bool give_up(std::size_t index, ext::Transaction& transaction);
  void wait_for_room(std::size_t index);
  void note_failure(std::size_t index, std::string reason);

  const Dispatcher::Origin origin_;
  InputFailures failures_;
  std::size_t most_letters_ = PartitionHandler::kMostMessages;
  std::optional<std::int64_t> waits_since_ms_;

  // These belong to the transaction.
  std::size_t handled_ = 0;
  std::int64_t delay_ms_ = 0;
  std::vector<std::string> dead_letters_;
};

/// An input that starts its own transactions.
class QueuedInput : public ActorInput {
 public:
  using ActorInput::ActorInput;
  /// Call it when there may be new letters.
  void wake();

 protected:
  virtual bool has_letters() = 0;
  /// Calls `fill`, and adds the input's new position to the transaction.
  virtual std::size_t take_letters(ext::Transaction& transaction) = 0;
  virtual void note_committed(std::size_t count) = 0;

 private:
  bool is_busy_ = false;
  std::size_t taken_ = 0;
};

}  // namespace braid
