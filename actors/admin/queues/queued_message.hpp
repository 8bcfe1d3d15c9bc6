// Braid, Apache-2.0.
//
// A message of a queue, as a peek has it: one to a run.
#pragma once

#include "actors/admin/call/messages.hpp"
#include "actors/vhosts/message_record.hpp"

namespace braid {

/// Priority and offset, which name a message for as long as its queue lives: "0-17".
std::string message_id(std::uint8_t priority, Offset offset);
std::optional<std::pair<std::uint8_t, Offset>> parse_message_id(std::string_view id);

/// Views show the run, and this.
class QueuedMessage {
 public:
  explicit QueuedMessage(const MessageRun& run);
  QueuedMessage(const QueuedMessage&) = delete;

  /// The latest; only what the broker itself has noted, since anybody can write such a header.
  struct Death {
    std::string_view queue, reason, exchange, routing_key;
    std::int64_t count = 0, time_s = 0;
  };
  std::optional<Death> death() const;
  SeenMessage seen() const;

  amqp::MessageRecord message;
  amqp::BasicProperties properties;

 private:
  const MessageRun& run_;
  RecordView record_;
  amqp::MessageRecordReader reader_;
};

}  // namespace braid
