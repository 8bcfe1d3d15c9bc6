// Braid, Apache-2.0.
//
// An idempotent producer, with transactions if asked (as of KIP-890), and consumers of what is committed.
#include "actors/simulation/kafka_client.hpp"

#include "actors/simulation/kafka_reader.hpp"
#include "codecs/kafka/messages/consumer_group_heartbeat.hpp"
#include "codecs/kafka/messages/end_txn.hpp"
#include "codecs/kafka/messages/init_producer_id.hpp"
#include "codecs/kafka/messages/produce.hpp"
#include "model/batch_builder.hpp"

namespace braid::simulation {
namespace {

class KafkaProducer final : public KafkaClient {
 public:
  using KafkaClient::KafkaClient;
  void rewind() override {
    if (!is_in_memory()) return;
    record({Event::Kind::rewound});
    publish_again();
  }

 private:
  static constexpr std::int32_t kTimeoutMs = 30'000;
  static constexpr std::size_t kBatchBytes = 256 << 10;
  struct Batch {
    std::int32_t partition = 0;
    std::vector<std::int64_t> numbers{};
    std::int64_t base_offset = -1;
  };

  void ask_next() override {
    if (producer_.id.value < 0) return ask_for_identity();
    if (batches_.empty() || (batches_.back().base_offset >= 0 && !is_ending_ && stage_.below(3) != 0)) gather_batch();
    if (!batches_.empty()) batches_.back().base_offset < 0 ? produce() : end_transaction();
  }

  void ask_for_identity() {
    const kafka::InitProducerIdRequest request{transactional_id(), kTimeoutMs};
    ask<kafka::InitProducerIdResponse>(request, 4, [this](const kafka::InitProducerIdResponse& answer) {
      if (!has_failed(answer.error_code)) begin_epoch(answer.producer_id, answer.producer_epoch);
    });
  }
  std::optional<kafka::Text> transactional_id() const {
    return plan.transactions ? std::optional<kafka::Text>(plan.name) : std::nullopt;
  }
  void begin_epoch(std::int64_t id, std::int16_t epoch) {
    producer_ = {ProducerId{id}, ProducerEpoch{epoch}, 0, plan.transactions};
    sequences_.clear();
    transaction_ += plan.transactions;
    is_ending_ = false;
  }

  /// A transaction leaves some for its next batch.
  void gather_batch() {
    Batch batch{static_cast<std::int32_t>(stage_.below(partitions()))};
    const std::size_t most =
        plan.transactions ? 2 : kBatchBytes / (1 + plan.value.size() + static_cast<std::size_t>(plan.size_bytes));
    for (const auto& [number, message] : unanswered_)
      if (!message.was_sent && (batch.numbers.empty() || batch.numbers.size() < most)) batch.numbers.push_back(number);
    if (!batch.numbers.empty()) batches_.push_back(std::move(batch));
  }

  kafka::Records encode(std::int32_t partition, std::span<const std::int64_t> numbers, std::int32_t sequence) {
    BatchBuilder records;
    for (const std::int64_t number : numbers) {
      Outgoing& message = unanswered_.at(number);
      const std::string key = message.key.empty() ? plan.mqtt_name() : message.key;
      const std::string payload = note_sent(message, partition, transaction_);
      // A tombstone too has to be known by its value.
      const HeaderView known_as[] = {{"value", std::string_view(message.value)}};
      if (message.is_tombstone)
        records.add(stage_.loop.wall_clock(), key, std::nullopt, known_as);
      else
        records.add(stage_.loop.wall_clock(), key, payload);
    }
    producer_.base_sequence = sequence;
    return kafka::Records(records.finish(Compression::none, producer_));
  }

