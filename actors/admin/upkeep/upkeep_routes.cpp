// Braid, Apache-2.0.
//
// About this node and its process: its ports, its log, its settings, and what is wrong with its machine.
#include <fmt/format.h>

#include "actors/admin/call/call.hpp"
#include "actors/admin/node_admin.hpp"
#include "actors/admin/upkeep/acl_findings.hpp"
#include "actors/admin/upkeep/doctor.hpp"
#include "cluster/member_link.hpp"
#include "config/log_components.hpp"
#include "config/secrets.hpp"
#include "config/shared_settings.hpp"
#include "runtime/log_control.hpp"

namespace braid {
namespace {

void show_ports(AdminCall& call) {
  call.answer(call.node.ports());
}

Json levels_json(const AdminCall& call, const log::Levels& levels) {
  Json::Object components;
  for (const auto& [name, level] : levels.components) components.emplace_back(name, log::name_of(level));
  return Json::Object{
      {"node", call.services.settings.node_id}, {"level", log::name_of(levels.usual)}, {"components", components}};
}

void show_log_levels(AdminCall& call) {
  call.answer(levels_json(call, log::change_levels([](log::Levels&) {})));
}

void change_log_levels(AdminCall& call) {
  const Json* given = call.given.body().find("components");
  const Json::Object components = given ? *given->get<Json::Object>() : Json::Object();
  for (const auto& [name, level] : components)
    if (const auto wrong = check_log_component(name)) return call.invalid(*wrong);
  const Json now = levels_json(call, log::change_levels([&](log::Levels& levels) {
                                 log::parse_level(call.given.text("level"), levels.usual);
                                 for (const auto& [name, level] : components)
                                   if (const auto* text = level.get<std::string>())
                                     log::parse_level(*text, levels.components[name]);
                                   else
                                     levels.components.erase(name);
                               }));
  // Whatever they are now: who reads the log has to know why it says less.
  log::write(log::Level::info, "admin", {}, "the log levels are " + to_json(now));
  call.answer(now);
}

void show_log_lines(AdminCall& call) {
  call.answer(AdminResponse{200, Json(), {}, log::recent_lines(), "text/plain; charset=utf-8"});
}

void show_node_settings(AdminCall& call) {
  const Settings usual;
  Json::Array all;
  for (const Setting& setting : settings_table()) {
    const SettingValue value = setting.get(call.services.settings);
    std::string shown = shown_value(setting, value);
    // An address may have a password in front of its host, or a key in its query.
    if (shown.find("://") != std::string::npos && shown.find_first_of("@?") != std::string::npos)
      shown = kSecretPlaceholder;
    all.push_back(Json::Object{{"setting", setting.name}, {"value", shown}, {"default", value == setting.get(usual)}});
  }
  call.answer(Json::Object{{"settings", std::move(all)}});
}

std::optional<Finding> examine_placement(const Services& services) {
  const auto status = services.member->status();
  if (!status || services.settings.cluster.spreads_replicas) return std::nullopt;
  const std::size_t nodes = status->possible_keepers().size();
  if (nodes <= status->replicas) return std::nullopt;
  return Finding{"replicas", Finding::Verdict::warning,
                 fmt::format("only {} of {} nodes store and lead shards: set cluster.spread_replicas to true",
                             status->replicas, nodes)};
}

void examine_node(AdminCall& call) {
  const auto findings = std::make_shared<Json::Array>();
  Settings in_force = call.services.settings;
  in_force.limits.disk_free_bytes = std::max(in_force.limits.disk_free_bytes, call.services.disk_space->limit_bytes());
  std::vector<std::string> topics;
  call.services.directory.for_each([&topics](const TopicRef& topic) {
    if (!topic->internal) topics.push_back(topic->name);
  });
  call.elsewhere(
      [findings, settings = std::move(in_force), now = call.loop().wall_clock(), topics = std::move(topics),
       accounts = call.caller.read_accounts()] {
        for (const Finding& finding : examine_machine(settings, now.value)) findings->push_back(finding.as_json());
        if (accounts)
          for (const Finding& finding : examine_acls(*accounts, RouteTable(settings.routes), topics))
            findings->push_back(finding.as_json());
      },
      [&call, findings] {
        if (const auto finding = examine_placement(call.services)) findings->push_back(finding->as_json());
        call.answer(Json::Object{{"time", call.loop().wall_clock().value}, {"findings", *findings}});
      });
}

constexpr AdminRoute kUpkeepRoutes[] = {
    {"GET", "/api/v1/ports", kLogIn, task_of_any_node<show_ports>},
    {"GET", "/api/v1/log", kLookAtCluster, task_of_any_node<show_log_levels>},
    {"PATCH", "/api/v1/log", kAdminister, task_of_any_node<change_log_levels>, AdminRoute::Body::needed},
    {"GET", "/api/v1/log/lines", kAdminister, task_of_any_node<show_log_lines>},
    {"GET", "/api/v1/node/settings", kAdminister, task_of_any_node<show_node_settings>},
    {"POST", "/api/v1/doctor", kLookAtCluster, task_of_any_node<examine_node>, AdminRoute::Body::optional},
};

}  // namespace

std::span<const AdminRoute> upkeep_routes() {
  return kUpkeepRoutes;
}

}  // namespace braid
