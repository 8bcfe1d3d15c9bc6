// Braid, Apache-2.0.
//
// Members of both protocols come, go, die and subscribe anew, answers are lost, topics grow, targets take their time,
// and the group is read again from its records. No partition is ever read by two members; and when all is quiet each is
// read by one.
#include <catch2/catch.hpp>
#include <random>

#include "codecs/kafka/messages/consumer_protocol.hpp"
#include "support/long.hpp"
#include "support/seed.hpp"
#include "unit/actors/consumers/topics.hpp"

namespace braid::test {

namespace {

using kafka::ErrorCode;

struct StormMember {
  std::string id;
  std::optional<std::string> instance;
  bool is_classic = false, by_pattern = false;
  std::set<std::string> names;
  std::int32_t epoch = 0;
  bool says_all = true;  ///< a classic one: has to join
  PartitionSet owned = {}, told = {};
  MayDescribeRef may_describe = all_but("");
};

class ConsumerStorm {
 public:
  explicit ConsumerStorm(std::uint64_t seed) : random_(seed) {
    for (const char* name : {"a", "b", "c"}) topics_.put(name, 1 + random_() % 6);
    restart();
  }

  void run() {
    for (int step = 0; step < 600; ++step) {
      do_harm();
      if (!members_.empty()) act(members_[random_() % members_.size()]);
      pass(static_cast<std::int64_t>(random_() % 100));
    }
    is_quiet_ = true;
    for (int round = 0; round < 150; ++round) {
      for (StormMember& member : members_) act(member);
      pass(500);
    }
    REQUIRE(group_->members() == members_.size());
    REQUIRE(group_->state() == (members_.empty() ? GroupState::empty : GroupState::stable));
    std::set<std::string> wanted;
    std::size_t owned = 0, expected = 0;
    for (const StormMember& member : members_) {
      wanted.insert(member.names.begin(), member.names.end());
      owned += count_partitions(member.owned);
      for (const auto& [id, partitions] : member.owned)
        REQUIRE(member.names.contains(topics_.directory.find(id)->name));
      CommitOffsets commit;
      commit.member = member.id;
      commit.instance = member.instance;
      commit.generation = member.epoch;
      commit.knows_member_epochs = true;
      REQUIRE(group_->check_commit(commit) == ErrorCode::none);
    }
    for (const std::string& name : wanted) expected += topics_.directory.find(name)->partitions.size();
    REQUIRE(owned == expected);
    const bool all_classic = !members_.empty() && std::ranges::all_of(members_, &StormMember::is_classic);
    REQUIRE(group_->as_classic().has_value() == all_classic);
    group_->shrink(0);
    REQUIRE((group_->members() == 0 && group_->bytes() == 0));
  }

 private:
  bool chance(unsigned one_in) { return !is_quiet_ && random_() % one_in == 0; }
  std::set<std::string> some_names() {
    return {std::string(1, "abc"[random_() % 3]), std::string(1, "abc"[random_() % 3])};
  }

  void do_harm() {
    if (members_.size() < 6 && chance(15)) {
      const std::string id = "m" + std::to_string(++last_id_);
      const bool is_classic = chance(3);
      members_.push_back(
          {id, chance(3) ? std::optional("i" + id) : std::nullopt, is_classic, !is_classic && chance(4), some_names()});
    }
    if (chance(100)) topics_.put("a", topics_.directory.find("a")->partitions.size() + 1);
    if (chance(60)) restart();
    if (members_.empty()) return;
    const auto one = members_.begin() + static_cast<std::ptrdiff_t>(random_() % members_.size());
    if (chance(40)) one->names = some_names(), one->says_all = true;
    if (!chance(25)) return;
    ConsumerHeartbeat leave = heartbeat_of(*one);
    leave.epoch = one->instance && chance(2) ? ConsumerHeartbeat::kLeavesForAWhile : ConsumerHeartbeat::kLeaves;
    if (one->is_classic || chance(3)) return void(members_.erase(one));  // without a word
    group_->heartbeat(leave, {}, now_ms_);
    if (leave.epoch == ConsumerHeartbeat::kLeaves) return void(members_.erase(one));
    *one = {"m" + std::to_string(++last_id_), one->instance, false, one->by_pattern, one->names};
  }

  ConsumerHeartbeat heartbeat_of(const StormMember& member) {
    ConsumerHeartbeat request;
    request.member = member.id;
    request.instance = member.instance;
    request.epoch = member.epoch;
    request.may_describe = member.may_describe;
    if (member.says_all || !chance(2)) request.owned = share(member.owned);
    if (!member.says_all) return request;
    request.rebalance_timeout_ms = 60000;
    request.names = names_of(member.by_pattern ? std::set<std::string>() : member.names);
    if (member.by_pattern)
      request.pattern = *NamePattern::compile(*member.names.begin() + "|" + *member.names.rbegin());
    return request;
  }

