// Braid, Apache-2.0.
#include "connect/runtime/running_task.hpp"

#include <algorithm>
#include "config/units.hpp"

namespace braid::connect {
namespace {

/// Around a record, and for the headers of a dead letter.
constexpr std::size_t kRecordBytes = 100, kHeaderBytes = 10, kLetterBytes = 600;
constexpr std::string_view kFirstDeadHeader = "dead-connector";

}  // namespace

Item item_of(const ext::Record& record) {
  Item item{std::string(record.topic), {}, {}, {}, record.time_ms, record.partition, record.offset};
  if (record.has_key()) item.key = record.key;
  if (record.has_value()) item.value = record.value;
  for (const ext::Header& each : record.headers) item.headers.emplace_back(each.name, each.value);
  return item;
}

std::optional<std::size_t> find_dead_headers(const ext::Record& record, std::string_view connector) {
  // Ours are the last ones: it may have been another's dead letter before.
  std::size_t first = record.headers.size();
  while (first > 0 && record.headers[first - 1].name != kFirstDeadHeader) --first;
  return first == 0 || record.headers[first - 1].value != connector ? std::nullopt : std::optional(first - 1);
}

std::optional<Item> revived(const ext::Record& record, std::string_view connector) {
  const std::optional<std::size_t> found = find_dead_headers(record, connector);
  if (!found) return std::nullopt;
  const std::size_t first = *found;
  Item item = item_of(record);
  for (const auto& [name, value] : std::span(item.headers).subspan(first)) {
    if (name == "dead-omitted") return std::nullopt;
    if (name == "dead-topic") item.topic = value;
    if (name == "dead-time") item.time_ms = parse_integer(value).value_or(-1);
    if (name == "dead-partition") item.first_partition = static_cast<std::int32_t>(parse_integer(value).value_or(-1));
    if (name == "dead-offset") item.first_offset = parse_integer(value).value_or(-1);
  }
  item.headers.resize(first);
  item.partition += kReplayPartition;
  return item;
}

ext::Record record_of(const Item& item, std::string_view topic) {
  ext::Record record{topic, {}, {}, {}, item.time_ms, item.partition};
  if (item.key) record.key = *item.key;
  if (item.value) record.value = *item.value;
  for (const auto& [name, value] : item.headers) record.headers.push_back({name, value});
  return record;
}

std::size_t size_of(const Item& item) {
  std::size_t bytes = kRecordBytes + (item.key ? item.key->size() : 0) + (item.value ? item.value->size() : 0);
  for (const auto& [name, value] : item.headers) bytes += kHeaderBytes + name.size() + value.size();
  return bytes;
}

RunningTask::RunningTask(Ground& ground, const PlanRef& plan, std::size_t index, const Turn& turn)
    : ground_(ground),
      plan_(plan),
      index_(index),
      thread_(ground.broker.start_thread()),
      worker_(Worker::start(*thread_, plan, index, turn)) {
  ++ground_.node.tasks;
  worker_->is_clustered = ground_.broker.is_clustered();
}

RunningTask::~RunningTask() {
  worker_->task.is_ending = true;
  --ground_.node.tasks;
  if (!error_.empty()) --*ground_.failing;
  count_memory(-held_bytes_);
}

void RunningTask::end(std::function<void()> ended) {
  is_ending_ = true;
  ended_ = std::move(ended);
  // Not `is_ending` yet: a write or an acknowledgement may well succeed in a moment, and then nothing is repeated.
  worker_->fetches_no_more = true;
  pausing_ != 0 || !has_begun_ ? have_ended() : advance();
}

void RunningTask::have_ended() {
  if (ended_) ground_.shard.after(0, std::exchange(ended_, nullptr));
}

void RunningTask::show_error(std::string error, const char* outlook) {
  if (error_.empty()) ++*ground_.failing;
  if (error != error_) ground_.say("task " + std::to_string(index_) + outlook, true, error);
  error_ = std::move(error);
  ground_.erred();
}

void RunningTask::look_for_hold_up() {
  if (std::string why = worker_->take_hold_up(); !why.empty()) show_error(std::move(why), " waits: ");
}

void RunningTask::take_notices() {
  Notices notices = worker_->notices.take();
  std::erase_if(notices.gaps, [this](const std::string& each) { return std::ranges::count(gaps_, each) != 0; });
  if (gaps_.size() >= Notices::kMostKept) gaps_.clear();
  gaps_.insert(gaps_.end(), notices.gaps.begin(), notices.gaps.end());
  ground_.take_notices(std::move(notices));
}

std::string RunningTask::why_holding(std::string_view first_reason) const {
  return std::to_string(refusal_limit_) +
         " messages in a row were refused, so it holds its position until that is fixed or `braid connect continue " +
         plan_->name + "` is run: " + std::string(first_reason);
}

std::int64_t RunningTask::note_failure(std::string error) {
  has_begun_ = true;
  ++*ground_.failures;
  show_error(std::move(error), " will try again: ");
  pause_ms_ =
      std::min(std::max(2 * pause_ms_, plan_->options.number("retry.first")), plan_->options.number("retry.most"));
  ground_.stirred();
  // Not all tasks come back to a server in the same moment.
  return pause_ms_ - static_cast<std::int64_t>(ground_.shard.random() % static_cast<std::uint64_t>(pause_ms_ / 4 + 1));
}

void RunningTask::fail(std::string error, std::function<void()> again) {
  if (is_ending_) return have_ended();
  ++pausing_;
  ground_.shard.after(note_failure(std::move(error)), alive([this, again] {
                        --pausing_;
                        if (!is_ending_) again();
                      }));
}

void RunningTask::succeed(bool has_progressed) {
  has_begun_ = true;
  if (is_holding()) return;
  if (has_progressed) gaps_.clear();
  if (has_progressed && pausing_ == 0) pause_ms_ = 0;
  if (error_.empty() || pausing_ != 0) return;
  error_.clear();
  --*ground_.failing;
  ground_.say("task " + std::to_string(index_) + " goes on");
}

void RunningTask::count_memory(std::int64_t more_bytes) {
  held_bytes_ += more_bytes;
  ground_.broker.count_memory(more_bytes);
}

void RunningTask::prepare_dead_letters(bool are_any, std::function<void()> then) {
  if (!are_any) return then();
  if (const auto topic = ground_.broker.find_topic(plan_->dead_letters)) {
    most_letter_bytes_ = topic->max_message_bytes;
    return then();
  }
  ground_.shard.create_topic(plan_->dead_letters, 1, alive([this, then](const ext::Status& status) {
                               const auto again = [this, then] { prepare_dead_letters(true, then); };
                               if (ground_.broker.find_topic(plan_->dead_letters)) return again();
                               fail("its dead-letter topic cannot be created: " + status.text, again);
                             }));
}

bool RunningTask::is_kept_whole(const Item& item, std::string_view reason) const {
  return std::cmp_less(size_of(item) + item.topic.size() + reason.size() + kLetterBytes, most_letter_bytes_);
}

void RunningTask::append_dead_letter(ext::Transaction& transaction, const DeadLetter& letter) {
  const Item& item = letter.item;
  const bool fits = is_kept_whole(item, letter.reason);
  ext::Record record = fits ? record_of(item, plan_->dead_letters) : ext::Record{plan_->dead_letters, "", {}};
  record.time_ms = -1;  // or retention might take it at once
  const std::string partition = std::to_string(item.own_partition()), offset = std::to_string(item.own_offset()),
                    time = std::to_string(item.time_ms);
  record.headers.insert(record.headers.end(),
                        {{kFirstDeadHeader, plan_->name},
                         {"dead-reason", letter.reason},
                         {"dead-topic", std::string_view(item.topic).substr(0, fits ? SIZE_MAX : 250)},
                         {"dead-partition", partition},
                         {"dead-offset", offset},
                         {"dead-time", time}});
  if (!fits) record.headers.push_back({"dead-omitted", "it is too large for this topic"});
  transaction.append_record(record);
}

void RunningTask::count_dead_letters(std::span<const DeadLetter> letters) {
  if (letters.empty()) return;
  *ground_.dead_letters += std::ssize(letters);
  ground_.say(std::to_string(letters.size()) + " to " + plan_->dead_letters + ", the first because: ", true,
              letters.front().reason);
}

}  // namespace braid::connect
