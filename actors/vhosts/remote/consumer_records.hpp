// Braid, Apache-2.0.
//
// What a proxy knows of its sessions' consumers of replicated queues, so that it can resume them at a new leader.
#pragma once

#include <deque>
#include <map>
#include <tuple>

#include "actors/queues/interface.hpp"

namespace braid::amqp {

/// The leader would lose what is on its way to the proxy when it fails, so `no_ack` means: acknowledged there.
inline StartConsuming with_acknowledgements(StartConsuming request) {
  if (std::exchange(request.no_ack, false) && !request.granted) request.prefetch = 0;
  return request;
}

class ConsumerRecords {
 public:
  void start(std::uint64_t session, StartConsuming request, bool is_active);
  /// Unless it `requeues`, the consumer keeps what it holds.
  void stop(std::uint64_t session, QueueId queue, std::uint64_t consumer, bool requeues);
  void end_session(std::uint64_t session);

  void add_credit(std::uint64_t session, QueueId queue, std::uint64_t consumer, std::uint64_t messages);
  /// Returns whether the consumer was started with `no_ack`.
  bool note_delivery(std::uint64_t session, const DeliverMessages& delivery);
  void hold(std::uint64_t session, QueueId queue, std::uint64_t consumer, const std::vector<MessageRun>& runs);
  /// All but returns to the queue are kept until `forget_settled` is called with a higher `stamp`.
  void settle(const Settle& settlement, std::uint64_t stamp);
  void forget_settled(std::uint64_t stamp);
  bool has_settled() const { return !settled_.empty(); }
  std::size_t settled_ranges() const { return settled_.size(); }
  std::vector<Settle::Range> settled() const;

  struct Resumption {
    std::vector<StartConsuming> consumers;  ///< They have no credit.
    std::vector<Settle::Range> held;
    std::vector<DeliverMessages> returned_credit;  ///< For the session, which grants it again.
  };
  /// By session.
  std::map<std::uint64_t, Resumption> resume();

 private:
  struct Record {
    std::optional<StartConsuming> subscription;
    std::uint64_t credit = 0;
    std::map<std::pair<std::uint8_t, Offset>, Offset> held;  ///< The ends of ranges, by priority and first offset.
  };
  using Records = std::map<std::tuple<std::uint64_t, QueueId, std::uint64_t>, Record>;

  void release(Record& record, const Settle::Range& range, std::uint64_t stamp);
  void keep_settled(const Settle::Range& range, std::uint64_t stamp);
  void erase_if_empty(Records::iterator at);

  Records records_;
  std::deque<std::pair<std::uint64_t, Settle::Range>> settled_;
};

}  // namespace braid::amqp