  void act(StormMember& member) {
    if (member.is_classic) return act_classic(member);
    if (!chance(3)) own(member, member.told);
    const ConsumerTold told = group_->heartbeat(heartbeat_of(member), {}, now_ms_);
    member.says_all = true;
    if (chance(10)) {
      // The answer is lost. What it has just said that it does not have may be another's now, so it does not take that
      // up any more: no broker could keep two from one partition otherwise.
      member.told = without(member.told, without(member.told, member.owned));
      return;
    }
    if (told.error != ErrorCode::none) {
      REQUIRE((told.error == ErrorCode::fenced_member_epoch || told.error == ErrorCode::unknown_member_id));
      member.owned = member.told = {};
      member.epoch = 0;
      return;
    }
    REQUIRE(told.epoch >= std::max(member.epoch, 1));
    member.says_all = false;
    member.epoch = told.epoch;
    if (told.assignment) member.told = *told.assignment;
  }

  /// A cooperative one.
  void act_classic(StormMember& member) {
    if (!member.says_all) {
      const ErrorCode error = group_->heartbeat(GroupHeartbeat{{}, member.id, member.instance, member.epoch}, now_ms_);
      REQUIRE((error == ErrorCode::none || error == ErrorCode::rebalance_in_progress));
      member.says_all = error != ErrorCode::none;
      return;
    }
    kafka::ConsumerProtocolSubscription subscription;
    subscription.topics.assign(member.names.begin(), member.names.end());
    for (const auto& [id, partitions] : member.owned)
      subscription.owned_partitions.push_back({kafka::Text(topics_.directory.find(id)->name), partitions});
    const JoinGroup join{{},
                         member.epoch == 0 ? "" : member.id,
                         "consumer",
                         {},
                         {},
                         member.instance,
                         45000,
                         60000,
                         {{"sticky", kafka::encode_subscription(subscription, 1)}}};
    const JoinedGroup joined = group_->join(join, member.id, now_ms_);
    REQUIRE(joined.error == ErrorCode::none);
    member.epoch = joined.generation;
    const SyncedGroup synced = group_->sync({{}, member.id, member.instance, {}, {}, member.epoch, {}}, now_ms_);
    REQUIRE(synced.error == ErrorCode::none);
    PartitionSet assigned;
    const auto assignment = kafka::decode_assignment(synced.assignment);
    for (const auto& topic : assignment->assigned_partitions)
      add_partitions(assigned, topics_.directory.find(topic.topic.view())->id, topic.partitions);
    member.says_all = !without(member.owned, assigned).empty();
    own(member, assigned);
  }

  void own(StormMember& member, const PartitionSet& partitions) {
    member.owned = partitions;
    for (const StormMember& other : members_) REQUIRE((&other == &member || !overlap(other.owned, partitions)));
  }

  void pass(std::int64_t ms) {
    group_->expire(now_ms_ += ms);
    if (!assigning_) assigning_ = group_->begin_assignment();
    if (assigning_ && (is_quiet_ || chance(4))) {
      group_->finish_assignment(*assigning_, assign_partitions(*assigning_));
      assigning_.reset();
    }
    keep();
  }
  void keep() {
    const auto changes = group_->take_changes();
    if (!changes) return;
    kept_epoch_ = group_->epoch();
    for (const auto& [id, record] : *changes)
      if (record)
        records_[id] = *record;
      else
        records_.erase(id);
  }
  void restart() {
    assigning_.reset();
    group_.emplace(topics_.directory, GroupLimits{}, kept_epoch_);
    KnownSubscriptions known;
    for (const auto& [id, record] : records_) {
      // A record with a damaged byte is refused, or is another member.
      std::string damaged = record.str();
      damaged[random_() % damaged.size()] = static_cast<char>(random_());
      KnownSubscriptions others;
      if (auto other = decode_consumer(Bytes::literal(damaged), others)) REQUIRE_FALSE(encode_consumer(*other).empty());
      group_->restore(id, decode_consumer(record, known).value(), now_ms_);
    }
  }

