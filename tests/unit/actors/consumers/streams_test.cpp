// Braid, Apache-2.0.
//
// Streams groups: what follows from a topology, and threads that come and go.
#include <random>

#include "actors/groups/streams/streams_group.hpp"
#include "support/seed.hpp"
#include "unit/actors/kafka_group_support.hpp"
#include "unit/actors/turns.hpp"

namespace braid::test {

namespace {

/// "t" is repartitioned, and joined with "u" into a store.
StreamsWire::Topology joining_topology() {
  StreamsWire::Subtopology first{Text("0"), {Text("t")}, {}, {}, {Text("between")}, {}, {}};
  StreamsWire::Subtopology second{
      Text("1"), {Text("u")}, {}, {{Text("store"), 0, 0, {}}}, {}, {{Text("between"), 0, 0, {}}}, {{{0}, {}, {0}}}};
  return {0, {first, second}};
}

struct StreamsThread {
  StreamsThread(KafkaClient& its_client, const std::string& id, const std::string& its_process,
                StreamsWire::Topology topology = joining_topology())
      : client(&its_client), process(its_process) {
    request.group_id = Text("g");
    request.member_id = Text(id);
    request.rebalance_timeout_ms = 60000;
    request.process_id = Text(process);
    request.user_endpoint = {Text(process), 80};
    request.topology = std::move(topology);
    request.active_tasks = request.standby_tasks = request.warmup_tasks = std::vector<StreamsWire::TaskIds>();
  }
  /// It has what it is told at once, and says so with the next one.
  StreamsGroupHeartbeatResponse beat() {
    const auto response = client->call<StreamsGroupHeartbeatResponse>(request, 0);
    if (response.error_code != ErrorCode::none) return response;
    request.member_epoch = response.member_epoch;
    request.topology.reset();
    request.process_id.reset();
    request.user_endpoint.reset();
    request.endpoint_information_epoch = response.endpoint_information_epoch;
    if (response.partitions_by_user_endpoint) {
      known.clear();
      for (const auto& at : *response.partitions_by_user_endpoint) known[at.user_endpoint.host.str()] = at;
    }
    if (!response.active_tasks) return response;
    request.active_tasks->clear();
    request.standby_tasks->clear();
    for (const auto& [id, partitions] : *response.active_tasks) request.active_tasks->push_back({id, partitions});
    for (const auto& [id, partitions] : *response.standby_tasks) request.standby_tasks->push_back({id, partitions});
    return response;
  }
  int status() {
    const auto response = beat();
    REQUIRE(response.error_code == ErrorCode::none);
    return response.status->empty() ? 0 : response.status->front().status_code;
  }

