// Braid, Apache-2.0.
//
// Gives the delayed records of a batch to their queues. Each record may have a delay of its own, so some at a time.
#pragma once

#include "actors/kafka/delayed_records.hpp"
#include "actors/kafka/session.hpp"

namespace braid::kafka {

struct Delaying : std::enable_shared_from_this<Delaying> {
  static constexpr std::size_t kAtOnce = 32;

  Session& session;
  const DelayActor delays;
  const std::vector<DelayedRecords> parts;
  const std::function<void(const Appended&)> done;
  Appended appended;
  std::size_t asked = 0, answered = 0;

  Delaying(Session& its_session, DelayActor actor, std::vector<DelayedRecords> all,
           std::function<void(const Appended&)> then)
      : session(its_session), delays(std::move(actor)), parts(std::move(all)), done(std::move(then)) {}

  void go_on() {
    for (; appended.error == Errc::none && asked < std::min(parts.size(), answered + kAtOnce); ++asked) {
      const auto note = [self = shared_from_this(), count = parts[asked].count](bool is_taken) {
        self->note(is_taken, count);
      };
      ask(
          &session, delays, parts[asked].request,
          [note](const Published& reply) { note(reply.error == QueueErrc::none && reply.refused.empty()); },
          [note](const caf::error&) { note(false); });
    }
    if (answered == asked) done(appended);
  }

  void note(bool is_taken, std::uint64_t count) {
    (is_taken ? session.services().metrics.delayed_taken : session.services().metrics.delayed_refused) += count;
    if (!is_taken) {
      appended.error = Errc::storage_failed;  // which every client tries again
      appended.reason = "delayed records cannot be stored now, or limits.max_delayed_bytes is reached";
    }
    ++answered;
    go_on();
  }
};

}  // namespace braid::kafka
