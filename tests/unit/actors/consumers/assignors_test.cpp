// Braid, Apache-2.0.
#include <catch2/catch.hpp>
#include <random>

#include "support/seed.hpp"
#include "unit/actors/consumers/topics.hpp"

namespace braid::test {

namespace {

struct Assigning : SomeTopics {
  void add(const std::string& id, ConsumerSubscription subscription) {
    input.members.push_back({id, {}, std::make_shared<const ConsumerSubscription>(std::move(subscription)), share({})});
  }
  /// How many partitions were taken from a member that is still there.
  std::size_t assign() {
    input.topics.clear();
    directory.for_each([&](const TopicRef& topic) { input.topics.push_back(topic); });
    const TargetAssignment result = assign_partitions(input);
    std::size_t moved = 0;
    for (std::size_t m = 0; m < input.members.size(); ++m) {
      moved += count_partitions(without(*input.members[m].target, *result.targets[m]));
      input.members[m].target = result.targets[m];
    }
    return moved;
  }
  const PartitionSet& target(std::size_t member) const { return *input.members[member].target; }

  AssignmentInput input;
};

}  // namespace

TEST_CASE("range gives a member the same partitions of topics that are alike") {
  Assigning group;
  group.input.assignor = Assignor::range;
  const TopicId left = group.put("left", 5), right = group.put("right", 5);
  for (const char* id : {"a", "b"}) group.add(id, {{}, names_of({"left", "right", "absent"}), {}, {}});
  group.input.members[1].instance = "z";
  group.assign();
  CHECK(group.target(1) == PartitionSet{{left, {0, 1, 2}}, {right, {0, 1, 2}}});
  CHECK(group.target(0) == PartitionSet{{left, {3, 4}}, {right, {3, 4}}});
}

TEST_CASE("uniform moves no more than a new member needs, and nothing when one goes") {
  Assigning group;
  group.put("a", 61);
  group.put("b", 40);
  for (std::size_t members = 1; members <= 30; ++members) {
    group.add(std::to_string(members), {{}, names_of({"a", "b"}), {}, {}});
    const std::size_t moved = group.assign();
    CHECK(moved == (members == 1 ? 0 : 101 / members));
    for (std::size_t m = 0; m < members; ++m) CHECK(count_partitions(group.target(m)) - 101 / members <= 1);
  }
  group.input.members.erase(group.input.members.begin());
  CHECK(group.assign() == 0);
}

TEST_CASE("uniform gives each partition to one subscriber, and none has two more than another who could take one") {
  std::mt19937_64 random(test_seed());
  for (int round = 0; round < 200; ++round) {
    Assigning group;
    for (int t = 0; t < 6; ++t) group.put(std::to_string(t), 1 + random() % 20);
    std::set<std::string> wanted;
    for (int m = 0; m < 7; ++m) {
      const std::set<std::string> names{std::to_string(random() % 6), std::to_string(random() % 6)};
      wanted.insert(names.begin(), names.end());
      group.add(std::to_string(m), {{}, names_of(names), {}, {}});
      group.assign();
    }
    PartitionSet all;
    std::size_t count = 0, expected = 0;
    for (const auto& member : group.input.members)
      for (const auto& [id, partitions] : *member.target) {
        const std::string& name = group.directory.find(id)->name;
        REQUIRE(member.subscription->names->contains(name));
        add_partitions(all, id, partitions);
        count += partitions.size();
        for (const auto& other : group.input.members)
          if (other.subscription->names->contains(name))
            REQUIRE(count_partitions(*member.target) <= count_partitions(*other.target) + 1);
      }
    for (const std::string& name : wanted) expected += group.directory.find(name)->partitions.size();
    REQUIRE((count == expected && count_partitions(all) == expected));
  }
}

TEST_CASE("a pattern matches whole names within the member's tenant, as far as the member may know of them") {
  Assigning group;
  const TopicId orders = group.put("dev.orders", 1);
  for (const char* other : {"orders", "dev.orders-secret", "dev.my-orders", "prod.orders"}) group.put(other, 1);
  ConsumerSubscription subscription{"dev", names_of({}), *NamePattern::compile("ord.*"), all_but("orders-secret")};
  group.add("m", subscription);
  group.assign();
  CHECK(group.target(0) == PartitionSet{{orders, {0}}});
  // As after a restart.
  subscription.may_describe = nullptr;
  group.input.members[0].subscription = std::make_shared<const ConsumerSubscription>(subscription);
  group.assign();
  CHECK(group.target(0) == PartitionSet{{orders, {0}}});
}

}  // namespace braid::test
