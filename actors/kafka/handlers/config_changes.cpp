// Braid, Apache-2.0.
#include "actors/kafka/handlers/config_changes.hpp"

#include <algorithm>
#include <memory>
#include <set>

#include "actors/metrics/client_subscriptions.hpp"
#include "config/broker_config.hpp"
#include "model/reserved_topics.hpp"

namespace braid::kafka {

namespace {

struct ChangeWork {
  std::vector<ConfigRefusal> refusals;
  ConfigsChanged done;
  std::size_t left = 1;  ///< commands under way, and the caller itself

  void one_done() {
    if (--left == 0) done(refusals);
  }
};

bool is_node_setting(std::string_view name) {
  const auto table = broker_config_table();
  return std::any_of(table.begin(), table.end(), [&](const BrokerConfigInfo& info) { return info.name == name; });
}

/// Taking back what was never set succeeds: tools do it to be sure (kafka-reassign-partitions its throttles).
bool only_takes_back(const ConfigChange& change) {
  return change.resource_type != static_cast<std::int8_t>(ConfigResource::broker_logger) &&
         std::none_of(change.edits.begin(), change.edits.end(), [](const ConfigEdit& edit) { return edit.value; });
}

/// The edits of the cluster's defaults under the catalog's names.
ConfigRefusal translate(const ConfigChange& change, const TopicConfig& present, SetClusterSettings& command) {
  std::set<std::string_view> named;
  for (const ConfigEdit& edit : change.edits) {
    const auto topic_name = topic_name_of(edit.key);
    if (!topic_name && !edit.value) continue;
    if (!topic_name && is_node_setting(edit.key))
      return {ErrorCode::invalid_request, edit.key + " cannot be changed while the broker runs"};
    if (!topic_name) return {ErrorCode::invalid_config, "there is no setting " + edit.key.substr(0, 100)};
    named.insert(*topic_name);
    command.edits.push_back({std::string(kTopicDefaultPrefix) + std::string(*topic_name), edit.value});
  }
  if (!change.replace) return {};
  for (const auto& [name, value] : present)
    if (named.count(name) == 0) command.edits.push_back({std::string(kTopicDefaultPrefix) + name, std::nullopt});
  return {};
}

/// What the catalog cannot know, since it goes by the node's settings or takes regular expressions.
ConfigRefusal check_resource(Session& session, const OpenResource& open, const ConfigChange& change) {
  const bool of_group = open.kind == ResourceKind::group;
  ResourceConfig changed, after;
  if (!change.replace) after = session.access().resource_configs()->find(*open.kind, open.whole_name);
  for (const ConfigEdit& edit : change.edits) {
    after.erase(edit.key);
    if (!edit.value) continue;
    const auto value = normalize_resource_config(*open.kind, edit.key, *edit.value);
    if (!value) return {of_group ? ErrorCode::invalid_config : ErrorCode::invalid_request, value.error()};
    after[edit.key] = changed[edit.key] = *value;
  }
  if (!of_group) {
    const auto match = ClientSubscriptions::parse_match(changed["match"]);
    return match ? ConfigRefusal{} : ConfigRefusal{ErrorCode::invalid_config, match.error()};
  }
  std::string problem = group_config_conflict(after, changed, session.settings());
  return {problem.empty() ? ErrorCode::none : ErrorCode::invalid_config, std::move(problem)};
}

ConfigRefusal refusal_of(Errc error, const std::string& reason) {
  return {to_error_code(error), reason};
}

/// One command for several resources, whose refusals are at `places`; `outcomes` is the answer's list of them.
template <auto outcomes, class Reply, class Command>
void change_together(Session& session, const CatalogActor& catalog, Command command, std::vector<std::size_t> places,
                     const std::shared_ptr<ChangeWork>& work) {
  ++work->left;
  ask(
      &session, catalog, std::move(command),
      [work, places](const Reply& applied) {
        const auto& each = applied.*outcomes;
        for (std::size_t i = 0; i < places.size(); ++i) {
          if (applied.error != Errc::none)
            work->refusals[places[i]] = refusal_of(applied.error, applied.reason);
          else if (i < each.size() && each[i].error != Errc::none)
            work->refusals[places[i]] = refusal_of(each[i].error, each[i].reason);
        }
        work->one_done();
      },
      [work, places](const caf::error&) {
        for (const std::size_t place : places)
          work->refusals[place] = {ErrorCode::request_timed_out, "the catalog did not answer"};
        work->one_done();
      });
}

ConfigRefusal check_topic_edits(Access& access, const Topic& topic, const std::vector<ConfigEdit>& edits) {
  for (const ConfigEdit& edit : edits) {
    std::string why =
        access.check_topic_setting(access.name_of(topic), edit.key, edit.value.value_or(""), topic.settings.mirror);
    if (!why.empty())
      return {edit.key == kMirrorSetting ? ErrorCode::invalid_config : ErrorCode::topic_authorization_failed,
              std::move(why)};
  }
  return {};
}

}  // namespace

void refuse_repeated(std::vector<ConfigChange>& changes) {
  std::map<std::pair<std::int8_t, std::string_view>, int> resources;
  for (const ConfigChange& change : changes) ++resources[{change.resource_type, change.resource_name}];
  for (ConfigChange& change : changes) {
    if (resources[{change.resource_type, change.resource_name}] > 1)
      change.refusal = {ErrorCode::invalid_request, "the request names the resource twice"};
    std::set<std::string_view> keys;
    for (const ConfigEdit& edit : change.edits)
      if (!keys.insert(edit.key).second && !change.refusal)
        change.refusal = {ErrorCode::invalid_request, "the request names a setting twice"};
  }
}

void change_configs(Session& session, std::vector<ConfigChange> changes, bool validate_only, ConfigsChanged done) {
  const auto work = std::make_shared<ChangeWork>();
  work->done = std::move(done);
  work->refusals.resize(changes.size());
  const CatalogActor* catalog = nullptr;
  AlterTopicConfig topics;
  AlterResourceConfigs resources;
  topics.validate_only = resources.validate_only = validate_only;
  std::vector<std::size_t> topic_places, resource_places;
  for (std::size_t i = 0; i < changes.size(); ++i) {
    ConfigChange& change = changes[i];
    ConfigRefusal& refusal = work->refusals[i];
    const OpenResource open =
        open_config_resource(session, Verb::alter_configs, change.resource_type, change.resource_name);
    refusal = change.refusal ? change.refusal : open.refusal;
    if (refusal) continue;
    catalog = open.catalog;
    const bool is_topic = change.resource_type == static_cast<std::int8_t>(ConfigResource::topic);
    if (is_topic) refusal = check_topic_edits(session.access(), *open.topic, change.edits);
    if (refusal) continue;
    for (const ConfigEdit& edit : change.edits)
      if (!validate_only)
        session.access().note_setting(is_topic                       ? "topic:" + change.resource_name
                                      : change.resource_name.empty() ? "the cluster"
                                                                     : change.resource_name,
                                      edit.key, edit.value);
    if (is_topic) {
      // Replacing all settings does not end a mirror.
      if (const std::string& mirror = open.topic->settings.mirror; change.replace && !mirror.empty()) {
        std::erase_if(change.edits, [](const ConfigEdit& edit) { return edit.key == kMirrorSetting; });
        change.edits.push_back({kMirrorSetting, mirror});
      }
      topics.topics.push_back({open.topic->name, std::move(change.edits), change.replace});
      topic_places.push_back(i);
      continue;
    }
    if (open.kind) {
      refusal = check_resource(session, open, change);
      if (refusal) continue;
      resources.changes.push_back({*open.kind, open.whole_name, std::move(change.edits), change.replace});
      resource_places.push_back(i);
      continue;
    }
    if (!is_whole_cluster(change.resource_type, change.resource_name)) {
      if (only_takes_back(change)) continue;
      const bool broker = change.resource_type == static_cast<std::int8_t>(ConfigResource::broker);
      refusal = {
          ErrorCode::invalid_request,
          broker
              ? "per-broker settings cannot be changed here, only the cluster-wide defaults (a broker without a name)"
              : "this kind of resource has no settings here"};
      continue;
    }
    SetClusterSettings settings;
    settings.validate_only = validate_only;
    refusal = translate(change, session.access().cluster_settings()->topic_defaults, settings);
    if (refusal) continue;
    ++work->left;
    ask(
        &session, *catalog, std::move(settings),
        [work, i](const ClusterSettingsApplied& applied) {
          if (applied.error != Errc::none) work->refusals[i] = refusal_of(applied.error, applied.reason);
          work->one_done();
        },
        [work, i](const caf::error&) {
          work->refusals[i] = {ErrorCode::request_timed_out, "the catalog did not answer"};
          work->one_done();
        });
  }
  if (!topic_places.empty())
    change_together<&TopicsApplied::topics, TopicsApplied>(session, *catalog, std::move(topics),
                                                           std::move(topic_places), work);
  if (!resource_places.empty())
    change_together<&ResourceConfigsAltered::changes, ResourceConfigsAltered>(session, *catalog, std::move(resources),
                                                                              std::move(resource_places), work);
  work->one_done();
}

}  // namespace braid::kafka
