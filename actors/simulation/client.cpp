// Braid, Apache-2.0.
#include "actors/simulation/client.hpp"

namespace braid::simulation {
namespace {
constexpr std::int64_t kPatienceMs = 5000, kLeastBackoffMs = 20, kMostBackoffMs = 400;
constexpr std::int64_t kUnansweredBursts = 8;
constexpr std::int64_t kMessagesForNewKey = 6, kMessagesForTombstone = 4;
}  // namespace

void Client::begin() {
  if (const std::int64_t early_ms = plan.from_ms - stage_.loop.now_ms(); early_ms > 0)
    return void(stage_.loop.after(early_ms, [this] { begin(); }));
  connect();
  if (plan.publishes) make_messages();
  if (plan.away_ms != 0) go_away_sometimes();
}

void Client::go_away_sometimes() {
  if (stage_.is_healed) return;
  stage_.loop.after(plan.away_ms / 2 + stage_.below(plan.away_ms), [this] { go_away_sometimes(); });
  is_going_away_ = true;
  if (stage_.may_publish) hang_up("to be away");
  is_going_away_ = false;
}

void Client::connect() {
  dial(sent_to_node_ != 0 ? std::exchange(sent_to_node_, 0) : plan.node, port_, kPatienceMs);
}

void Client::on_hung_up(const std::string& why, bool was_connected) {
  if (was_connected)
    record({.kind = Event::Kind::disconnected, .text = why, .is_by_node = was_lost(), .node = dialled()});
  forget_connection();
  const std::int64_t most_ms = is_going_away_ ? plan.away_ms : sent_to_node_ != 0 ? 0 : kMostBackoffMs;
  stage_.loop.after(kLeastBackoffMs + stage_.below(most_ms), [this] { connect(); });
}

/// Behind the healing one at a time, until one is acknowledged.
void Client::make_messages() {
  stage_.loop.after(plan.every_ms, [this] { make_messages(); });
  if (!stage_.may_publish || was_served_healed_) return;
  const std::int64_t room = (stage_.is_healed ? 1 : kUnansweredBursts * plan.burst) - std::ssize(unanswered_);
  for (std::int64_t left = std::min({plan.burst, room, plan.count - made_}); left > 0; --left) {
    ++made_;
    unanswered_[made_] = {made_, plan.value_of(made_)};
    if (plan.keys != 0) draw_key(unanswered_[made_]);
  }
  if (!stage_.is_healed) made_before_healing_ = made_;
  send_waiting();
}

/// Old keys go out of use, or what is written last would hide all that was lost before.
void Client::draw_key(Outgoing& message) {
  message.key = plan.mqtt_name() + '/' + std::to_string(message.number / kMessagesForNewKey + stage_.below(plan.keys));
  message.is_tombstone = stage_.below(kMessagesForTombstone) == 0;
}

bool Client::is_finished() const {
  if (plan.denial != Denial::none) return true;
  if (!plan.publishes) return has_subscribed_ && is_connected() && !has_leftovers();
  return unanswered_.empty() && !is_busy() && (was_served_healed_ || made_ == plan.count);
}

std::string Client::note_sent(Outgoing& message, std::int32_t partition, std::int64_t transaction) {
  record({.kind = Event::Kind::sent,
          .to = plan.address,
          .value = message.value,
          .partition = partition,
          .is_again = std::exchange(message.was_sent, true),
          .transaction = transaction,
          .key = message.key,
          .is_tombstone = message.is_tombstone});
  std::string payload = message.value;
  payload.resize(std::max(payload.size(), static_cast<std::size_t>(plan.size_bytes)), ' ');
  return payload;
}

void Client::note_answer(std::int64_t number, Event answer) {
  const auto message = unanswered_.extract(number);
  if (!message) return;
  if (answer.kind == Event::Kind::acknowledged && number > made_before_healing_) note_served();
  answer.to = plan.address;
  answer.value = message.mapped().value;
  record(std::move(answer));
}

void Client::note_received(Event event, std::string_view payload) {
  event.value = value_in(payload);
  record(std::move(event));
}

void Client::hang_up_on_nonsense(const std::string& what) {
  stage_.checker.violate("broken", plan.name + " gets nonsense: " + what);
  hang_up(what);
}

void Client::record(Event event) {
  event.client = plan.name;
  stage_.record(std::move(event));
}

}  // namespace braid::simulation
