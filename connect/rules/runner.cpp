// Braid, Apache-2.0.
#include "connect/rules/runner.hpp"

#include <braid/built_in.hpp>
#include <charconv>

#include "connect/driver/inbox.hpp"
#include "connect/rules/live.hpp"
#include "model/tenant.hpp"

namespace braid::connect::ruling {
namespace {

using ext::Verdict;

/// Of a turn, for messages that have waited for the rules to be read. For all others the broker sees to that.
constexpr std::int64_t kSliceUs = 2000;
/// Before the broker would refuse it: MQTT 3 has no word for that, and takes it for an acknowledgement.
constexpr std::int64_t kLongestWaitMs = 4000;
/// Of events that come before the rules are read, which on a node that does not lead the shards they never are.
constexpr std::int64_t kEventsKeptUs = 60'000'000, kMostEventBytes = 16 << 20, kBytesOfEvent = 1024;
/// By then nothing works with the book before.
constexpr std::int64_t kSweepAfterMs = 2 * kLongestWaitMs;

/// For one message on the other thread; together they are well within kLongestWaitMs.
constexpr int kMostBudgets = 4;
/// Of a payload that goes there, in one turn.
constexpr std::size_t kCopiedAtOnce = 512 << 10;

/// The one answer to a publisher, when all that its message has led to is stored. Who waits for no answer is held too,
/// so that it cannot outrun its outputs.
class Answer {
 public:
  explicit Answer(ext::Message& message)
      : is_told_(message.qos() > 0), weight_(kHoldBytes + message.key().size() + message.value().size()) {}

  /// The broker slows a client down by the size of its held messages, so outputs that outweigh theirs hold it again.
  void expect(const ext::Outgoing& output, ext::Message& message) {
    ++open_;
    bytes_ += kHoldBytes + output.topic.size() + output.value.size();
    for (const auto& [name, value] : output.headers) bytes_ += name.size() + value.size();
    while (holds_.empty() || bytes_ > 2 * holds_.size() * weight_) holds_.push_back(message.hold());
  }
  void take(const ext::Status& status) {
    if (worst_ && is_told_) worst_ = status;
    if (--open_ > 0) return;
    for (const ext::Done& each : holds_) each(worst_);
  }

