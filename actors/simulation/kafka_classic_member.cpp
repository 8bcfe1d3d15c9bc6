// Braid, Apache-2.0.
//
// A member of a classic group. Until the healing it leaves now and then, or dozes and goes on as if its generation had
// waited for it.
#include "actors/simulation/kafka_reader.hpp"
#include "codecs/kafka/messages/consumer_protocol.hpp"
#include "codecs/kafka/messages/heartbeat.hpp"
#include "codecs/kafka/messages/join_group.hpp"
#include "codecs/kafka/messages/leave_group.hpp"
#include "codecs/kafka/messages/sync_group.hpp"

namespace braid::simulation {
namespace {

class KafkaClassicMember final : public KafkaReader {
 public:
  using KafkaReader::KafkaReader;

 private:
  /// A join has to be answered before the connection counts as silent.
  static constexpr std::int32_t kBeatMs = 400, kSessionMs = 6000, kRebalanceMs = 3000;
  static constexpr std::int64_t kMostOutsideMs = 2000, kMostDozeMs = 5000;
  /// So long behind its sync no other member can have its partitions.
  static constexpr std::int64_t kSureMs = 1500;

  void ask_next() override {
    begins_connection();
    const std::int64_t now_ms = stage_.loop.now_ms();
    if (now_ms < away_until_ms_) return;
    if (generation_ == 0) return join();
    if (std::exchange(has_dozed_, false)) beat_at_ms_ = now_ms + kBeatMs;  // it reads and commits before it asks
    if (now_ms >= beat_at_ms_) return beat();
    if (!next_.empty()) commit_or_fetch(generation_, member_);
  }

  void join() {
    kafka::ConsumerProtocolSubscription subscription;
    subscription.topics.emplace_back(plan.address);
    kafka::JoinGroupRequest request;
    request.group_id = plan.group;
    request.session_timeout_ms = kSessionMs;
    request.rebalance_timeout_ms = kRebalanceMs;
    request.member_id = member_;
    request.protocol_type = "consumer";
    request.protocols.push_back({"rotating", kafka::encode_subscription(subscription, 0)});
    ask<kafka::JoinGroupResponse>(request, 5, [this](const kafka::JoinGroupResponse& answer) {
      if (answer.error_code == ErrorCode::member_id_required) return void(member_ = answer.member_id.str());
      if (!must_join(answer.error_code)) sync(answer);
    });
  }

  /// Each generation moves all partitions on to the next member.
  void sync(const kafka::JoinGroupResponse& joined) {
    kafka::SyncGroupRequest request;
    request.group_id = plan.group;
    request.generation_id = joined.generation_id;
    request.member_id = member_;
    for (std::int64_t place = 0; const auto& each : joined.members) {
      kafka::ConsumerProtocolAssignment share;
      auto& topic = share.assigned_partitions.emplace_back();
      topic.topic = plan.address;
      for (std::int32_t partition = 0; partition < partitions(); ++partition)
        if ((partition + joined.generation_id) % std::ssize(joined.members) == place)
          topic.partitions.push_back(partition);
      request.assignments.push_back({each.member_id, kafka::encode_assignment(share, 0)});
      ++place;
    }
    const std::int64_t asked_ms = stage_.loop.now_ms();
    ask<kafka::SyncGroupResponse>(
        request, 3, [this, asked_ms, generation = joined.generation_id](const kafka::SyncGroupResponse& answer) {
          if (must_join(answer.error_code)) return;
          const auto given = kafka::decode_assignment(answer.assignment);
          if (!given || given->assigned_partitions.empty())
            return hang_up_on_nonsense("not what the leader has assigned");
          begin_generation(generation, given->assigned_partitions[0].partitions, asked_ms + kSureMs);
        });
  }

  void begin_generation(std::int32_t generation, const std::vector<std::int32_t>& own, std::int64_t sure_until_ms) {
    next_.clear();
    committed_.clear();
    beat_at_ms_ = stage_.loop.now_ms() + kBeatMs;
    if (own.empty()) return void(generation_ = generation);
    ask_for_offsets(
        own, [this, generation, sure_until_ms, wanted = own.size()](std::int32_t partition, std::int64_t offset) {
          next_[partition] = committed_[partition] = std::max<std::int64_t>(offset, 0);
          if (next_.size() == wanted) generation_ = generation;
          if (stage_.loop.now_ms() < sure_until_ms) record({Event::Kind::resumed, plan.address, {}, partition, offset});
        });
  }

  void beat() {
    const std::int64_t lot = stage_.is_healed ? -1 : stage_.below(60);
    if (lot == 0) {
      has_dozed_ = true;
      away_until_ms_ = stage_.loop.now_ms() + stage_.below(kMostDozeMs);
      return;
    }
    if (lot > 55) return leave();
    kafka::HeartbeatRequest request;
    request.group_id = plan.group;
    request.generation_id = generation_;
    request.member_id = member_;
    ask<kafka::HeartbeatResponse>(request, 3, [this](const kafka::HeartbeatResponse& answer) {
      if (!must_join(answer.error_code)) beat_at_ms_ = stage_.loop.now_ms() + kBeatMs;
    });
  }

  void leave() {
    kafka::LeaveGroupRequest request;
    request.group_id = plan.group;
    request.member_id = std::exchange(member_, {});
    generation_ = 0;
    away_until_ms_ = stage_.loop.now_ms() + stage_.below(kMostOutsideMs);
    ask<kafka::LeaveGroupResponse>(request, 2, [](const kafka::LeaveGroupResponse&) {});
  }

  /// Or to connect again, and try.
  bool must_join(ErrorCode error) {
    using enum kafka::ErrorCode;
    if (error != unknown_member_id && error != illegal_generation && error != rebalance_in_progress)
      return has_failed(error);
    if (error == unknown_member_id) member_.clear();
    generation_ = 0;
    return true;
  }

  std::string member_;
  std::int32_t generation_ = 0;  ///< 0 until it knows its partitions and their offsets
  std::int64_t beat_at_ms_ = 0, away_until_ms_ = 0;
  bool has_dozed_ = false;
};

}  // namespace

std::unique_ptr<Client> make_classic_member(Stage& stage, const ClientPlan& plan, std::uint16_t port) {
  return std::make_unique<KafkaClassicMember>(stage, plan, port);
}

}  // namespace braid::simulation