  /// A pipelined producer sends two batches at once. Like librdkafka, it takes the success of the second for both.
  void produce() {
    const Batch& batch = batches_.back();
    const std::span<const std::int64_t> all = batch.numbers;
    const std::size_t ahead = plan.is_pipelined ? all.size() / 2 : 0;
    const std::int32_t sequence = sequences_[batch.partition];
    kafka::ProduceRequest request{transactional_id(), -1, kTimeoutMs, {{plan.address, {}, {}}}};
    auto& parts = request.topic_data.front().partition_data;
    if (ahead > 0) parts.push_back({batch.partition, encode(batch.partition, all.first(ahead), sequence)});
    parts.push_back(
        {batch.partition, encode(batch.partition, all.subspan(ahead), sequence + static_cast<std::int32_t>(ahead))});
    const auto take = [this, ahead](const kafka::ProduceResponse& answer) {
      const auto& produced = answer.responses.at(0).partition_responses.at(ahead > 0);
      if (gives_up_on(produced.error_code) || has_failed(produced.error_code)) return;
      Batch& taken = batches_.back();
      taken.base_offset = produced.base_offset - static_cast<std::int64_t>(ahead);
      sequences_[taken.partition] += static_cast<std::int32_t>(taken.numbers.size());
      if (!plan.transactions) answer_batches(Event::Kind::acknowledged);
    };
    ask_node<kafka::ProduceResponse>(leaders_.at(batch.partition), request, 12, take);
  }

  void end_transaction() {
    if (!std::exchange(is_ending_, true)) commits_ = stage_.below(4) != 0 || stage_.is_healed;
    const kafka::EndTxnRequest request{plan.name, producer_.id.value, producer_.epoch.value, commits_};
    ask<kafka::EndTxnResponse>(request, 5, [this](const kafka::EndTxnResponse& answer) {
      if (gives_up_on(answer.error_code) || has_failed(answer.error_code)) return;
      answer_batches(commits_ ? Event::Kind::acknowledged : Event::Kind::aborted);
      begin_epoch(answer.producer_id, answer.producer_epoch);
    });
  }

  /// After an error that no retry mends it is a new producer.
  bool gives_up_on(ErrorCode error) {
    using enum kafka::ErrorCode;
    constexpr ErrorCode kFinal[] = {out_of_order_sequence_number,
                                    unknown_producer_id,
                                    invalid_producer_epoch,
                                    producer_fenced,
                                    invalid_producer_id_mapping,
                                    invalid_txn_state,
                                    transaction_abortable,
                                    invalid_timestamp,
                                    invalid_record,
                                    policy_violation,
                                    message_too_large};
    if (std::ranges::count(kFinal, error) == 0) return false;
    const std::string name(kafka::to_string(error));
    if ((error == out_of_order_sequence_number || error == unknown_producer_id) && !is_in_memory())
      stage_.checker.violate("forgotten", plan.name + " is told " + name);
    answer_batches(plan.transactions && !(is_ending_ && commits_) ? Event::Kind::aborted : Event::Kind::refused, name);
    producer_ = {};
    return true;
  }
  bool is_busy() const override { return plan.transactions && producer_.id.value < 0; }

  void answer_batches(Event::Kind kind, const std::string& why = {}) {
    for (const Batch& batch : std::exchange(batches_, {}))
      for (std::int64_t offset = batch.base_offset; const std::int64_t number : batch.numbers)
        note_answer(number,
                    {.kind = kind, .partition = batch.partition, .offset = offset < 0 ? -1 : offset++, .text = why});
  }

  BatchProducer producer_;
  std::map<std::int32_t, std::int32_t> sequences_;  ///< by partition
  std::vector<Batch> batches_;                      ///< the one under way, behind the others of its transaction
  std::int64_t transaction_ = 0;
  bool is_ending_ = false, commits_ = false;
};

class KafkaConsumer final : public KafkaReader {
 public:
  using KafkaReader::KafkaReader;
  void rewind() override {
    hang_up("to read everything again");
    record({Event::Kind::rewound});
    next_.clear();
  }

