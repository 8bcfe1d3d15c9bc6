// Braid, Apache-2.0.
//
// The table of interest, against the plain matcher of codecs/mqtt/topic.hpp.
#include <catch2/catch.hpp>
#include <random>

#include "actors/log/interest/own_interest.hpp"
#include "actors/log/interest/table.hpp"
#include "codecs/mqtt/topic.hpp"
#include "support/seed.hpp"

namespace braid::interest {
namespace {

constexpr std::uint64_t kInterestSeed = 7;
constexpr std::uint32_t kStateShards = 128;
constexpr NodeId kAnnouncer{3};
constexpr Owner kShardOwner{Owner::Kind::shard, 3}, kNodeOwner{Owner::Kind::node, 3};
constexpr leases::Incarnation kListener{NodeId{1}, 1};
using Owners = std::vector<Owner>;
using FiltersByOwner = std::map<Owner, std::set<std::string>>;

OwnedFilter owned(Owner owner, std::string_view filter) {
  return {owner, key_of_filter(filter, kInterestSeed)};
}

/// A node that owns interest, and another node's table.
struct AnnouncedInterest {
  OwnInterest own;
  Table table{kInterestSeed, {}, kStateShards};
  leases::Incarnation life{kAnnouncer, 1};
  std::int64_t now_ms = 0;
  std::uint64_t confirmed = 0;

  AnnouncedInterest() {
    for (ShardId shard{0}; shard.value <= kStateShards; ++shard.value) own.open({shard, LeaderEpoch{4}, 1});
  }

  StoredSummaries summaries() const {
    StoredSummaries all;
    for (const auto& [shard, load] : own.open_shards()) all[shard] = {load.rank(), own.summary_of(shard)};
    return all;
  }

