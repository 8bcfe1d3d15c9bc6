// Braid, Apache-2.0.
//
// Runs the turns of a shard's actors within a transaction. A turn's effects are gathered first, and join the
// transaction only if its handler returns and the mailboxes have room. So one turn can be rolled back alone.
#pragma once

#include <braid/actor_interface.hpp>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <optional>
#include <span>
#include <string>
#include <utility>
#include <vector>

#include "actors/extensions/actors/activations.hpp"
#include "actors/extensions/actors/letter.hpp"
#include "actors/extensions/actors/outbox.hpp"

namespace braid {

class Dispatcher final : private ext::Turn {
 public:
  /// `concluded` runs after each transaction, with the number of turns that it has committed.
  Dispatcher(ext::Shard& shard, Activations& activations, LetterOutbox& outbox, std::size_t mailbox_bytes,
             std::function<void(std::size_t turns)> concluded);
  virtual ~Dispatcher() = default;

  /// New work waits earlier than what actors have sent each other. That leaves the latter room to finish.
  enum class Origin : std::uint8_t { outside, actor };

  void begin(ext::Transaction& transaction);
  /// Returns false if a mailbox is too full for what the handler has sent, and throws if the handler fails. In both
  /// cases nothing has changed.
  bool deliver(const Letter& letter, Origin origin);
  /// The reply of the last delivery.
  const std::string& reply() const { return reply_; }
  /// Sends all of these letters to their shards, or none if a mailbox is too full.
  bool forward(std::span<const Letter> letters);
  /// Closes the ticket of a dead letter, or tells its asker.
  void give_up(const Letter& letter, std::string_view reason);
  /// Makes the transaction write something, so that its commit proves that this instance still leads the shard.
  void require_write() { stored_last_ticket_.reset(); }
  bool is_transaction_large() const;
  void finish();
  void conclude(bool is_committed);

 private:
  std::string_view key() const override { return letter_->key; }
  std::int64_t time_ms() const override { return time_ms_; }
  std::uint64_t random() override { return shard_.random(); }
  void log(std::string_view text) override { shard_.log(text); }
  void send(const ext::Addressed& message) override;
  ext::Ticket ask(const ext::Addressed& question, std::string_view answer_name, std::int64_t deadline_ms) override;
  ext::Ticket after(std::int64_t delay_ms, std::string_view name, std::string_view payload) override;
  void cancel(ext::Ticket ticket) override;
  void publish(ext::Outgoing message) override;
  void append(ext::Outgoing record) override { appends_.push_back(std::move(record)); }
  void forget() override { forgets_ = true; }

  void run_handler(ext::Activation& actor, std::string_view name);
  void stage_for_actor(const Letter& letter);
  ext::Ticket start_timer(std::int64_t delay_ms, Letter letter);
  bool has_room(Origin origin) const;
  void keep_effects();
  void drop_effects();

  ext::Shard& shard_;
  Activations& activations_;
  LetterOutbox& outbox_;
  const std::size_t mailbox_bytes_, shards_;
  const std::function<void(std::size_t)> concluded_;
  std::uint64_t last_ticket_ = 0;
  std::optional<std::uint64_t> stored_last_ticket_;

  // These belong to the transaction.
  ext::Transaction* transaction_ = nullptr;
  std::int64_t time_ms_ = 0, monotonic_ms_ = 0;
  std::size_t turns_ = 0, written_bytes_ = 0;

  // These belong to the turn.
  const Letter* letter_ = nullptr;
  std::string reply_;
  std::vector<std::pair<std::string, std::optional<std::string>>> timer_changes_;
  std::vector<ext::Outgoing> appends_;
  bool forgets_ = false;
};

}  // namespace braid
