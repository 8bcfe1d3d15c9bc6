// Braid, Apache-2.0.
#include "actors/hooks/gate.hpp"

#include <braid/built_in.hpp>

#include <stdexcept>

namespace braid {
namespace {

/// What a message that waits costs beside its bytes, with its client and who waits for it.
constexpr std::size_t kWaitingMessageBytes = 1024;
constexpr std::int64_t kLookForRestartMs = 100;

}  // namespace

// -- messages that wait -----------------------------------------------------------------------------------------------

/// Its connection may end before the message is judged.
class WaitingMessage::RememberedClient final : public ext::BuiltInClient {
 public:
  explicit RememberedClient(const ext::Client& client)
      : protocol_(client.protocol()),
        id_(client.id()),
        user_(client.user()),
        tenant_(client.tenant()),
        address_(client.address()),
        roles_(client.roles()),
        port_(ext::BuiltInClient::of(client).port()) {}
  virtual ~RememberedClient() = default;

  std::string_view protocol() const override { return protocol_; }
  std::string_view id() const override { return id_; }
  std::string_view user() const override { return user_; }
  std::string_view tenant() const override { return tenant_; }
  std::string_view address() const override { return address_; }
  std::uint16_t port() const override { return port_; }
  std::vector<std::string> roles() const override { return roles_; }

