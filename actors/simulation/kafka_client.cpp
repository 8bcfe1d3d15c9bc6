// Braid, Apache-2.0.
//
// An idempotent producer, with transactions if asked (as of KIP-890), and consumers of what is committed. Each has one
// request under way. Its own connection is to the coordinator if it needs one, else to any node; further ones are to
// the leaders of its partitions.
#include "actors/simulation/client.hpp"
#include "actors/simulation/kafka_link.hpp"
#include "codecs/kafka/committed_records.hpp"
#include "codecs/kafka/header.hpp"
#include "codecs/kafka/messages/consumer_group_heartbeat.hpp"
#include "codecs/kafka/messages/end_txn.hpp"
#include "codecs/kafka/messages/init_producer_id.hpp"
#include "codecs/kafka/messages/metadata.hpp"
#include "codecs/kafka/messages/offset_commit.hpp"
#include "codecs/kafka/messages/offset_fetch.hpp"
#include "codecs/kafka/messages/produce.hpp"
#include "model/batch_builder.hpp"

namespace braid::simulation {
namespace {

using kafka::ErrorCode;

class KafkaClient : public Client {
 public:
  using Client::Client;

 protected:
  /// The leaders are known, and no request is under way.
  virtual void ask_next() = 0;

  template <class Response, class Request, class Take>
  void ask(const Request& request, std::int16_t version, Take take) {
    ask_node<Response>(dialled(), request, version, take);
  }
  template <class Response, class Request, class Take>
  void ask_node(std::int32_t node, const Request& request, std::int16_t version, Take take) {
    auto encoded = *kafka::encode_request(request, version, 0, plan.name);
    node == dialled() ? write(std::move(encoded)) : link_to(node).ask(std::move(encoded));
    awaited_ = [this, version, take](Bytes frame) {
      const auto response = kafka::decode_response<Response>(std::move(frame), version);
      response ? take(response->body) : hang_up_on_nonsense(kafka::to_string(response.error()));
    };
  }
  /// Whatever the error is, the next connection finds the leader anew.
  bool has_failed(ErrorCode error) {
    if (error != ErrorCode::none) hang_up(std::string(kafka::to_string(error)));
    return error != ErrorCode::none;
  }
  std::int32_t partitions() const { return static_cast<std::int32_t>(stage_.scenario.topics.at(plan.address)); }

  std::uint64_t connections_ = 0;
  std::map<std::int32_t, std::int32_t> leaders_;  ///< by partition

 private:
  KafkaLink& link_to(std::int32_t node) {
    return links_
        .try_emplace(node, stage_, node, port_, std::bind_front(&KafkaClient::take_answer, this),
                     [this](const std::string& why) { hang_up(why); })
        .first->second;
  }
  void on_connected() override {
    ++connections_;
    ask_for_leaders();
  }
  void ask_for_leaders() {
    kafka::MetadataRequest request;
    request.topics->push_back({{}, plan.address});
    request.allow_auto_topic_creation = false;
    ask<kafka::MetadataResponse>(request, 9, [this](const kafka::MetadataResponse& answer) {
      if (has_failed(answer.topics.at(0).error_code)) return;
      if ((plan.transactions || !plan.group.empty()) && answer.controller_id != dialled()) {
        sent_to_node_ = std::max(answer.controller_id, 0);
        return hang_up("the coordinator is node " + std::to_string(answer.controller_id));
      }
      for (const auto& partition : answer.topics[0].partitions) {
        if (has_failed(partition.error_code)) return;
        std::int32_t& newest = newest_epochs_[partition.partition_index];
        if (partition.leader_epoch < std::exchange(newest, std::max(newest, partition.leader_epoch)))
          return hang_up("it knows an older epoch");
        if (partition.leader_id <= 0) return hang_up("it knows no leader");
        leaders_[partition.partition_index] = partition.leader_id;
      }
      if (!std::exchange(knows_leaders_, true)) record({.kind = Event::Kind::connected, .node = dialled()});
    });
  }
  void forget_connection() override {
    knows_leaders_ = false;
    awaited_ = nullptr;
    for (auto& [node, link] : links_) link.give_up();
  }
  void keep_alive() override {
    are_leaders_old_ = true;
    send_waiting();
  }
  void send_waiting() override {
    if (knows_leaders_ && !awaited_) std::exchange(are_leaders_old_, false) ? ask_for_leaders() : ask_next();
  }
  bool take_frame(ReceiveBuffer& received) override {
    auto frame = take_kafka_frame(received);
    if (frame) take_answer(std::move(*frame));
    return frame.has_value();
  }
  void take_answer(Bytes frame) {
    if (!awaited_) return hang_up_on_nonsense("an answer to no request");
    std::exchange(awaited_, nullptr)(std::move(frame));
    send_waiting();
  }