  /// Returns whether a piece was due.
  bool send(bool arrives = true, bool is_confirmed = true) {
    const auto due = own.take_due(life, {kListener}, now_ms += 10'000);
    for (const auto& [to, piece] : due)
      if (arrives && table.apply(life.node, piece) && is_confirmed) confirmed = own.confirm(to, piece.id).value();
    return !due.empty();
  }
  /// Returns the number of pieces that it took.
  int send_all() {
    int pieces = 0;
    while (send()) REQUIRE(++pieces < 1000);
    REQUIRE(confirmed == own.version());
    return pieces;
  }
  Interested find(std::string_view name) { return table.publish()->find(name); }
};

/// Few different levels, so that matches are frequent. A deep topic begins with a long run of equal levels.
std::string random_topic(std::mt19937_64& random, std::size_t most_levels, bool is_filter, bool is_deep) {
  constexpr std::array<std::string_view, 6> levels{"a", "b", "", "$sys", "a level of more than sixteen bytes", "+"};
  std::string topic;
  for (int i = 0; is_deep && i < kMostLevels - 2; ++i) topic += "a/";
  for (std::size_t left = 1 + random() % most_levels; left > 0; --left) {
    const bool is_hash = is_filter && left == 1 && random() % 4 == 0;
    topic.append(is_hash ? "#" : levels[random() % (levels.size() - !is_filter)]).append(left > 1 ? "/" : "");
  }
  return topic.empty() ? "a" : topic;
}

Owners matching_owners(const FiltersByOwner& filters, std::string_view name) {
  Owners owners;
  for (const auto& [owner, its] : filters)
    if (std::ranges::any_of(its, [&](const std::string& each) { return mqtt::matches(each, name); }))
      owners.push_back(owner);
  return owners;
}

TEST_CASE_METHOD(AnnouncedInterest, "the table of interest misses no owner, and is exact while its shapes suffice") {
  const bool has_few_shapes = GENERATE(true, false);
  const std::size_t most_levels = has_few_shapes ? 3 : 6;
  std::mt19937_64 random(test_seed());
  const auto topic = [&](bool is_filter) {
    return random_topic(random, most_levels, is_filter, !has_few_shapes && random() % 8 == 0);
  };
  FiltersByOwner filters;
  std::vector<std::pair<std::shared_ptr<const Snapshot>, FiltersByOwner>> history;
  for (int round = 1; round <= 3000; ++round) {
    const Owner owner = random() % 20 == 0 ? kNodeOwner : Owner::of(ShardId(static_cast<std::uint32_t>(random() % 80)));
    std::set<std::string>& its = filters[owner];
    if (!its.empty() && random() % 2 == 0) {
      const auto gone = std::next(its.begin(), static_cast<std::ptrdiff_t>(random() % its.size()));
      own.remove(owned(owner, its.extract(gone).value()));
    }
    if (const auto [added, is_new] = its.insert(topic(true)); is_new) own.add(owned(owner, *added));
    if (random() % 500 == 0) own.restart_streams();
    if (random() % 20 == 0 && owner != kNodeOwner) {
      own.give_up(ShardId{owner.id});
      own.open({ShardId{owner.id}, LeaderEpoch{4}, static_cast<std::uint64_t>(round)});
    }
    // Pieces and confirmations get lost.
    if (random() % 3 == 0) send(random() % 4 != 0, random() % 4 != 0);
    if (round % 300 != 0) continue;
    send_all();
    history.emplace_back(table.publish(), filters);
  }
  // Earlier snapshots are checked only now, so this shows that later changes have left them alone.
  for (const auto& [snapshot, its_filters] : history) {
    REQUIRE(snapshot->shape_count() <= Table::kMostShapes + kMostPrefixLevels + 1);
    for (int i = 0; i < 200; ++i) {
      const std::string name = topic(false);
      const Owners wanted = matching_owners(its_filters, name), found = snapshot->find(name).owners;
      CAPTURE(name);
      REQUIRE((has_few_shapes ? found == wanted : std::ranges::includes(found, wanted)));
      REQUIRE(std::ranges::includes(snapshot->find_first_level(mqtt::first_level(name)).owners, wanted));
    }
  }
  for (const auto& [owner, its] : filters)
    for (const std::string& filter : its) own.remove(owned(owner, filter));
  send_all();
  const auto emptied = table.publish();
  CHECK((emptied->shape_count() == 0 && emptied->find_first_level("a").owners.empty()));
}

TEST_CASE_METHOD(AnnouncedInterest, "a fleet's filters take under 16 bytes each, and a name leads to one shard") {
  constexpr std::uint32_t kDevices = 200'000, kShards = 128;
  const auto owner_of = [](std::uint32_t device) { return Owner::of(ShardId{device % kShards}); };
  for (std::uint32_t device = 0; device < kDevices; ++device) {
    own.add(owned(owner_of(device), "devices/" + std::to_string(device) + "/commands/+"));
    // Half of them subscribe while the whole interest is on its way.
    if (device >= kDevices / 2 && device % 10'000 == 0) send();
  }
  send_all();
  const auto snapshot = table.publish();
  CHECK(table.filter_count() == kDevices);
  CHECK(snapshot->memory_bytes() < 16 * kDevices);
  for (std::uint32_t device = 0; device < kDevices; device += 97)
    REQUIRE(snapshot->find("devices/" + std::to_string(device) + "/commands/reboot").owners ==
            Owners{owner_of(device)});
  CHECK(snapshot->find("devices/7/readings/heat").owners.empty());
  CHECK(snapshot->find_first_level("orders").owners.empty());
}

TEST_CASE_METHOD(AnnouncedInterest, "all subscriptions that come while a piece is on its way share the next one") {
  send(true, false);
  for (int device = 0; device < 100'000; ++device) own.add(owned(kNodeOwner, std::to_string(device)));
  CHECK(send_all() == 2);
  // The second subscription to a filter is no news, and its end does not withdraw the filter.
  own.add(owned(kNodeOwner, "7"));
  own.remove(owned(kNodeOwner, "7"));
  CHECK(send_all() == 0);
  CHECK(find("7").owners == Owners{kNodeOwner});
}

TEST_CASE("pieces of interest apply in order, and a shard belongs to the node with the latest epoch") {
  Table table(kInterestSeed, {}, kStateShards);
  constexpr ShardLoad kEarly{ShardId{kShardOwner.id}, LeaderEpoch{4}, 9}, kLate{kEarly.shard, LeaderEpoch{5}, 1};
  const Piece first{{1, 1, 1, 0}, {}, {kEarly}, {owned(kShardOwner, "a")}, {}, {kNodeOwner}};
  const Piece second{{1, 1, 1, 1}, {}, {}, {owned(kShardOwner, "b")}, {}, {kShardOwner}};
  CHECK_FALSE(table.apply(kAnnouncer, second));
  CHECK(table.apply(kAnnouncer, first));
  // Until its table is complete, an owner gets everything.
  CHECK(std::ranges::count(table.publish()->find("z").owners, kShardOwner) == 1);
  CHECK((table.apply(kAnnouncer, second) && table.apply(kAnnouncer, first)));
  CHECK(table.filter_count() == 2);
  CHECK(table.publish()->find("z").owners.empty());

  CHECK(table.apply(
      NodeId{2}, {{1, 1, 1, 0}, {kLate}, {kLate}, {owned(kShardOwner, "c")}, {}, {kShardOwner, Owner::of(NodeId{2})}}));
  CHECK(table.apply(kAnnouncer,
                    {{1, 1, 2, 0}, {kEarly}, {kEarly}, {owned(kShardOwner, "a")}, {}, {kShardOwner, kNodeOwner}}));
  const auto snapshot = table.publish();
  CHECK((snapshot->find("a").owners.empty() && snapshot->find("c").owners == Owners{kShardOwner}));
  CHECK(snapshot->destination_of(kShardOwner) == Destination{NodeId{2}, kLate.epoch, kLate.life});
  CHECK(snapshot->leaders()->loaded[kLate.shard.value] == snapshot->destination_of(kShardOwner));
  CHECK_FALSE(table.apply(NodeId{2}, {{1, 1, 1, 1}, {{ShardId{kStateShards + 1}}}}));
}

TEST_CASE_METHOD(AnnouncedInterest, "a shard that opens sends only its own interest") {
  const Owner other = Owner::of(ShardId{4});
  for (int device = 0; device < 10'000; ++device) own.add(owned(other, std::to_string(device)));
  own.add(owned(kShardOwner, "old"));
  send_all();
  // What a node withdraws after it has given the shard up stays with the others.
  own.give_up(ShardId{kShardOwner.id});
  own.remove(owned(kShardOwner, "old"));
  own.add(owned(kShardOwner, "new"));
  send_all();
  CHECK((find("old").owners == Owners{kShardOwner} && find("new").owners.empty()));
  own.open({ShardId{kShardOwner.id}, LeaderEpoch{4}, 2});
  CHECK(send_all() == 1);
  CHECK((find("old").owners.empty() && find("new").owners == Owners{kShardOwner} && find("7").owners == Owners{other}));
}

TEST_CASE_METHOD(AnnouncedInterest, "the table says which shards may have members of shared subscriptions") {
  own.add(owned(Owner::of(ShardId{7}), "#"));
  table.set_summaries(summaries());
  CHECK_FALSE(table.publish()->find_members().must_wait);
  own.add(owned(kShardOwner, kMembersFilter));
  table.set_summaries(summaries());
  CHECK(table.publish()->find_members().must_wait);
  send_all();
  const Interested found = table.publish()->find_members();
  CHECK((!found.must_wait && found.owners == Owners{kShardOwner}));
}

TEST_CASE_METHOD(AnnouncedInterest, "a node that has no table of a shard refuses one that is older than the summary") {
  own.add(owned(kShardOwner, "old"));
  StoredSummaries stored = summaries();
  stored[ShardId{kShardOwner.id}] = {{LeaderEpoch{5}, 1}, {false, {owned(kShardOwner, "new").key.first_level}}};
  table.set_summaries(stored);
  send_all();
  CHECK((find("new").must_wait && find("old").owners.empty()));
}

TEST_CASE_METHOD(AnnouncedInterest, "a fenced node's interest ends for good, and that of its shards stays") {
  for (const Owner owner : {kShardOwner, kNodeOwner}) own.add(owned(owner, "#"));
  send_all();
  leases::Incarnations lives;
  lives.apply(leases::Join{{kAnnouncer, 0}}, {});
  lives.apply(leases::Leave{life}, {});
  table.follow(lives);
  CHECK_FALSE(table.apply(kAnnouncer, {{1, 1, 9, 0}, {}, {}, {owned(kNodeOwner, "#")}, {}, {kNodeOwner}}));
  CHECK(find("a").owners == Owners{kShardOwner});
  ++life.number;
  own.restart_streams();
  send_all();
  table.follow(lives);
  CHECK(find("a").owners == Owners{kShardOwner, kNodeOwner});
}

TEST_CASE_METHOD(AnnouncedInterest, "a missing table of interest holds up only the names that match its summary") {
  CHECK(find("orders").must_wait);
  const auto waits = [&](std::string_view name) {
    table.set_summaries(summaries());
    return find(name).must_wait;
  };
  CHECK_FALSE(waits("plant/1"));
  own.add(owned(kShardOwner, "plant/+"));
  for (std::size_t i = 1; i < Summary::kMostFirstLevels; ++i) own.add(owned(kShardOwner, std::to_string(i)));
  CHECK((waits("plant/1") && !waits("orders")));
  const bool is_wildcard = GENERATE(false, true);
  if (is_wildcard) own.remove(owned(kShardOwner, "1"));
  own.add(owned(kShardOwner, is_wildcard ? "+/status" : "one/too/many"));
  CHECK(waits("orders"));
  send_all();
  CHECK_FALSE(waits("orders"));
}

TEST_CASE("a node that joins waits for the tables of those before it, until they arrive or are fenced") {
  constexpr leases::Incarnation kEarlier{kAnnouncer, 1};
  Table table(kInterestSeed, {kEarlier}, 0);
  table.set_summaries({{ShardId{0}, {}}});
  CHECK(table.publish()->find("a").must_wait);
  if (GENERATE(true, false))
    REQUIRE(table.apply(kAnnouncer, {{1, 1, 1, 0}, {}, {}, {}, {}, {kNodeOwner}}));
  else
    table.follow(leases::Incarnations({{kAnnouncer, {.number = 1, .is_fenced = true}}}));
  CHECK_FALSE(table.publish()->find("a").must_wait);
}

TEST_CASE("the hash of a filter is stable, and depends on the cluster's seed") {
  CHECK(key_of_filter("devices/+/commands", 1).exact.hash == 0x9e00ac25beeeb181u);
  CHECK(key_of_filter("devices/+/commands", 2).exact.hash != key_of_filter("devices/+/commands", 1).exact.hash);
}

}  // namespace
}  // namespace braid::interest
