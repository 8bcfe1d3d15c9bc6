// Braid, Apache-2.0.
//
// The admin API over a running node: one per loop, for the connections there. An agent, an actor of the loop, asks the
// catalog, the partitions and the other loops.
#pragma once

#include "actors/access/services.hpp"
#include "actors/admin/admin_agent.hpp"
#include "actors/admin/admin_api.hpp"

namespace braid {

struct NodeFigures;
namespace history {
class Store;
}

class NodeAdmin : public AdminApi {
 public:
  /// The services of all loops and the one whose connections ask; they outlive this.
  NodeAdmin(const std::vector<Services*>& all, Services& own, const Settings& own_settings)
      : all_(all), services_(own), own_settings_(own_settings), started_(own.loop.wall_clock()) {}
  /// When the node gets its residents.
  void set_registry(SchemaRegistry registry) { registry_ = std::move(registry); }

  /// All loops of a node share one store. It is null if the node records no history.
  const std::shared_ptr<history::Store>& history() const { return history_; }
  void set_history(std::shared_ptr<history::Store> store) { history_ = std::move(store); }

  /// Of the listeners that are open, by their names: "kafka", "kafka_tls".
  const Json::Object& ports() const { return ports_; }
  void note_port(const std::string& listener, std::uint16_t port) { ports_.emplace_back(listener, std::int32_t{port}); }

  /// Of all loops, and what only the admin port knows.
  void gather_figures(std::function<void(const NodeFigures&)> done);

  void begin(AdminTask task, const AdminRequest& request, std::function<void(AdminResponse)> reply) override;
  void create_topic(const NewTopicRequest& request, AdminReply<TopicInfo> reply) override;
  void delete_topic(const std::string& name, AdminReply<std::monostate> reply) override;
  void list_topics(const security::Rights& rights, const PageWish& wish, bool with_figures,
                   AdminReply<TopicPage> reply) override;
  void describe_topic(const std::string& name, AdminReply<TopicDescription> reply) override;
  std::pair<std::string, bool> topic_keeping(std::string_view name) override;
  void list_vhosts(AdminReply<std::vector<VhostInfo>> reply) override;
  void set_vhost(const VhostInfo& vhost, AdminReply<bool> reply) override;
  void delete_vhost(const std::string& name, AdminReply<bool> reply) override;
  void list_policies(bool of_operator, AdminReply<Policies> reply) override;
  void set_policy(const PolicyInfo& policy, AdminReply<bool> reply) override;
  void delete_policy(const std::string& vhost, const std::string& name, bool of_operator,
                     AdminReply<bool> reply) override;
  void export_definitions(const std::optional<std::string>& vhost, AdminReply<Json> reply) override;
  void import_definitions(std::shared_ptr<const Json> definitions, const std::optional<std::string>& vhost,
                          AdminReply<std::vector<std::string>> reply) override;
  void catch_up(AdminReply<std::monostate> reply) override;
  Json describe_cluster() override;
  void remove_node(NodeId node, bool by_force, AdminReply<Json> reply) override;
  void drain_node(NodeId node, bool is_drained, AdminReply<Json> reply) override;
  void make_join_token(const std::string& host, std::int64_t lifetime_ms, AdminReply<Json> reply) override;
  Json list_settings() override;
  bool has_setting(const std::string& name, const std::string& text) override;
  void change_settings(const SettingEdits& edits, bool has_administrator, AdminReply<Json> reply) override;
  void ask_registry(AskRegistry request, AdminReply<RegistryAnswered> reply) override;
  void probe(Probe probe, std::function<void(const HealthReport&)> reply) override;
  void accept_damage(AdminReply<std::size_t> reply) override;
  void metrics(AdminReply<std::string> reply) override;
  void measure_lag(const std::optional<std::string>& group, AdminReply<GroupLags> reply) override;

 private:
  template <class Work>
  void as_agent(Work work);
  template <class T, class Work>
  void with_definitions(AdminReply<T> reply, Work work);

  bool has_services() const { return services_.shard_life.is_here(); }
  AdminError services_are_elsewhere() const;
  Result<SetClusterSettings, AdminError> settings_command(const SettingEdits& edits, bool has_administrator) const;

  const std::vector<Services*> all_;
  Services& services_;
  const Settings& own_settings_;  ///< as the node was started with
  SchemaRegistry registry_;
  std::shared_ptr<history::Store> history_;
  Json::Object ports_;
  const Timestamp started_;
  AdminActor agent_;
};

}  // namespace braid
