// Braid, Apache-2.0.
//
// The one place where a message meets hooks, whatever its protocol and its way. A session shows the message and takes
// its fate. The gate calls the hooks; keeps the message, and all behind it in their order, while a hook answers later,
// while hooks have had their part of the loop's turn, or while too many answers are held; counts what it keeps; and
// says what follows when a hook fails.
//
// There is one for each line of messages whose order matters: a connection, a channel, a link, a batch. Who has no
// place for its messages lets the gate keep them (`pass`). Who keeps them anyway shows the first again (`ask`).
#pragma once

#include "actors/core/next_step.hpp"
#include "actors/hooks/hooks.hpp"

namespace braid {

/// What hooks hold the answer to a publisher for (ext::Message::hold).
class HeldAnswer {
 public:
  /// `released` runs in the context of the gate's owner, at once if all is released already. The text of the status can
  /// be sent.
  void then(ext::Done released) { status_ ? released(*status_) : void(released_ = std::move(released)); }

 private:
  friend class Gate;
  std::optional<ext::Status> status_;
  ext::Done released_;
};

/// A copy that owns all that it shows.
class WaitingMessage final : public ext::Postponed {
 public:
  WaitingMessage(const HookedMessage& of, Gate& gate);
  virtual ~WaitingMessage() = default;
  ext::Message& message() override { return copy_; }
  void answer(ext::Verdict verdict) override;

 private:
  friend class Gate;
  class RememberedClient;
  HookedMessage::Parts own(HookedMessage::Parts parts, Gate& gate);

  const std::shared_ptr<const ext::Client> client_;
  std::string bytes_;
  HookedMessage copy_;
  Extension* asked_ = nullptr;  ///< whose hook has postponed it; null: it waits for its turn
  std::optional<ext::Verdict> answer_;
  bool is_overdue_ = false;
  bool awaits_restart_ = false;  ///< The hook has not seen it, because its extension is restarting.
  std::function<void(HookedMessage&)> judged_;
};

class Gate : public std::enable_shared_from_this<Gate> {
 public:
  enum class Way : std::uint8_t {
    in,
    out,
    from_extension,  ///< in, past the broker's own check only
    trial,           ///< The same, for a message that is only traced.
  };
  using Work = std::function<void()>;
  /// Runs the work in the owner's context, and then finishes the owner's turn; does nothing when that has ended.
  /// Whatever the gate calls back in a later turn runs so.
  using Enter = std::function<void(const Work&)>;
  /// By std::make_shared. Its owner may let go of it at any time.
  Gate(LoopServices& services, Way way, Enter enter);

  /// `judged(const HookedMessage&)` runs at once, or later and in order with a copy.
  template <class Judged>
  void pass(HookedMessage& message, Judged&& judged) {
    judge_at_once(message) ? judged(message) : line_up(message, std::forward<Judged>(judged));
  }
  /// Behind Fate::open the owner says `when_free`, and then shows the message again, or another under another mark.
  using Mark = std::pair<std::uint64_t, std::int64_t>;
  Fate ask(HookedMessage& message, Mark mark = {}) {
    return !answered_ && judge_at_once(message) ? message.fate_ : ask_slowly(message, mark);
  }
  /// Refuses a message that has passed, for a reason that its entrance has found. Returns its new fate.
  Fate refuse(HookedMessage& message, std::string reason);
  /// In the place of the one before.
  void when_free(Work work) { when_free_ = std::move(work); }
  bool is_waiting() const { return !line_.empty(); }
  /// Of messages that wait.
  std::size_t bytes() const { return waiting_bytes_; }
  /// Those that wait on their way out are Fate::kept, at once.
  void give_up();

  /// Behind each message on its way in, or each group of them with one answer. Null when nothing holds that.
  std::shared_ptr<HeldAnswer> take_holds() { return has_new_holds_ ? close_holds() : nullptr; }

 private:
  friend class HookedMessage;
  friend class Hooks;
  friend class WaitingMessage;
  Hooks& hooks() const { return hooks_; }

  // gate.cpp
  bool judge_at_once(HookedMessage& message) {
    message.is_inbound_ = way_ != Way::out;
    return line_.empty() && !hooks_.is_slice_over() && !holds_enough() && judge(message);
  }
  /// False: a hook has postponed it.
  bool judge(HookedMessage& message);
  /// Of the hook at the message's rank; nothing: it has failed. False: the message has its fate.
  bool take_verdict(HookedMessage& message, Extension& of, std::optional<ext::Verdict> verdict);
  void settle_refusal(HookedMessage& message);
  /// Returns true if the message is to wait until the extension runs again.
  bool await_restart(HookedMessage& message, Extension& of);
  Fate ask_slowly(HookedMessage& message, Mark mark);
  void line_up(HookedMessage& message, std::function<void(HookedMessage&)> judged);
  void await_first();
  /// False: it has to wait on.
  bool judge_first();
  std::shared_ptr<WaitingMessage> take_first();
  void count_waiting(std::size_t bytes);
  void be_due();
  void go_on();
  void forget_all();

  // gate_holds.cpp
  struct Hold {
    std::int64_t until_ms = 0;
    std::size_t bytes = 0;
    std::optional<ext::Status> status = {};   ///< when it is released
    std::shared_ptr<HeldAnswer> closes = {};  ///< then it is no hold, but the end of those of one answer
  };
  ext::Done hold(std::size_t message_bytes);
  std::shared_ptr<HeldAnswer> close_holds();
  bool holds_enough() const { return held_bytes_ != 0 && holds_too_much(); }
  bool holds_too_much() const;
  void release(std::uint64_t number, const ext::Status& status);
  void tell_released();
  void watch_holds();
  void forget_holds();

  Hooks& hooks_;
  const Way way_;
  const Enter enter_;
  bool is_due_ = false;

  Fifo<std::shared_ptr<WaitingMessage>> line_;
  std::size_t waiting_bytes_ = 0;
  TimerId deadline_;  ///< of the first
  Work when_free_;
  struct Answered {
    Mark mark;
    Fate fate;
    std::unique_ptr<HookedMessage::Changes> changes;
  };
  std::unique_ptr<Answered> answered_;  ///< for who has asked

  Fifo<Hold> holds_;
  std::uint64_t first_hold_ = 0;
  std::size_t held_bytes_ = 0;
  bool has_new_holds_ = false;
  ext::Status failure_;  ///< the first of the answer that is being released
  TimerId holds_deadline_;
};

/// Of an actor that has no turn to finish.
template <class Actor>
std::shared_ptr<Gate> make_gate(Actor& owner, LoopServices& services, Gate::Way way) {
  return std::make_shared<Gate>(services, way, owner.guard([](const Gate::Work& work) { work(); }));
}

}  // namespace braid
