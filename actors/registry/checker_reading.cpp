// Braid, Apache-2.0.
//
// Getting schemas from the registry, and reading payloads with them.
#include "actors/core/work_elsewhere.hpp"
#include "actors/registry/checker.hpp"
#include "runtime/turn_time.hpp"

namespace braid {
namespace {

using schemas::Reading;

/// In steps of schemas::Work: a millisecond for one payload, three for all of a turn.
constexpr std::size_t kStepsHere = 10'000, kStepsOfTurn = 30'000;
constexpr std::int64_t kKnownForMs = 10'000;
/// A registry that is busy or away is no reason to refuse a message: this lasts longer than a publisher is let wait.
constexpr int kMostTries = 30;
constexpr std::int64_t kTryAgainMs = 200;
/// For one topic; they are copied with each that is added.
constexpr std::size_t kMostKnown = 256;
/// So many may be needed for one payload, however large they are.
constexpr std::size_t kLeastKnown = 6;

TopicSchemas::KnownRef with_one_more(const TopicSchemas::KnownRef& known, const schemas::Wanted& wanted,
                                     std::shared_ptr<const schemas::Found> found) {
  schemas::Known more = known && known->size() < kMostKnown ? *known : schemas::Known();
  more[wanted] = std::move(found);
  return std::make_shared<schemas::Known>(std::move(more));
}

}  // namespace

// -- what is known ----------------------------------------------------------------------------------------------------

TopicSchemas::KnownRef SchemaChecker::known_of(std::string_view topic) {
  if (const std::uint64_t change = changes_->load();
      std::exchange(known_at_change_, change) != change && !known_.empty())
    forget_known();
  const auto at = known_.find(topic);
  return at == known_.end() ? nullptr : at->second;
}

void SchemaChecker::keep(const std::string& topic, const schemas::Wanted& wanted, const FoundRef& found) {
  if (const KnownRef known = known_of(topic); known && known->contains(wanted)) return;
  if (known_count_ >= kLeastKnown && known_bytes_ > services_.budget.cache_bytes(2 * services_.loops)) forget_known();
  KnownRef& known = known_[topic];
  known = with_one_more(known, wanted, found);
  const std::size_t bytes = 1000 + 50 * found->is_deleted.size() + (found->reader ? found->reader->memory_bytes : 0);
  ++known_count_;
  known_bytes_ += bytes;
  known_memory_->set(known_memory_->bytes() + bytes);
  if (!forgetting_.running()) forgetting_ = after(kKnownForMs, [this] { forget_known(); });
}

void SchemaChecker::forget_known() {
  const auto old = std::make_shared<KnownOfTopics>(std::exchange(known_before_, std::exchange(known_, {})));
  loop().offload([old] { old->clear(); }, [] {});
  known_memory_->set(std::exchange(known_bytes_, 0));
  known_count_ = 0;
  soon([this] {
    if (!known_before_.empty()) forgetting_ = after(kKnownForMs, [this] { forget_known(); });
  });
}

void SchemaChecker::fetch(const schemas::Wanted& wanted, std::function<void(const FoundRef&, bool)> then) {
  const auto key = std::pair(changes_->load(), wanted);
  auto& waiting = fetching_[key];
  waiting.push_back({std::move(then), kMostTries});
  if (waiting.size() == 1) ask_registry(key);
}

void SchemaChecker::ask_registry(std::pair<std::uint64_t, schemas::Wanted> key) {
  const schemas::Wanted& wanted = key.second;
  const auto request = std::make_shared<schemas::Request>();
  request->handler = wanted.subject.empty() ? schemas::find_reader : schemas::find_subject;
  request->names = {wanted.subject.empty() ? std::to_string(wanted.id) : wanted.subject};
  const auto answer = [this, key](const schemas::Reply& reply, bool is_final) {
    FoundRef found = reply.found;
    if (!found)
      found = std::make_shared<schemas::Found>(
          schemas::Found{.problem = parse_json(reply.text).value_or({}).text("message")});
    std::vector<Fetcher> served, going_on;
    const auto all = fetching_.extract(key);
    for (Fetcher& each : all.mapped())
      (is_final || --each.tries_left == 0 ? served : going_on).push_back(std::move(each));
    if (!going_on.empty()) {
      fetching_[key] = std::move(going_on);
      loop().after(kTryAgainMs, guard([this, key] { ask_registry(key); }));
    }
    for (const Fetcher& each : served) each.then(found, reply.status < 500 && key.first == changes_->load());
  };
  ask(
      this, registry_, AskRegistry{request},
      [answer](const RegistryAnswered& it) { answer(*it.reply, it.reply->status < 500); },
      [answer](const caf::error&) {
        answer(schemas::error_reply(schemas::Code::store_failed, "The broker is stopping"), true);
      });
}

void SchemaChecker::learn(std::string topic, KnownRef has, schemas::Wanted wanted, std::function<void(KnownRef)> then) {
  soon([=, this] {
    const KnownRef kept = known_of(topic);
    if (kept && kept->contains(wanted)) return then(has ? with_one_more(has, wanted, kept->at(wanted)) : kept);
    fetch(wanted, [=, this](const FoundRef& found, bool is_current) {
      if (is_current) keep(topic, wanted, found);
      then(with_one_more(has ? has : kept, wanted, found));
    });
  });
}

// -- reading ----------------------------------------------------------------------------------------------------------

std::optional<Reading> SchemaChecker::read_here(const schemas::Question& question, const KnownRef& known) {
  static const schemas::Known nothing;
  constexpr std::size_t kStepsOfAny = 3, kStepsOfThrow = 50;
  if (std::exchange(turn_us_, turn_began_us) != turn_began_us || turn_began_us == 0) steps_of_turn_ = 0;
  if (steps_of_turn_ >= kStepsOfTurn) return std::nullopt;
  schemas::Work work(kStepsHere);
  Reading reading = schemas::read_payload(question, known ? *known : nothing, work);
  steps_of_turn_ += kStepsHere - work.left() + (reading.reason.empty() ? kStepsOfAny : kStepsOfThrow);
  return reading.is == Reading::Is::too_much ? std::nullopt : std::optional(std::move(reading));
}

std::optional<Reading> SchemaChecker::read_now(const schemas::Question& question) {
  auto reading = read_here(question, known_of(question.name));
  if (reading && reading->is == Reading::Is::wants) reading.reset();
  return reading;
}

/// It has its own schemas, so it comes to an end however often the registry changes meanwhile.
struct SchemaChecker::Job {
  Job(const schemas::Question& asked, std::function<void(Reading&)> reply) : question(asked), then(std::move(reply)) {
    question.name = name = asked.name;
    question.message_name = message_name = asked.message_name;
    if (asked.key) question.key = key = *asked.key;
    if (asked.value) question.value = value = *asked.value;
  }
  std::size_t bytes() const { return sizeof(Job) + key.size() + value.size(); }

