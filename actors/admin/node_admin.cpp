// Braid, Apache-2.0.
#include "actors/admin/node_admin.hpp"

#include <algorithm>
#include <tuple>

#include "actors/admin/admin_agent.hpp"
#include "actors/admin/amqp_table.hpp"
#include "actors/admin/call/call.hpp"
#include "actors/admin/definitions.hpp"
#include "actors/admin/extension_routes.hpp"
#include "actors/admin/group_lag.hpp"
#include "actors/admin/topic_page.hpp"
#include "actors/door/caller.hpp"
#include "actors/hooks/hooks.hpp"
#include "actors/log/health/node_health.hpp"
#include "actors/metrics/client_telemetry.hpp"
#include "actors/metrics/process_metrics.hpp"
#include "actors/metrics/table.hpp"
#include "actors/vhosts/bridge_interface.hpp"
#include "actors/vhosts/definitions/policy.hpp"
#include "cluster/lacks_keepers.hpp"
#include "runtime/machine_facts.hpp"

namespace braid {

namespace {
/// More partitions than this are not asked one by one for a description.
constexpr std::size_t kMaxDescribed = 1000;

Unexpected<AdminError> not_answered() {
  return Unexpected{AdminError{Errc::shutting_down, "the broker is shutting down, or the shards have moved"}};
}

/// One metric for the files of `tls` and of `cluster.tls`, so that one alert watches both.
void add_certificates_of_nodes(LoopMetrics& to, const cluster::CertificateFigures& of_nodes) {
  to.tls_reloads_done += of_nodes.reloads_done;
  to.tls_reloads_failed += of_nodes.reloads_failed;
  if (of_nodes.expiry_s != 0 && (to.tls_expiry_s == 0 || of_nodes.expiry_s < to.tls_expiry_s))
    to.tls_expiry_s = of_nodes.expiry_s;
}

std::size_t count_leaderless_shards(const Services& services) {
  const auto status = services.member->status();
  if (!status) return 0;
  const bool lacks_keepers = cluster::lacks_keepers(*status);
  std::size_t count = 0;
  for (ShardId shard{0}; shard.value < services.shard_homes.size(); ++shard.value) {
    const cluster::ReplicaSet* set = services.loans->set_of(shard);
    const auto is_in_reach = [&](NodeId node) { return status->is_in_reach(node); };
    const bool lacks_majority =
        set ? 2 * std::ranges::count_if(set->found.voters, is_in_reach) <= std::ssize(set->found.voters)
            : lacks_keepers;
    const bool is_led =
        services.is_leader_of(shard) ? status->reaches_majority() : status->is_in_reach(services.leader_of(shard));
    count += lacks_majority || !is_led || status->unable.contains(services.leader_of(shard)) ||
             (shard == cluster::kServiceShard && !status->has_services());
  }
  return count;
}

/// Where it votes, or is to fill the place of a voter that is gone, as behind a new disk. Nobody counts on who is to
/// relieve a voter that is still there.
bool is_behind_as_voter(const cluster::MemberStatus& status) {
  const NodeId own = status.replica.replica.node;
  const auto is_to_fill_place = [&](const auto& apart) {
    const cluster::Followers& found = apart.second.found;
    return found.voters.size() < status.wanted_copies() && found.members.contains(own) && !found.in_sync.contains(own);
  };
  if (status.is_behind_apart(own) || std::ranges::any_of(status.loans->apart, is_to_fill_place)) return true;
  if (!status.default_set || status.is_in_sync(own)) return false;
  const cluster::DefaultSet& data = *status.default_set;
  const bool may_be_next =
      data.moving.empty() ? std::ranges::count(status.possible_keepers(), own) > 0 : data.moving.contains(own);
  return data.copies.contains(own) || (may_be_next && data.copies.size() < status.wanted_copies());
}

std::vector<std::pair<NodeId, bool>> who_is_behind(const cluster::MemberStatus& status) {
  std::vector<std::pair<NodeId, bool>> all;
  for (const auto each : status.replica.roster.enrolled()) {
    const NodeId node = each.node;
    const bool is_keeper = status.default_set->keeps_any(node);
    if (!is_keeper && !status.has_any_apart(node)) continue;
    const bool lags = is_keeper && !status.is_in_sync(node);
    all.emplace_back(node, lags || status.is_behind_apart(node));
  }
  return all;
}

AdminError error_of(Errc code, std::string text) {
  return {code, text.empty() ? std::string(to_string(code)) : text};
}

AdminError no_topic(const std::string& name) {
  return {Errc::unknown_topic, "there is no topic '" + name + "'"};
}

/// Has AMQP's definitions changed; `said` makes the reply of the keeper's.
template <class Request, class Said>
void ask_keeper(AdminAgent* self, const Services& services, const Request& request, const AdminReply<bool>& reply,
                Said said) {
  ask(
      self, services.amqp_definitions, request,
      [reply, said](const amqp::Defined& defined) { reply(said(defined.refusal)); },
      [reply](const caf::error&) { reply(not_answered()); });
}

/// `answer` is what is said of it when that is done.
template <class Request>
void define(AdminAgent* self, const Services& services, const Request& request, bool answer,
            const AdminReply<bool>& reply) {
  ask_keeper(self, services, request, reply, [answer](const amqp::Refusal& refusal) -> Result<bool, AdminError> {
    if (refusal) return Unexpected{braid::error_of(*refusal)};
    return answer;
  });
}

/// False: it was not there, or its virtual host was not (530). Only the keeper knows what has come in between, and
/// whether the catalog has taken an earlier deletion.
template <class Request>
void drop_definition(AdminAgent* self, const Services& services, const Request& request,
                     const AdminReply<bool>& reply) {
  ask_keeper(self, services, request, reply, [](const amqp::Refusal& refusal) -> Result<bool, AdminError> {
    if (!refusal) return true;
    if (refusal->code == amqp::ReplyCode::not_found || refusal->code == amqp::ReplyCode::not_allowed) return false;
    return Unexpected{braid::error_of(*refusal)};
  });
}
}  // namespace

/// In the agent's context, since only an actor can ask others. An agent that has failed over one request is followed by
/// another.
template <class Work>
void NodeAdmin::as_agent(Work work) {
  const auto agent = [this] { return static_cast<AdminAgent*>(caf::actor_cast<caf::abstract_actor*>(agent_)); };
  if (!agent_ || agent()->getf(caf::abstract_actor::is_cleaned_up_flag))
    agent_ = spawn_on<AdminAgent>(services_.loop, all_, services_);
  agent()->enter([&] { work(agent()); });
}

/// The same when what is stored of AMQP has been read, which a start does not wait for.
template <class T, class Work>
void NodeAdmin::with_definitions(AdminReply<T> reply, Work work) {
  if (!has_services()) return reply(Unexpected{services_are_elsewhere()});
  as_agent([&](AdminAgent* self) {
    ask(
        self, services_.amqp_definitions, amqp::OpenVhost{std::string(amqp::default_vhost)},
        [self, reply, work](const amqp::Defined&) { work(self, reply); },
        [reply](const caf::error&) { reply(not_answered()); });
  });
}

void NodeAdmin::begin(AdminTask task, const AdminRequest& request, AdminAnswer reply) {
  auto arguments = read_arguments(request);
  if (!arguments) return reply(arguments.error());
  if (task.needs_services && !has_services())
    return reply(error_at(request.route->path, 503, "not_leader", services_are_elsewhere().text));
  const auto handle =
      spawn_on<AdminCall>(services_.loop, all_, services_, *this, request, std::move(*arguments), std::move(reply));
  static_cast<AdminCall*>(caf::actor_cast<caf::abstract_actor*>(handle))
      ->begin(task, (task.needs_services || task.calls_leaders) && !task.is_upkeep && request.route->method != "GET");
}

void NodeAdmin::create_topic(const NewTopicRequest& request, AdminReply<TopicInfo> reply) {
  as_agent([&](AdminAgent* self) {
    CreateTopics create;
    NewTopic topic;
    topic.name = request.name;
    topic.partitions = request.partitions.value_or(services_.settings.kafka_protocol.default_partitions);
    topic.config = request.config;
    topic.owner = request.owner;
    create.topics.push_back(std::move(topic));
    ask(
        self, services_.catalog, std::move(create),
        [reply](const TopicsApplied& applied) {
          if (applied.error != Errc::none) return reply(Unexpected{error_of(applied.error, applied.reason)});
          const auto& outcome = applied.topics.at(0);
          if (outcome.error != Errc::none) return reply(Unexpected{error_of(outcome.error, outcome.reason)});
          reply(info_of(*outcome.topic));
        },
        [reply](const caf::error&) { reply(not_answered()); });
  });
}

void NodeAdmin::delete_topic(const std::string& name, AdminReply<std::monostate> reply) {
  as_agent([&](AdminAgent* self) {
    const auto topic = services_.directory.find(name);
    if (!topic) return reply(Unexpected{no_topic(name)});
    // By its id: a request that has timed out may still be committed, when the name is another topic's.
    DeleteTopics remove;
    remove.topics.push_back({name, topic->id});
    ask(
        self, services_.catalog, std::move(remove),
        [reply](const TopicsApplied& applied) {
          if (applied.error != Errc::none) return reply(Unexpected{error_of(applied.error, applied.reason)});
          const auto& outcome = applied.topics.at(0);
          if (outcome.error != Errc::none) return reply(Unexpected{error_of(outcome.error, outcome.reason)});
          reply(ok);
        },
        [reply](const caf::error&) { reply(not_answered()); });
  });
}

void NodeAdmin::list_topics(const security::Rights& rights, const PageWish& wish, bool with_figures,
                            AdminReply<TopicPage> reply) {
  as_agent([&](AdminAgent* self) { page_topics(self, rights, wish, with_figures, std::move(reply)); });
}

void NodeAdmin::describe_topic(const std::string& name, AdminReply<TopicDescription> reply) {
  as_agent([&](AdminAgent* self) {
    const auto topic = services_.directory.find(name);
    if (!topic) return reply(Unexpected{no_topic(name)});
    auto description = std::make_shared<TopicDescription>();
    description->topic = info_of(*topic);
    description->settings = describe_topic_config(topic->config, services_.settings.topic_defaults,
                                                  services_.directory.settings()->topic_defaults);
    const auto status = services_.member->status();
    for (const PartitionPlacement& partition : topic->partitions) {
      if (description->shards.size() == kMaxDescribed) break;
      description->shards.push_back(partition.shard);
      if (description->assignments.contains(partition.shard)) continue;
      auto assignment = cluster::assignment_of(status.get(), NodeId{services_.settings.node_id}, partition.shard);
      if (topic->settings.durability == Durability::memory) assignment = cluster::Assignment::only(assignment.leader);
      description->assignments.emplace(partition.shard, std::move(assignment));
    }
    const auto count = description->shards.size();
    description->partitions.resize(count);
    auto left = std::make_shared<std::size_t>(count + 1);
    auto failure = std::make_shared<Errc>(Errc::none);
    auto one_less = [description, left, failure, reply] {
      if (--*left != 0) return;
      if (*failure != Errc::none) return reply(Unexpected{error_of(*failure, {})});
      reply(std::move(*description));
    };
    for (std::size_t i = 0; i < count; ++i)
      look_at(self, services_, topic->partitions[i].id, DescribeLog{},
              [description, i, failure, one_less](const LogDescription& log) {
                if (log.error != Errc::none) *failure = log.error;
                description->partitions[i] = {PartitionIndex(static_cast<std::int32_t>(i)), log.log_start,
                                              log.high_watermark, log.bytes};
                one_less();
              });
    one_less();
  });
}

std::pair<std::string, bool> NodeAdmin::topic_keeping(std::string_view name) {
  return {std::string(services_.routes.home_of(name)),
          services_.routes.topic_for(name, services_.directory) != nullptr};
}

void NodeAdmin::list_vhosts(AdminReply<std::vector<VhostInfo>> reply) {
  with_definitions(std::move(reply), [this](AdminAgent*, const AdminReply<std::vector<VhostInfo>>& answer) {
    std::vector<VhostInfo> all;
    services_.amqp.for_each([&](const amqp::VhostView& vhost) { all.push_back(info_of(vhost.definition())); });
    std::sort(all.begin(), all.end(), [](const VhostInfo& a, const VhostInfo& b) { return a.name < b.name; });
    answer(std::move(all));
  });
}

void NodeAdmin::set_vhost(const VhostInfo& vhost, AdminReply<bool> reply) {
  auto request = vhost_request(vhost);
  if (!request) return reply(Unexpected{AdminError{Errc::invalid_setting, request.error()}});
  with_definitions(std::move(reply), [this, request = *request](AdminAgent* self, const AdminReply<bool>& answer) {
    define(self, services_, request, services_.amqp.find(request.name) == nullptr, answer);
  });
}

void NodeAdmin::delete_vhost(const std::string& name, AdminReply<bool> reply) {
  with_definitions(std::move(reply), [this, name](AdminAgent* self, const AdminReply<bool>& answer) {
    drop_definition(self, services_, amqp::DropVhost{name}, answer);
  });
}

void NodeAdmin::list_policies(bool of_operator, AdminReply<Policies> reply) {
  with_definitions(std::move(reply), [this, of_operator](AdminAgent*, const AdminReply<Policies>& answer) {
    Policies all;
    services_.amqp.for_each([&](const amqp::VhostView& vhost) {
      all.vhosts.push_back(vhost.name());
      for (const auto& [name, policy] : vhost.policies(of_operator))
        all.policies.push_back(info_of(policy->definition()));
    });
    std::sort(all.vhosts.begin(), all.vhosts.end());
    std::sort(all.policies.begin(), all.policies.end(), [](const PolicyInfo& a, const PolicyInfo& b) {
      return std::tie(a.vhost, a.name) < std::tie(b.vhost, b.name);
    });
    answer(std::move(all));
  });
}

void NodeAdmin::set_policy(const PolicyInfo& policy, AdminReply<bool> reply) {
  auto request = policy_request(policy);
  if (!request) return reply(Unexpected{AdminError{Errc::invalid_setting, request.error()}});
  with_definitions(std::move(reply), [this, request = *request](AdminAgent* self, const AdminReply<bool>& answer) {
    const auto vhost = services_.amqp.find(request.vhost);
    const bool is_new = !vhost || !vhost->policies(request.of_operator).contains(request.name);
    define(self, services_, request, is_new, answer);
  });
}

void NodeAdmin::delete_policy(const std::string& vhost, const std::string& name, bool of_operator,
                              AdminReply<bool> reply) {
  with_definitions(std::move(reply), [=, this](AdminAgent* self, const AdminReply<bool>& answer) {
    drop_definition(self, services_, amqp::DropPolicy{vhost, name, of_operator}, answer);
  });
}

void NodeAdmin::export_definitions(const std::optional<std::string>& vhost, AdminReply<Json> reply) {
  with_definitions(std::move(reply), [this, vhost](AdminAgent* self, const AdminReply<Json>& answer) {
    braid::export_definitions(self, services_, vhost, answer);
  });
}

void NodeAdmin::import_definitions(std::shared_ptr<const Json> definitions, const std::optional<std::string>& vhost,
                                   AdminReply<std::vector<std::string>> reply) {
  with_definitions(std::move(reply), [this, definitions = std::move(definitions), vhost](
                                         AdminAgent* self, const AdminReply<std::vector<std::string>>& answer) {
    braid::import_definitions(self, services_, definitions, vhost, answer);
  });
}

void NodeAdmin::change_settings(const SettingEdits& edits, bool has_administrator, AdminReply<Json> reply) {
  const auto command = settings_command(edits, has_administrator);
  if (!command) return reply(Unexpected{command.error()});
  as_agent([&](AdminAgent* self) {
    ask(
        self, services_.catalog, *command,
        [this, reply](const ClusterSettingsApplied& applied) {
          if (applied.error != Errc::none) return reply(Unexpected{error_of(applied.error, applied.reason)});
          reply(list_settings());
        },
        [reply](const caf::error&) { reply(not_answered()); });
  });
}

void NodeAdmin::ask_registry(AskRegistry request, AdminReply<RegistryAnswered> reply) {
  if (!has_services()) return reply(Unexpected{services_are_elsewhere()});
  as_agent([&](AdminAgent* self) {
    ask(
        self, registry_, std::move(request), [reply](const RegistryAnswered& answered) { reply(answered); },
        [reply](const caf::error&) { reply(not_answered()); });
  });
}

void NodeAdmin::probe(Probe probe, std::function<void(const HealthReport&)> reply) {
  const bool has_to_be_in_sync = probe == Probe::in_sync;
  if (has_to_be_in_sync) probe = Probe::ready;
  // No other loop is asked: it may be the one that does not turn.
  HealthReport report = services_.health->report(probe, services_.loop.now_ms());
  if (const auto status = services_.member->status(); status && probe != Probe::live) {
    const bool counts =
        probe == Probe::healthy || !status->awaited.empty() || status->replica.phase != cluster::Phase::member;
    report.checks.push_back({"cluster", counts ? status->problems() : std::vector<std::string>()});
    if (probe == Probe::ready && !counts && (status->lacks_majority || !cluster::reaches_both_majorities(*status)))
      report.checks.back().problems.emplace_back("this node cannot reach a majority of the cluster");
    if (probe == Probe::ready && !counts && !status->service_host)
      report.checks.back().problems.emplace_back("the cluster has not begun to serve");
    if (probe == Probe::healthy && (count_leaderless_shards(services_) > 0 || services_.duty == cluster::Duty::waiting))
      report.checks.back().problems.emplace_back("shards are leaderless: no reachable node serves them");
    if (probe == Probe::healthy)
      for (const NodeId other : services_.health->contradicted_by())
        report.checks.back().problems.push_back("the shards' logs here and on node " + std::to_string(other.value) +
                                                " contradict each other, as when a data directory was restored from an "
                                                "old copy: empty the data directory of one of the two nodes");
    if (probe == Probe::ready && status->wishes.drained.contains(status->replica.replica.node))
      report.checks.back().problems.emplace_back("this node is drained");
    if (has_to_be_in_sync && is_behind_as_voter(*status))
      report.checks.back().problems.emplace_back("this node has not caught up with its shards");
  }
  // The admin port has some to spare, so it would look well while no client gets in.
  if (probe == Probe::healthy && !has_spare_descriptors(1))
    report.checks.push_back({"open files", {"new clients are refused: raise the limit of open files (LimitNOFILE)"}});
  if (probe == Probe::healthy && services_.hooks) {
    report.checks.push_back({"extensions", {}});
    auto& problems = report.checks.back().problems;
    for (const auto& each : services_.hooks->extensions()) {
      if (each->is_stopped()) problems.push_back("the extension " + each->name + " is stopped: " + each->why_stopped());
      if (each->is_disabled && services_.directory.find(state_topic_of(*each)))
        problems.push_back("the extension " + each->name +
                           " has been used and is disabled, so what it has stored does not run");
      for (std::string& problem : each->problems()) problems.push_back(std::move(problem));
    }
  }
  reply(report);
}

void NodeAdmin::accept_damage(AdminReply<std::size_t> reply) {
  as_agent([&](AdminAgent* self) {
    ask(
        self, services_.health_watch, AcceptDamage{},
        [reply](const DamageAccepted& accepted) {
          if (accepted.stored) return reply(accepted.damages);
          reply(Unexpected{
              AdminError{Errc::storage_failed,
                         "the damage was accepted, but writing that to disk failed: accept it again after a restart"}});
        },
        [reply](const caf::error&) { reply(not_answered()); });
  });
}

void NodeAdmin::gather_figures(std::function<void(const NodeFigures&)> done) {
  as_agent([&](AdminAgent* self) {
    gather_metrics({all_.begin(), all_.end()}, services_.loop, self->guard([this, done](NodeFigures node) {
      node.pushed = services_.telemetry->figures(services_.loop.now_ms());
      node.pools = pool_levels(services_, node.counted());
      node.started_s = static_cast<std::uint64_t>(started_.value / 1000);
      services_.amqp.for_each([&](amqp::VhostView& vhost) {
        const amqp::QueuePlace* bridge = vhost.find_queue(amqp::bridge_queue);
        node.queues += vhost.topology().queues() - (bridge && bridge->exclusive_to == amqp::bridge_owner ? 1 : 0);
        node.exchanges += vhost.topology().declared_exchanges();
        ++node.vhosts;
      });
      const Json cluster = describe_cluster();
      node.nodes = cluster.items("nodes").size();
      for (const Json& each : cluster.items("nodes")) node.nodes_unreachable += each.text("state") == "unreachable";
      node.has_leader = *cluster.find("leader") != Json();
      const auto status = services_.member->status();
      if (status) add_certificates_of_nodes(node.loops.front().counted, status->certificates);
      if (status && status->default_set) {
        node.catalog_term = status->replica.term.value;
        node.data_epoch = static_cast<std::uint64_t>(services_.service_host.epoch.value);
        node.is_behind = who_is_behind(*status);
      }
      node.leaderless_shards = count_leaderless_shards(services_);
      probe(Probe::healthy, [&](const HealthReport& report) { node.healthy = report.is_well(); });
      done(node);
    }));
  });
}

void NodeAdmin::metrics(AdminReply<std::string> reply) {
  const auto open_files = std::make_shared<std::uint64_t>();
  const auto answer = [this, reply, open_files](const NodeFigures& node) {
    reply(exposition(node) + process_metrics(read_process_usage(), *open_files, node.started_s) +
          extension_figures(services_.hooks));
  };
  if (const auto count = count_open_files_quickly()) {
    *open_files = *count;
    return gather_figures(answer);
  }
  as_agent([&](AdminAgent* self) {
    self->elsewhere([open_files] { *open_files = list_open_files(); }, [this, answer] { gather_figures(answer); });
  });
}

void NodeAdmin::measure_lag(const std::optional<std::string>& group, AdminReply<GroupLags> reply) {
  if (!has_services()) return reply(Unexpected{services_are_elsewhere()});
  as_agent([&](AdminAgent* self) {
    if (group) return measure_groups(self, {{*group, ""}, {*group, "", {}, GroupKind::share}}, true, reply);
    list_groups(self, [self, reply](Result<GroupList, AdminError> groups) {
      groups ? measure_groups(self, std::move(*groups), true, reply) : reply(Unexpected{groups.error()});
    });
  });
}

}  // namespace braid