  KafkaClient* client;
  std::string process;
  StreamsWire request;
  std::map<std::string, StreamsGroupHeartbeatResponse::EndpointToPartitions>
      known;  ///< by host, as Kafka Streams has it
};

}  // namespace

TEST_CASE("a Streams group says what its topics lack, and makes the internal ones") {
  KafkaWorld world;
  world.world().run_for(500);
  world.create_topic("t", 2);
  StreamsThread thread(world.client(), "a", "p");
  CHECK(thread.status() == 1);
  world.create_topic("u", 5);
  world.create_topic("store", 3);
  CHECK(thread.status() == 2);
  DeleteTopicsRequest remove;
  remove.topic_names = {Text("store")};
  thread.client->call<DeleteTopicsResponse>(remove, 5);
  CHECK(thread.status() == 3);
  CHECK(thread.request.active_tasks->empty());
  CHECK(thread.status() == 0);
  CHECK(world.partitions("between") == 5);
  CHECK(world.partitions("store") == 5);
  CHECK(*thread.request.active_tasks ==
        std::vector<StreamsWire::TaskIds>{{Text("0"), {0, 1}}, {Text("1"), {0, 1, 2, 3, 4}}});
}

TEST_CASE("tasks that nobody had are spread: those of each part, and over the processes") {
  const auto [partitions, threads_each] = GENERATE(std::pair(2, 1), std::pair(1, 2));
  KafkaWorld world;
  world.world().run_for(500);
  const StreamsWire::Topology apart{
      0, {{Text("0"), {Text("t")}, {}, {}, {}, {}, {}}, {Text("1"), {Text("u")}, {}, {}, {}, {}, {}}}};
  std::vector<StreamsThread> threads;
  for (const std::string process : {"p", "q"})
    for (int i = 0; i < threads_each; ++i)
      CHECK(threads.emplace_back(world.client(), process + std::to_string(i), process, apart).status() == 1);
  world.create_topic("t", partitions);
  world.create_topic("u", partitions);
  for (int round = 0; round < 3; ++round)
    for (StreamsThread& thread : threads) thread.beat();
  std::map<std::string, std::set<std::string>> parts;
  for (const StreamsThread& thread : threads)
    for (const auto& tasks : *thread.request.active_tasks) parts[thread.process].insert(tasks.subtopology_id.str());
  CHECK(std::ssize(parts["p"]) == partitions);
  CHECK(std::ssize(parts["q"]) == partitions);
}

TEST_CASE("a thread that loses a task while it waits for it goes on without naming its tasks") {
  KafkaWorld world;
  world.world().run_for(500);
  world.create_topic("t", 4);
  const StreamsWire::Topology plain{0, {{Text("0"), {Text("t")}, {}, {}, {}, {}, {}}}};
  KafkaClient& client = world.client();
  StreamsThread first(client, "a", "p", plain), second(client, "b", "q", plain), third(client, "c", "r", plain);
  for (StreamsThread* thread : {&first, &second, &third}) REQUIRE(thread->status() == 0);
  REQUIRE(second.request.active_tasks->empty());

  // Kafka Streams names them only when they have changed.
  StreamsWire quiet = second.request;
  quiet.active_tasks.reset();
  quiet.standby_tasks.reset();
  quiet.warmup_tasks.reset();
  bool has_task = false;
  for (int round = 0; round < 5 && !has_task; ++round) {
    first.beat();
    const auto response = client.call<StreamsGroupHeartbeatResponse>(quiet, 0);
    REQUIRE(response.error_code == ErrorCode::none);
    quiet.member_epoch = response.member_epoch;
    has_task = response.active_tasks && !response.active_tasks->empty();
  }
  CHECK(has_task);
}

TEST_CASE("a topology that cannot be is refused, and so is another one while the group has members") {
  KafkaWorld world;
  world.world().run_for(500);
  KafkaClient& client = world.client();
  using Change = void (*)(std::vector<StreamsWire::Subtopology>&);
  for (const Change change : std::initializer_list<Change>{
           [](auto& parts) { parts[1].subtopology_id = Text("0"); },
           [](auto& parts) { parts[0].source_topics.clear(); },
           [](auto& parts) { parts[0].source_topics = {Text("u")}; },
           [](auto& parts) { parts[0].source_topics = {Text("__consumer_offsets")}; },
           [](auto& parts) { parts[0].source_topic_regex = {Text(".*")}; },
           [](auto& parts) { parts[0].repartition_sink_topics.clear(); },
           [](auto& parts) { parts[1].state_changelog_topics[0].name = Text("no name"); },
           [](auto& parts) { parts[1].state_changelog_topics[0].partitions = 1; },
           [](auto& parts) { parts[1].repartition_source_topics[0].partitions = -1; },
           [](auto& parts) { parts[1].copartition_groups[0].source_topics = {1}; },
           [](auto& parts) { parts[1].copartition_groups[0].repartition_source_topics = {-1}; }}) {
    StreamsThread thread(client, "a", "p");
    change(thread.request.topology->subtopologies);
    CHECK(thread.beat().error_code == ErrorCode::streams_invalid_topology);
  }
  StreamsThread first(client, "a", "p"), other(client, "b", "p");
  other.request.topology->subtopologies[1].state_changelog_topics.clear();
  CHECK(first.status() == 1);
  CHECK(other.beat().error_code == ErrorCode::streams_invalid_topology);
  CHECK(client.call<JoinGroupResponse>(join_request("g"), 3).error_code == ErrorCode::inconsistent_group_protocol);
  first.request.member_epoch = -1;
  first.beat();
  CHECK(other.status() == 1);
}

TEST_CASE("while threads come and go and the broker restarts no task runs twice, and no process opens a store twice") {
  std::mt19937_64 random(test_seed());
  KafkaWorld world;
  world.world().run_for(500);
  world.create_topic("t", 5);
  world.create_topic("u", 7);
  KafkaClient* client = &world.client();
  IncrementalAlterConfigsRequest standbys;
  standbys.resources.push_back({32, Text("g"), {{Text("streams.num.standby.replicas"), 0, Text("1")}}});
  REQUIRE(client->call<IncrementalAlterConfigsResponse>(standbys, 1).responses.at(0).error_code == ErrorCode::none);
  std::vector<StreamsThread> threads;
  std::set<std::pair<std::string, std::int32_t>> running;
  std::set<std::tuple<std::string, std::string, std::int32_t>> open;
  const auto beat = [&](StreamsThread& thread) {
    thread.client = client;
    REQUIRE(thread.beat().error_code == ErrorCode::none);
    running.clear();
    open.clear();
    bool twice = false;
    for (const StreamsThread& each : threads)
      for (const auto* role : {&each.request.active_tasks, &each.request.standby_tasks})
        for (const auto& [id, partitions] : **role)
          for (const std::int32_t partition : partitions) {
            twice |= !open.emplace(each.process, id.str(), partition).second;
            twice |= role == &each.request.active_tasks && !running.emplace(id.str(), partition).second;
          }
    REQUIRE(!twice);
  };
  for (int round = 0; round < 60; ++round) {
    if (threads.size() < 2 || (threads.size() < 7 && random() % 2 == 0)) {
      beat(threads.emplace_back(*client, std::to_string(random()), std::to_string(random() % 3)));
    } else {
      std::swap(threads[random() % threads.size()], threads.back());
      StreamsThread leaves = threads.back();
      threads.pop_back();
      leaves.request.member_epoch = -1;
      beat(leaves);
    }
    for (std::uint64_t left = random() % 6; left > 0; --left) beat(threads[random() % threads.size()]);
    if (random() % 10 == 0) world.restart(), world.world().run_for(500), client = &world.client();
    if (round % 5 != 4) continue;
    for (int i = 0; i < 4; ++i) std::ranges::for_each(threads, beat);
    std::set<std::string> processes;
    std::set<std::size_t> loads;
    for (const StreamsThread& each : threads) {
      processes.insert(each.process);
      std::size_t load = 0;
      for (const auto& tasks : *each.request.active_tasks) load += tasks.partitions.size();
      loads.insert(load);
    }
    REQUIRE(running.size() == 12);
    REQUIRE(open.size() == (processes.size() > 1 ? 19 : 12));
    REQUIRE(*loads.rbegin() - *loads.begin() <= 1);

    // Each thread knows of all that each process has, whichever of its threads has it.
    std::ranges::for_each(threads, beat);
    for (const StreamsThread& each : threads) {
      decltype(open) told;
      for (const auto& [host, at] : each.known)
        for (const auto* role : {&at.active_partitions, &at.standby_partitions})
          for (const auto& [topic, partitions] : *role)
            for (const std::int32_t partition : partitions)
              told.emplace(host, topic.view() == "t" ? "0" : "1", partition);
      REQUIRE(told == open);
    }
  }
}

TEST_CASE("a Streams group is described three times at most in one answer") {
  KafkaWorld world;
  world.world().run_for(500);
  StreamsThread thread(world.client(), "a", "p");
  REQUIRE(thread.status() == 1);
  StreamsGroupDescribeRequest request;
  request.group_ids.assign(20, Text("g"));
  CHECK(thread.client->call<StreamsGroupDescribeResponse>(request, 0).groups.size() == 3);
}

TEST_CASE("no handler is long for the largest topology", "[timed]") {
  KafkaWorld world;
  world.world().run_for(500);
  world.create_topic("t0", 2);
  StreamsWire::Topology chain;
  for (int i = 0; i < 600; ++i) {
    const Text in("t" + std::to_string(i)), out("t" + std::to_string(i + 1));
    chain.subtopologies.push_back(
        {Text(std::to_string(i)), {}, {}, {{Text("s" + std::to_string(i)), 0, 0, {}}}, {out}, {{in, 0, 0, {}}}, {}});
    if (i == 0) chain.subtopologies[0].repartition_source_topics.clear(), chain.subtopologies[0].source_topics = {in};
  }
  StreamsThread thread(world.client(), "a", "p", chain);
  watch_turns(world.machine());
  for (int i = 0; i < 100 && thread.request.active_tasks->empty(); ++i) thread.beat(), world.world().run_for(10);
  CHECK(thread.request.active_tasks->size() == 600);
  const auto described = thread.client->call<StreamsGroupDescribeResponse>(StreamsGroupDescribeRequest{{Text("g")}}, 0);
  CHECK(described.groups.at(0).topology->subtopologies->size() == 600);
  check_turns(world.machine());
}

}  // namespace braid::test