 private:
  void ask_next() override {
    const bool is_new = begins_connection();
    std::vector<std::int32_t> all;
    for (std::int32_t partition = 0; partition < partitions(); ++partition)
      next_.try_emplace(all.emplace_back(partition));
    if (plan.group.empty()) return fetch();
    if (!is_new) return commit_or_fetch(-1, {});
    // Only to see that they are kept: it goes on from where it is.
    ask_for_offsets(std::move(all), [this](std::int32_t partition, std::int64_t offset) {
      record({Event::Kind::resumed, plan.address, {}, partition, offset});
    });
  }
};

/// As of KIP-848. It leaves now and then, so that partitions change hands while nodes fail.
class KafkaMember final : public KafkaReader {
 public:
  using KafkaReader::KafkaReader;

 private:
  static constexpr std::int32_t kBeatMs = 400, kMostOutsideMs = 2000, kRebalanceMs = 5000;
  /// So long behind its heartbeat no other member can have its partitions, with a session of three seconds or more.
  static constexpr std::int64_t kSureMs = 1500;

  void ask_next() override {
    if (begins_connection() || stage_.loop.now_ms() >= beat_at_ms_) return beat();
    std::vector<std::int32_t> unknown = assigned_.partitions;
    std::erase_if(unknown, [this](std::int32_t partition) { return next_.contains(partition); });
    if (unknown.empty()) return next_.empty() ? void() : commit_or_fetch(epoch_, plan.name);
    ask_for_offsets(std::move(unknown), [this](std::int32_t partition, std::int64_t offset) {
      next_[partition] = committed_[partition] = std::max<std::int64_t>(offset, 0);
      if (stage_.loop.now_ms() < beaten_at_ms_ + kSureMs)
        record({Event::Kind::resumed, plan.address, {}, partition, offset});
    });
  }

  void beat() {
    const bool leaves = epoch_ > 0 && !stage_.is_healed && stage_.below(8) == 0;
    kafka::ConsumerGroupHeartbeatRequest request;
    request.group_id = plan.group;
    request.member_id = plan.name;
    request.member_epoch = leaves ? -1 : epoch_;
    request.rebalance_timeout_ms = kRebalanceMs;
    request.subscribed_topic_names = {kafka::Text(plan.address)};
    if (leaves) give_up_all();
    request.topic_partitions.emplace();
    if (!assigned_.partitions.empty()) request.topic_partitions->push_back({assigned_.topic_id, assigned_.partitions});
    beaten_at_ms_ = stage_.loop.now_ms();
    beat_at_ms_ = beaten_at_ms_ + (leaves ? stage_.below(kMostOutsideMs) : kBeatMs);
    ask<kafka::ConsumerGroupHeartbeatResponse>(request, 1, [this, leaves](const auto& answer) {
      if (answer.error_code == ErrorCode::unknown_member_id || answer.error_code == ErrorCode::fenced_member_epoch)
        return give_up_all();
      if (has_failed(answer.error_code) || leaves) return;
      epoch_ = answer.member_epoch;
      if (const auto& given = answer.assignment)
        have(given->topic_partitions.empty() ? Assigned{} : given->topic_partitions[0]);
    });
  }

  using Assigned = kafka::ConsumerGroupHeartbeatResponse::Topic;
  void have(const Assigned& assigned) {
    assigned_ = assigned;
    const auto is_gone = [&](const auto& each) { return std::ranges::count(assigned.partitions, each.first) == 0; };
    std::erase_if(next_, is_gone);
    std::erase_if(committed_, is_gone);
  }
  void give_up_all() {
    epoch_ = 0;
    have({});
  }

  Assigned assigned_;
  std::int32_t epoch_ = 0;
  std::int64_t beaten_at_ms_ = 0, beat_at_ms_ = 0;
};

}  // namespace

std::unique_ptr<Client> make_kafka_client(Stage& stage, const ClientPlan& plan, std::uint16_t port) {
  if (plan.publishes) return std::make_unique<KafkaProducer>(stage, plan, port);
  if (plan.sharing == Sharing::classic) return make_classic_member(stage, plan, port);
  if (plan.sharing == Sharing::share) return make_share_member(stage, plan, port);
  if (plan.member) return std::make_unique<KafkaMember>(stage, plan, port);
  return std::make_unique<KafkaConsumer>(stage, plan, port);
}

}  // namespace braid::simulation