  std::mt19937_64 random_;
  SomeTopics topics_;
  std::optional<ConsumerGroup> group_;
  std::optional<AssignmentInput> assigning_;
  std::vector<StormMember> members_;
  std::map<std::string, Bytes> records_;
  std::int32_t kept_epoch_ = 0;
  std::int64_t now_ms_ = 0;
  int last_id_ = 0;
  bool is_quiet_ = false;
};

}  // namespace

TEST_CASE("no partition is with two consumers, and in the end each is with one", "[long]") {
  const std::uint64_t first = test_seed();
  for (std::uint64_t seed = first; seed < first + static_cast<std::uint64_t>(how_many(100, 5000)); ++seed) {
    INFO("seed " << seed);
    ConsumerStorm(seed).run();
  }
}

TEST_CASE("a classic group that is taken over in a rebalance gives nobody what two of its members claim") {
  SomeTopics topics;
  topics.put("t", 4);
  GroupSnapshot classic{3, "consumer", "sticky", "a", {}};
  for (const auto& [id, claimed] : {std::pair{"a", std::vector{0, 1, 2}}, std::pair{"b", std::vector{1, 2, 3}}}) {
    kafka::ConsumerProtocolSubscription said;
    said.topics = {kafka::Text("t")};
    said.owned_partitions = {{kafka::Text("t"), claimed}};
    classic.members.push_back({id, {}, {}, {}, 45000, 60000, {{"sticky", kafka::encode_subscription(said, 1)}}, {}});
  }
  ConsumerGroup group(topics.directory, GroupLimits{}, classic.generation);
  REQUIRE(group.take_over(classic, {}, 0));
  for (const auto& [id, left] : {std::pair{"a", 0}, std::pair{"b", 3}}) {
    const auto told = kafka::decode_assignment(group.sync({{}, id, {}, {}, {}, 3, {}}, 0).assignment);
    CHECK(told.value().assigned_partitions.at(0).partitions == std::vector{left});
    CHECK(group.heartbeat(GroupHeartbeat{{}, id, {}, 3}, 0) == ErrorCode::rebalance_in_progress);
  }
}

TEST_CASE("a static consumer that comes back reads what it says now, and nothing of what it said before") {
  SomeTopics topics;
  const TopicId a = topics.put("a", 1), b = topics.put("b", 1);
  ConsumerGroup group(topics.directory, GroupLimits{}, 0);
  const auto beat = [&](const ConsumerHeartbeat& request) {
    REQUIRE(group.heartbeat(request, {}, 0).error == ErrorCode::none);
    if (const auto input = group.begin_assignment()) group.finish_assignment(*input, assign_partitions(*input));
  };
  ConsumerHeartbeat by_names;
  by_names.instance = "pod";
  by_names.may_describe = all_but("");
  ConsumerHeartbeat by_pattern = by_names;
  by_names.member = "names";
  by_names.names = names_of({"b"});
  by_pattern.member = "pattern";
  by_pattern.pattern = *NamePattern::compile("a.*");
  by_pattern.assignor = Assignor::range;
  by_pattern.rack = "west";
  for (ConsumerHeartbeat request : {by_pattern, by_names, by_pattern}) {
    beat(request);
    const ConsumersDescribed described = group.describe();
    CHECK(*described.members.at(0).target == PartitionSet{{request.names ? b : a, {0}}});
    CHECK(described.members.at(0).rack == request.rack);
    CHECK(described.assignor == request.assignor.value_or(Assignor::uniform));
    request.epoch = ConsumerHeartbeat::kLeavesForAWhile;
    beat(request);
  }
  // And as a classic one, which has no word for an assignor of the broker.
  kafka::ConsumerProtocolSubscription said;
  said.topics = {kafka::Text("b")};
  const JoinGroup join{
      {}, {}, "consumer", {}, {}, "pod", 45000, 60000, {{"sticky", kafka::encode_subscription(said, 1)}}};
  REQUIRE(group.join(join, "classic", 0).error == ErrorCode::none);
  CHECK_FALSE(group.describe().members.at(0).rack);
  CHECK(group.describe().assignor == Assignor::uniform);
}

TEST_CASE("a pattern is matched again when its member has other rights, and not at each heartbeat") {
  SomeTopics topics;
  const TopicId a = topics.put("a", 1), b = topics.put("b", 1);
  ConsumerGroup group(topics.directory, GroupLimits{}, 0);
  ConsumerHeartbeat request;
  request.member = "m";
  request.pattern = *NamePattern::compile(".*");
  const auto beat = [&] {
    request.epoch = group.heartbeat(request, {}, 0).epoch;
    request.pattern.reset();
    return group.begin_assignment();
  };
  for (const auto& [hidden, left] : {std::pair{"b", a}, std::pair{"a", b}}) {
    request.may_describe = all_but(hidden);
    const auto input = beat();
    REQUIRE(input.has_value());
    group.finish_assignment(*input, assign_partitions(*input));
    CHECK(*group.describe().members.at(0).target == PartitionSet{{left, {0}}});
    CHECK_FALSE(beat().has_value());
  }
}

}  // namespace braid::test