  std::function<void(Bytes)> awaited_;
  std::map<std::int32_t, KafkaLink> links_;  ///< by node
  bool knows_leaders_ = false, are_leaders_old_ = false;
  std::map<std::int32_t, std::int32_t> newest_epochs_;  ///< by partition
};

class KafkaProducer final : public KafkaClient {
 public:
  using KafkaClient::KafkaClient;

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

  void produce() {
    const Batch& batch = batches_.back();
    BatchBuilder records;
    for (const std::int64_t number : batch.numbers) {
      Outgoing& message = unanswered_.at(number);
      const std::string key = message.key.empty() ? plan.mqtt_name() : message.key;
      const std::string payload = note_sent(message, batch.partition, transaction_);
      // A tombstone too has to be known by its value.
      const HeaderView known_as[] = {{"value", std::string_view(message.value)}};
      if (message.is_tombstone)
        records.add(stage_.loop.wall_clock(), key, std::nullopt, known_as);
      else
        records.add(stage_.loop.wall_clock(), key, payload);
    }
    producer_.base_sequence = sequences_[batch.partition];
    const kafka::ProduceRequest request{
        transactional_id(),
        -1,
        kTimeoutMs,
        {{plan.address, {}, {{batch.partition, kafka::Records(records.finish(Compression::none, producer_))}}}}};
    ask_node<kafka::ProduceResponse>(leaders_.at(batch.partition), request, 12,
                                     [this](const kafka::ProduceResponse& answer) {
                                       const auto& produced = answer.responses.at(0).partition_responses.at(0);
                                       if (gives_up_on(produced.error_code) || has_failed(produced.error_code)) return;
                                       Batch& taken = batches_.back();
                                       taken.base_offset = produced.base_offset;
                                       sequences_[taken.partition] += static_cast<std::int32_t>(taken.numbers.size());
                                       if (!plan.transactions) answer_batches(Event::Kind::acknowledged);
                                     });
  }

  void end_transaction() {
    if (!std::exchange(is_ending_, true)) commits_ = stage_.below(4) != 0;
    const kafka::EndTxnRequest request{plan.name, producer_.id.value, producer_.epoch.value, commits_};
    ask<kafka::EndTxnResponse>(request, 5, [this](const kafka::EndTxnResponse& answer) {
      if (gives_up_on(answer.error_code) || has_failed(answer.error_code)) return;
      answer_batches(commits_ ? Event::Kind::acknowledged : Event::Kind::aborted);
      begin_epoch(answer.producer_id, answer.producer_epoch);
    });
  }

