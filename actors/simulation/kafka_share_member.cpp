// Braid, Apache-2.0.
//
// A member of a share group (KIP-932). Until the healing it releases some records and lets the locks of others run out,
// so that what its group has to keep is full of holes.
#include "actors/simulation/kafka_client.hpp"
#include "codecs/kafka/committed_records.hpp"
#include "codecs/kafka/messages/incremental_alter_configs.hpp"
#include "codecs/kafka/messages/share_acknowledge.hpp"
#include "codecs/kafka/messages/share_fetch.hpp"
#include "codecs/kafka/messages/share_group_heartbeat.hpp"

namespace braid::simulation {
namespace {

class KafkaShareMember final : public KafkaClient {
 public:
  using KafkaClient::KafkaClient;

 private:
  static constexpr std::int32_t kBeatMs = 400, kWaitMs = 300, kMostOutsideMs = 2000, kMostRecords = 40;
  static constexpr std::int8_t kGroupResource = 32, kAccept = 1, kRelease = 2;
  using Assigned = kafka::ShareGroupHeartbeatResponse::Topic;
  using Records = std::vector<Event>;  ///< as they were received

  void ask_next() override {
    if (!is_ready()) return set_group_up();
    if (std::exchange(begun_on_, connections_) != connections_) {
      session_ = {};
      return beat();
    }
    if (stage_.loop.now_ms() >= beat_at_ms_) return beat();
    // One that has borrowed a partition sends it home.
    std::int32_t node = dialled();
    for (const std::int32_t partition : assigned_.partitions)
      if (leaders_.at(partition) != dialled()) node = leaders_.at(partition);
    const bool goes_on = session_.node == node && session_.assigned == assigned_;
    if (!session_.held.empty() && (!goes_on || stage_.below(3) == 0)) return acknowledge();
    if (!goes_on) session_ = {node, assigned_};
    if (!assigned_.partitions.empty()) fetch();
  }

  void set_group_up() {
    kafka::IncrementalAlterConfigsRequest request;
    request.resources.push_back({kGroupResource,
                                 plan.group,
                                 {{"share.auto.offset.reset", 0, kafka::Text("earliest")},
                                  {"share.isolation.level", 0, kafka::Text("read_committed")}}});
    ask<kafka::IncrementalAlterConfigsResponse>(request, 1, [this](const auto& answer) {
      if (has_failed(answer.responses.at(0).error_code)) return;
      record({.kind = Event::Kind::subscribed, .to = plan.address});
      note_subscribed();
    });
  }

  void beat() {
    const bool leaves = epoch_ > 0 && !stage_.is_healed && stage_.below(16) == 0;
    kafka::ShareGroupHeartbeatRequest request;
    request.group_id = plan.group;
    request.member_id = plan.name;
    request.member_epoch = leaves ? -1 : epoch_;
    request.subscribed_topic_names = {kafka::Text(plan.address)};
    if (leaves) give_up_all();
    beat_at_ms_ = stage_.loop.now_ms() + (leaves ? stage_.below(kMostOutsideMs) : kBeatMs);
    ask<kafka::ShareGroupHeartbeatResponse>(request, 1, [this, leaves](const auto& answer) {
      if (answer.error_code == ErrorCode::unknown_member_id || answer.error_code == ErrorCode::fenced_member_epoch)
        return give_up_all();
      if (has_failed(answer.error_code) || leaves) return;
      epoch_ = answer.member_epoch;
      if (const auto& given = answer.assignment)
        assigned_ = given->topic_partitions.empty() ? Assigned{} : given->topic_partitions[0];
    });
  }
  void give_up_all() {
    epoch_ = 0;
    assigned_ = {};
  }