 private:
  static constexpr std::size_t kHoldBytes = 512;
  const bool is_told_;
  const std::size_t weight_;
  std::size_t open_ = 0, bytes_ = 0;
  std::vector<ext::Done> holds_;
  ext::Status worst_;
};

}  // namespace

struct Runner::Waiting {
  std::shared_ptr<ext::Postponed> postponed;  ///< null when it is answered
  std::uint64_t timer = 0;
  std::shared_ptr<std::atomic<bool>> is_over = std::make_shared<std::atomic<bool>>(false);  ///< for the workshop
};

Runner::Runner(ext::Host& host, std::shared_ptr<Shelf> shelf) : host_(host), shelf_(std::move(shelf)), workshop_(host) {
  shelf_->note_in_force(host_.index(), host_.count(), nullptr);
  set_hooks(true, true);
  host_.broker().watch_state(0, [this](auto changes, bool is_current) { take_changes(changes, is_current); });
}

// -- which rules there are
// ----------------------------------------------------------------------------------------------

void Runner::take_changes(std::span<const ext::Record> changes, bool is_current) {
  for (const ext::Record& each : changes) {
    if (each.key == kGenerationKey)
      std::from_chars(each.value.data(), each.value.data() + each.value.size(), generation_);
    if (each.key.starts_with(kRulePrefix)) changes_.emplace_back(each.key.substr(kRulePrefix.size()), each.value);
  }
  is_current_ = is_current;
  compile_if_changed();
}

void Runner::compile_if_changed() {
  if (!is_current_ || is_compiling_ || (book_ && book_->generation >= generation_)) return;
  is_compiling_ = true;
  const auto book = std::make_shared<std::shared_ptr<const Book>>();
  const auto changes = std::make_shared<Changes>(std::exchange(changes_, {}));
  const auto compile = [book, changes, stored = stored_, shelf = shelf_, generation = generation_] {
    for (auto& [name, value] : std::exchange(*changes, {}))
      value.empty() ? void(stored->erase(name))
                    : void((*stored)[name].stored = std::make_shared<const std::string>(std::move(value)));
    shelf->sweep();
    *book = shelf->compile(generation, *stored);
  };
  host_.offload(compile, [this, book] {
    is_compiling_ = false;
    put_in_force(std::move(*book));
    compile_if_changed();
  });
}

void Runner::put_in_force(std::shared_ptr<const Book> book) {
  using Kind = rules::Origin::Kind;
  if (book_) host_.after(kSweepAfterMs, [this] { host_.offload([shelf = shelf_] { shelf->sweep(); }, [] {}); });
  book_ = std::move(book);
  bool of_messages = false, of_events = false;
  for (const auto& [tenant, chapter] : book_->chapters) {
    of_messages |= chapter.index.has(Kind::filter) || chapter.index.has(Kind::topic) || chapter.index.has(Kind::queue);
    of_events |= chapter.index.has(Kind::event);
  }
  judge_waiting();
  set_hooks(of_messages, of_events);
  shelf_->note_in_force(host_.index(), host_.count(), book_);
  if (const auto everywhere = shelf_->in_force())
    ext::BuiltInBroker::of(host_.broker()).note_applied(everywhere->generation);
}

void Runner::set_hooks(bool of_messages, bool of_events) {
  const std::function<Verdict(ext::Message&)> before_store = [this](ext::Message& it) { return judge(it, nullptr); };
  const std::function<void(const ext::Event&)> on_event = [this](const ext::Event& it) { hear(it); };
  if (std::exchange(hooks_messages_, of_messages) != of_messages)
    host_.before_store(of_messages ? before_store : nullptr);
  if (std::exchange(hooks_events_, of_events) != of_events) host_.on_event(of_events ? on_event : nullptr);
}

// -- judging
// ------------------------------------------------------------------------------------------------------------

Verdict Runner::judge(ext::Message& message, WaitingRef waiting) {
  const Book::Chapter* const chapter = book_ ? book_->chapter_of(message.client().tenant()) : nullptr;
  if (book_ && !chapter) return Verdict::pass;
  if (!book_) return waiting_.push_back(postpone(message)), Verdict::later;

  const Circumstances circumstances(host_);
  const LiveSubject subject(message, host_, circumstances);
  Plan plan = try_plan(*chapter, subject);
  if (!plan.is_over_budget && !circumstances.wants_more())
    return plan.outcomes.empty() && plan.without_json.empty() ? Verdict::pass : carry_out(plan, &message);
  judge_elsewhere(std::make_shared<Written>(subject.written()), waiting ? waiting : postpone(message));
  return Verdict::later;
}

void Runner::hear(const ext::Event& event) {
  if (!event.client) return;
  const Circumstances circumstances(host_);
  const LiveSubject subject(event, host_, circumstances);
  const std::int64_t bytes = kBytesOfEvent + std::ssize(event.name) + std::ssize(event.client->id());
  const ext::Lease& order = ext::ClientEvent::of(event).order;
  if (!book_ || !events_.empty()) return keep_event(subject.written(), name_of_event(event.kind), bytes, order);
  if (!judge_event(subject, name_of_event(event.kind), order)) judge_event_elsewhere(subject.written(), bytes, order);
}

bool Runner::judge_event(const Subject& subject, std::string_view name, const ext::Lease& order) {
  const Book::Chapter* const chapter = book_->chapter_of(subject.tenant());
  if (!chapter || !chapter->index.has_event(name)) return true;
  Plan plan = make_plan(*chapter, subject, {}, 2);
  if (plan.is_over_budget && event_bytes_elsewhere_ < kMostEventBytes) return false;
  carry_out(plan, nullptr, order);
  return true;
}

void Runner::judge_event_elsewhere(Written written, std::int64_t bytes, const ext::Lease& order) {
  event_bytes_elsewhere_ += bytes;
  host_.broker().count_memory(bytes);
  const auto plan = std::make_shared<Plan>();
  workshop_.run(
      [plan, book = book_, event = std::make_shared<Written>(std::move(written))](const Circumstances& circumstances) {
        if (const Book::Chapter* const chapter = book->chapter_of(event->tenant))
          *plan = make_plan(*chapter, WrittenSubject(*event, circumstances), Workshop::budget, kMostBudgets);
      },
      [this, plan, book = book_, bytes, order] {
        event_bytes_elsewhere_ -= bytes;
        host_.broker().count_memory(-bytes);
        carry_out(*plan, nullptr, order);
      });
}

void Runner::keep_event(Written written, std::string_view name, std::int64_t bytes, const ext::Lease& order) {
  events_.push_back({std::move(written), name, host_.now_us(), bytes, order});
  event_bytes_ += bytes;
  host_.broker().count_memory(bytes);
  drop_old_events();
}

void Runner::drop_first_event() {
  event_bytes_ -= events_.front().bytes;
  host_.broker().count_memory(-events_.front().bytes);
  events_.pop_front();
}

void Runner::drop_old_events() {
  const std::int64_t oldest_us = host_.now_us() - kEventsKeptUs;
  while (!events_.empty() && (event_bytes_ > kMostEventBytes || events_.front().at_us < oldest_us)) drop_first_event();
  if (events_.empty() || std::exchange(is_aging_, true)) return;
  host_.after(kEventsKeptUs / 1000, [this] {
    is_aging_ = false;
    drop_old_events();
  });
}

Runner::WaitingRef Runner::postpone(ext::Message& message) {
  const auto waiting = std::make_shared<Waiting>(Waiting{message.postpone()});
  waiting->timer = host_.after(kLongestWaitMs, [this, waiting] {
    ext::Message& late = waiting->postponed->message();
    late.hold()({ext::Status::Code::unavailable, "the rules did not process the message in time"});
    answer(waiting, late.is_will() ? Verdict::refuse : Verdict::drop);
    while (!waiting_.empty() && !waiting_.front()->postponed) waiting_.pop_front();
  });
  return waiting;
}

void Runner::answer(const WaitingRef& waiting, Verdict verdict) {
  *waiting->is_over = true;
  std::exchange(waiting->postponed, nullptr)->answer(verdict);
  host_.cancel(waiting->timer);
}

void Runner::judge_waiting() {
  drop_old_events();
  for (const std::int64_t until_us = host_.now_us() + kSliceUs; !events_.empty() || !waiting_.empty();) {
    if (host_.now_us() > until_us) return void(host_.after(0, [this] { judge_waiting(); }));
    if (!events_.empty()) {
      const Circumstances circumstances(host_);
      if (const KeptEvent& it = events_.front();
          !judge_event(WrittenSubject(it.written, circumstances), it.name, it.order))
        judge_event_elsewhere(it.written, it.bytes, it.order);
      drop_first_event();
      continue;
    }
    const WaitingRef next = std::move(waiting_.front());
    waiting_.pop_front();
    if (!next->postponed) continue;
    if (const Verdict verdict = judge(next->postponed->message(), next); verdict != Verdict::later)
      answer(next, verdict);
  }
}

void Runner::judge_elsewhere(const std::shared_ptr<Written>& written, const WaitingRef& waiting) {
  if (!waiting->postponed) return;
  const std::string_view payload = waiting->postponed->message().value();
  written->payload.reserve(payload.size());
  if (written->payload.append(payload.substr(written->payload.size(), kCopiedAtOnce)).size() < payload.size())
    return void(host_.after(0, [=, this] { judge_elsewhere(written, waiting); }));

  const auto bytes = std::ssize(payload);
  host_.broker().count_memory(bytes);
  const auto plan = std::make_shared<Plan>();
  workshop_.run(
      [plan, book = book_, written, is_over = waiting->is_over](const Circumstances& circumstances) {
        if (const Book::Chapter* const chapter = book->chapter_of(written->tenant); chapter && !*is_over)
          *plan = make_plan(*chapter, WrittenSubject(*written, circumstances), Workshop::budget, kMostBudgets);
      },
      [this, plan, book = book_, waiting, bytes] {
        host_.broker().count_memory(-bytes);
        if (waiting->postponed) answer(waiting, carry_out(*plan, &waiting->postponed->message()));
      });
}

// -- acting
// -------------------------------------------------------------------------------------------------------------

Verdict Runner::verdict_of(const Plan& plan, ext::Message* message) {
  Verdict verdict = Verdict::pass;
  for (const auto& [entry, outcome] : plan.outcomes) {
    for (const Deed& deed : outcome.deeds)
      if (deed.action->kind == Action::Kind::drop && verdict == Verdict::pass) verdict = Verdict::drop;
    if (outcome.failure.empty()) continue;
    if (!message || !ext::BuiltInMessage::of(*message).is_trial())
      entry->figures->note_failure(outcome.failure, host_.broker());
    if (!entry->rule->refuses_on_failure || !message) continue;
    message->set_reason("rule " + entry->rule->name + ": " + outcome.failure);
    ext::BuiltInMessage::of(*message).note_failure();
    verdict = Verdict::refuse;
  }
  return verdict;
}

Verdict Runner::carry_out(Plan& plan, ext::Message* message, const ext::Lease& order) {
  const bool is_trial = message && ext::BuiltInMessage::of(*message).is_trial();
  if (!is_trial)
    for (const Entry* entry : plan.without_json) entry->figures->count(Figures::not_json, host_.broker());
  const Verdict verdict = verdict_of(plan, message);
  if (verdict == Verdict::refuse) return verdict;
  const bool sends = !is_trial && (!message || !message->is_will());  // that may never be published
  std::shared_ptr<Answer> all;
  for (auto& [entry, outcome] : plan.outcomes) {
    if (outcome.rows > 0 && !is_trial) entry->figures->count(Figures::passed, host_.broker());
    // Of a message that is dropped the outputs are all that is left.
    const bool is_vital = entry->rule->refuses_on_failure || verdict == Verdict::drop;
    const auto outputs =
        std::ranges::count_if(outcome.deeds, [](const Deed& it) { return it.action->target.has_value(); });
    if (outcome.rows > 0 && outputs == 0) entry->figures->note_success();
    const auto unsent = outputs > 1 ? std::make_shared<std::ptrdiff_t>(outputs) : nullptr;
    for (Deed& deed : outcome.deeds) {
      const Action& action = *deed.action;
      for (std::size_t i = 0; action.kind == Action::Kind::set_headers && i < action.headers.size(); ++i)
        message->set_header(action.headers[i].first,
                            action.headers[i].second ? std::optional(deed.outgoing.headers[i].second) : std::nullopt);
      if (!action.target || !sends) continue;
      if (message && !all) all = std::make_shared<Answer>(*message);
      if (message) all->expect(deed.outgoing, *message);
      send(*entry, deed,
           [all, is_vital, unsent, order, figures = entry->figures](const ext::Status& status, bool would_fail_again) {
             if (status && (!unsent || --*unsent == 0)) figures->note_success();
             if (all) all->take(would_fail_again && !is_vital ? ext::Status() : status);
           });
    }
  }
  return verdict;
}

void Runner::send(const Entry& entry, Deed& deed, Sent sent) {
  const Action::Kind kind = deed.action->kind;
  std::string& to = deed.outgoing.topic;
  to = kind == Action::Kind::connector ? inbox_of(to)
       : kind == Action::Kind::append  ? whole_name(entry.rule->tenant, to)
                                       : whole_mqtt_name(entry.rule->tenant, to);
  const auto done = [this, figures = entry.figures, is_fixed = deed.action->target->literals().size() == 1,
                     sent = std::move(sent)](const ext::Status& status) {
    using Code = ext::Status::Code;
    status ? figures->count(Figures::sent, host_.broker())
           : figures->note_failure("an action: " + status.text, host_.broker());
    // A fixed target that is missing or closed is for an administrator to mend.
    sent(status, status.code == Code::invalid ||
                     (!is_fixed && (status.code == Code::not_found || status.code == Code::denied)));
  };
  kind == Action::Kind::publish ? host_.publish(std::move(deed.outgoing), done)
                                : host_.append(std::move(deed.outgoing), done);
}

}  // namespace braid::connect::ruling
