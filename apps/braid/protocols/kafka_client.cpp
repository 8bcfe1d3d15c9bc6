// Braid, Apache-2.0.
#include "apps/braid/protocols/kafka_client.hpp"

#include <thread>

#include "codecs/kafka/committed_records.hpp"
#include "codecs/kafka/messages/alter_client_quotas.hpp"
#include "codecs/kafka/messages/describe_client_quotas.hpp"
#include "codecs/kafka/messages/fetch.hpp"
#include "codecs/kafka/messages/list_offsets.hpp"
#include "codecs/kafka/messages/metadata.hpp"
#include "codecs/kafka/messages/produce.hpp"
#include "model/batch_builder.hpp"
#include "model/murmur2.hpp"

namespace braid::cli {
namespace {

using kafka::ErrorCode;

constexpr std::size_t usual_batch_bytes = 512 << 10;
constexpr std::int8_t read_committed = 1;
constexpr int most_moves = 100;  ///< of leaders, for one request

void check_kafka(ErrorCode code, const std::string& of, const std::optional<kafka::Text>& message = {}) {
  if (code == ErrorCode::unknown_topic_or_partition) fail("there is no " + of, exit_code::not_found);
  if (code != ErrorCode::none)
    fail(of + ": " + std::string(kafka::to_string(code)) + (message ? " (" + message->str() + ")" : ""));
}

/// False when `take` has had enough.
bool walk_fetched(const kafka::FetchResponse::Partition& fetched, const std::string& topic, std::int64_t& next,
                  const TakeRecord& take) {
  const auto walked = kafka::walk_committed(fetched, next, [&](RecordView& view) {
    Record record{topic,
                  std::optional<std::string>(view.key),
                  std::optional<std::string>(view.value),
                  {},
                  fetched.partition_index,
                  view.offset.value,
                  view.timestamp.value};
    for (HeaderView each; view.headers.next(each);) record.headers.emplace_back(each.key, each.value);
    return take(record);
  });
  if (walked == kafka::Walked::to_damage) fail("the batch at offset " + std::to_string(next) + " cannot be read");
  return walked == kafka::Walked::to_end;
}

}  // namespace

KafkaClient::KafkaClient(const Endpoint& endpoint)
    : client_(endpoint, {endpoint.address}, clients::KafkaLogin::plain(endpoint.user, endpoint.password), "braid"),
      patience_ms_(endpoint.patience_ms) {}

std::map<std::int32_t, std::vector<std::int32_t>> KafkaClient::partitions_by_leader() const {
  std::map<std::int32_t, std::vector<std::int32_t>> found;
  for (std::int32_t partition = 0; partition < partitions_; ++partition)
    found[client_.leader_of(topic_, partition).node].push_back(partition);
  return found;
}

KafkaClient::Cluster KafkaClient::describe_cluster() {
  kafka::MetadataRequest request;
  if (!topic_.empty()) request.topics->push_back({{}, topic_});
  request.allow_auto_topic_creation = false;
  const std::string id = client_.read_metadata(request, 9).cluster_id.value_or("").str();
  return {id, client_.brokers()};
}

std::map<KafkaClient::QuotaOwner, std::map<std::string, double>> KafkaClient::describe_quotas() {
  const auto answer = client_.ask_any<kafka::DescribeClientQuotasResponse>(kafka::DescribeClientQuotasRequest{}, 1);
  check_kafka(answer.error_code, "quotas", answer.error_message);
  std::map<QuotaOwner, std::map<std::string, double>> quotas;
  if (!answer.entries) return quotas;
  for (const auto& entry : *answer.entries) {
    QuotaOwner owner;
    for (const auto& part : entry.entity) owner[part.entity_type.str()] = part.entity_name.value_or("*").str();
    for (const auto& rate : entry.values) quotas[owner][rate.key.str()] = rate.value;
  }
  return quotas;
}

void KafkaClient::alter_quota(const QuotaOwner& owner, const std::map<std::string, std::optional<double>>& rates) {
  kafka::AlterClientQuotasRequest request;
  auto& entry = request.entries.emplace_back();
  for (const auto& [kind, name] : owner)
    entry.entity.push_back({kind, name == "*" ? std::nullopt : std::optional<kafka::Text>(name)});
  for (const auto& [name, rate] : rates) entry.ops.push_back({name, rate.value_or(0), !rate});
  for (const auto& each : client_.ask_any<kafka::AlterClientQuotasResponse>(request, 1).entries)
    check_kafka(each.error_code, "the quota", each.error_message);
}

std::int32_t KafkaClient::open_topic(const std::string& topic, bool may_create) {
  topic_ = topic;
  kafka::MetadataRequest request;
  request.topics->push_back({{}, topic});
  request.allow_auto_topic_creation = may_create;
  for (int tries = 50; tries > 0; --tries, std::this_thread::sleep_for(std::chrono::milliseconds(100))) {
    const auto metadata = client_.read_metadata(request, 9);
    if (metadata.topics.empty() || metadata.topics.front().error_code == ErrorCode::leader_not_available) continue;
    check_kafka(metadata.topics.front().error_code, "topic '" + topic + "'");
    partitions_ = static_cast<std::int32_t>(metadata.topics.front().partitions.size());
    if (partitions_ != 0 && partitions_by_leader().begin()->first >= 0) return partitions_;
  }
  fail("topic '" + topic + "' has no leader", exit_code::unhealthy);
}

bool KafkaClient::is_led_there(ErrorCode error, const std::optional<kafka::Text>& message) {
  if (error == ErrorCode::not_leader_or_follower && moves_in_a_row_ < most_moves) return false;
  check_kafka(error, "topic '" + topic_ + "'", message);
  return true;
}

void KafkaClient::find_leaders_anew() {
  std::this_thread::sleep_for(std::chrono::milliseconds(moves_in_a_row_++ == 0 ? 0 : 100));
  open_topic(topic_, false);
}

void KafkaClient::send(std::map<std::int32_t, Bytes> batches) {
  for (moves_in_a_row_ = 0;; find_leaders_anew()) {
    std::map<std::int32_t, std::vector<kafka::ProduceRequest::Partition>> by_leader;
    for (const auto& [partition, batch] : batches)
      by_leader[client_.leader_of(topic_, partition).node].push_back({partition, kafka::Records(batch)});
    for (auto& [leader, partitions] : by_leader) {
      const kafka::ProduceRequest request{
          {}, -1, static_cast<std::int32_t>(patience_ms_), {{topic_, {}, std::move(partitions)}}};
      for (const auto& topic : client_.ask<kafka::ProduceResponse>(leader, request, 9).responses)
        for (const auto& each : topic.partition_responses)
          if (is_led_there(each.error_code, each.error_message)) batches.erase(each.index);
    }
    if (batches.empty()) return;
    if (moves_in_a_row_ > most_moves) fail("topic '" + topic_ + "': the broker does not answer for each partition");
  }
}

void KafkaClient::produce(const Records& records, Compression compression) {
  std::map<std::int32_t, BatchBuilder> batches;
  std::size_t bytes = 0;
  const auto flush = [&] {
    std::map<std::int32_t, Bytes> finished;
    for (auto& [partition, batch] : batches) finished[partition] = batch.finish(compression);
    send(std::move(finished));
    batches.clear();
    bytes = 0;
    ++turn_;
  };
  const Timestamp now{wall_clock_ms()};
  if (turn_ == 0) turn_ = static_cast<std::size_t>(now.value);
  for (const Record& record : records) {
    const std::int32_t partition = record.partition >= 0 ? record.partition
                                   : record.key
                                       ? partition_for_key(*record.key, partitions_).value
                                       : static_cast<std::int32_t>(turn_ % static_cast<std::size_t>(partitions_));
    if (partition >= partitions_) fail("there is no partition " + std::to_string(partition), exit_code::not_found);
    std::vector<HeaderView> headers;
    for (const auto& [name, value] : record.headers) headers.push_back({name, value});
    BatchBuilder& batch = batches[partition];
    const std::size_t before = batch.bytes();
    if (!batch.add(now, record.key, record.value, headers)) fail("a record is too large");
    if ((bytes += batch.bytes() - before) >= usual_batch_bytes) flush();
  }
  flush();
}

KafkaClient::Offsets KafkaClient::offsets_at(std::int64_t timestamp_ms) {
  Offsets offsets = timestamp_ms >= 0 ? offsets_at(latest) : Offsets();
  for (const auto& [leader, partitions] : partitions_by_leader()) {
    kafka::ListOffsetsRequest request{-1, read_committed, {{topic_, {}}}};
    for (const std::int32_t partition : partitions)
      request.topics[0].partitions.push_back({partition, -1, timestamp_ms});
    for (const auto& topic : client_.ask<kafka::ListOffsetsResponse>(leader, request, 6).topics)
      for (const auto& each : topic.partitions) {
        if (!is_led_there(each.error_code)) return find_leaders_anew(), offsets_at(timestamp_ms);
        if (each.offset >= 0) offsets[each.partition_index] = each.offset;
      }
  }
  return offsets;
}

void KafkaClient::fetch(Offsets& next, std::int64_t wait_ms, const TakeRecord& take) {
  const auto by_leader = partitions_by_leader();
  for (const auto& [leader, partitions] : by_leader) {
    kafka::FetchRequest request;
    request.max_wait_ms = static_cast<std::int32_t>(wait_ms / std::ssize(by_leader));
    request.min_bytes = 1;
    request.isolation_level = read_committed;
    auto& wanted = request.topics.emplace_back(kafka::FetchRequest::Topic{topic_, {}, {}}).partitions;
    for (const std::int32_t partition : partitions)
      if (next.contains(partition))
        wanted.push_back({.partition = partition, .fetch_offset = next[partition], .partition_max_bytes = 1 << 20});
    if (wanted.empty()) continue;
    const auto answer = client_.ask<kafka::FetchResponse>(leader, request, 12);
    check_kafka(answer.error_code, "topic '" + topic_ + "'");
    for (const auto& topic : answer.responses)
      for (const auto& each : topic.partitions) {
        if (!is_led_there(each.error_code)) return find_leaders_anew(), fetch(next, wait_ms, take);
        if (!walk_fetched(each, topic_, next[each.partition_index], take)) return;
      }
  }
  moves_in_a_row_ = 0;
}

}  // namespace braid::cli
