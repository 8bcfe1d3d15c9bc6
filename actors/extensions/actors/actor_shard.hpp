// Braid, Apache-2.0.
//
// The actors of one shard of an extension: it holds their parts together, starts them, and takes their requests.
// README.md describes the design.
#pragma once

#include <braid/extension.hpp>
#include <cstddef>
#include <map>
#include <memory>
#include <string>

#include "actors/extensions/actors/courier.hpp"
#include "actors/extensions/actors/feeds.hpp"
#include "actors/extensions/actors/timers.hpp"

namespace braid {

/// It is part of its instance, and runs in that one's context.
class ActorShard {
 public:
  /// The most that the state of an actor, or a letter, can have.
  static constexpr std::size_t kMostStateRecordBytes = 4 << 20;

  /// The state has been read.
  ActorShard(ExtensionInstance& instance, ext::Shard& shard, ShardState& state);

 private:
  void create_topics(std::map<std::string, std::int32_t> missing);
  void start();
  void follow_feeds();
  void take_request(const ext::Request& request, const RespondToShard& respond);
  void note_transaction(std::size_t turns);
  void unload_idle();

  const ActorCatalog& catalog_;
  ext::Shard& shard_;
  Activations activations_;
  LetterOutbox outbox_;
  Dispatcher dispatcher_;
  const ActorContext context_;
  TimerInput timers_{context_};
  CallInput calls_{context_, catalog_.mailbox_bytes};
  std::map<std::size_t, MailInput> mail_;  ///< By the shard that sends.
  std::map<std::string, TopicFeeds> feeds_;
  Courier courier_{context_, outbox_, calls_};
  std::shared_ptr<ext::Metric> handled_, active_, unsent_bytes_;
};

}  // namespace braid
