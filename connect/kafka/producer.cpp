// Braid, Apache-2.0.
//
// The sink: an idempotent producer that waits for all replicas. What the library sends again is there once; what
// another producer sends again, after `timeout` or a restart, may be there twice.
#include "connect/driver/refusal_run.hpp"
#include "connect/kafka/client.hpp"
#include "model/names.hpp"

namespace braid::connect::over_kafka {
namespace {

constexpr Option kOfProducer[] = {
    {"topic", Option::Kind::pattern, "${topic}", "The remote topic."},
    {"key", Option::Kind::pattern, "", "The record's key. Empty: unchanged."},
    {"partition", Option::Kind::choice, "by_key",
     "How the partition is chosen: by key as in the Java client, or the same number as in Braid.", "by_key same"},
    {"compression", Option::Kind::choice, "lz4", "The compression codec of batches.", "none gzip snappy lz4 zstd"}};

/// It is a record that is wrong, not the moment. All of its batch get the same answer.
bool is_for_good(rd_kafka_resp_err_t error) {
  return error == RD_KAFKA_RESP_ERR_MSG_SIZE_TOO_LARGE || error == RD_KAFKA_RESP_ERR_RECORD_LIST_TOO_LARGE ||
         error == RD_KAFKA_RESP_ERR_INVALID_RECORD || error == RD_KAFKA_RESP_ERR_INVALID_TIMESTAMP ||
         error == RD_KAFKA_RESP_ERR_TOPIC_EXCEPTION;
}

Properties producer_properties(const Options& options) {
  return {{"enable.idempotence", "true"},
          {"partitioner", "murmur2_random"},
          {"compression.type", options.text("compression")},
          {"linger.ms", "2"},
          {"message.timeout.ms", "0"},
          {"message.max.bytes", "268435456"},  // the topic over there decides
          {"queue.buffering.max.messages", "10000000"},
          {"topic.metadata.propagation.max.ms",
           std::to_string(std::min<std::int64_t>(options.number("timeout") / 2, 30000))}};
}

class Producer final : public Sink {
 public:
  explicit Producer(const Task& task)
      : task_(task),
        options_(task.options),
        topic_(options_.text("topic")),
        key_(peer::pattern_if_given(options_, "key")),
        client_(task, producer_properties(options_), [](rd_kafka_t*, const rd_kafka_message_t* message, void*) {
          auto* const sent = static_cast<Sent*>(message->_private);
          sent->error = message->err;
          --sent->producer->unanswered_;
        }) {}

  ~Producer() override {
    rd().rd_kafka_purge(client_.get(),
                        RD_KAFKA_PURGE_F_QUEUE | RD_KAFKA_PURGE_F_INFLIGHT | RD_KAFKA_PURGE_F_NON_BLOCKING);
  }

  void probe() override {
    const std::string& topic = options_.text("topic");
    const std::string known = topic_.literals().size() == 1 ? topic
                              : topic == "${topic}"         ? options_.text("from.topics")
                                                            : "";
    for (const std::string& name : peer::list_in(known))
      if (!client_.has_topic(name, options_.number("timeout") / 2))
        task_.warn("the other cluster has no topic " + name + " that this user may see");
  }

  std::vector<Rejection> write(std::span<const Item> items) override {
    sent_.assign(items.size(), {this});
    RefusalRun refusals(task_, items.size());
    std::size_t end = 0;
    for (bool is_cut = false; end < items.size() && !is_cut; ++end) {
      produce(items[end], sent_[end]);
      is_cut = !sent_[end].refusal.empty() && refusals.add(end);
    }
    await_answers();
    std::vector<Rejection> rejections;
    for (std::size_t index = 0; index < end; ++index) {
      Sent& sent = sent_[index];
      // Alone, it shows whether it was the one.
      if (is_for_good(sent.error) && items.size() > 1) {
        produce(items[index], sent);
        await_answers();
      }
      if (sent.error) sent.refusal = "topic '" + sent.topic + "': " + rd().rd_kafka_err2str(sent.error);
      if (sent.error && !is_for_good(sent.error)) throw Unavailable(sent.refusal);
      if (!sent.refusal.empty()) rejections.push_back({index, std::move(sent.refusal)});
    }
    if (end < items.size()) throw CutShort(end, std::move(rejections));
    return rejections;
  }

 private:
  struct Sent {
    Producer* producer;
    rd_kafka_resp_err_t error = RD_KAFKA_RESP_ERR_NO_ERROR;
    std::string topic = {}, refusal = {};
  };

  void produce(const Item& item, Sent& sent) try {
    const ItemView view(item);
    sent.topic = topic_.text(view);
    if (!is_valid_topic_name(sent.topic))
      throw Refused("'" + sent.topic.substr(0, 300) + "' is not a valid topic name");
    const std::optional<std::string> key = key_ ? key_->text(view) : item.key;
    rd_kafka_headers_t* const headers = rd().rd_kafka_headers_new(item.headers.size());
    for (const auto& [name, value] : item.headers)
      rd().rd_kafka_header_add(headers, name.data(), std::ssize(name), value.data(), std::ssize(value));
    sent.error = rd().rd_kafka_producev(
        client_.get(), RD_KAFKA_VTYPE_TOPIC, sent.topic.c_str(),  //
        RD_KAFKA_VTYPE_PARTITION, keeps_partition(item) ? item.partition : RD_KAFKA_PARTITION_UA,
        RD_KAFKA_VTYPE_MSGFLAGS, RD_KAFKA_MSG_F_COPY,                            //
        RD_KAFKA_VTYPE_KEY, key ? key->data() : nullptr, key ? key->size() : 0,  //
        RD_KAFKA_VTYPE_VALUE, item.value ? item.value->data() : nullptr, item.value ? item.value->size() : 0,
        RD_KAFKA_VTYPE_TIMESTAMP, std::max<std::int64_t>(item.time_ms, 0),  //
        RD_KAFKA_VTYPE_HEADERS, headers, RD_KAFKA_VTYPE_OPAQUE, &sent, RD_KAFKA_VTYPE_END);
    if (sent.error)
      rd().rd_kafka_headers_destroy(headers);
    else
      ++unanswered_;
  } catch (const Refused& refusal) {
    sent.refusal = refusal.what();
  }

  /// Dead letters that are sent again have a number that no topic has.
  bool keeps_partition(const Item& item) const {
    return item.partition < 1'000'000 && options_.text("partition") == "same";
  }

  void await_answers() {
    for (std::int64_t heard_ms = clients::steady_ms(); unanswered_ > 0;) {
      const std::size_t before = unanswered_;
      client_.poll(100);
      if (unanswered_ != before) heard_ms = clients::steady_ms();
      if (clients::steady_ms() - heard_ms > options_.number("timeout"))
        client_.fail(options_.text("servers") + " does not answer");
    }
  }

  const Task& task_;
  const Options& options_;
  const Pattern topic_;
  const std::optional<Pattern> key_;
  std::vector<Sent> sent_;
  std::size_t unanswered_ = 0;
  Client client_;
};

}  // namespace

const Driver* sink() {
  static const auto options = options_with(kOfProducer);
  static const Driver driver{
      .family = "Kafka",
      .about = "Produces to a Kafka cluster.",
      .options = options,
      .open_sink = [](const Task& task) -> std::unique_ptr<Sink> { return std::make_unique<Producer>(task); },
      .check = check_client,
      .check_node = [](const Options&) { rd(); }};
  return &driver;
}

}  // namespace braid::connect::over_kafka
