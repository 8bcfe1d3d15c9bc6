// Braid, Apache-2.0.
#include "actors/vhosts/remote/shard_requests.hpp"

#include <catch2/catch.hpp>

namespace braid::amqp {
namespace {

/// Shards 0 and 1 are ready on node 1, and shard 2 on node 2.
struct ThreeShards {
  using Frame = std::pair<std::int32_t, std::vector<ShardId>>;
  static constexpr ShardId kFirst{0}, kSecond{1}, kThird{2};

  std::vector<Frame> sent;
  std::vector<bool> answers;  ///< Whether each was the last.
  ShardRequests requests{3, [this](NodeId node, const QueueRequest& frame) {
                           if (frame.number != 0) sent.emplace_back(node.value, frame.shards);
                           return sent.size();
                         }};

  ThreeShards() {
    for (const ShardId shard : {kFirst, kSecond, kThird}) {
      requests.attach(shard, NodeId{shard == kThird ? 2 : 1}, {LeaderEpoch{5}});
      requests.note_ready(shard);
    }
  }
  void ask_all() {
    requests.request({0, 7, SyncSettlements{}, {kFirst, kSecond, kThird}}, [this](QueueEvent& event) {
      answers.push_back(!event.is_partial);
      return true;
    });
  }
  void answer(std::int32_t node, const std::vector<ShardId>& shards) {
    QueueEvent event{0, 7, SettlementsSynced{}, shards};
    REQUIRE(requests.take_answer(NodeId{node}, event));
  }
};

}  // namespace

TEST_CASE_METHOD(ThreeShards, "a request for several shards goes to each of their leaders once") {
  ask_all();
  CHECK(sent == std::vector<Frame>{{1, {kFirst, kSecond}}, {2, {kThird}}});
  answer(2, {kThird});
  CHECK_FALSE(requests.has_open_requests(kThird));
  answer(1, {kFirst, kSecond});
  CHECK(answers == std::vector{false, true});
}

TEST_CASE_METHOD(ThreeShards, "only the part of a shard that has moved is resent, and only its new leader is heard") {
  ask_all();
  sent.clear();
  REQUIRE(requests.attach(kSecond, NodeId{2}, {LeaderEpoch{6}}));
  requests.resend({kSecond});
  CHECK(sent == std::vector<Frame>{{2, {kSecond}}});
  answer(1, {kFirst, kSecond});
  answer(2, {kThird});
  CHECK(requests.has_open_requests(kSecond));
  answer(2, {kSecond});
  CHECK(answers == std::vector{false, false, true});
}

TEST_CASE_METHOD(ThreeShards, "a request waits for a shard without a leader, which no earlier epoch can claim") {
  requests.detach_from(NodeId{2});
  ask_all();
  CHECK(sent == std::vector<Frame>{{1, {kFirst, kSecond}}});
  CHECK_FALSE(requests.attach(kThird, NodeId{3}, {LeaderEpoch{4}}));
  CHECK_FALSE(requests.leader_of(kThird).node);
  CHECK(requests.has_open_requests(kThird));
}

}  // namespace braid::amqp