  /// The next request of the session, with verdicts on what is held. Returns what it accepts.
  template <class Request>
  Records settle_held(Request& request) {
    request.group_id = kafka::Text(plan.group);
    request.member_id = kafka::Text(plan.name);
    request.share_session_epoch = session_.epoch++;
    auto& topic = request.topics.emplace_back();
    topic.topic_id = session_.assigned.topic_id;
    Records accepted;
    for (const std::int32_t partition : session_.assigned.partitions) {
      auto& named = topic.partitions.emplace_back();
      named.partition_index = partition;
      for (Event& each : session_.held[partition]) {
        const std::int64_t lot = stage_.is_healed ? 2 : stage_.below(12);
        if (lot == 0) continue;
        named.acknowledgement_batches.push_back({each.offset, each.offset, {lot == 1 ? kRelease : kAccept}});
        if (lot == 1) continue;
        each.kind = Event::Kind::accepting;
        record(accepted.emplace_back(std::move(each)));
      }
    }
    session_.held.clear();
    return accepted;
  }
  /// An error is no failure: a lock has run out, or the disk refuses.
  void note_settled(const Records& accepted, std::int32_t partition, ErrorCode error) {
    for (Event each : accepted) {
      each.kind = Event::Kind::accepted;
      if (each.partition == partition && error == ErrorCode::none) record(std::move(each));
    }
  }

  void acknowledge() {
    kafka::ShareAcknowledgeRequest request;
    const Records accepted = settle_held(request);
    ask_node<kafka::ShareAcknowledgeResponse>(session_.node, request, 2, [this, accepted](const auto& answer) {
      if (has_failed(answer.error_code)) return;
      for (const auto& topic : answer.responses)
        for (const auto& each : topic.partitions) note_settled(accepted, each.partition_index, each.error_code);
    });
  }

  void fetch() {
    kafka::ShareFetchRequest request;
    const Records accepted = settle_held(request);
    request.max_wait_ms = kWaitMs;
    request.min_bytes = 1;
    request.max_bytes = 1 << 20;
    request.max_records = request.batch_size = 1 + static_cast<std::int32_t>(stage_.below(kMostRecords));
    request.share_acquire_mode = static_cast<std::int8_t>(stage_.below(2));
    const std::int64_t asked_ms = stage_.loop.now_ms();
    ask_node<kafka::ShareFetchResponse>(session_.node, request, 2, [this, accepted, asked_ms](const auto& answer) {
      if (has_failed(answer.error_code)) return;
      for (const auto& topic : answer.responses)
        for (const auto& each : topic.partitions) {
          note_settled(accepted, each.partition_index, each.acknowledge_error_code);
          if (!has_failed(each.error_code)) take_acquired(each, asked_ms);
        }
    });
  }

  /// Batches come whole, with records that others hold or have finished.
  void take_acquired(const kafka::ShareFetchResponse::Partition& got, std::int64_t asked_ms) {
    const auto take = [&](const RecordView& view) {
      const std::int64_t offset = view.offset.value;
      for (const auto& run : got.acquired_records) {
        if (offset < run.first_offset || offset > run.last_offset) continue;
        const std::string_view payload = view.value.value_or("");
        Event event{Event::Kind::received, plan.address, std::string(value_in(payload)),
                    got.partition_index,   offset,       run.delivery_count > 1};
        event.asked_ms = asked_ms;
        record(session_.held[got.partition_index].emplace_back(std::move(event)));
      }
      return true;
    };
    kafka::FetchResponse::Partition fetched;
    fetched.records = got.records;
    std::int64_t next = 0;
    if (kafka::walk_committed(fetched, next, take) == kafka::Walked::to_damage) hang_up_on_nonsense("a damaged batch");
  }

  /// It ends with the connection, so a verdict goes to the node that has delivered.
  struct Session {
    std::int32_t node = 0;
    Assigned assigned{};
    std::int32_t epoch = 0;
    std::map<std::int32_t, Records> held{};  ///< by partition
  };
  Session session_;
  Assigned assigned_;
  std::int32_t epoch_ = 0;
  std::int64_t beat_at_ms_ = 0;
  std::uint64_t begun_on_ = 0;  ///< the connection
};

}  // namespace

std::unique_ptr<Client> make_share_member(Stage& stage, const ClientPlan& plan, std::uint16_t port) {
  return std::make_unique<KafkaShareMember>(stage, plan, port);
}

}  // namespace braid::simulation
