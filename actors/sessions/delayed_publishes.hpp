// Braid, Apache-2.0.
//
// What one client has published to "$delayed/SECONDS/NAME", until the queue of its delay has it
// (actors/queues/delays.hpp). A read makes one batch for each delay. Who takes them out again is in delay_release.hpp.
#pragma once

#include <algorithm>
#include <optional>
#include <string_view>
#include <vector>

#include "actors/queues/services.hpp"
#include "actors/sessions/acknowledger.hpp"
#include "codecs/mqtt/packets.hpp"
#include "model/batch_builder.hpp"

namespace braid::mqtt {

struct DelayedName {
  std::int64_t delay_ms = 0;
  std::string_view name;
};
/// Of what stands behind "$delayed/". Nothing unless it is a number of seconds and a name.
std::optional<DelayedName> split_delayed(std::string_view rest);

/// A record as `DelayedPublishes` has made it; nothing for any other. The views show the record.
std::optional<Publish> read_delayed(const RecordView& record);

class DelayedPublishes {
 public:
  using Receipts = std::vector<Acknowledger::Receipt>;

  DelayedPublishes(QueueServices& services, DelayActor delays, std::string_view tenant)
      : services_(services), delays_(std::move(delays)), tenant_(tenant) {}

  /// `delayed.name` is whole. The receipt is finished by `flush`.
  void add(const DelayedName& delayed, const Publish& publish, Acknowledger::Receipt receipt, Timestamp now);
  void discard() { gathered_.clear(); }

  /// As Publisher::flush.
  template <class Self, class Done>
  void flush(Self* self, Done done) {
    for (Gathered& one : std::exchange(gathered_, {})) {
      DelayMessages request{tenant_, {}, one.delay_ms, one.batch.finish(), true, QueueOwner::topics};
      ++batches_in_flight_;
      in_flight_bytes_ += request.batch.size();
      const auto answered = [this, done, bytes = request.batch.size(),
                             receipts = one.receipts](const Published& reply) {
        --batches_in_flight_;
        in_flight_bytes_ -= bytes;
        const auto refused = receipts.begin() + count_taken(reply, receipts.size());
        if (refused != receipts.end()) done(Receipts(refused, receipts.end()), refusal_of(reply));
        done(Receipts(receipts.begin(), refused), ReasonCode::success);
      };
      ask(self, delays_, std::move(request), answered, [answered](const caf::error&) {
        answered({QueueErrc::shutting_down, {}, {}});
      });
    }
  }

  std::size_t in_flight_bytes() const { return in_flight_bytes_; }
  /// Each delay may mean a new queue, and a read may name thousands: the next publish waits.
  bool has_enough() const { return gathered_.size() + batches_in_flight_ >= kMostBatches; }

 private:
  static constexpr std::size_t kMostBatches = 32;

  struct Gathered {
    std::int64_t delay_ms = 0;
    BatchBuilder batch{};
    Receipts receipts = {};  ///< one for each record
  };

  std::ptrdiff_t count_taken(const Published& reply, std::size_t messages);
  static ReasonCode refusal_of(const Published& reply);

  QueueServices& services_;
  const DelayActor delays_;
  const std::string tenant_;
  std::vector<Gathered> gathered_;
  std::size_t batches_in_flight_ = 0, in_flight_bytes_ = 0;
};

}  // namespace braid::mqtt
