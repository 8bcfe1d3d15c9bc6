// Braid, Apache-2.0.
#include "actors/member/routing_facts.hpp"

#include "config/json.hpp"

namespace braid::member {
namespace {

std::uint64_t fact_number(const Json* value) {
  const auto* number = value ? value->get<std::int64_t>() : nullptr;
  return number ? static_cast<std::uint64_t>(*number) : 0;
}

NodeId fact_node(const Json* value) {
  return NodeId{static_cast<std::int32_t>(fact_number(value))};
}

Json fact_json(std::uint64_t number) {
  return static_cast<std::int64_t>(number);
}

Json next_change(std::string_view replaced) {
  return fact_json(fact_number(parse_json(replaced).value_or({}).find("changes")) + 1);
}

}  // namespace

IncarnationsFact read_incarnations(std::string_view text) {
  const Json json = parse_json(text).value_or({});
  leases::Voters voters{fact_number(json.find("voters version"))};
  for (const Json& each : json.items("voters")) voters.nodes.insert(fact_node(&each));
  std::map<NodeId, leases::Incarnations::Life> lives;
  for (const Json& row : json.items("nodes")) {
    auto& life = lives[fact_node(row.find("node"))];
    life = {.number = fact_number(row.find("number")),
            .start = fact_number(row.find("start")),
            .is_fenced = row.find("fenced") != nullptr,
            .is_condemned = row.find("condemned") != nullptr,
            .withdrawals = fact_number(row.find("withdrawals"))};
    for (const Json& report : row.items("reports"))
      life.reports[fact_node(report.find("voter"))] = fact_number(report.find("version"));
  }
  return {leases::Incarnations(std::move(lives)), std::move(voters)};
}

std::string write_incarnations(const IncarnationsFact& fact, std::string_view replaced) {
  Json::Array voters, nodes;
  for (const NodeId voter : fact.voters.nodes) voters.emplace_back(voter.value);
  for (const auto& [node, life] : fact.incarnations.lives()) {
    Json::Array reports;
    for (const auto& [voter, version] : life.reports)
      reports.emplace_back(Json::Object{{"voter", voter.value}, {"version", fact_json(version)}});
    Json::Object row{{"node", node.value},
                     {"number", fact_json(life.number)},
                     {"start", fact_json(life.start)},
                     {"withdrawals", fact_json(life.withdrawals)},
                     {"reports", std::move(reports)}};
    if (life.is_fenced) row.emplace_back("fenced", 1);
    if (life.is_condemned) row.emplace_back("condemned", 1);
    nodes.emplace_back(std::move(row));
  }
  return to_json(Json::Object{{"changes", next_change(replaced)},
                              {"voters version", fact_json(fact.voters.version)},
                              {"voters", std::move(voters)},
                              {"nodes", std::move(nodes)}});
}

interest::StoredSummaries read_summaries(std::string_view text) {
  const Json json = parse_json(text).value_or({});
  interest::StoredSummaries stored;
  for (const Json& row : json.items("shards")) {
    auto& [rank, summary] = stored[ShardId{static_cast<std::uint32_t>(fact_number(row.find("shard")))}];
    rank = {LeaderEpoch{static_cast<std::int32_t>(fact_number(row.find("epoch")))}, fact_number(row.find("life"))};
    summary.is_all = row.find("all") != nullptr;
    for (const Json& level : row.items("levels")) summary.first_levels.insert(fact_number(&level));
  }
  return stored;
}

std::string write_summaries(const interest::StoredSummaries& summaries, std::string_view replaced) {
  Json::Array shards;
  for (const auto& [shard, stored] : summaries) {
    Json::Array levels;
    for (const std::uint64_t level : stored.summary.first_levels) levels.push_back(fact_json(level));
    Json::Object row{
        {"shard", fact_json(shard.value)}, {"epoch", stored.rank.first.value}, {"life", fact_json(stored.rank.second)}};
    if (!levels.empty()) row.emplace_back("levels", std::move(levels));
    if (stored.summary.is_all) row.emplace_back("all", 1);
    shards.emplace_back(std::move(row));
  }
  return to_json(Json::Object{{"changes", next_change(replaced)}, {"shards", std::move(shards)}});
}

}  // namespace braid::member
