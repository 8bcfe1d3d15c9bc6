// Braid, Apache-2.0.
//
// Members of one group, classic ones, those of KIP-848 or both, count up the offsets of the partitions that they have,
// while the power goes, the disk refuses or is full, members die or stand still and time runs out. Who takes a
// partition over finds every commit that was acknowledged, and no number is acknowledged twice: one who has lost a
// partition cannot commit for it.
#include <deque>
#include <set>

#include "persistence/testing/sim_disk.hpp"
#include "support/long.hpp"
#include "support/seed.hpp"
#include "unit/actors/kafka_group_support.hpp"

namespace braid::test {

namespace {

constexpr std::int32_t kCountedPartitions = 5, kCountersSessionMs = 400;

struct Counted {
  std::set<std::int64_t> acknowledged{-1};
  std::int64_t tried = -1;
};
using Counts = std::array<Counted, kCountedPartitions>;

std::string four_bytes(std::int32_t number) {
  return std::string(3, '\0') + static_cast<char>(number);
}
/// Version 0 of the consumer protocol's subscription and assignment: the topic "t", `partitions`, and no user data.
Bytes of_topic_t(const std::string& partitions = "") {
  return Bytes::copy(std::string(2, '\0') + four_bytes(1) + std::string("\0\1t", 3) + partitions + "\xff\xff\xff\xff");
}

/// Has one request under way.
class Counter {
 public:
  Counter(KafkaWorld& world, Counts& counts, std::uint64_t percent_classic)
      : world_(world), counts_(counts), percent_classic_(percent_classic) {
    die();
  }

  /// What it has sent may still arrive.
  void die() {
    client_ = nullptr;
    is_classic_ = dice(100) < percent_classic_;
    id_ = is_classic_ ? "" : "m" + std::to_string(world_.world().random());
    lose_all();
  }
  void stand_still(int rounds) { still_ = rounds; }
  void step() {
    if (still_ > 0) return void(--still_);
    if (!client_ || client_->is_closed()) client_ = &world_.client(), asked_ = 0;
    if (asked_ == 0) return ask_next();
    if (client_->answered(asked_)) std::exchange(take_answer_, nullptr)(std::exchange(asked_, 0));
  }

 private:
  using enum ErrorCode;

  std::uint64_t dice(std::uint64_t sides) { return world_.world().random() % sides; }

  template <class Response, class Request, class Take>
  void ask(const Request& request, std::int16_t version, Take take) {
    asked_ = client_->send(request, version);
    take_answer_ = [this, version, take](std::int32_t id) { take(client_->read<Response>(id, version)); };
  }
  void ask_next() {
    if (is_classic_ && epoch_ == 0) return join();
    if (sync_) return sync();
    if (positions_.empty() || dice(3) == 0) return is_classic_ ? beat_as_classic() : beat();
    const auto [partition, position] = *std::next(positions_.begin(), static_cast<int>(dice(positions_.size())));
    position ? count_up(partition, *position + 1) : find_position(partition);
  }

  void lose_all() {
    epoch_ = 0;
    positions_.clear();
    sync_.reset();
  }
  bool is_well(ErrorCode error) {
    if (error == unknown_member_id && is_classic_) id_.clear();
    if (error == unknown_member_id || error == fenced_member_epoch || error == illegal_generation ||
        error == rebalance_in_progress) {
      lose_all();
      return false;
    }
    INFO(to_string(error));
    REQUIRE((error == none || error == stale_member_epoch || error == coordinator_load_in_progress ||
             error == coordinator_not_available || error == not_coordinator));
    return error == none;
  }
  void have(const std::vector<std::int32_t>& partitions) {
    std::erase_if(positions_, [&](const auto& each) { return std::ranges::count(partitions, each.first) == 0; });
    for (const std::int32_t partition : partitions) positions_[partition];
  }

  void beat() {
    ConsumerGroupHeartbeatRequest request;
    request.group_id = Text("g");
    request.member_id = Text(id_);
    request.member_epoch = epoch_;
    request.rebalance_timeout_ms = kCountersSessionMs;
    request.subscribed_topic_names = {Text("t")};
    auto& owned = request.topic_partitions.emplace();
    if (!positions_.empty()) owned.push_back({world_.topic_id("t"), {}});
    for (const auto& [partition, _] : positions_) owned.back().partitions.push_back(partition);
    ask<ConsumerGroupHeartbeatResponse>(request, 1, [this](const ConsumerGroupHeartbeatResponse& response) {
      if (!is_well(response.error_code)) return;
      epoch_ = response.member_epoch;
      if (const auto& given = response.assignment)
        have(given->topic_partitions.empty() ? std::vector<std::int32_t>() : given->topic_partitions[0].partitions);
    });
  }

  void beat_as_classic() {
    ask<HeartbeatResponse>(HeartbeatRequest{Text("g"), epoch_, Text(id_), {}}, 3,
                           [this](const HeartbeatResponse& response) { is_well(response.error_code); });
  }
  void join() {
    JoinGroupRequest request = join_request("g", id_);
    request.session_timeout_ms = request.rebalance_timeout_ms = kCountersSessionMs;
    request.protocols[0].metadata = of_topic_t();
    ask<JoinGroupResponse>(request, 3, [this](const JoinGroupResponse& joined) {
      if (!is_well(joined.error_code)) return;
      id_ = joined.member_id.str();
      sync_.emplace().group_id = Text("g");
      sync_->generation_id = epoch_ = joined.generation_id;
      sync_->member_id = joined.member_id;
      const auto members = static_cast<std::int32_t>(joined.members.size());
      for (std::int32_t i = 0; i < members; ++i) {
        std::string its;
        for (std::int32_t partition = i; partition < kCountedPartitions; partition += members)
          its += four_bytes(partition);
        sync_->assignments.push_back({joined.members[static_cast<std::size_t>(i)].member_id,
                                      of_topic_t(four_bytes(static_cast<std::int32_t>(its.size() / 4)) + its)});
      }
    });
  }
  void sync() {
    ask<SyncGroupResponse>(*sync_, 3, [this](const SyncGroupResponse& synced) {
      if (!is_well(synced.error_code)) return lose_all();
      sync_.reset();
      const std::string_view given = synced.assignment.view();
      if (given.size() < 13 || given[5] == 0) return;
      for (int i = 0; i < given[12]; ++i) positions_[given.at(static_cast<std::size_t>(16 + 4 * i))];
    });
  }

