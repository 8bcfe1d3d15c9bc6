// Braid, Apache-2.0.
//
// Takes the committed letters of the outbox to where they go: to shards, to MQTT, and to the broker's own actors. Each
// lane has one parcel under way, and it is sent again until it has arrived.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "actors/extensions/actors/inboxes.hpp"
#include "actors/extensions/actors/outbox.hpp"

namespace braid {

class Courier {
 public:
  /// The broker's answers go to `answers`.
  Courier(const ActorContext& context, LetterOutbox& outbox, CallInput& answers)
      : context_(context), outbox_(outbox), answers_(answers), trips_(outbox.lanes()) {}

  /// Call it after each commit.
  void wake();

 private:
  struct Trip {
    std::size_t lane = 0;
    LetterOutbox::Parcel parcel;
    std::uint64_t attempt = 0, timer = 0;
    // Publications and requests go in steps of several letters.
    std::vector<Letter> letters = {};
    std::size_t step_begin = 0, step_end = 0, unanswered = 0;
    bool repeats_step = false;
    std::vector<DeadLetter> refused = {};
  };
  using TripRef = std::shared_ptr<Trip>;

  void begin_trip(std::size_t lane);
  void end_trip(const TripRef& trip);
  void send_mail(const TripRef& trip);
  void begin_step(const TripRef& trip);
  void publish(const TripRef& trip, const Letter& letter);
  void ask_broker(const TripRef& trip, const Letter& letter);
  void finish_letter(const TripRef& trip);
  void store_refused(const TripRef& trip);
  void clean_up_later();

  const ActorContext context_;
  LetterOutbox& outbox_;
  CallInput& answers_;
  std::vector<TripRef> trips_;  ///< By lane. It is null for a lane that is idle.
  bool cleans_up_ = false;
};

}  // namespace braid