  std::string name, message_name, key, value;
  schemas::Question question;
  KnownRef known;
  std::function<void(Reading&)> then;
};

void SchemaChecker::read_later(const schemas::Question& question, std::function<void(Reading&)> then) {
  const auto job = std::make_shared<Job>(question, std::move(then));
  moving_memory_->set(moving_memory_->bytes() + job->bytes());
  job->known = known_of(question.name);
  if (steps_of_turn_ < kStepsOfTurn) return soon([this, job] { go_on(job, read_here(job->question, job->known)); });
  // Behind what other connections have brought, but not behind the large ones in the line.
  loop().offload([] {}, guard([this, job] { go_on(job, read_here(job->question, job->known)); }));
}

void SchemaChecker::go_on(const std::shared_ptr<Job>& job, std::optional<Reading> reading) {
  if (!reading) {
    line_.push(job->name, {job});
    return work_off_line();
  }
  if (reading->is == Reading::Is::wants)
    return learn(job->name, job->known, reading->wanted, [this, job](KnownRef known) {
      job->known = std::move(known);
      go_on(job, read_here(job->question, job->known));
    });
  moving_memory_->set(moving_memory_->bytes() - job->bytes());
  std::exchange(job->then, nullptr)(*reading);
}

void SchemaChecker::work_off_line() {
  if (is_working_ || line_.empty()) return;
  is_working_ = true;
  const std::shared_ptr<Job> job = line_.pop().job;
  const auto reading =
      std::make_shared<Reading>(Reading{Reading::Is::too_much, "not enough memory to decode the value"});
  const auto read = [job, reading] {
    schemas::Work work = schemas::work_for(job->question);
    *reading = schemas::read_payload(job->question, job->known ? *job->known : schemas::Known(), work);
  };
  const auto finish = [this, job, reading] {
    is_working_ = false;
    go_on(job, std::move(*reading));
    work_off_line();
  };
  work_elsewhere(this, read, finish, finish);
}

}  // namespace braid
