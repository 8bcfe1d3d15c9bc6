// Braid, Apache-2.0.
//
// A node alone answers as a cluster of one.
#include "actors/admin/node_admin.hpp"
#include "cluster/lacks_keepers.hpp"
#include "cluster/shards/lane.hpp"
#include "config/check.hpp"
#include "runtime/log.hpp"

namespace braid {
namespace {

using cluster::MemberAnswer;
using cluster::MemberRequests;
using cluster::MemberStatus;

Json::Array roles_of(const cluster::Traits& traits) {
  Json::Array roles;
  if (traits.is_broker) roles.emplace_back("broker");
  if (traits.is_journal) roles.emplace_back("journal");
  if (traits.is_meta) roles.emplace_back("meta");
  return roles;
}

/// Without a majority of the catalog or of the shards, nobody updates who leads and who is in sync.
bool has_both_majorities(const MemberStatus* status) {
  return !status || (status->follows_majority() && !cluster::lacks_keepers(*status));
}

/// Of any but the leader of shard 0.
const char* standing_in_shards(const MemberStatus& status, NodeId id) {
  if (status.is_behind_apart(id)) return "behind";
  if (status.is_in_sync(id) && !status.lacks_data) return "in sync";
  if (status.default_set && status.default_set->keeps_any(id)) return "behind";
  return status.has_any_apart(id) ? "share" : "none";
}

Json node_json(NodeId id, const std::string& address, const char* role, const char* state, const MemberStatus* status,
               std::optional<std::uint64_t> index, const std::string& note, const cluster::Traits& traits) {
  const bool is_drained = status && status->wishes.drained.contains(id);
  const cluster::DefaultSet* data = status && status->default_set ? &*status->default_set : nullptr;
  const bool leads = !status || (id == status->service_leader() && !status->lacks_data);
  const bool has_copy = leads || (data && data->copies.contains(id) && !status->lacks_data);
  const bool is_known = has_both_majorities(status);
  return Json::Object{
      {"id", id.value},
      {"address", address},
      {"role", role},
      {"state", state},
      {"has_messages", has_copy || status->has_any_apart(id)},
      {"shards", !is_known ? "unknown"
                 : leads   ? "leader"
                           : standing_in_shards(*status, id)},
      {"keeps", status ? Json(static_cast<std::int64_t>(status->shards_kept_by(id))) : Json()},
      {"leads", status && is_known ? Json(static_cast<std::int64_t>(status->loans->count_of(id))) : Json()},
      {"catalog_index", index ? Json(static_cast<std::int64_t>(*index)) : Json()},
      {"roles", roles_of(traits)},
      {"rack", traits.rack},
      {"version", std::int32_t{traits.version}},
      {"drain", !is_drained                    ? "no"
                : status->is_drained_empty(id) ? "done"
                                               : "under way"},
      {"note", note.empty() && is_drained ? std::string(status->drain_obstacle(id)) : note}};
}

Json::Array nodes_of(const MemberStatus& status, NodeId own, const cluster::Traits& traits) {
  const cluster::ReplicaStatus& it = status.replica;
  const auto role_of = [&](cluster::ReplicaId id) {
    if (it.roster.find(id) && !it.roster.is_enrolled(id)) return "leaving";
    return id == it.leader && status.follows_majority() ? "leader"
           : it.members.is_voter(id)                    ? "voter"
           : it.members.is_learner(id)                  ? "learner"
                                                        : "new";
  };
  std::map<NodeId, Json> nodes;
  for (const auto& [card, standing, proposed] : it.roster.rows) {
    const NodeId id = card.replica.node;
    if (standing != cluster::Standing::enrolled && (nodes.contains(id) || !it.members.is_member(card.replica)))
      continue;
    const bool is_up = it.peers.contains(id);
    nodes[id] =
        node_json(id, card.address, role_of(card.replica), is_up ? "up" : "unreachable", &status,
                  is_up ? std::optional(it.peers.at(id)) : std::nullopt,
                  !is_up && it.unreached.contains(card.address) ? it.unreached.at(card.address) : "", card.traits);
  }
  const std::string& note = status.awaited.empty() ? it.sentence : status.awaited;
  const bool waits = !status.awaited.empty() || it.phase != cluster::Phase::member;
  nodes[own] = node_json(own, status.address, role_of(it.replica), waits ? "waiting" : "up", &status,
                         it.catalog.applied_index, note, traits);
  Json::Array all;
  for (auto& [id, node] : nodes) all.push_back(std::move(node));
  return all;
}

/// Returns the nodes that have not started since the cluster was upgraded.
Json::Array nodes_to_upgrade(const cluster::Roster& roster) {
  std::uint16_t newest = 0;
  for (const auto each : roster.enrolled()) newest = std::max(newest, roster.find(each)->card.traits.version);
  Json::Array behind;
  for (const auto each : roster.enrolled())
    if (roster.find(each)->card.traits.version < newest) behind.emplace_back(each.node.value);
  return behind;
}

Unexpected<AdminError> invalid_setting(std::string text) {
  return {{Errc::invalid_setting, std::move(text)}};
}

}  // namespace

void NodeAdmin::catch_up(AdminReply<std::monostate> reply) {
  const auto status = services_.member->status();
  if (!status) return reply(ok);
  if (services_.duty == cluster::Duty::waiting)
    return reply(Unexpected{AdminError{Errc::not_leader, "this node does not serve yet: " + status->awaited}});
  services_.read_barrier->wait([&services = services_, reply](const MemberAnswer& answer) {
    if (answer.error != Errc::none) return reply(Unexpected{AdminError{answer.error, answer.text}});
    // The news may be that it has a successor. Its residents would still answer, with what they had.
    if (services.shard_life.is_here() && !(services.runs_services() && services.is_leader_of(cluster::kServiceShard)))
      return reply(Unexpected{AdminError{Errc::not_leader, "this node no longer leads shard 0"}});
    reply(ok);
  });
}

AdminError NodeAdmin::services_are_elsewhere() const {
  const auto status = services_.member->status();
  return {Errc::not_leader, !status->awaited.empty()
                                ? status->awaited
                                : fmt::format("node {} leads shard 0, and only it can answer this request",
                                              status->service_leader().value)};
}

Json NodeAdmin::describe_cluster() {
  const NodeId own{services_.settings.node_id};
  const auto status = services_.member->status();
  Json::Array problems, own_problems;
  probe(Probe::healthy, [&](const HealthReport& report) {
    for (const HealthCheck& check : report.checks)
      for (const std::string& problem : check.problems)
        (check.name == "cluster" ? problems : own_problems).emplace_back(problem);
  });
  std::optional leader = cluster::ReplicaId{own};
  if (status) leader = status->follows_majority() ? status->replica.leader : std::nullopt;
  const cluster::Traits traits = cluster::traits_of(services_.settings);
  Json::Array wished, differences;
  if (status) differences.assign(status->differences.begin(), status->differences.end());
  for (const NodeId node : status ? status->wishes.replicas : std::vector<NodeId>()) wished.emplace_back(node.value);
  std::int64_t leaders_to_move = 0, replica_sets_to_move = 0;
  const cluster::MovePlan moves = status ? status->moves : cluster::make_move_plan();
  for (const cluster::ShardMove& move : *moves) {
    leaders_to_move += move.leader != move.next_leader;
    replica_sets_to_move += move.replicas != move.next_replicas;
  }
  return Json::Object{{"cluster_id", status ? status->replica.catalog.cluster_id : services_.cluster_id},
                      {"state", !status                    ? "alone"
                                : !status->awaited.empty() ? "waiting"
                                : !leader                  ? "no majority"
                                : problems.empty()         ? "healthy"
                                                           : "degraded"},
                      {"has_majority", has_both_majorities(status.get())},
                      {"asked", own.value},
                      {"leader", leader ? Json(leader->node.value) : Json()},
                      {"term", status ? Json(static_cast<std::int64_t>(status->replica.term.value)) : Json()},
                      {"nodes", status ? nodes_of(*status, own, traits)
                                       : Json::Array{node_json(own, "", "leader", "up", nullptr, {}, "", traits)}},
                      {"version", std::int32_t{status ? status->replica.roster.version() : traits.version}},
                      {"to_upgrade", status ? nodes_to_upgrade(status->replica.roster) : Json::Array()},
                      {"wished", std::move(wished)},
                      {"service_host", !status                  ? Json(own.value)
                                       : status->has_services() ? Json(status->service_leader().value)
                                                                : Json()},
                      {"leaders_to_move", leaders_to_move},
                      {"replica_sets_to_move", replica_sets_to_move},
                      {"problems", problems},
                      {"own_problems", std::move(own_problems)},
                      {"differences", std::move(differences)}};
}

void NodeAdmin::remove_node(NodeId node, bool by_force, AdminReply<Json> reply) {
  if (!services_.member->status()) return reply(invalid_setting("this node is not in a cluster"));
  const auto answered = services_.member->back_to(services_.loop, [reply, node](const MemberAnswer& answer) {
    if (answer.error != Errc::none) return reply(Unexpected{AdminError{answer.error, answer.text}});
    reply(Json(Json::Object{{"removed", node.value}}));
  });
  services_.member->visit([=](MemberRequests& member) { member.remove_node(node, by_force, answered); });
}

void NodeAdmin::drain_node(NodeId node, bool is_drained, AdminReply<Json> reply) {
  if (!services_.member->status()) return reply(invalid_setting("this node is not in a cluster"));
  const auto answered = services_.member->back_to(services_.loop, [=](const MemberAnswer& answer) {
    if (answer.error != Errc::none) return reply(Unexpected{AdminError{answer.error, answer.text}});
    reply(Json(Json::Object{{is_drained ? "draining" : "undrained", node.value}}));
  });
  using enum cluster::Direction::Kind;
  services_.member->visit([=](MemberRequests& member) {
    member.direct({is_drained ? drain : undrain, {node}}, answered);
  });
}

void NodeAdmin::make_join_token(const std::string& host, std::int64_t lifetime_ms, AdminReply<Json> reply) {
  const auto link = services_.member;
  const auto answered = link->back_to(services_.loop, [this, reply](const MemberAnswer& answer) {
    if (answer.error != Errc::none) return reply(Unexpected{AdminError{answer.error, answer.text}});
    reply(Json(Json::Object{{"token", answer.text}, {"address", services_.member->status()->address}}));
  });
  link->grow(host, [=](const MemberAnswer& grown) {
    if (grown.error != Errc::none) return answered(grown);
    link->visit([=](MemberRequests& member) { member.make_join_token(lifetime_ms, answered); });
  });
}

Json NodeAdmin::list_settings() {
  Json::Array all;
  for (const Setting& setting : settings_table())
    if (setting.is_shared)
      all.push_back(
          Json::Object{{"setting", setting.name},
                       {"value", shown_value(setting, setting.get(services_.settings))},
                       {"from", services_.directory.settings()->shared.contains(setting.name) ? "cluster" : "node"}});
  return Json::Object{{"settings", std::move(all)}};
}

bool NodeAdmin::has_setting(const std::string& name, const std::string& text) {
  const auto value = parse_shared_setting(name, text);
  return value && *value == find_setting(name)->get(services_.settings);
}

Result<SetClusterSettings, AdminError> NodeAdmin::settings_command(const SettingEdits& edits,
                                                                   bool has_administrator) const {
  SetClusterSettings command;
  SharedSettings shared = services_.directory.settings()->shared;
  for (auto [name, text] : edits) {
    const Setting* setting = find_setting(name);
    const std::string usual = setting ? shared_setting_text(*setting, setting->get({})) : "";
    const auto value = parse_shared_setting(name, text.value_or(usual));
    if (!value) return invalid_setting(value.error());
    if (const std::string problem = setting_value_problem(*setting, *value); !problem.empty())
      return invalid_setting(name + ": " + problem);
    // The data node would go by its own listeners, for the clients of all nodes; and no node knows those of the others.
    if (services_.member->status() && name == "security.authentication" && *value == setting->get({}))
      return invalid_setting(name + ": a running cluster cannot be set to `auto`; use `required` or `off`");
    // In a cluster no node goes back to a value of its own.
    if (!text && services_.member->status()) text = usual;
    shared.erase(name);
    if (text) shared.emplace(name, *value);
    command.edits.push_back({name, text});
  }
  Settings next = in_force(shared, own_settings_);
  next.has_required_login = services_.settings.has_required_login;
  const auto known = check_settings(services_.settings);
  for (const SettingsConflict& conflict : check_settings(next))
    if (std::none_of(known.begin(), known.end(), [&](const auto& old) { return old.setting == conflict.setting; }))
      return invalid_setting(conflict.setting + ": " + conflict.text);
  if (needs_login(next) && !needs_login(services_.settings) && !has_administrator)
    return invalid_setting(
        "nobody could log in: first run `braid user create admin --role administrator --password-file FILE`");
  return command;
}

}  // namespace braid
