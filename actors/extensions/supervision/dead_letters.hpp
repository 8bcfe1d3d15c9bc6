// Braid, Apache-2.0.
//
// Where a shard puts the messages that it has given up on. A dead letter is part of the transaction that skips it.
#pragma once

#include <braid/extension.hpp>
#include <cstdint>
#include <string>

namespace braid {

class ExtensionInstance;

struct DeadLetter {
  ext::Record record;  ///< It has no topic if the message was not read from one.
  std::string actor;   ///< For example "shard 2" or "Counter/pump-7".
  std::string message_name = {};
  std::string reason = {};
  std::int64_t attempts = 0;

  /// Names the actor and the message, for the log.
  std::string describe() const;
};

class DeadLetterTopic {
 public:
  /// A caller that finds the topic missing tries again after this time.
  static constexpr std::int64_t kAwaitMs = 50;

  explicit DeadLetterTopic(ExtensionInstance& instance) : instance_(instance) {}

  /// Returns false if the topic does not exist yet, and then begins to create it.
  bool append(const DeadLetter& letter, ext::Transaction& transaction);
  /// Logs and counts a dead letter. Call it after the commit.
  void report(const std::string& description);

 private:
  void create();

  ExtensionInstance& instance_;
  bool is_creating_ = false;
};

}  // namespace braid
