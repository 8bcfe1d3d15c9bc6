// Braid, Apache-2.0.
//
// The source. It is in no group and commits nothing over there: its offsets are its position, "TOPIC PARTITION OFFSET"
// in each line, which becomes durable with the records. So each committed record arrives once. A fourth word is a
// checksum of the last record, which is read again at each start: another record there shows a recreated topic.
#include <set>
#include <utility>

#include "connect/kafka/client.hpp"
#include "model/crc32c.hpp"
#include "model/names.hpp"

namespace braid::connect::over_kafka {
namespace {

constexpr Option kOfConsumer[] = {
    {"topics", Option::Kind::text, nullptr, "The remote topics."},
    {"start", Option::Kind::choice, "earliest", "Where a new connector starts.", "earliest latest"}};

/// New partitions are found after this time at most.
constexpr std::int64_t kMostUnaskedMs = 10000;
constexpr std::int64_t kLargeJump = 10000;

Properties consumer_properties() {
  return {{"isolation.level", "read_committed"},
          {"auto.offset.reset", "earliest"},
          {"enable.auto.commit", "false"},
          {"check.crcs", "true"},
          {"fetch.wait.max.ms", "100"},
          {"fetch.error.backoff.ms", "50"},  // it pauses so long, too, when its queue is full
          {"queued.max.messages.kbytes", "16384"}};
}

Item item_of(const rd_kafka_message_t& message) {
  const auto bytes = [](const void* data, std::size_t size) {
    return data ? std::optional(std::string(static_cast<const char*>(data), size)) : std::nullopt;
  };
  Item item{rd().rd_kafka_topic_name(message.rkt), bytes(message.key, message.key_len),
            bytes(message.payload, message.len)};
  item.time_ms = rd().rd_kafka_message_timestamp(&message, nullptr);
  item.partition = message.partition;
  item.offset = message.offset;
  rd_kafka_headers_t* headers = nullptr;
  if (rd().rd_kafka_message_headers(&message, &headers)) return item;
  const char* name = nullptr;
  const void* value = nullptr;
  for (std::size_t i = 0, size = 0; !rd().rd_kafka_header_get_all(headers, i, &name, &value, &size); ++i)
    item.headers.emplace_back(name, bytes(value, size).value_or(""));
  return item;
}

std::int64_t checksum_of(const Item& item) {
  const auto view = [](const std::optional<std::string>& it) { return it ? std::string_view(*it) : ""; };
  return crc32c(view(item.value), crc32c(view(item.key), static_cast<std::uint32_t>(item.time_ms)));
}

class Consumer final : public Source {
 public:
  Consumer(const Task& task, std::string_view position)
      : task_(task),
        client_(task, consumer_properties()),
        queue_(rd().rd_kafka_queue_new(client_.get()), rd().rd_kafka_queue_destroy) {
    for (const std::string& name : peer::list_in(task.options.text("topics"))) {
      rd_kafka_topic_t* const topic = rd().rd_kafka_topic_new(client_.get(), name.c_str(), nullptr);
      if (!topic) client_.fail("topic '" + name + "' cannot be opened");
      topics_[name].handle.reset(topic, rd().rd_kafka_topic_destroy);
    }
    for (const std::string& line : peer::list_in(position, '\n'))
      if (const auto words = peer::list_in(line, ' '); words.size() >= 3 && topics_.contains(words[0])) {
        topics_[words[0]].next[std::stoi(words[1])] = std::stoll(words[2]);
        if (words.size() > 3) topics_[words[0]].last[std::stoi(words[1])] = std::stoll(words[3]);
      }
  }

  ~Consumer() override {
    for (const auto& [topic, partition] : started_) rd().rd_kafka_consume_stop(topic, partition);
  }

  Fetched fetch(std::size_t most_items, std::size_t most_bytes) override {
    // The question is also how a cluster that stands still is noticed.
    const std::int64_t patience_ms = task_.options.number("timeout");
    if (!asked_ms_ || clients::steady_ms() - *asked_ms_ > std::min(patience_ms / 4, kMostUnaskedMs)) {
      const std::size_t before = started_.size();
      for (auto& [name, topic] : topics_) start_new_partitions(name, topic, patience_ms * 2 / 3);
      asked_ms_ = clients::steady_ms();
      if (started_.size() != before) return {{}, position()};
    }
    client_.poll(0);
    peer::Gathered gathered(most_items, most_bytes);
    while (gathered.has_room()) {
      const std::unique_ptr<rd_kafka_message_t, void (*)(rd_kafka_message_t*)> message(
          rd().rd_kafka_consume_queue(queue_.get(), static_cast<int>(gathered.wait_ms())),
          rd().rd_kafka_message_destroy);
      if (!message) break;
      if (message->err) client_.fail(rd().rd_kafka_message_errstr(message.get()));
      Item item = item_of(*message);
      if (take_as_landmark(item)) continue;
      topics_.at(item.topic).last[item.partition] = checksum_of(item);
      gathered.add(std::move(item));
      const std::string& name = gathered.items.back().topic;
      std::int64_t& next = topics_.at(name).next[message->partition];
      if (next >= 0 && message->offset != next) check_jump(name, message->partition, next, message->offset);
      next = message->offset + 1;
    }
    if (gathered.items.empty()) return {};
    return {std::move(gathered.items), position()};
  }

  void probe() override {
    for (const auto& [name, topic] : topics_)
      client_.count_partitions(topic.handle.get(), task_.options.number("timeout") * 2 / 3);
  }