  /// After an error that no retry mends it is a new producer.
  bool gives_up_on(ErrorCode error) {
    using enum ErrorCode;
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
    if (error == out_of_order_sequence_number || error == unknown_producer_id)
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

/// What is the same for who reads alone and for a member of a group.
class KafkaReader : public KafkaClient {
 public:
  using KafkaClient::KafkaClient;

 protected:
  using Offsets = std::map<std::int32_t, std::int64_t>;  ///< by partition

  /// True with the first request of each connection.
  bool begins_connection() {
    if (!is_ready()) record({.kind = Event::Kind::subscribed, .to = plan.address});
    note_subscribed();
    return std::exchange(begun_on_, connections_) != connections_;
  }

  void fetch() {
    has_just_committed_ = false;
    // One leader after the other.
    std::set<std::int32_t> nodes;
    for (const auto& [partition, offset] : next_) nodes.insert(leaders_.at(partition));
    const auto behind = nodes.upper_bound(fetched_from_);
    fetched_from_ = behind == nodes.end() ? *nodes.begin() : *behind;
    kafka::FetchRequest request;
    request.max_wait_ms = 500 / static_cast<std::int32_t>(nodes.size());
    request.min_bytes = 1;
    request.isolation_level = 1;
    auto& wanted = request.topics.emplace_back(kafka::FetchRequest::Topic{plan.address, {}, {}}).partitions;
    for (const auto& [partition, offset] : next_)
      if (leaders_.at(partition) == fetched_from_)
        wanted.push_back({.partition = partition, .fetch_offset = offset, .partition_max_bytes = 1 << 20});
    ask_node<kafka::FetchResponse>(fetched_from_, request, 12, [this](const kafka::FetchResponse& answer) {
      if (has_failed(answer.error_code)) return;
      for (const auto& topic : answer.responses)
        for (const auto& fetched : topic.partitions) take_fetched(fetched);
    });
  }

  void ask_for_offsets(std::vector<std::int32_t> wanted, std::function<void(std::int32_t, std::int64_t)> take) {
    kafka::OffsetFetchRequest request;
    request.group_id = plan.group;
    request.topics->push_back({plan.address, std::move(wanted)});
    ask<kafka::OffsetFetchResponse>(request, 7, [this, take](const kafka::OffsetFetchResponse& answer) {
      if (has_failed(answer.error_code)) return;
      for (const auto& each : answer.topics.at(0).partitions)
        if (!has_failed(each.error_code)) take(each.partition_index, each.committed_offset);
    });
  }

  /// Between two fetches once. `epoch` -1: as no member.
  void commit_or_fetch(std::int32_t epoch) {
    const auto is_behind = [this](const auto& each) { return each.second < committed_[each.first]; };
    if (std::ranges::any_of(next_, is_behind) || next_ == committed_ || std::exchange(has_just_committed_, true))
      return fetch();
    kafka::OffsetCommitRequest request;
    request.group_id = plan.group;
    request.generation_id_or_member_epoch = epoch;
    if (plan.member) request.member_id = plan.name;
    auto& offsets = request.topics.emplace_back(kafka::OffsetCommitRequest::Topic{plan.address, {}, {}}).partitions;
    for (const auto& [partition, offset] : next_) offsets.push_back({partition, offset});
    ask<kafka::OffsetCommitResponse>(request, 9, [this](const kafka::OffsetCommitResponse& answer) {
      for (const auto& each : answer.topics.at(0).partitions) {
        const std::int64_t next = next_.at(each.partition_index);
        if (!has_failed(each.error_code) && std::exchange(committed_[each.partition_index], next) != next)
          record({Event::Kind::committed, plan.address, {}, each.partition_index, next});
      }
    });
  }

  Offsets next_, committed_;  ///< of the partitions that it reads

 private:
  void take_fetched(const kafka::FetchResponse::Partition& fetched) {
    const std::int32_t partition = fetched.partition_index;
    std::int64_t& next = next_.at(partition);
    if (fetched.error_code == ErrorCode::offset_out_of_range)
      stage_.checker.violate("lost",
                             fmt::format("{} is told that partition {} has no offset {}", plan.name, partition, next));
    if (has_failed(fetched.error_code)) return;
    const auto take = [&](const RecordView& view) {
      Event event{Event::Kind::received, plan.address, {}, partition, view.offset.value};
      HeaderView known_as;
      if (stage_.scenario.compacted.contains(plan.address)) {
        event.key = view.key.value_or("");
        event.is_tombstone = !view.value;
        HeaderReader(view.headers).next(known_as);
      }
      note_received(std::move(event), view.value.value_or(known_as.value.value_or("")));
      return true;
    };
    if (kafka::walk_committed(fetched, next, take) == kafka::Walked::to_damage) hang_up_on_nonsense("a damaged batch");
  }

  std::uint64_t begun_on_ = 0;  ///< the connection
  std::int32_t fetched_from_ = 0;
  bool has_just_committed_ = false;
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
    if (!is_new) return commit_or_fetch(-1);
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
    if (unknown.empty()) return next_.empty() ? void() : commit_or_fetch(epoch_);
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
  if (plan.member) return std::make_unique<KafkaMember>(stage, plan, port);
  return std::make_unique<KafkaConsumer>(stage, plan, port);
}

}  // namespace braid::simulation
