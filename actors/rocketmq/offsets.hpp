// Braid, Apache-2.0.
//
// A connection's reads and commits of its groups' offsets, which are those of Kafka's groups. Clients repeat their
// offsets with every pull and every five seconds, so only changes are written, and those of pulls once a second.
#pragma once

#include <map>

#include "actors/rocketmq/session.hpp"

namespace braid::rocketmq {

/// `done` gets a refusal unless all offsets are durable.
void commit_offsets(Session& session, const OpenGroup& group,
                    const std::vector<std::pair<OpenQueue, std::int64_t>>& offsets,
                    const std::function<void(std::optional<Refusal>)>& done);

class Offsets {
 public:
  explicit Offsets(Session& session) : session_(session) {}

  void query(const Call& call, const Command& request);
  void update(const Call& call, const Command& request);
  /// Takes the offset that came with a pull.
  void note(const OpenGroup& group, const OpenQueue& queue, std::int64_t offset);
  void tick();

  /// An operator has moved this offset. Until the client has been told, its commits for the queue are ignored.
  void note_reset(const std::string& group, const QueueOffset& reset);
  std::optional<std::int64_t> take_reset(const std::string& group, const Queue& queue);

 private:
  using Key = std::pair<std::string, Queue>;
  struct Entry {
    std::int64_t unwritten = -1;
    std::int64_t written = -1;  ///< It is durable, unless a write is under way.
    std::int64_t changed_ms = 0;
    std::size_t writes = 0;
  };

  void fetch(const Call& call, const OpenGroup& group, const OpenQueue& queue, bool may_assume_zero,
             std::int64_t until_ms);
  void write(const OpenGroup& group, const std::vector<std::pair<OpenQueue, std::int64_t>>& offsets, const Call& call);

  Session& session_;
  std::map<Key, Entry> entries_;
  std::map<Key, std::int64_t> resets_;
};

}  // namespace braid::rocketmq
