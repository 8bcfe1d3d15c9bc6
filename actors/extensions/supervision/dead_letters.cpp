// Braid, Apache-2.0.
#include "actors/extensions/supervision/dead_letters.hpp"

#include <fmt/format.h>

#include <utility>

#include "actors/extensions/instance.hpp"

namespace braid {
namespace {

constexpr std::size_t kMostDeadLetterTextBytes = 500;
/// A batch and a record take less than this beside the record's contents.
constexpr std::size_t kDeadLetterFramingBytes = 256, kDeadLetterHeaderFramingBytes = 16;
constexpr std::int64_t kCreateDeadLetterTopicAgainMs = 1000;

std::size_t measure_headers(const std::vector<ext::Header>& headers) {
  std::size_t bytes = 0;
  for (const ext::Header& each : headers) bytes += kDeadLetterHeaderFramingBytes + each.name.size() + each.value.size();
  return bytes;
}

}  // namespace

std::string DeadLetter::describe() const {
  const std::string_view name = std::string_view(actor).substr(0, kMostDeadLetterTextBytes);
  if (record.topic.empty()) return fmt::format("{}, message {}", name, message_name);
  return fmt::format("{}, topic '{}', partition {}, offset {}", name, record.topic, record.partition, record.offset);
}

bool DeadLetterTopic::append(const DeadLetter& letter, ext::Transaction& transaction) {
  const std::string& name = instance_.code.dead_letter_topic;
  const TopicRef topic = instance_.services.directory.find(name);
  if (!topic) {
    create();
    return false;
  }
  const std::string attempts = std::to_string(letter.attempts), partition = std::to_string(letter.record.partition),
                    offset = std::to_string(letter.record.offset);
  ext::Record record{name, letter.record.key, letter.record.value};
  record.headers = {{"__dlq.errors.actor", std::string_view(letter.actor).substr(0, kMostDeadLetterTextBytes)},
                    {"__dlq.errors.message", std::string_view(letter.reason).substr(0, kMostDeadLetterTextBytes)},
                    {"__dlq.errors.delivery.count", attempts}};
  if (letter.record.topic.empty())
    record.headers.push_back({"__dlq.errors.message.name", letter.message_name});
  else
    record.headers.insert(record.headers.end(), {{"__dlq.errors.topic", letter.record.topic},
                                                 {"__dlq.errors.partition", partition},
                                                 {"__dlq.errors.offset", offset}});
  // A dead letter that does not fit would hold up its input for ever.
  const auto limit = static_cast<std::size_t>(topic->settings.max_message_bytes);
  const std::size_t room = limit - std::min(limit, kDeadLetterFramingBytes + measure_headers(record.headers));
  if (record.key.size() + record.value.size() + measure_headers(letter.record.headers) <= room) {
    record.headers.insert(record.headers.begin(), letter.record.headers.begin(), letter.record.headers.end());
  } else {
    record.key = record.key.substr(0, room / 2);
    record.value = record.value.substr(0, room / 2);
    record.headers.push_back({"__dlq.errors.truncated", "true"});
  }
  transaction.append_record(record);
  return true;
}

void DeadLetterTopic::report(const std::string& description) {
  ++instance_.extension.dead_letters;
  instance_.extension.say(log::Level::error, fmt::format("{}: moved to the dead-letter topic '{}'", description,
                                                         instance_.code.dead_letter_topic));
}

void DeadLetterTopic::create() {
  if (std::exchange(is_creating_, true)) return;
  instance_.create_topic(instance_.code.dead_letter_topic, 1, [this](const ext::Status& status) {
    if (!status) instance_.extension.say(log::Level::error, "cannot create the dead-letter topic: " + status.text);
    instance_.start_timer(kCreateDeadLetterTopicAgainMs, [this] { is_creating_ = false; });
  });
}

}  // namespace braid
