// Braid, Apache-2.0.
//
// `braid cluster ...`, `braid node ...`, `braid partition ...`, `braid shard ...` and `braid health`.
#include <unistd.h>

#include <algorithm>
#include <set>
#include <thread>

#include "apps/braid/awaited_transfer.hpp"
#include "apps/braid/commands.hpp"
#include "config/units.hpp"

namespace braid::cli {
namespace {

const Columns node_columns{"NODE=id", "address", "role",  "state", "CATALOG=catalog_index",
                           "shards",  "keeps",   "leads", "rack",  "roles",
                           "version", "drain"};

std::string path_of_node(const Call& call) {
  if (call.operands.empty()) return "/api/v1/nodes/self";
  if (!parse_integer(call.operands[0])) fail_usage("ID: expected a node.id, not '" + call.operands[0] + "'");
  return "/api/v1/nodes/" + call.operands[0];
}

/// On a terminal or with `--progress`, this says on standard error what a command is waiting for.
class WaitReport {
 public:
  explicit WaitReport(Call& call) : call_(call), is_shown_(call.has("progress") || ::isatty(STDERR_FILENO) != 0) {}

  /// `state` is the latest answer, which is the cluster's status for most commands.
  void show(const Json& state) {
    constexpr std::int64_t kIntervalUs = 2'000'000;
    if (!is_shown_ || monotonic_us() < next_us_) return;
    next_us_ = monotonic_us() + kIntervalUs;
    const std::int64_t leaders = number_of(state, "leaders_to_move"), sets = number_of(state, "replica_sets_to_move");
    call_.err << "waiting for " << (monotonic_us() - began_us_) / 1'000'000 << " s";
    if (leaders + sets > 0)
      call_.err << ": " << counted(leaders, "leader") << " and " << counted(sets, "replica set") << " still to move";
    call_.err << std::endl;
  }

