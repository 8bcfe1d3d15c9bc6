// Braid, Apache-2.0.
//
// A broker's admin side without a broker: topics in a map. For tests of the HTTP server and of the command line.
#pragma once

#include <atomic>
#include <map>
#include <mutex>

#include "actors/admin/routes.hpp"

namespace braid::test {

class FakeAdmin final : public AdminApi {
 public:
  void begin(AdminTask, const AdminRequest&, AdminAnswer reply) override {
    reply(error_response(503, "unavailable", "tasks need a node"));
  }
  void create_topic(const NewTopicRequest& request, AdminReply<TopicInfo> reply) override {
    const std::scoped_lock lock(mutex);
    if (const auto settings = parse_topic_config(request.config, {}); !settings)
      return reply(Unexpected{AdminError{Errc::invalid_setting, settings.error()}});
    TopicInfo topic;
    topic.name = request.name;
    topic.id.bytes[15] = static_cast<std::uint8_t>(topics.size() + 1);
    topic.partitions = request.partitions.value_or(1);
    topic.config = request.config;
    if (!topics.emplace(topic.name, topic).second)
      return reply(Unexpected{AdminError{Errc::topic_exists, "the topic '" + topic.name + "' exists"}});
    reply(topic);
  }
  void delete_topic(const std::string& name, AdminReply<std::monostate> reply) override {
    const std::scoped_lock lock(mutex);
    if (topics.erase(name) == 0) return reply(Unexpected{unknown(name)});
    reply(ok);
  }
  std::pair<std::string, bool> topic_keeping(std::string_view) override { return {}; }
  void list_topics(const security::Rights&, const PageWish& wish, bool, AdminReply<TopicPage> reply) override {
    const std::scoped_lock lock(mutex);
    if (failing) return reply(Unexpected{AdminError{Errc::shutting_down, "the broker is stopping"}});
    Pager<TopicInfo> pager(wish);
    for (const auto& each : topics)
      if (wish.matches(each.first)) pager.offer(each.first, [&] { return each.second; });
    TopicPage page{{}, pager.total, pager.next()};
    for (const auto& [name, topic] : pager.things) page.topics.push_back(topic);
    reply(page);
  }
  void describe_topic(const std::string& name, AdminReply<TopicDescription> reply) override {
    const std::scoped_lock lock(mutex);
    const auto at = topics.find(name);
    if (at == topics.end()) return reply(Unexpected{unknown(name)});
    TopicDescription description{at->second, {}, describe_topic_config(at->second.config, {})};
    for (std::int32_t i = 0; i < at->second.partitions; ++i)
      description.partitions.push_back({PartitionIndex(i), Offset(10), Offset(20 + i), 300});
    description.shards.assign(description.partitions.size(), ShardId{128});
    description.assignments.emplace(ShardId{128}, cluster::Assignment::only(NodeId{1}));
    reply(description);
  }
  void list_vhosts(AdminReply<std::vector<VhostInfo>> reply) override {
    const std::scoped_lock lock(mutex);
    std::vector<VhostInfo> all;
    for (const auto& [name, vhost] : vhosts) all.push_back(vhost);
    reply(all);
  }
  void set_vhost(const VhostInfo& vhost, AdminReply<bool> reply) override {
    const std::scoped_lock lock(mutex);
    reply(vhosts.insert_or_assign(vhost.name, vhost).second);
  }
  void delete_vhost(const std::string& name, AdminReply<bool> reply) override {
    const std::scoped_lock lock(mutex);
    if (name == "/") return reply(Unexpected{AdminError{Errc::invalid_setting, "this one stays"}});
    reply(vhosts.erase(name) > 0);
  }
  void list_policies(bool of_operator, AdminReply<Policies> reply) override {
    const std::scoped_lock lock(mutex);
    Policies all;
    for (const auto& [name, vhost] : vhosts) all.vhosts.push_back(name);
    for (const auto& [name, policy] : of_operator ? operator_policies : policies) all.policies.push_back(policy);
    reply(all);
  }
  void set_policy(const PolicyInfo& policy, AdminReply<bool> reply) override {
    const std::scoped_lock lock(mutex);
    if (policy.apply_to == "nothing") return reply(Unexpected{AdminError{Errc::invalid_setting, "no such target"}});
    auto& all = policy.of_operator ? operator_policies : policies;
    reply(all.insert_or_assign({policy.vhost, policy.name}, policy).second);
  }
  void delete_policy(const std::string& vhost, const std::string& name, bool of_operator,
                     AdminReply<bool> reply) override {
    const std::scoped_lock lock(mutex);
    reply((of_operator ? operator_policies : policies).erase({vhost, name}) > 0);
  }
  void export_definitions(const std::optional<std::string>& vhost, AdminReply<Json> reply) override {
    reply(Json(Json::Object{{"of", vhost ? Json(*vhost) : Json()}}));
  }
  void import_definitions(std::shared_ptr<const Json> all, const std::optional<std::string>&,
                          AdminReply<std::vector<std::string>> reply) override {
    definitions = *all;
    reply(definitions.find("parameters") ? std::vector<std::string>{"parameters"} : std::vector<std::string>{});
  }
  void ask_registry(AskRegistry, AdminReply<RegistryAnswered> reply) override {
    reply(Unexpected{AdminError{Errc::not_leader, "another node has the schemas"}});
  }
  void probe(Probe probe, std::function<void(const HealthReport&)> reply) override {
    const std::scoped_lock lock(mutex);
    ++health_asked;
    HealthReport report{{{"loops turn", {}}}};
    if (probe == Probe::healthy) report.checks.push_back({"disk space", {}});
    if (probe == Probe::healthy && failing) report.checks.back().problems.emplace_back("the disk is full");
    reply(report);
  }
  // Nodes and settings are tested with real ones.
  void catch_up(AdminReply<std::monostate> reply) override { reply(ok); }
  Json describe_cluster() override { return {}; }
  void remove_node(NodeId, bool, AdminReply<Json> reply) override { reply(Json()); }
  void drain_node(NodeId, bool, AdminReply<Json> reply) override { reply(Json()); }
  void make_join_token(const std::string&, std::int64_t, AdminReply<Json> reply) override { reply(Json()); }
  Json list_settings() override { return {}; }
  bool has_setting(const std::string&, const std::string&) override { return false; }
  void change_settings(const SettingEdits&, bool, AdminReply<Json> reply) override { reply(Json()); }
  void accept_damage(AdminReply<std::size_t> reply) override { reply(std::size_t{3}); }

  void metrics(AdminReply<std::string> reply) override { reply(std::string("some_total 1\n")); }
  void measure_lag(const std::optional<std::string>& group, AdminReply<GroupLags> reply) override {
    reply(GroupLags{{group.value_or("g"), "t", 3, 5, 1500}});
  }

  std::recursive_mutex mutex;  ///< an answer may ask again
  std::map<std::string, TopicInfo> topics;
  std::map<std::string, VhostInfo> vhosts{{"/", {"/"}}, {"other", {"other"}}};
  Json definitions;  ///< that were imported last
  std::map<std::pair<std::string, std::string>, PolicyInfo> policies, operator_policies;
  bool failing = false;
  std::atomic<int> health_asked = 0;

 private:
  static AdminError unknown(const std::string& name) {
    return {Errc::unknown_topic, "there is no topic '" + name + "'"};
  }
};

}  // namespace braid::test
