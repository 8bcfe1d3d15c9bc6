// Braid, Apache-2.0.
#include "actors/extensions/actors/courier.hpp"

#include <algorithm>
#include <braid/encoding.hpp>
#include <utility>

#include "actors/extensions/actors/shard_protocol.hpp"
#include "actors/extensions/broker_requests.hpp"
#include "actors/extensions/shard.hpp"

namespace braid {
namespace {

constexpr std::int64_t kSendAgainMs = 100, kAwaitArrivalMs = 3000, kCleanUpAfterMs = 200, kStoreRefusedAgainMs = 1000;
constexpr std::size_t kPublicationsOfStep = 500, kRequestsOfStep = 16;

}  // namespace

void Courier::wake() {
  for (std::size_t lane = 0; lane < trips_.size(); ++lane)
    if (!trips_[lane]) begin_trip(lane);
}

void Courier::begin_trip(std::size_t lane) {
  auto parcel = outbox_.next_parcel(lane);
  if (!parcel) return;
  const TripRef trip = trips_[lane] = std::make_shared<Trip>(Trip{lane, *std::move(parcel)});
  if (lane >= LetterOutbox::kFirstShard) return send_mail(trip);
  trip->letters = read_letters(trip->parcel.letters);
  context_.instance.soon([this, trip] { begin_step(trip); });
}

void Courier::end_trip(const TripRef& trip) {
  outbox_.note_arrived(trip->lane, trip->parcel);
  trips_[trip->lane].reset();
  begin_trip(trip->lane);
  clean_up_later();
}

/// Any transaction deletes what has arrived. This one writes nothing if another has come first.
void Courier::clean_up_later() {
  if (std::exchange(cleans_up_, true)) return;
  const auto fill = [this](ext::Transaction& transaction) {
    cleans_up_ = false;
    context_.dispatcher.begin(transaction);
    context_.dispatcher.finish();
  };
  const auto conclude = [this](const ext::Status& status) { context_.dispatcher.conclude(static_cast<bool>(status)); };
  context_.instance.start_timer(kCleanUpAfterMs, [this, fill, conclude] { context_.state.commit(fill, conclude); });
}

// -- to shards --------------------------------------------------------------------------------------------------------

void Courier::send_mail(const TripRef& trip) {
  ExtensionInstance& instance = context_.instance;
  ext::Request request;
  request.method = kMailMethod;
  ext::encoding::write_number(request.body, instance.index());
  ext::encoding::write_number(request.body, trip->parcel.first);
  request.body += trip->parcel.letters;
  const auto send_again = [this, trip] { send_mail(trip); };
  trip->timer = instance.start_timer(kAwaitArrivalMs, send_again);
  const auto take = [=, this, attempt = ++trip->attempt](const std::optional<ext::Response>& response) {
    const bool has_arrived = response && response->status == actor_response::kCommitted;
    if (trips_[trip->lane] != trip || (!has_arrived && attempt != trip->attempt)) return;
    context_.instance.cancel(trip->timer);
    if (has_arrived) return end_trip(trip);
    trip->timer = context_.instance.start_timer(kSendAgainMs, send_again);
  };
  ask_actor_shard(instance, trip->lane - LetterOutbox::kFirstShard, std::move(request), take);
}

// -- to MQTT and to the broker's actors -------------------------------------------------------------------------------

void Courier::begin_step(const TripRef& trip) {
  const bool publishes = trip->lane == LetterOutbox::kPublications;
  if (!std::exchange(trip->repeats_step, false)) trip->step_begin = trip->step_end;
  if (trip->step_begin == trip->letters.size()) return end_trip(trip);
  trip->step_end =
      std::min(trip->step_begin + (publishes ? kPublicationsOfStep : kRequestsOfStep), trip->letters.size());
  trip->unanswered = trip->step_end - trip->step_begin;
  trip->refused.clear();
  for (std::size_t i = trip->step_begin; i < trip->step_end; ++i)
    publishes ? publish(trip, trip->letters[i]) : ask_broker(trip, trip->letters[i]);
}

void Courier::publish(const TripRef& trip, const Letter& letter) {
  const ext::Record record = decode_letter_record(letter.payload);
  ext::Outgoing message{.topic = std::string(record.key),
                        .value = std::string(record.value),
                        .retain = letter.kind == Letter::Kind::retained_publication};
  for (const ext::Header& each : record.headers) message.headers.emplace_back(each.name, each.value);
  const auto done = [this, trip, &letter](const ext::Status& status) {
    if (status.code == ext::Status::Code::unavailable || status.code == ext::Status::Code::unknown) {
      trip->repeats_step = true;
    } else if (!status) {
      DeadLetter& dead = trip->refused.emplace_back(dead_letter_of(letter));
      dead.reason = status.text;
      dead.attempts = 1;
    }
    finish_letter(trip);
  };
  context_.instance.send_message(ExtensionAgent::Way::by_name, std::move(message), done);
}

/// A request whose ticket is gone was answered, was cancelled or is past its deadline, and is not carried out.
void Courier::ask_broker(const TripRef& trip, const Letter& letter) {
  if (!context_.state.values().contains(actor_keys::timer(letter.ticket)))
    return context_.instance.soon([this, trip] { finish_letter(trip); });
  const auto take_reply = [this, trip, &letter](const ext::Status& status, std::string_view reply) {
    std::string answer;
    write_letter(answer, answer_to(letter, status.code, status ? reply : std::string_view(status.text)));
    answers_.accept(std::move(answer), [this, trip](const ext::Response&) { finish_letter(trip); });
  };
  ask_broker_actor(context_.instance, letter.name, letter.payload, take_reply);
}

void Courier::finish_letter(const TripRef& trip) {
  if (--trip->unanswered > 0) return;
  if (trip->repeats_step) return void(context_.instance.start_timer(kSendAgainMs, [this, trip] { begin_step(trip); }));
  trip->refused.empty() ? begin_step(trip) : store_refused(trip);
}

void Courier::store_refused(const TripRef& trip) {
  ExtensionInstance& instance = context_.instance;
  if (!instance.code.is_supervised)
    return instance.extension.stop(trip->refused.front().describe() + ": " + trip->refused.front().reason);
  const auto has_topic = std::make_shared<bool>(true);
  const auto fill = [&instance, trip, has_topic](ext::Transaction& transaction) {
    for (const DeadLetter& each : trip->refused) *has_topic &= instance.dead_letters.append(each, transaction);
  };
  context_.state.commit(fill, [=, this, &instance](const ext::Status& status) {
    if (!status || !*has_topic) {
      if (!status) instance.extension.say(log::Level::warning, "cannot store a dead letter: " + status.text);
      instance.start_timer(status ? DeadLetterTopic::kAwaitMs : kStoreRefusedAgainMs,
                           [=, this] { store_refused(trip); });
      return;
    }
    for (const DeadLetter& each : trip->refused) instance.dead_letters.report(each.describe() + ": " + each.reason);
    begin_step(trip);
  });
}

}  // namespace braid