 private:
  Call& call_;
  const bool is_shown_;
  const std::int64_t began_us_ = monotonic_us();
  std::int64_t next_us_ = 0;
};

/// Returns the answer at `path` once it is as wanted. `otherwise` is the error at `--timeout`.
Json await_answer(Call& call, const std::string& path, const std::function<bool(const Json&)>& is_wanted,
                  const std::string& otherwise) {
  const std::int64_t until_us = monotonic_us() + 1000 * call.duration_ms("timeout", 300'000);
  WaitReport report(call);
  for (; monotonic_us() < until_us; std::this_thread::sleep_for(std::chrono::milliseconds(100))) try {
      // The node that is asked starts anew when it gives up the shards: it says 504, then 503 or nothing.
      const auto answer = call.admin().exchange("GET", path);
      if (answer.status == 504) continue;
      if (answer.status != 200) fail_refused(answer);
      Json state = parse_json(answer.body).value_or({});
      if (is_wanted(state)) return state;
      report.show(state);
    } catch (const Failure& failure) {
      if (failure.exit_code != exit_code::unhealthy) throw;
    }
  fail(otherwise, exit_code::unhealthy);
}

Json await_cluster(Call& call, const std::function<bool(const Json&)>& is_wanted, const std::string& otherwise) {
  return await_answer(call, "/api/v1/cluster", is_wanted, otherwise);
}

/// Only such a status shows that a request was overruled. A node that has just been started, or has no majority, may
/// tell of the time before it.
bool is_up_to_date(const Json& cluster) {
  return cluster.text("state") == "healthy" || cluster.text("state") == "degraded";
}

/// Null when there is none, or it was removed and is leaving.
Json node_in_cluster(const Json& cluster, std::int64_t id) {
  for (const Json& node : cluster.items("nodes"))
    if (number_of(node, "id") == id && node.text("role") != "leaving") return node;
  return {};
}

std::int64_t node_named(const std::string& word) {
  const auto id = parse_integer(word);
  if (!id || *id < 0 || *id > INT32_MAX) fail_usage("ID: expected a node.id, not '" + word + "'");
  return *id;
}

/// The nodes of which the cluster's status says one of these about the shards.
std::set<std::int64_t> nodes_whose_shards(const Json& cluster, std::initializer_list<std::string_view> are) {
  std::set<std::int64_t> found;
  for (const Json& node : cluster.items("nodes"))
    if (std::ranges::count(are, node.text("shards")) != 0) found.insert(number_of(node, "id"));
  return found;
}

}  // namespace

void health(Call& call) {
  const Json answer = call.ask("GET", "/healthz");
  call.say(answer, answer.text("status"));
}

void health_accept(Call& call) {
  const Json answer = call.ask("POST", "/api/v1/health/accept");
  call.say(answer, "accepted " + text_of(answer, "accepted") + " damages");
}

void cluster_status(Call& call) {
  const Json answer = call.ask("GET", "/api/v1/cluster");
  call.show(answer, [&] {
    std::vector<Row> rows{{"cluster", text_of(answer, "cluster_id")}};
    for (const char* name : {"state", "leader", "term"}) rows.push_back({name, text_of(member_of(answer, name))});
    rows.push_back(
        {"version",
         text_of(member_of(answer, "version")) +
             (answer.items("to_upgrade").empty() ? "" : "; still to upgrade: " + text_of(answer, "to_upgrade"))});
    if (!answer.items("wished").empty()) rows.push_back({"moved to", text_of(answer, "wished")});
    if (number_of(answer, "leaders_to_move") + number_of(answer, "replica_sets_to_move") > 0)
      rows.push_back({"still to move", text_of(answer, "leaders_to_move") + " leaders, " +
                                           text_of(answer, "replica_sets_to_move") + " replica sets"});
    for (const Json& problem : answer.items("problems")) rows.push_back({"problem", text_of(problem)});
    for (const Json& problem : answer.items("own_problems"))
      rows.push_back({"problem of node " + text_of(answer, "asked"), text_of(problem)});
    for (const Json& each : answer.items("differences")) rows.push_back({"warning", text_of(each)});
    print_table(call.out, rows);
    print_section(call.out, answer.items("nodes"), node_columns);
  });
  // Older brokers do not send `has_majority`.
  if (text_of(answer, "has_majority") == "false" || member_of(answer, "leader") == Json())
    call.exit_code = exit_code::unhealthy;
}

void cluster_join_token(Call& call) {
  const std::string valid_for = call.text("valid-for", "1h");
  const Json answer = call.ask("POST", "/api/v1/cluster/join-tokens",
                               Json::Object{{"valid_for", valid_for}, {"host", call.text("host")}});
  call.show(answer, [&] {
    print_table(call.out, {{answer.text("token")}});
    print_table(call.err, {{"For " + valid_for + " new nodes that reach " + answer.text("address") +
                            " join with: braid serve --set node.id=ID --set cluster.join_token=TOKEN"}});
  });
}

void node_list(Call& call) {
  const Json answer = call.ask("GET", "/api/v1/nodes");
  call.show_list(answer, answer.items("nodes"), node_columns);
}

void node_status(Call& call) {
  const Json node = call.ask("GET", path_of_node(call));
  call.show_list(node, {&node, 1}, node_columns);
  if (call.form() == OutputForm::table && !node.text("note").empty()) print_table(call.out, {{node.text("note")}});
}

void node_drain(Call& call) {
  const std::int64_t id = node_named(call.operands[0]);
  const std::string path = path_of_node(call), node = "node " + call.operands[0];
  call.confirm("Send the clients of " + node + " to the others?");
  const Json begun = call.ask("PUT", path + "/drain");
  if (call.has("no-wait")) return call.say(begun, node + " is being drained");
  const auto is_drained = [&](const Json& cluster) {
    const std::string drain = node_in_cluster(cluster, id).text("drain");
    if (is_up_to_date(cluster) && drain.empty()) fail(node + " was removed meanwhile", exit_code::not_found);
    if (is_up_to_date(cluster) && drain == "no") fail(node + " was undrained meanwhile");
    return drain == "done";
  };
  const Json cluster = await_cluster(
      call, is_drained,
      node + " is still being drained; `braid node status " + call.operands[0] + "` says what it waits for");
  call.say(node_in_cluster(cluster, id), node + " is drained");
}

void node_undrain(Call& call) {
  call.say(call.ask("DELETE", path_of_node(call) + "/drain"), "node " + call.operands[0] + " takes clients again");
}

void node_remove(Call& call) {
  call.confirm("Take node " + call.operands[0] + " out of the cluster permanently?");
  const Json answer = call.ask("DELETE", path_of_node(call) + (call.has("force") ? "?force=true" : ""));
  call.say(answer, "removed node " + text_of(answer, "removed"));
}

void cluster_rebalance(Call& call) {
  if (call.has("dry-run")) {
    const Json plan = call.ask("GET", "/api/v1/cluster/moves?rebalance=true");
    if (plan.items("moves").empty()) return call.say(plan, "nothing would move");
    return call.show_list(plan, plan.items("moves"), {"shard", "leader", "next_leader", "replicas", "next_replicas"});
  }
  call.say(call.ask("DELETE", "/api/v1/cluster/replicas"), "the cluster now places replicas and leaders itself");
}

void partition_move(Call& call) {
  Json::Array nodes;
  std::set<std::int64_t> wanted;
  for (const std::string& word : call.operands) nodes.emplace_back(*wanted.insert(node_named(word)).first);
  const std::string these = "nodes " + text_of(nodes);
  call.confirm("Move all partitions and queues to " + these + "?");
  const Json begun = call.ask("PUT", "/api/v1/cluster/replicas", Json::Object{{"nodes", nodes}});
  if (call.has("no-wait")) return call.say(begun, "all partitions are being moved to " + these);
  const auto are_there = [&](const Json& cluster) {
    if (nodes_whose_shards(cluster, {"leader", "in sync"}) == wanted &&
        nodes_whose_shards(cluster, {"behind", "share"}).empty())
      return true;
    if (is_up_to_date(cluster) && !std::ranges::is_permutation(cluster.items("wished"), nodes))
      fail("the move was cancelled or replaced, or one of its nodes was drained or removed");
    return false;
  };
  call.say(
      await_cluster(call, are_there, "the partitions are still being moved; `braid cluster status` shows the progress"),
      "all partitions are on " + these);
}

void partition_transfer(Call& call) {
  const std::int64_t id = node_named(call.operands[0]);
  const std::string node = "node " + call.operands[0];
  call.confirm("Move shard 0 and the cluster's services to " + node + "? Their clients wait meanwhile.");
  const Json begun = call.ask("PUT", "/api/v1/cluster/leader", Json::Object{{"node", id}});
  if (call.has("no-wait")) return call.say(begun, node + " is appointed");
  AwaitedTransfer transfer(id, monotonic_us());
  const auto leads = [&](const Json& cluster) {
    const auto leaders = nodes_whose_shards(cluster, {"leader"});
    if (leaders.empty() || !is_up_to_date(cluster)) return false;
    const std::int64_t leader = *leaders.begin();
    if (transfer.is_overruled(leader, monotonic_us()))
      fail("node " + std::to_string(leader) + " leads shard 0: another request or a failure replaced this transfer");
    return leader == id && (!cluster.find("service_host") || member_of(cluster, "service_host") == Json(id));
  };
  call.say(await_cluster(call, leads, node + " does not lead yet; `braid cluster status` says why"),
           node + " leads shard 0");
}

void shard_list(Call& call) {
  const Json answer = call.ask("GET", "/api/v1/shards");
  call.show_list(answer, answer.items("shards"),
                 {"shard", "kind", "leader", "replicas", "in_sync", "PREFERRED=preferred_leader"});
}

void shard_move(Call& call) {
  const auto shard = parse_integer(call.operands[0]);
  if (!shard || *shard < 0) fail_usage("SHARD: expected the number of a shard, not '" + call.operands[0] + "'");
  const std::int64_t id = node_named(call.operands[1]);
  const std::string name = "shard " + std::to_string(*shard), node = "node " + std::to_string(id);
  const Json begun =
      call.ask("PUT", "/api/v1/shards/" + std::to_string(*shard) + "/leader", Json::Object{{"node", id}});
  if (call.has("no-wait")) return call.say(begun, "the leader of " + name + " is moving to " + node);
  const auto row_in = [&](const Json& list) -> const Json& {
    const auto rows = list.items("shards");
    if (*shard >= std::ssize(rows)) fail("the broker does not list " + name);
    return rows[static_cast<std::size_t>(*shard)];
  };
  const auto has_moved = [&](const Json& list) {
    // Where all shards follow shard 0, that has no preferred leader.
    if (*shard != 0 && member_of(row_in(list), "preferred_leader") != Json(id))
      fail("the move was cancelled or replaced, or a replica of the shard was drained or removed");
    return number_of(row_in(list), "leader") == id;
  };
  const Json list =
      await_answer(call, "/api/v1/shards", has_moved,
                   node + " does not lead " + name + " yet; see `braid shard list` and `braid cluster status`");
  call.say(row_in(list), node + " leads " + name);
}

}  // namespace braid::cli