 private:
  const std::string protocol_, id_, user_, tenant_, address_;
  const std::vector<std::string> roles_;
  const std::uint16_t port_;
};

WaitingMessage::WaitingMessage(const HookedMessage& of, Gate& gate)
    : client_(std::make_shared<RememberedClient>(of.client_)), copy_(*client_, own(of.parts_, gate)) {
  if (of.changes_) copy_.changes() = *of.changes_;
  copy_.gate_ = &gate;
  copy_.next_rank_ = of.next_rank_;
  copy_.is_inbound_ = of.is_inbound_;
  copy_.is_copy_ = true;
}

HookedMessage::Parts WaitingMessage::own(HookedMessage::Parts parts, Gate& gate) {
  const auto views = {&parts.topic, &parts.key,      &parts.value, &parts.headers.encoded,
                      &parts.vhost, &parts.exchange, &parts.queue};
  std::size_t at = 0;
  for (const std::string_view* each : views) at += each->size();
  bytes_.reserve(std::exchange(at, 0));
  for (const std::string_view* each : views) bytes_ += *each;
  for (std::string_view* each : views)
    if (each->data()) at += (*each = std::string_view(bytes_).substr(at, each->size())).size();  // null stays null
  if (parts.time_ms < 0) parts.time_ms = gate.hooks_.loop().wall_clock().value;
  return parts;
}

void WaitingMessage::answer(ext::Verdict verdict) {
  if (verdict == ext::Verdict::later) throw std::logic_error("a postponed message is answered with 'later'");
  if (answer_ || !copy_.gate_) return;
  answer_ = verdict;
  copy_.gate_->be_due();
}

// -- verdicts ---------------------------------------------------------------------------------------------------------

Gate::Gate(LoopServices& services, Way way, Enter enter)
    : hooks_(Hooks::of(services)), way_(way), enter_(std::move(enter)) {}

bool Gate::judge(HookedMessage& message) {
  message.gate_ = this;
  if (way_ == Way::from_extension || way_ == Way::trial)
    message.next_rank_ = std::max(message.next_rank_, Hooks::kRankOfOwnCheck);
  if (message.parts_.has_more_keys && !message.changes_ && !message.find_more_keys()) [[unlikely]] {
    refuse(message, "the message has more routing keys than hooks look at");
    return true;
  }
  for (const auto& hook : way_ == Way::out ? hooks_.before_delivery_ : hooks_.before_store_)
    while (hook.rank >= message.next_rank_ && !hook.is_removed) {
      if (hook.rank != message.next_rank_ && message.changes_) message.changes_->shown_key = 0;  // another has gone
      message.next_rank_ = hook.rank;
      if (!hook.call || hook.owner->is_stopped()) [[unlikely]] {
        if (await_restart(message, *hook.owner)) return false;
      }
      ext::Verdict verdict = ext::Verdict::pass;
      const auto call = [&] {
        verdict = hook.call(message);
        if (verdict == ext::Verdict::later && !message.waiting_) throw std::logic_error("'later' without postpone()");
      };
      std::int64_t took_us = 0;
      message.is_in_hook_ = true;
      const bool has_answered = hook.call && hook.owner->call(hooks_.loop(), call, took_us);
      message.is_in_hook_ = false;
      if (took_us != 0) hooks_.spend(took_us);
      if (message.waiting_) [[unlikely]] {
        message.waiting_->asked_ = hook.owner;
        if (has_answered && verdict == ext::Verdict::later) return false;
        std::exchange(message.waiting_, nullptr)->copy_.gate_ = nullptr;
      }
      if (!take_verdict(message, *hook.owner, has_answered ? std::optional(verdict) : std::nullopt)) return true;
    }
  if (message.changes_) message.changes_->shown_key = 0;
  return true;
}

/// Kafka's consumers and the admin port's clients ask again by themselves. MQTT's and AMQP's would not.
bool Gate::await_restart(HookedMessage& message, Extension& of) {
  const std::string_view protocol = message.client().protocol();
  if (way_ != Way::out || !of.code().fails_closed || !of.code().is_supervised ||
      (protocol != "mqtt" && protocol != "amqp"))
    return false;
  message.waiting_ = std::make_shared<WaitingMessage>(message, *this);
  message.waiting_->asked_ = &of;
  message.waiting_->awaits_restart_ = true;
  return true;
}

inline bool Gate::take_verdict(HookedMessage& message, Extension& of, std::optional<ext::Verdict> verdict) {
  if (verdict ? *verdict == ext::Verdict::pass : !of.code().fails_closed) {
    if (!message.parts_.has_more_keys || of.is_the_brokers || !message.show_next_key()) ++message.next_rank_;
    return true;
  }
  if (!verdict) message.note_failure();
  // A refusal is final, and a link would go on without the record. This one is to come again.
  if (!verdict && (of.is_the_brokers || (way_ == Way::in && message.client().protocol() == "link")) &&
      !message.is_will()) {
    message.hold()({ext::Status::Code::unavailable, "the message has not been checked in time"});
    verdict = ext::Verdict::drop;
  }
  if (way_ == Way::out)
    message.fate_ = verdict ? Fate::dropped : Fate::kept;
  else
    message.fate_ = verdict == ext::Verdict::drop ? Fate::dropped : Fate::refused;
  if (way_ == Way::trial) return false;
  ++(message.fate_ == Fate::refused ? of.refused : of.dropped);
  if (message.fate_ == Fate::refused) settle_refusal(message);
  // Its batch may not be stored without it: when that came again it would be taken for a duplicate.
  if (message.fate_ == Fate::dropped && message.parts_.named == HookedMessage::Named::by_topic && has_new_holds_ &&
      (!failure_ || (!holds_.empty() && !holds_.back().status.value_or(ext::Status{}))))
    message.fate_ = Fate::kept;
  return false;
}

/// A refused message whose sender will neither learn of that nor send it again must not vanish.
void Gate::settle_refusal(HookedMessage& message) {
  const Feedback feedback = message.parts_.feedback;
  if (feedback == Feedback::refusals || (feedback == Feedback::failures && message.has_failed_) || !hooks_.keep_refused)
    return;
  message.fate_ = Fate::dropped;
  message.changes().is_dead_letter = true;
  hooks_.keep_refused(message, message.hold());
}

Fate Gate::refuse(HookedMessage& message, std::string reason) {
  message.gate_ = this;
  message.is_inbound_ = true;
  message.set_reason(std::move(reason));
  message.fate_ = Fate::refused;
  settle_refusal(message);
  return message.fate_;
}

// -- the line ---------------------------------------------------------------------------------------------------------

Fate Gate::ask_slowly(HookedMessage& message, Mark mark) {
  if (const auto answered = std::move(answered_)) {
    if (answered->mark != mark) return ask(message, mark);
    message.changes_ = std::move(answered->changes);
    return message.fate_ = answered->fate;
  }
  if (line_.empty())
    line_up(message, [this, mark](HookedMessage& judged) {
      // Not moved: whoever has postponed it may still look at it.
      auto changes = judged.changes_ ? std::make_unique<HookedMessage::Changes>(*judged.changes_) : nullptr;
      answered_ = std::make_unique<Answered>(Answered{mark, judged.fate_, std::move(changes)});
    });
  return Fate::open;
}

void Gate::line_up(HookedMessage& message, std::function<void(HookedMessage&)> judged) {
  auto waiting = message.waiting_ ? std::move(message.waiting_) : std::make_shared<WaitingMessage>(message, *this);
  waiting->judged_ = std::move(judged);
  count_waiting(waiting_bytes_ + kWaitingMessageBytes + waiting->bytes_.size());
  line_.push_back(std::move(waiting));
  hooks_.busy_.insert(shared_from_this());
  if (line_.size() == 1) await_first();
}

void Gate::await_first() {
  if (!line_.front()->asked_) return holds_enough() ? void() : be_due();
  const std::int64_t wait_ms = line_.front()->awaits_restart_ ? kLookForRestartMs : Hooks::kAnswerWithinMs;
  deadline_ = hooks_.loop().after(wait_ms, [gate = weak_from_this()] {
    if (const auto self = gate.lock()) {
      self->deadline_ = {};
      self->line_.front()->is_overdue_ = true;
      self->be_due();
    }
  });
}

bool Gate::judge_first() {
  WaitingMessage& first = *line_.front();
  if (!first.asked_) {
    if (hooks_.is_slice_over() || holds_enough()) return await_first(), false;
  } else {
    if (!first.answer_ && !first.is_overdue_) return false;
    hooks_.loop().cancel(std::exchange(deadline_, {}));
    if (!first.answer_ && !first.awaits_restart_) first.asked_->note_slow("has not answered for a postponed message");
    // A reader may not get it, and nobody else would take it away: so that hook is asked again, until it is stopped.
    const bool asks_again = !first.answer_ && way_ == Way::out && first.asked_->code().fails_closed;
    if (!asks_again && !take_verdict(first.copy_, *first.asked_, first.answer_)) return true;
  }
  if (judge(first.copy_)) return true;
  // The next hook has a copy of its own, for which no late answer of the one before counts.
  auto again = std::move(first.copy_.waiting_);
  again->judged_ = std::move(first.judged_);
  first.copy_.gate_ = nullptr;
  line_.front() = std::move(again);
  return await_first(), false;
}

std::shared_ptr<WaitingMessage> Gate::take_first() {
  auto first = line_.pop_front();
  first->copy_.gate_ = nullptr;
  hooks_.loop().cancel(std::exchange(deadline_, {}));
  count_waiting(waiting_bytes_ - kWaitingMessageBytes - first->bytes_.size());
  return first;
}

/// What waits for a reader is kept for that one, which counts it. As on its way it would hold up all who publish.
void Gate::count_waiting(std::size_t bytes) {
  const std::size_t before = std::exchange(waiting_bytes_, bytes);
  if (way_ != Way::out) hooks_.waiting_memory_.set(hooks_.waiting_memory_.bytes() + bytes - before);
}

void Gate::give_up() {
  if (!line_.empty()) be_due();
  while (!line_.empty()) {
    const auto first = take_first();
    first->copy_.fate_ = Fate::kept;
    std::exchange(first->judged_, nullptr)(first->copy_);
  }
}

void Gate::be_due() {
  if (!std::exchange(is_due_, true)) hooks_.make_due(shared_from_this());
}

void Gate::go_on() {
  // So many, since hooks that take no time end no slice.
  constexpr int most_at_once = 1000;
  is_due_ = false;
  bool is_owner_there = false;
  enter_([&] {
    tell_released();
    for (int count = 0; !line_.empty() && judge_first();) {
      const auto first = take_first();
      std::exchange(first->judged_, nullptr)(first->copy_);
      if (++count == most_at_once) {
        be_due();
        break;
      }
    }
    if (line_.empty() && when_free_) std::exchange(when_free_, nullptr)();
    is_owner_there = true;
  });
  if (!is_owner_there) forget_all();
  if (line_.empty() && holds_.empty() && hooks_.busy_.erase(shared_from_this()) != 0 && hooks_.busy_.empty())
    hooks_.show_presence();
}

void Gate::forget_all() {
  while (!line_.empty()) take_first()->judged_ = nullptr;
  forget_holds();
  when_free_ = nullptr;
}

void when_free(Gate& gate, std::function<void()> work) {
  gate.when_free(std::move(work));
}

}  // namespace braid