 private:
  struct Topic {
    std::shared_ptr<rd_kafka_topic_t> handle;
    std::map<std::int32_t, std::int64_t> next;
    std::map<std::int32_t, std::int64_t> last;  ///< The checksum of the record before `next`.
    std::set<std::int32_t> doubted;             ///< These partitions are read from that record.
    std::int32_t partitions = 0;
  };

  /// Returns true if the record was read only to check the position.
  bool take_as_landmark(const Item& item) {
    Topic& topic = topics_.at(item.topic);
    if (topic.doubted.erase(item.partition) == 0 || item.offset != topic.next[item.partition] - 1) return false;
    if (checksum_of(item) == topic.last[item.partition]) return true;
    task_.report_gap(item.topic + '/' + std::to_string(item.partition) +
                     " was truncated or created again, and is read from its beginning");
    topic.last.erase(item.partition);
    rd().rd_kafka_consume_stop(topic.handle.get(), item.partition);
    start(item.topic, topic, item.partition, topic.next[item.partition] = RD_KAFKA_OFFSET_BEGINNING);
    return true;
  }

  void start(const std::string& name, const Topic& topic, std::int32_t partition, std::int64_t from) {
    if (rd().rd_kafka_consume_start_queue(topic.handle.get(), partition, from, queue_.get()) != 0)
      client_.fail("topic '" + name + "': " + rd().rd_kafka_err2str(rd().rd_kafka_last_error()));
  }

  /// The first offset that the partition still has, if that is after `next`. The records between are reported as lost.
  std::int64_t skip_deleted(const std::string& name, std::int32_t partition, std::int64_t next) {
    std::int64_t first = 0, end = 0;
    if (rd().rd_kafka_query_watermark_offsets(client_.get(), name.c_str(), partition, &first, &end,
                                              static_cast<int>(task_.options.number("timeout") / 2)))
      client_.fail("the first offset of topic '" + name + "' is not known");
    if (first <= next) return next;
    task_.report_gap("offsets " + std::to_string(next) + " to " + std::to_string(first - 1) + " of " + name + '/' +
                     std::to_string(partition) + " were deleted before the source read them");
    return first;
  }

  /// Transactions and compaction skip offsets too, so a small jump is checked only once a second.
  void check_jump(const std::string& name, std::int32_t partition, std::int64_t next, std::int64_t offset) {
    if (offset < next)
      return task_.report_gap(name + '/' + std::to_string(partition) +
                              " was truncated or created again, so its last records may be missing");
    if (offset - next < kLargeJump && clients::steady_ms() - checked_ms_ < 1000) return;
    checked_ms_ = clients::steady_ms();
    skip_deleted(name, partition, next);
  }

  void start_new_partitions(const std::string& name, Topic& topic, std::int64_t patience_ms) {
    // A partition that is added later is read from its beginning.
    const bool skips = task_.options.text("start") == "latest" && topic.next.empty() && topic.partitions == 0;
    for (const std::int32_t count = client_.count_partitions(topic.handle.get(), patience_ms);
         topic.partitions < count;) {
      const std::int32_t partition = topic.partitions++;
      std::int64_t first = 0, end = RD_KAFKA_OFFSET_BEGINNING;
      if (skips && rd().rd_kafka_query_watermark_offsets(client_.get(), name.c_str(), partition, &first, &end,
                                                         static_cast<int>(patience_ms)))
        client_.fail("the end of topic '" + name + "' is not known");
      std::int64_t& from = topic.next.emplace(partition, end).first->second;
      if (!skips && from >= 0) {
        const std::int64_t kept = skip_deleted(name, partition, from);
        if (std::exchange(from, kept) != kept) topic.last.erase(partition);
      }
      const bool is_doubted = topic.last.contains(partition) && from > 0;
      if (is_doubted) topic.doubted.insert(partition);
      start(name, topic, partition, is_doubted ? from - 1 : from);
      started_.emplace_back(topic.handle.get(), partition);
    }
  }

  std::string position() const {
    std::string lines;
    for (const auto& [name, topic] : topics_)
      for (const auto& [partition, next] : topic.next) {
        lines += name + ' ' + std::to_string(partition) + ' ' + std::to_string(next);
        if (const auto last = topic.last.find(partition); last != topic.last.end())
          lines += ' ' + std::to_string(last->second);
        lines += '\n';
      }
    return lines;
  }

  const Task& task_;
  Client client_;
  std::shared_ptr<rd_kafka_queue_t> queue_;
  std::map<std::string, Topic> topics_;
  std::vector<std::pair<rd_kafka_topic_t*, std::int32_t>> started_;
  std::optional<std::int64_t> asked_ms_;
  std::int64_t checked_ms_ = 0;
};

peer::Mistake check_consumer(const Options& options) {
  const auto names = peer::list_in(options.text("topics"));
  if (names.empty()) return {{"topics", "expected the name of a topic"}};
  for (const std::string& name : names)
    if (!is_valid_topic_name(name)) return {{"topics", "'" + name + "' is not a valid topic name"}};
  // With another number of tasks partitions would come to one that does not have their offsets.
  if (options.number("tasks") > 1)
    return {{"tasks", "one task reads all partitions; divide the topics among several connectors"}};
  return check_client(options);
}

}  // namespace

const Driver* source() {
  static const auto options = options_with(kOfConsumer);
  static const Driver driver{.family = "Kafka",
                             .about = "Reads topics from a Kafka cluster, each record once.",
                             .options = options,
                             .open_source = [](const Task& task, std::string_view position) -> std::unique_ptr<Source> {
                               return std::make_unique<Consumer>(task, position);
                             },
                             .check = check_consumer,
                             .check_node = [](const Options&) { rd(); }};
  return &driver;
}

}  // namespace braid::connect::over_kafka
