// Braid, Apache-2.0.
//
// The inputs for letters that come by request: from the outbox of a shard, and from instances that are not actors.
#pragma once

#include <braid/extension.hpp>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "actors/extensions/actors/input.hpp"

namespace braid {

using RespondToShard = std::function<void(ext::Response)>;

/// The letters of one shard. It stores the number of the next one, so each is handled once, however often it is sent.
class MailInput final : public QueuedInput {
 public:
  MailInput(const ActorContext& context, std::size_t sender)
      : QueuedInput(context, Dispatcher::Origin::actor), position_key_(actor_keys::expected_from(sender)) {}

  /// It throws if the letters are malformed. A parcel takes the place of the one before.
  void accept(std::uint64_t first, std::string_view letters, RespondToShard respond);

 private:
  struct Parcel {
    std::uint64_t first = 0;
    std::string bytes;
    std::vector<Letter> letters;
    RespondToShard respond;
  };

  bool has_letters() override { return waiting_ != nullptr; }
  std::size_t take_letters(ext::Transaction& transaction) override;
  void note_committed(std::size_t count) override;
  Letter letter_at(std::size_t index) const override { return taken_from_->letters[skipped_ + index]; }
  std::uint64_t position_of(std::size_t index) const override { return taken_from_->first + skipped_ + index; }

  const std::string position_key_;
  std::shared_ptr<Parcel> waiting_, taken_from_;
  std::size_t skipped_ = 0;  ///< So many letters of `taken_from_` were handled before.
};

/// Letters that are only in memory until they are committed.
class CallInput final : public QueuedInput {
 public:
  CallInput(const ActorContext& context, std::size_t most_bytes)
      : QueuedInput(context, Dispatcher::Origin::outside), most_bytes_(most_bytes) {}

  bool is_full() const { return bytes_ > most_bytes_; }
  /// It throws if the letter is malformed.
  void accept(std::string letter, RespondToShard respond);

 private:
  struct Call {
    std::string letter;
    RespondToShard respond;
    ext::Response response = {};
  };

  bool has_letters() override { return !calls_.empty(); }
  std::size_t take_letters(ext::Transaction& transaction) override;
  void note_committed(std::size_t count) override;
  Letter letter_at(std::size_t index) const override;
  std::uint64_t position_of(std::size_t index) const override { return committed_ + index; }
  bool deliver(std::size_t index) override;
  void note_given_up(std::size_t index, const std::string& reason) override;

  const std::size_t most_bytes_;
  std::deque<Call> calls_;
  std::size_t bytes_ = 0;
  std::uint64_t committed_ = 0;
};

}  // namespace braid