  void find_position(std::int32_t partition) {
    OffsetFetchRequest request;
    request.group_id = Text("g");
    request.topics->push_back({Text("t"), {partition}});
    const Counted& counted = counts_[static_cast<std::size_t>(partition)];
    const std::int64_t least = *counted.acknowledged.rbegin();
    ask<OffsetFetchResponse>(request, 5, [=, this, &counted](const OffsetFetchResponse& response) {
      if (!is_well(response.error_code)) return;
      const std::int64_t found = response.topics.at(0).partitions.at(0).committed_offset;
      REQUIRE(found >= least);
      REQUIRE(found <= counted.tried);
      positions_[partition] = found;
    });
  }
  void count_up(std::int32_t partition, std::int64_t number) {
    Counted& counted = counts_[static_cast<std::size_t>(partition)];
    counted.tried = std::max(counted.tried, number);
    const auto request = commit_request(world_, "g", "t", {{partition, number}}, id_, epoch_);
    ask<OffsetCommitResponse>(request, 9, [=, this, &counted](const OffsetCommitResponse& response) {
      if (!is_well(response.topics.at(0).partitions.at(0).error_code)) return;
      REQUIRE(counted.acknowledged.insert(number).second);
      positions_[partition] = number;
    });
  }

  KafkaWorld& world_;
  Counts& counts_;
  const std::uint64_t percent_classic_;
  KafkaClient* client_ = nullptr;
  std::int32_t asked_ = 0;
  std::function<void(std::int32_t)> take_answer_;
  int still_ = 0;
  bool is_classic_ = false;
  std::string id_;
  std::int32_t epoch_ = 0;  ///< or the generation; 0: it has to join
  std::optional<SyncGroupRequest> sync_;
  std::map<std::int32_t, std::optional<std::int64_t>> positions_;  ///< of its partitions, when it has asked
};

/// The number of commits that were acknowledged.
std::size_t run_counters(std::uint64_t seed) {
  KafkaWorld world(
      [](Settings& settings) {
        settings.storage.file_bytes = 64 << 10;
        settings.kafka_protocol.group_initial_rebalance_delay_ms = 0;
        settings.kafka_protocol.group_min_session_timeout_ms = kCountersSessionMs;
        settings.kafka_protocol.group_consumer_session_timeout_ms = kCountersSessionMs;
        settings.kafka_protocol.group_consumer_heartbeat_interval_ms = 50;
      },
      seed);
  world.create_topic("t", kCountedPartitions);
  Counts counts;
  std::deque<Counter> members;
  for (int i = 0; i < 3; ++i) members.emplace_back(world, counts, seed % 3 * 50);
  const auto round = [&] {
    for (Counter& member : members) member.step();
    world.world().run_for(static_cast<std::int64_t>(world.world().random() % 4));
  };
  SimDisk& disk = world.machine().disk();
  for (int rounds = 0; rounds < 2500; ++rounds, round()) {
    const std::uint64_t dice = world.world().random() % 1000;
    if (dice < 30) disk.heal(), disk.limit_bytes(UINT64_MAX);
    if (dice < 3) world.restart();
    if (dice < 1) world.world().run_for(static_cast<std::int64_t>(world.world().random() % 10)), world.restart();
    if (dice >= 30 && dice < 33) disk.fail_by_chance(SimDisk::Operation::write, 200'000);
    if (dice >= 33 && dice < 36) disk.fail_by_chance(SimDisk::Operation::sync, 200'000);
    if (dice == 36) disk.limit_bytes(disk.used_bytes() + 500);
    if (dice == 37) members[world.world().random() % members.size()].die();
    if (dice == 38) members[world.world().random() % members.size()].stand_still(400);
  }
  disk.heal();
  disk.limit_bytes(UINT64_MAX);
  const Counts before = counts;
  const auto all_go_on = [&] {
    return std::ranges::equal(before, counts,
                              [](auto& was, auto& is) { return is.acknowledged.size() > was.acknowledged.size() + 3; });
  };
  for (int rounds = 0; !all_go_on(); ++rounds, round()) REQUIRE(rounds < 10000);
  std::size_t acknowledged = 0;
  for (const Counted& each : counts) acknowledged += each.acknowledged.size();
  return acknowledged;
}

}  // namespace

TEST_CASE("a group loses no commit and takes none twice, under every fault of a node", "[long]") {
  const std::uint64_t first = test_seed();
  const auto seeds = static_cast<std::uint64_t>(how_many(21, 1000));
  std::size_t acknowledged = 0;
  for (std::uint64_t seed = first; seed < first + seeds; ++seed) {
    INFO("seed " << seed);
    acknowledged += run_counters(seed);
  }
  std::fprintf(stderr, "%zu commits were acknowledged\n", acknowledged);
  CHECK(acknowledged > 100 * seeds);
}

}  // namespace braid::test
