// Braid, Apache-2.0.
#include "connect/rules/circumstances.hpp"

#include "rules/json_text.hpp"
#include "rules/operations.hpp"

namespace braid::connect::ruling {
namespace {

using Decoded = ext::TypedDecoded;
constexpr std::size_t kMostAnswers = 64;

}  // namespace

/// Away from the loop SplitMix64, from a number of the broker's dice.
std::optional<std::uint64_t> Circumstances::roll_dice() const {
  if (host_) return host_->random();
  std::uint64_t it = dice_ += 0x9e3779b97f4a7c15;
  it = (it ^ it >> 30) * 0xbf58476d1ce4e5b9;
  it = (it ^ it >> 27) * 0x94d049bb133111eb;
  return it ^ it >> 31;
}

Decoded Circumstances::ask(const ext::Encoded& it, rules::Evaluation& evaluation, ext::BuiltInBroker::Part part) const {
  evaluation.spend(200 + it.value.size());
  for (const auto& [asked, answer] : answers_)
    if (asked.topic == it.topic && asked.subject == it.subject && asked.type == it.type && asked.value == it.value &&
        asked.part == part)
      return evaluation.spend(answer.text.size()), answer;
  if (answers_.size() == kMostAnswers) return {{ext::Decoded::Is::failed, "there are over 64 values to decode"}};
  Decoded answer{{ext::Decoded::Is::later}};
  if (host_ && !wanted_) answer = ext::BuiltInBroker::of(host_->broker()).decode_typed(it, part, [](const Decoded&) {});
  if (answer.is == ext::Decoded::Is::later && !wanted_)
    wanted_ = {std::string(it.topic), std::string(it.value), std::string(it.subject), std::string(it.type), part};
  if (host_ && (answer.is != ext::Decoded::Is::plain || !it.subject.empty()))
    evaluation.spend(2000 + 50 * it.value.size());
  return answer;
}

Result<Json, std::string> Circumstances::decode(std::string_view subject, std::string_view bytes, std::string_view type,
                                                rules::Evaluation& evaluation) const {
  if (subject.empty()) return Unexpected{"expected a subject"};
  Decoded answer = ask({.value = bytes, .subject = subject, .type = type}, evaluation);
  if (answer.is >= ext::Decoded::Is::failed) return Unexpected{std::move(answer.text)};
  return rules::to_tree(
      rules::read_json(answer.is == ext::Decoded::Is::json ? answer.text : bytes, evaluation, answer.type_marks),
      evaluation);
}

std::optional<rules::Value> Circumstances::decode_payload(std::string_view topic, rules::Evaluation& evaluation) const {
  const Decoded answer = ask({.topic = topic, .value = evaluation.field(rules::Field::payload).text()}, evaluation);
  if (answer.is == ext::Decoded::Is::plain) return std::nullopt;
  if (answer.is == ext::Decoded::Is::failed) rules::fail(answer.text);
  return rules::read_json(evaluation.copy(answer.text).text(), evaluation, answer.type_marks);  // of `later` nothing
}

std::optional<rules::Value> Circumstances::decode_key(std::string_view topic, std::string_view key,
                                                      rules::Evaluation& evaluation) const {
  const Decoded answer = ask({.topic = topic, .value = key}, evaluation, ext::BuiltInBroker::Part::key);
  if (answer.is != ext::Decoded::Is::json) return std::nullopt;
  return rules::read_json(evaluation.copy(answer.text).text(), evaluation, answer.type_marks);
}

struct Workshop::Job {
  Circumstances circumstances;
  std::function<void(const Circumstances&)> work;
  std::function<void()> done;
};

void Workshop::run(std::function<void(const Circumstances&)> work, std::function<void()> done) {
  if (!thread_) thread_ = host_.broker().start_thread();
  const auto job = std::make_shared<Job>(Job{{}, std::move(work), std::move(done)});
  job->circumstances.time_ms_ = host_.time_ms();
  job->circumstances.dice_ = host_.random();
  go_on(job);
}

void Workshop::go_on(const std::shared_ptr<Job>& job) {
  const auto answered = [this, job](const Decoded& answer) {
    Circumstances& it = job->circumstances;
    it.answers_.emplace_back(*std::exchange(it.wanted_, std::nullopt), answer);
    go_on(job);
  };
  thread_->run([job] { job->work(job->circumstances); },
               [this, job, answered] {
                 const auto& wanted = job->circumstances.wanted_;
                 if (!wanted) {
                   job->work = nullptr;  // here, not on whichever thread is the last to let go of the job
                   return std::exchange(job->done, nullptr)();
                 }
                 const Decoded answer = ext::BuiltInBroker::of(host_.broker())
                                            .decode_typed({wanted->topic, wanted->value, wanted->subject, wanted->type},
                                                          wanted->part, answered);
                 if (answer.is != ext::Decoded::Is::later) answered(answer);
               });
}

}  // namespace braid::connect::ruling
